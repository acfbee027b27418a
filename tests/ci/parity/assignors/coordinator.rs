//! The coordinator's assignors against Kafka's: `range` returns the same; `uniform` is at least as
//! even and moves no more.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use bytestring::ByteString;
use klog::base::TopicId;
use klog::group::{Assignor, AssignorMember, PartitionsById};
use rand::RngExt;
use rand::rngs::StdRng;

use crate::parity::assignors::kafka::{ask_kafka, case_count};

type Members = BTreeMap<ByteString, AssignorMember>;
type Assignments = BTreeMap<ByteString, PartitionsById>;

struct Case {
    assignor: Assignor,
    counts: BTreeMap<TopicId, i32>,
    members: Members,
}

fn topic(number: u8) -> TopicId {
    let mut id = [0; 16];
    id[15] = number;
    TopicId(id)
}

fn number(id: &TopicId) -> u8 {
    id.0[15]
}

/// A group in which members have joined and left and topics have grown.
fn random_case(random: &mut StdRng) -> Case {
    let assignor = Assignor::ALL[random.random_range(0..2)];
    let topics = random.random_range(1..5_u8);
    let counts: BTreeMap<TopicId, i32> =
        (1..=topics).map(|at| (topic(at), random.random_range(1..20))).collect();
    let same = random.random::<bool>();
    let mut members = Members::new();
    for at in 0..random.random_range(1..8) {
        let mut member = AssignorMember {
            topics: counts.keys().copied().collect(),
            ..AssignorMember::default()
        };
        if !same {
            member.topics.retain(|_| random.random());
        }
        member.instance_id =
            (random.random_range(0..4) == 0).then(|| format!("s{}", 9 - at).into());
        members.insert(format!("m{at}").into(), member);
    }
    if !same && members.values().all(|member| member.topics.is_empty()) {
        members.values_mut().for_each(|member| member.topics = counts.keys().copied().collect());
    }
    let ids: Vec<ByteString> = members.keys().cloned().collect();
    for (id, count) in &counts {
        for partition in 0..*count {
            // Some partitions have no previous owner: they are new, or the owner has left.
            let owner = random.random_range(0..ids.len() + 2);
            let member = ids.get(owner).and_then(|owner| members.get_mut(owner));
            if let Some(member) = member.filter(|member| member.topics.contains(id)) {
                member.previous.entry(*id).or_default().insert(partition);
            }
        }
    }
    Case { assignor, counts, members }
}

fn list(partitions: &PartitionsById) -> String {
    let one = |(id, numbers): (&TopicId, &BTreeSet<i32>)| {
        let numbers: Vec<String> = numbers.iter().map(i32::to_string).collect();
        format!("{}:{}", number(id), numbers.join("+"))
    };
    let all: Vec<String> = partitions.iter().map(one).collect();
    if all.is_empty() { "-".into() } else { all.join(",") }
}

impl Case {
    fn line(&self) -> String {
        let counts = self.counts.iter().map(|(id, count)| format!("{}:{count}", number(id)));
        let counts: Vec<String> = counts.collect();
        let mut line = format!("{} {}", self.assignor.name(), counts.join(","));
        for (id, member) in &self.members {
            let topics: Vec<String> =
                member.topics.iter().map(|id| number(id).to_string()).collect();
            let topics = if topics.is_empty() { "-".into() } else { topics.join(",") };
            let instance = member.instance_id.as_deref().unwrap_or("-");
            write!(line, " {id}/{instance}/{topics}/{}", list(&member.previous)).unwrap();
        }
        line
    }

    fn check(&self, assignments: &Assignments) {
        let mut assigned = BTreeSet::new();
        for (id, assignment) in assignments {
            for (topic, numbers) in assignment {
                assert!(self.members[id].topics.contains(topic), "{}", self.line());
                for number in numbers {
                    assert!((0..self.counts[topic]).contains(number), "{}", self.line());
                    assert!(assigned.insert((*topic, *number)), "assigned twice: {}", self.line());
                }
            }
        }
        let read = self
            .counts
            .iter()
            .filter(|(topic, _)| self.members.values().any(|member| member.topics.contains(topic)));
        let expected: i32 = read.map(|(_, count)| *count).sum();
        assert_eq!(
            assigned.len(),
            expected as usize,
            "not all partitions are assigned: {}",
            self.line()
        );
    }

    /// The sum of the squared loads, and the number of partitions that stay with their owner.
    fn score(&self, assignments: &Assignments) -> (usize, usize) {
        let load =
            |assignment: &PartitionsById| assignment.values().map(BTreeSet::len).sum::<usize>();
        let kept = |(id, assignment): (&ByteString, &PartitionsById)| -> usize {
            let had = &self.members[id].previous;
            let both = |(topic, numbers): (&TopicId, &BTreeSet<i32>)| {
                had.get(topic).map_or(0, |had| had.intersection(numbers).count())
            };
            assignment.iter().map(both).sum()
        };
        (
            assignments.values().map(|assignment| load(assignment).pow(2)).sum(),
            assignments.iter().map(kept).sum(),
        )
    }
}

fn read_assignments(line: &str) -> Assignments {
    let mut assignments = Assignments::new();
    for word in line.split_whitespace() {
        let (id, assignment) = word.split_once('/').expect("a member and its assignment");
        let assignment = assignment.split(',').filter(|assignment| *assignment != "-").map(|one| {
            let (id, numbers) = one.split_once(':').expect("a topic and partitions");
            let numbers = numbers.split('+').map(|number| number.parse().expect("a number"));
            (topic(id.parse().expect("a number")), numbers.collect())
        });
        assignments.insert(id.to_owned().into(), assignment.collect());
    }
    assignments
}

#[test]
fn unowned_partitions_move_first() {
    let [a, b, c, d, e] = [1, 2, 3, 4, 5].map(topic);
    let counts = BTreeMap::from([(a, 2), (b, 2), (c, 3), (d, 2), (e, 6)]);
    let member = |topics: &[TopicId], had: TopicId| AssignorMember {
        topics: topics.iter().copied().collect(),
        previous: PartitionsById::from([(had, (0..counts[&had]).collect())]),
        ..AssignorMember::default()
    };
    // The first member receives the new topic `b` before `d`, which only it reads, makes its load
    // too high.
    let members = Members::from([
        ("m0".into(), member(&[a, b, d], a)),
        ("m1".into(), member(&[a, b, c], c)),
        ("m2".into(), member(&[a, e], e)),
    ]);
    let case = Case { assignor: Assignor::Uniform, counts, members };
    let assignments = case.assignor.assign(&case.members, &case.counts);
    case.check(&assignments);
    assert_eq!(case.score(&assignments), (5 * 5 + 4 * 4 + 6 * 6, 2 + 3 + 6), "{assignments:?}");
}

#[test]
fn coordinator_assignors_match_or_beat_kafkas() {
    let mut random = harness::seed::chance();
    let count = case_count(2_000);
    let cases: Vec<Case> = (0..count).map(|_| random_case(&mut random)).collect();
    let lines: Vec<String> = cases.iter().map(Case::line).collect();
    let assignments = ask_kafka("Assignors", &lines);
    let assignments: Vec<Assignments> =
        assignments.iter().map(|line| read_assignments(line)).collect();
    assert_eq!(assignments.len(), cases.len());
    for (case, theirs) in cases.iter().zip(assignments) {
        let mut ours = case.assignor.assign(&case.members, &case.counts);
        case.check(&ours);
        if case.assignor == Assignor::Range {
            let is_not_empty =
                |_: &ByteString, assignment: &mut PartitionsById| !assignment.is_empty();
            let mut theirs = theirs;
            ours.retain(is_not_empty);
            theirs.retain(is_not_empty);
            assert_eq!(ours, theirs, "{}", case.line());
            continue;
        }
        let ((uneven, kept), (their_uneven, their_kept)) = (case.score(&ours), case.score(&theirs));
        assert!(uneven <= their_uneven, "less even than Kafka's {theirs:?}: {}", case.line());
        assert!(
            uneven < their_uneven || kept >= their_kept,
            "{kept} stay, with Kafka {their_kept}: {}",
            case.line()
        );
    }
}
