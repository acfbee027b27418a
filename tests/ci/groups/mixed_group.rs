//! A group that is checked from four sides: the records written for it, the output of its members,
//! its description by the broker, and its stored records.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::mpsc::{self, Receiver, Sender};
use std::time::{Duration, Instant};

use klog::group::protocol::Assignment;
use klog::group::{ClassicGroupRecord, CoordinatorRecord};
use klog::wire::describe_groups::{DescribeGroupsRequest, DescribedGroup};
use rdkafka::consumer::BaseConsumer;
use rdkafka::producer::ThreadedProducer;

use harness::broker::Broker;
use harness::clients::librdkafka::{self, Admin, MustDeliver, config};
use harness::clients::members::{Client, Member, MemberOutput, parse_output};
use harness::raw::Raw;
use harness::records::Record;

const DEADLINE: Duration = harness::wait::PATIENCE;
const PARTITIONS: i32 = 20;

/// Group `g` on topic `t`.
pub struct Group {
    broker: Broker,
    assignor: &'static str,
    producer: ThreadedProducer<MustDeliver>,
    stored: Stored,
    output: Receiver<(Client, String)>,
    output_sender: Sender<(Client, String)>,
    pub members: Vec<Member>,
    /// The partitions of each member, with the next offset to read if the member has started.
    assignments: BTreeMap<Client, BTreeMap<i32, Option<i64>>>,
    /// The number of changes to assignments.
    changes: usize,
    /// The members that read each value.
    read: HashMap<String, Vec<Client>>,
    written: Vec<(i32, String)>,
    started: Instant,
}

impl Group {
    pub fn of(assignor: &'static str) -> Group {
        let broker = Broker::with(&[
            ("group.initial.rebalance.delay.ms", "0"),
            ("group.min.session.timeout.ms", "100"),
            ("offsets.topic.num.partitions", "1"),
        ]);
        Admin::new(broker.address()).create("t", PARTITIONS, &[]);
        let (output_sender, output) = mpsc::channel();
        Group {
            assignor,
            producer: librdkafka::producer(broker.address(), "none"),
            stored: Stored::default(),
            output,
            output_sender,
            members: Vec::new(),
            assignments: BTreeMap::new(),
            changes: 0,
            read: HashMap::new(),
            written: Vec::new(),
            started: Instant::now(),
            broker,
        }
    }

    pub fn start(&mut self, client: Client) {
        let output = self.output_sender.clone();
        let member = Member::start(client, self.broker.address(), self.assignor, output);
        self.note(&format!("{client:?} starts"));
        self.members.push(member);
        self.assignments.insert(client, BTreeMap::new());
    }

    pub fn kill(&mut self, client: Client) {
        let mut member = self.remove_member(client);
        self.note(&format!("{client:?} is killed"));
        member.kill();
        self.wait_for_exit(member);
    }

    pub fn terminate(&mut self, client: Client) {
        let member = self.remove_member(client);
        self.note(&format!("{client:?} is stopped"));
        member.terminate();
        self.wait_for_exit(member);
    }

    fn remove_member(&mut self, client: Client) -> Member {
        let at = self.members.iter().position(|member| member.client == client);
        self.members.remove(at.expect("a member of the group"))
    }

    /// Reads the remaining output of a member that is ending.
    fn wait_for_exit(&mut self, mut member: Member) {
        let client = member.client;
        self.wait_for(&format!("{client:?} ends"), |group| {
            member.ended().map(|status| group.note(&format!("{client:?} ended: {status}")))
        });
        member.finish();
        self.read_output(Duration::ZERO);
        self.assignments.remove(&client);
    }

    /// Writes while the members rebalance, and waits until the partitions are spread evenly, the
    /// broker agrees, and all records are read. Records written after that must be read exactly
    /// once, by the partition's member. Returns the leader.
    pub fn wait_until_balanced(&mut self) -> Client {
        let meanwhile = self.write();
        let described = self.wait_for("the partitions are spread evenly", |group| {
            group.is_balanced().then(|| group.describe()).flatten()
        });
        self.wait_until_read(&meanwhile);
        let (changes, once) = (self.changes, self.write());
        self.wait_until_read(&once);
        for (partition, value) in &once {
            let readers = &self.read[value];
            assert_eq!(readers.len(), 1, "{value} was read by {readers:?}");
            assert!(self.assignments[&readers[0]].contains_key(partition), "{value}: {readers:?}");
        }
        assert_eq!(self.changes, changes, "no assignment changes without a reason");
        self.leader(&described)
    }
}

/// Helpers.
impl Group {
    /// Printed if the test fails.
    pub fn note(&self, what: &str) {
        println!("{:>6} ms: {what}", self.started.elapsed().as_millis());
    }

    fn wait_for<T>(&mut self, what: &str, mut done: impl FnMut(&mut Group) -> Option<T>) -> T {
        let end = Instant::now() + DEADLINE;
        loop {
            self.read_output(Duration::from_millis(20));
            if let Some(found) = done(self) {
                return found;
            }
            let ended = self.members.iter_mut().find_map(|m| Some((m.client, m.ended()?)));
            assert_eq!(ended, None, "a member ended by itself");
            assert!(Instant::now() < end, "not yet: {what}; {:?}", self.assignments);
        }
    }

    /// Handles the members' output, waiting up to `timeout` for the first line.
    fn read_output(&mut self, timeout: Duration) {
        let mut next = self.output.recv_timeout(timeout);
        while let Ok((client, line)) = next {
            self.handle_line(client, &line);
            next = self.output.recv_timeout(Duration::ZERO);
        }
    }

    fn handle_line(&mut self, client: Client, line: &str) {
        self.note(&format!("{client:?}: {line}"));
        let assignment = self.assignments.get_mut(&client).expect("a member of the group");
        match parse_output(client, line) {
            MemberOutput::Assigned(added) => {
                self.changes += usize::from(!added.is_empty());
                assignment.extend(added.into_iter().map(|partition| (partition, None)));
            }
            MemberOutput::Revoked(gone) => {
                self.changes += usize::from(!gone.is_empty());
                assignment.retain(|partition, _| !gone.contains(partition));
            }
            MemberOutput::Record { partition, offset, value } => {
                let next = assignment.get_mut(&partition);
                let next = next.unwrap_or_else(|| {
                    panic!("{client:?} reads a partition that it does not have: {line}")
                });
                let in_order = next.is_none_or(|next| next == offset);
                assert!(in_order, "{client:?} should read offset {next:?} next: {line}");
                *next = Some(offset + 1);
                self.read.entry(value).or_default().push(client);
            }
            MemberOutput::Other => {}
        }
    }

    /// Writes a record with a unique value to each partition.
    fn write(&mut self) -> Vec<(i32, String)> {
        let batch = (0..PARTITIONS).map(|p| (p, format!("{p}-{}", self.written.len())));
        let batch: Vec<(i32, String)> = batch.collect();
        for (partition, value) in &batch {
            let record = Record {
                partition: *partition,
                offset: 0,
                timestamp: 0,
                key: None,
                value: Some(value.clone().into_bytes()),
                headers: Vec::new(),
            };
            librdkafka::send(&self.producer, "t", &record);
        }
        librdkafka::flush(&self.producer);
        self.written.extend_from_slice(&batch);
        self.note(&format!("{} records are written", self.written.len()));
        batch
    }

    fn wait_until_read(&mut self, batch: &[(i32, String)]) {
        self.wait_for("all records are read", |group| {
            batch.iter().all(|(_, value)| group.read.contains_key(value)).then_some(())
        });
    }

    /// Whether each partition has one reader, and the members' loads differ by at most one.
    fn is_balanced(&self) -> bool {
        let sizes = || self.assignments.values().map(BTreeMap::len);
        let all: BTreeSet<&i32> = self.assignments.values().flat_map(BTreeMap::keys).collect();
        let (least, most) = (sizes().min().unwrap_or(0), sizes().max().unwrap_or(0));
        all.len() == PARTITIONS as usize && sizes().sum::<usize>() == all.len() && most <= least + 1
    }

    /// The broker's description, if the group is stable and the assignments match the members'
    /// output.
    fn describe(&self) -> Option<DescribedGroup> {
        let request = DescribeGroupsRequest { groups: vec!["g".into()], ..Default::default() };
        let mut reply = Raw::connect(self.broker.address()).call(5, &request);
        let group = reply.groups.remove(0);
        let assignment = |assignment| {
            let partitions = Assignment::read(assignment).expect("an assignment").partitions;
            partitions.into_values().flatten().collect::<BTreeSet<i32>>()
        };
        let described: BTreeMap<&str, BTreeSet<i32>> = match &*group.group_state {
            "Stable" => group.members.iter(),
            _ => return None,
        }
        .map(|member| (&*member.client_id, assignment(member.member_assignment.clone())))
        .collect();
        let printed = self.assignments.iter();
        let printed: BTreeMap<&str, BTreeSet<i32>> = printed
            .map(|(client, assignment)| (client.id(), assignment.keys().copied().collect()))
            .collect();
        (described == printed && *group.protocol_data == *self.assignor).then_some(group)
    }

    /// The leader according to `__consumer_offsets`.
    fn leader(&mut self, described: &DescribedGroup) -> Client {
        let end = Instant::now() + DEADLINE;
        loop {
            let newest = self.stored.newest(self.broker.address());
            let of_now = newest.filter(|group| group.members.len() == described.members.len());
            let leader = of_now.and_then(|group| group.leader.clone());
            let member = described.members.iter().find(|m| Some(&m.member_id) == leader.as_ref());
            if let Some(member) = member {
                let named = |m: &&Member| m.client.id() == &*member.client_id;
                return self.members.iter().find(named).expect("a member of the group").client;
            }
            assert!(Instant::now() < end, "the leader is not stored");
        }
    }

    /// Stops the last member, and checks that every record was read and committed.
    pub fn end(mut self) {
        let last = self.members[0].client;
        self.terminate(last);
        let missing = self.written.iter().find(|(_, value)| !self.read.contains_key(value));
        assert_eq!(missing, None, "a record was never read");
        let each = self.written.len() as i64 / i64::from(PARTITIONS);
        let mut raw = Raw::connect(self.broker.address());
        for partition in 0..PARTITIONS {
            assert_eq!(raw.committed("g", partition).map(|(offset, _)| offset), Ok(each));
        }
        let again = self.read.values().map(Vec::len).sum::<usize>() - self.written.len();
        self.note(&format!("{} records were read, {again} of them again", self.written.len()));
        self.broker.assert_no_warnings();
    }
}

#[derive(Default)]
struct Stored {
    reader: Option<BaseConsumer>,
    newest: Option<ClassicGroupRecord>,
}

impl Stored {
    /// Reads on, and returns the newest stored record of the group.
    fn newest(&mut self, address: &str) -> Option<&ClassicGroupRecord> {
        let reader = self
            .reader
            .get_or_insert_with(|| librdkafka::consumer(&config(address), "__consumer_offsets", 1));
        while let Some(record) = librdkafka::next(reader, Duration::from_millis(20)) {
            let key = record.key.expect("a key").into();
            let decoded = CoordinatorRecord::decode(key, record.value.map(Into::into));
            if let CoordinatorRecord::Group(_, group) = decoded.expect("a group's record") {
                self.newest = group.or(self.newest.take());
            }
        }
        self.newest.as_ref()
    }
}
