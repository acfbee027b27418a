//! klog's client shares a group of the consumer protocol (KIP-848) with Java's and librdkafka's,
//! while members and the broker are killed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::mpsc::{self, Receiver};
use std::time::Duration;

use rdkafka::producer::{BaseRecord, ThreadedProducer};

use harness::broker::Broker;
use harness::clients::librdkafka::{self, MustDeliver};
use harness::clients::members::{Client, Member, MemberOutput, parse_output};
use harness::signal::Signal;
use harness::specs::consumer_protocol::{self as specs, SETTINGS};
use harness::toolkit::User;
use harness::wait::until;

const PARTITIONS: usize = 12;
const CLIENTS: [Client; 4] = [Client::Klog, Client::Java, Client::ConfluentKafka, Client::Klog];
const SESSION: [(&str, &str); 2] = [
    ("group.consumer.session.timeout.ms", "8000"),
    ("group.consumer.min.session.timeout.ms", "8000"),
];

struct Reader {
    process: Member,
    output: Receiver<(Client, String)>,
    /// The next offset of each partition, after its first record.
    owned: BTreeMap<i32, Option<i64>>,
}

struct Group {
    producer: ThreadedProducer<MustDeliver>,
    /// By the index in `CLIENTS`.
    readers: BTreeMap<usize, Reader>,
    /// How often each record was read. A record's value is its index.
    reads: Vec<usize>,
    broker: Broker,
    assignor: &'static str,
}

impl Reader {
    fn read_output(&mut self, reads: &mut [usize]) {
        for (client, line) in self.output.try_iter() {
            match parse_output(client, &line) {
                MemberOutput::Record { partition, offset, value } => {
                    let next = self.owned.insert(partition, Some(offset + 1));
                    let is_next = next.is_some_and(|next| next.is_none_or(|next| next == offset));
                    assert!(is_next, "{client:?} is at {next:?}: {line}");
                    reads[value.parse::<usize>().unwrap()] += 1;
                    continue;
                }
                MemberOutput::Assigned(added) => {
                    self.owned.extend(added.iter().map(|it| (*it, None)))
                }
                MemberOutput::Revoked(gone) => self.owned.retain(|it, _| !gone.contains(it)),
                MemberOutput::Other if line.contains("has reassigned") => self.owned.clear(),
                MemberOutput::Other => {}
            }
            println!("{client:?}: {line}");
        }
    }
}

impl Group {
    fn start(&mut self, at: usize) {
        let (lines, output) = mpsc::channel();
        let process = Member::start(CLIENTS[at], self.broker.address(), self.assignor, lines);
        self.readers.insert(at, Reader { process, output, owned: BTreeMap::new() });
    }

    fn end(&mut self, at: usize, signal: Signal) {
        let mut reader = self.readers.remove(&at).unwrap();
        self.write();
        reader.process.signal(signal);
        until("the member ends", || reader.process.ended());
        reader.process.finish();
        reader.read_output(&mut self.reads);
    }

    fn write(&mut self) {
        for partition in 0..PARTITIONS as i32 {
            let value = self.reads.len().to_string();
            let record = BaseRecord::<(), _>::to("t").partition(partition).payload(&value);
            self.producer.send(record).unwrap();
            self.reads.push(0);
        }
    }

    /// Keeps writing until the members have equal shares, and have read all records up to then.
    fn settle(&mut self) {
        let mut written = None;
        until("the group is balanced and has skipped no record", || {
            self.write();
            std::thread::sleep(Duration::from_millis(30)); // limits the rate
            for (at, reader) in &mut self.readers {
                reader.read_output(&mut self.reads);
                assert_eq!(reader.process.ended(), None, "member {at}");
            }
            let (readers, share) = (|| self.readers.values(), PARTITIONS / self.readers.len());
            let all = BTreeSet::from_iter(readers().flat_map(|it| it.owned.keys()));
            let is_balanced =
                all.len() == PARTITIONS && readers().all(|it| it.owned.len() == share);
            written = written.or(Some(self.reads.len())).filter(|_| is_balanced);
            (!self.reads[..written?].contains(&0)).then_some(())
        });
    }

    fn restart_each_member(&mut self, signal: Signal) {
        for at in 0..CLIENTS.len() {
            self.end(at, signal);
            self.settle();
            self.start(at);
            self.settle();
        }
    }

    fn repeated(&self) -> usize {
        self.reads.iter().filter(|reads| **reads > 1).count()
    }
}

fn group_skips_no_record(broker: Broker, assignor: &'static str) {
    broker.create_topic("t", PARTITIONS as i32, &[]);
    let producer = librdkafka::producer(broker.address(), "none");
    let mut group =
        Group { producer, readers: BTreeMap::new(), reads: Vec::new(), broker, assignor };
    for at in 0..CLIENTS.len() {
        group.start(at);
        group.settle();
        let listed =
            User::at(group.broker.address()).run("groups list --type consumer --format json");
        assert_eq!(listed.json().len(), 1);
    }
    group.restart_each_member(Signal::TERM);
    assert_eq!(group.repeated(), 0, "orderly rebalances repeat no record");
    group.restart_each_member(Signal::KILL);

    let frozen = group.readers.remove(&0).unwrap();
    frozen.process.signal(Signal::STOP);
    group.settle();
    frozen.process.signal(Signal::CONT);
    group.readers.insert(0, frozen);
    group.settle();

    // The coordinator dies during a rebalance, and then together with a member. librdkafka leaves
    // first: it reports a failed OffsetFetch for new partitions, and does not read them.
    group.end(2, Signal::TERM);
    for victim in [None, Some(0)] {
        group.broker.kill();
        victim.into_iter().for_each(|at| group.end(at, Signal::KILL));
        group.broker.restart();
        group.settle();
        if victim.is_none() {
            group.start(2);
            group.settle();
        }
    }
    until("the last records are read", || {
        group.readers.values_mut().for_each(|it| it.read_output(&mut group.reads));
        (!group.reads.contains(&0)).then_some(())
    });
    println!("{} records, {} of them read again", group.reads.len(), group.repeated());
}

#[test]
fn mixed_group_skips_no_record_on_klog() {
    group_skips_no_record(
        Broker::klog(None, &[&SETTINGS[..], &SESSION].concat()),
        "remote-uniform",
    );
}

#[test]
fn mixed_group_skips_no_record_on_kafka() {
    group_skips_no_record(Broker::kafka_with(&[&SETTINGS[..], &SESSION].concat()), "remote-range");
}

#[test]
fn specifications_hold_on_kafka() {
    let (kafka, runtime) = (Broker::kafka_with(&SETTINGS), tokio::runtime::Runtime::new().unwrap());
    macro_rules! run {
        ($($name:ident,)*) => { $(runtime.block_on(specs::$name(kafka.address()));)* };
    }
    harness::consumer_protocol_specs!(run);
}

#[test]
fn kafka_without_the_protocol_gets_a_clear_error() {
    let kafka = Broker::older_kafka("3.9.2", &[]);
    kafka.create_topic("t", 1, &[]);
    let said = User::at(kafka.address()).run("consume t -g g -X group.protocol=consumer");
    said.has(1, &["set group.protocol=classic"]);
}
