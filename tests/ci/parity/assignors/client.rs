//! The client's assignors against Kafka's: `range` and `roundrobin` return the same; `sticky` and
//! `cooperative-sticky` are at least as even and move no more.
//!
//! Subscriptions, assignments and user data travel as bytes, so each side reads what the other one
//! wrote.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use bytes::Bytes;
use bytestring::ByteString;
use klog::client::assignor::{Assignor, Member, Members, TopicInfo, Topics};
use klog::group::protocol::{Assignment, NEWEST, PartitionsByName, Subscription};
use rand::RngExt;
use rand::rngs::StdRng;

use crate::parity::assignors::kafka::{ask_kafka, case_count};

/// The generation of the first round.
const FIRST_GENERATION: i32 = 5;
/// UTF-8 and UTF-16 sort the last two differently.
const ID_PREFIXES: [&str; 4] = ["m", "é", "\u{1f600}", "\u{fffd}"];
const RACKS: [&str; 3] = ["a", "b", "c"];

type Owners = BTreeMap<(ByteString, i32), ByteString>;

#[derive(Clone)]
struct Case {
    assignor: Assignor,
    generation: i32,
    topics: Topics,
    members: Members,
    /// The partitions that each member claims, with the generation in which it received them.
    claims: BTreeMap<ByteString, (PartitionsByName, i32)>,
}

/// The assignment of each member, and its user data for the next round.
type Assignments = BTreeMap<ByteString, (PartitionsByName, Option<Bytes>)>;

fn random_topic(random: &mut StdRng, partitions: i32, has_racks: bool) -> TopicInfo {
    let everywhere = random.random_range(0..4) == 0;
    let mut racks = Vec::new();
    for _ in 0..partitions {
        let is_in = |_: &&&str| has_racks && (everywhere || random.random_range(0..3) == 0);
        racks.push(RACKS.iter().filter(is_in).map(|rack| (*rack).into()).collect());
    }
    TopicInfo { partitions, racks }
}

fn random_member(random: &mut StdRng, topics: &Topics, same: bool, has_racks: bool) -> Member {
    let mut reads: BTreeSet<ByteString> =
        topics.keys().filter(|_| same || random.random()).cloned().collect();
    if reads.is_empty() {
        // Each member has a topic: Kafka's sticky assignors may give others' topics to a member
        // without one.
        reads.extend(topics.keys().next().cloned());
    }
    let mut subscription = Subscription { topics: reads, ..Subscription::default() };
    if has_racks && random.random_range(0..8) > 0 {
        subscription.rack_id = Some(RACKS[random.random_range(0..3)].into());
    }
    Member { instance_id: None, subscription }
}

fn random_id(random: &mut StdRng, number: usize) -> ByteString {
    format!("{}{number}", ID_PREFIXES[random.random_range(0..4)]).into()
}

/// A group whose members have no partitions yet, or some random ones.
fn random_case(random: &mut StdRng) -> Case {
    let has_racks = random.random();
    let mut topics = Topics::new();
    for number in 0..random.random_range(1..5) {
        // Often two topics have the same number of partitions.
        let like = topics.values().next().map(|info: &TopicInfo| info.partitions);
        let partitions = like.filter(|_| random.random()).unwrap_or(random.random_range(1..12));
        let info = random_topic(random, partitions, has_racks);
        topics.insert(random_id(random, number), info);
    }
    let same = random.random();
    let mut members = Members::new();
    for number in 0..random.random_range(1..8) {
        let mut member = random_member(random, &topics, same, has_racks);
        let is_static = random.random_range(0..4) == 0;
        member.instance_id = is_static.then(|| random_id(random, 9 - number));
        members.insert(random_id(random, number), member);
    }
    let mut case = Case {
        assignor: Assignor::ALL[random.random_range(0..4)],
        generation: FIRST_GENERATION,
        topics,
        members,
        claims: BTreeMap::new(),
    };
    if random.random() {
        case.assign_at_random(random);
    }
    case
}

impl Case {
    /// Gives random partitions to random members, which claim them.
    fn assign_at_random(&mut self, random: &mut StdRng) {
        let ids: Vec<ByteString> = self.members.keys().cloned().collect();
        let mut had: BTreeMap<ByteString, PartitionsByName> = BTreeMap::new();
        for (topic, info) in &self.topics {
            for partition in 0..info.partitions {
                let Some(id) = ids.get(random.random_range(0..ids.len() + 2)) else { continue };
                if self.members[id].subscription.topics.contains(topic) {
                    let had = had.entry(id.clone()).or_default();
                    had.entry(topic.clone()).or_default().push(partition);
                }
            }
        }
        for (id, had) in had {
            self.set_claim(
                &id,
                had.clone(),
                self.assignor.user_data(&had, FIRST_GENERATION - 1),
                FIRST_GENERATION - 1,
            );
        }
    }

    fn set_claim(
        &mut self,
        id: &ByteString,
        had: PartitionsByName,
        user_data: Option<Bytes>,
        generation_id: i32,
    ) {
        let Some(member) = self.members.get_mut(id) else { return };
        member.subscription.user_data = user_data;
        if self.assignor.is_cooperative() {
            member.subscription.owned = had.clone();
        }
        member.subscription.generation_id = generation_id;
        self.claims.insert(id.clone(), (had, generation_id));
    }

    /// The owner of each partition: the member with a claim of the highest generation, if it is
    /// still subscribed.
    fn owners(&self) -> Owners {
        let mut claims: Vec<_> = self.claims.iter().collect();
        claims.sort_by_key(|(_, (_, generation))| *generation);
        let mut owners = Owners::new();
        for (id, (had, _)) in claims {
            for (topic, partitions) in had {
                let partitions = partitions.iter().map(|number| (topic.clone(), *number));
                owners.extend(partitions.map(|partition| (partition, id.clone())));
            }
        }
        owners.retain(|(topic, _), id| self.members[id].subscription.topics.contains(topic));
        owners
    }

    /// The next round, in which every member claims its assignment.
    fn next_round(&self, assignments: &Assignments) -> Case {
        let mut next =
            Case { generation: self.generation + 1, claims: BTreeMap::new(), ..self.clone() };
        for (id, (had, user_data)) in assignments {
            next.set_claim(id, had.clone(), user_data.clone(), self.generation);
        }
        next
    }

    /// Members join, leave, change their subscriptions or miss a round; topics appear and grow.
    fn change_group(&mut self, before: &Case, random: &mut StdRng) {
        let ids: Vec<ByteString> = self.members.keys().cloned().collect();
        let has_racks = self.members.values().any(|member| member.subscription.rack_id.is_some());
        let same = self
            .members
            .values()
            .all(|member| member.subscription.topics.len() == self.topics.len());
        for info in self.topics.values_mut().filter(|_| random.random_range(0..6) == 0) {
            info.partitions += 1;
            info.racks.push(
                RACKS.iter().take(usize::from(has_racks)).map(|rack| (*rack).into()).collect(),
            );
        }
        for number in 0..random.random_range(0..3) {
            let new = random_member(random, &self.topics, same, has_racks);
            self.members.insert(random_id(random, 20 + number), new);
        }
        for id in &ids {
            if self.members.len() > 1 && random.random_range(0..5) == 0 {
                self.members.remove(id);
                self.claims.remove(id);
            }
        }
        for id in &ids {
            match random.random_range(0..10) {
                0 => self.miss_round(id, before),
                1 => {
                    let new = random_member(random, &self.topics, same, has_racks);
                    if let Some(member) = self.members.get_mut(id) {
                        member.subscription.topics = new.subscription.topics;
                    }
                }
                _ => {}
            }
        }
    }

    /// The member missed the last round, so it repeats its older claim.
    fn miss_round(&mut self, id: &ByteString, before: &Case) {
        let Some(member) = self.members.get_mut(id) else { return };
        let old = before.members[id].subscription.clone();
        member.subscription = Subscription { topics: member.subscription.topics.clone(), ..old };
        self.claims.remove(id);
        if let Some(claim) = before.claims.get(id) {
            self.claims.insert(id.clone(), claim.clone());
        }
    }

    fn line(&self) -> String {
        let mut line = format!("{} {}", self.assignor.name(), self.generation);
        for (topic, info) in &self.topics {
            let racks = info.racks.iter().map(|racks| match racks.is_empty() {
                true => "-".to_owned(),
                false => Vec::from_iter(racks.iter().map(|rack| rack.to_string())).join("+"),
            });
            let racks: Vec<String> = racks.collect();
            write!(line, " t/{}/{}", hex(topic.as_bytes()), racks.join(",")).unwrap();
        }
        for (id, member) in &self.members {
            let name = member.instance_id.as_ref().map_or("-".into(), |name| hex(name.as_bytes()));
            let subscription = hex(&member.subscription.write(NEWEST));
            write!(line, " m/{}/{name}/{subscription}", hex(id.as_bytes())).unwrap();
        }
        line
    }

    /// The result of klog's assignor.
    fn assign(&self) -> Assignments {
        let mut members = self.members.clone();
        for member in members.values_mut() {
            // The leader reads the bytes that the members wrote.
            let subscription = Subscription::read(member.subscription.write(NEWEST));
            member.subscription = subscription.expect("a valid subscription");
        }
        let assignments = self.assignor.assign(&members, &self.topics);
        assignments
            .into_iter()
            .map(|(id, assignment)| {
                let user_data = self.assignor.user_data(&assignment, self.generation);
                (id, (assignment, user_data))
            })
            .collect()
    }

    /// Checks that every subscribed partition is assigned, or withheld while another member has it.
    fn check(&self, assignments: &Assignments) {
        let (mut assigned, owners) = (BTreeSet::new(), self.owners());
        assert!(assignments.keys().eq(self.members.keys()), "{}", self.line());
        for (id, (assignment, _)) in assignments {
            for (topic, partitions) in assignment {
                let subscription = &self.members[id].subscription;
                assert!(subscription.topics.contains(topic), "{}", self.line());
                for partition in partitions {
                    assert!((0..self.topics[topic].partitions).contains(partition));
                    assert!(
                        assigned.insert((topic, *partition)),
                        "assigned twice: {}",
                        self.line()
                    );
                    let is_its = owners.get(&(topic.clone(), *partition)) == Some(id);
                    let claimed =
                        self.assignor.is_cooperative() && self.claims(id, topic, *partition);
                    assert!(
                        is_its || !claimed,
                        "assigned while another member has it: {}",
                        self.line()
                    );
                }
            }
        }
        for (topic, info) in &self.topics {
            let is_read = self.members.values().any(|one| one.subscription.topics.contains(topic));
            for partition in (0..info.partitions).filter(|_| is_read) {
                let held_back = self.assignor.is_cooperative()
                    && self.claims(&ByteString::new(), topic, partition);
                assert!(assigned.contains(&(topic, partition)) || held_back, "{}", self.line());
            }
        }
    }

    /// Whether a member other than `id` claims the partition.
    fn claims(&self, id: &ByteString, topic: &ByteString, partition: i32) -> bool {
        self.members.iter().filter(|(other, _)| *other != id).any(|(_, other)| {
            let owned = other.subscription.owned.get(topic);
            owned.is_some_and(|owned| owned.contains(&partition))
        })
    }

    fn score(&self, assignments: &Assignments) -> Score {
        let load = |(assignment, _): &(PartitionsByName, _)| {
            assignment.values().map(Vec::len).sum::<usize>()
        };
        let stays = |((topic, partition), owner): (&(ByteString, i32), &ByteString)| {
            let assignment =
                assignments.get(owner).and_then(|(assignment, _)| assignment.get(topic));
            assignment.is_some_and(|assignment| assignment.contains(partition))
        };
        Score {
            assigned: assignments.values().map(load).sum(),
            uneven: assignments.values().map(|assignments| load(assignments).pow(2)).sum(),
            kept: self.owners().iter().filter(|partition| stays(*partition)).count(),
        }
    }

    /// The number of partitions with a subscriber.
    fn read(&self) -> usize {
        let is_read = |topic: &ByteString| {
            self.members.values().any(|member| member.subscription.topics.contains(topic))
        };
        let read = self.topics.iter().filter(|(topic, _)| is_read(topic));
        read.map(|(_, info)| info.partitions as usize).sum()
    }
}

struct Score {
    /// The number of assigned partitions.
    assigned: usize,
    /// The sum of the squared loads.
    uneven: usize,
    /// The number of partitions that stay with their owner.
    kept: usize,
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn from_hex(text: &str) -> Bytes {
    let byte = |at| u8::from_str_radix(&text[at..at + 2], 16).expect("hexadecimal digits");
    (0..text.len()).step_by(2).map(byte).collect()
}

/// Parses a result of Kafka's assignor.
fn read_assignments(line: &str) -> Assignments {
    let read = |word: &str| {
        let [id, assignment, user_data] = Vec::from_iter(word.split('/'))[..] else {
            panic!("{word}")
        };
        let id = ByteString::try_from(from_hex(id)).expect("UTF-8");
        let mut assignment =
            Assignment::read(from_hex(assignment)).expect("a valid assignment").partitions;
        assignment.values_mut().for_each(|partitions| partitions.sort_unstable());
        (id, (assignment, (user_data != "-").then(|| from_hex(user_data))))
    };
    line.split_whitespace().map(read).collect()
}

fn assign_by_kafka(cases: &[Case]) -> Vec<Assignments> {
    let lines: Vec<String> = cases.iter().map(Case::line).collect();
    ask_kafka("ClientAssignors", &lines).iter().map(|line| read_assignments(line)).collect()
}

/// The result after the second round, which cooperative groups need.
fn assign_twice(
    cases: &[Case],
    first: &[Assignments],
    assign: impl Fn(&[Case]) -> Vec<Assignments>,
) -> Vec<Assignments> {
    let next: Vec<Case> =
        cases.iter().zip(first).map(|(case, assignments)| case.next_round(assignments)).collect();
    let second = assign(&next);
    let cooperative =
        |(case, (first, second)): (&Case, (&Assignments, Assignments))| match case.assignor {
            Assignor::CooperativeSticky => second,
            _ => first.clone(),
        };
    cases.iter().zip(first.iter().zip(second)).map(cooperative).collect()
}

fn compare_with_kafka(cases: &[Case], theirs: &[Assignments]) {
    let ours: Vec<Assignments> = cases.iter().map(Case::assign).collect();
    cases.iter().zip(&ours).for_each(|(case, ours)| case.check(ours));
    let ours = assign_twice(cases, &ours, |cases| cases.iter().map(Case::assign).collect());
    let theirs = assign_twice(cases, theirs, assign_by_kafka);
    let (mut slower, mut less_even, mut moves_more) = (0, 0, 0);
    for ((case, ours), theirs) in cases.iter().zip(&ours).zip(&theirs) {
        if matches!(case.assignor, Assignor::Range | Assignor::RoundRobin) {
            assert_eq!(ours, theirs, "{}", case.line());
            continue;
        }
        let (our, their) = (case.score(ours), case.score(theirs));
        assert_eq!(our.assigned, case.read(), "not all partitions are assigned: {}", case.line());
        if their.assigned < our.assigned {
            // Kafka takes more partitions back for members in the same rack, and needs a third
            // round.
            slower += 1;
            continue;
        }
        assert!(our.uneven <= their.uneven, "less even than {theirs:?}: {}", case.line());
        let as_even = our.uneven == their.uneven;
        assert!(
            !as_even || our.kept >= their.kept,
            "{} stay, with Kafka {}: {ours:?} {theirs:?}: {}",
            our.kept,
            their.kept,
            case.line()
        );
        less_even += usize::from(!as_even);
        moves_more += usize::from(as_even && our.kept > their.kept);
    }
    println!(
        "of {} groups, Kafka's are less even in {less_even}, move more in {moves_more}, and need more rounds in {slower}",
        cases.len()
    );
}

#[test]
fn client_assignors_match_or_beat_kafkas() {
    let mut random = harness::seed::chance();
    let cases: Vec<Case> = (0..case_count(2_000)).map(|_| random_case(&mut random)).collect();
    let theirs = assign_by_kafka(&cases);
    compare_with_kafka(&cases, &theirs);
    // Continue from Kafka's result too.
    let next: Vec<Case> = cases
        .iter()
        .zip(&theirs)
        .map(|(before, assignments)| {
            let mut next = before.next_round(assignments);
            next.change_group(before, &mut random);
            next
        })
        .collect();
    compare_with_kafka(&next, &assign_by_kafka(&next));
}
