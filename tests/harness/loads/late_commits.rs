//! Commits that have lowered a group's offset. A client repeats a commit that the network holds back, and
//! goes on; the first copy may still arrive, and nothing in it tells the coordinator that it is old.
//! Unlike a lost commit, it leaves a record in `__consumer_offsets`.

use std::collections::{BTreeMap, BTreeSet};

use klog::group::CoordinatorRecord;

use crate::clients::librdkafka::read_to_end;
use crate::raw::Raw;

pub const OFFSETS: &str = "__consumer_offsets";

/// A group, a partition of its only topic, and an offset.
pub type Commit = (String, i32, i64);

/// The stored commits that follow a higher one.
pub fn late_commits(bootstrap: &str) -> BTreeSet<Commit> {
    let broker = bootstrap.split(',').next().expect("an address");
    let partitions = Raw::connect(broker).describe(OFFSETS).partitions.len();
    let records = read_to_end(bootstrap, OFFSETS, partitions as i32).into_iter();
    let commits = records.filter_map(|record| {
        let decoded = CoordinatorRecord::decode(record.key?.into(), record.value.map(Into::into));
        match decoded.expect("a record of a group") {
            CoordinatorRecord::Offset(group, at, committed) => {
                Some((group.to_string(), at.partition.get(), committed?.offset))
            }
            _ => None,
        }
    });
    let late = below_earlier(commits);
    println!("late commits: {late:?}");
    late
}

fn below_earlier(commits: impl Iterator<Item = Commit>) -> BTreeSet<Commit> {
    let mut highest: BTreeMap<(String, i32), i64> = BTreeMap::new();
    let is_below = |(group, partition, offset): &Commit| {
        let highest = highest.entry((group.clone(), *partition)).or_default();
        *highest = (*highest).max(*offset);
        offset < highest
    };
    commits.filter(is_below).collect()
}

#[test]
fn only_a_commit_below_an_earlier_one_of_its_partition_is_late() {
    let commit = |(partition, offset)| ("g".to_owned(), partition, offset);
    let commits = [(0, 5), (0, 9), (0, 9), (1, 3), (0, 5), (0, 10)].map(commit);
    assert_eq!(below_earlier(commits.into_iter()), [commit((0, 5))].into());
}
