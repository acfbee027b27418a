//! A data directory of a released klog opens completely, and Apache Kafka then finds everything in
//! it.
//!
//! `released/make.py` made `released/f17d341.txt`, which holds the files. Groups and transactional
//! ids with a negative hash are stored there in other partitions than Kafka's. For some of them,
//! the right partition has an older state, left by Kafka.

use std::fs;
use std::path::Path;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use klog::wire::list_groups::ListGroupsRequest;
use klog::wire::list_transactions::ListTransactionsRequest;
use tempfile::TempDir;

use harness::broker::Broker;
use harness::clients::transactions::until_stable;
use harness::offsets::until_ready;
use harness::raw::Raw;
use harness::wait::{ensure, until};

const F17D341: &str = include_str!("released/f17d341.txt");
const SETTINGS: [(&str, &str); 3] = [
    // Kafka lists the remains of a moved group until it looks for groups without offsets.
    ("offsets.retention.check.interval.ms", "1000"),
    // The commits are as old as the file, and must not expire.
    ("offsets.retention.minutes", "2147483647"),
    ("transaction.abort.timed.out.transaction.cleanup.interval.ms", "100"),
];
/// The offsets that Kafka, and then klog, committed for the two partitions of `t`; -1: none.
const OFFSETS: [(&str, [i64; 2]); 8] = [
    ("legacy", [1, -1]),
    ("mailer", [250, -1]),
    // A group of the consumer protocol; the one before is classic.
    ("modern", [1, -1]),
    ("my-group", [-1, -1]),
    ("orders", [250, 100]),
    ("payments", [250, 100]),
    ("search", [100, 100]),
    // The transaction with this group's offsets was never committed.
    ("shipping", [-1, -1]),
];

fn unpack(text: &str, folder: &Path) {
    for file in text.split("== ").skip(1) {
        let (head, body) = file.split_once('\n').expect("a file has a name");
        let (name, body) = match head.strip_suffix(" base64") {
            Some(name) => {
                (name, STANDARD.decode(body.replace('\n', "")).expect("the file is base64"))
            }
            None => (head, body.as_bytes().to_vec()),
        };
        let path = folder.join(name);
        fs::create_dir_all(path.parent().expect("it is in a folder")).expect("can be made");
        fs::write(path, body).expect("can be written");
    }
}

/// Waits until the broker has loaded its groups, and ended the transaction that was open.
fn assert_complete(broker: &Broker) {
    let mut raw = Raw::connect(broker.address());
    until_stable(broker, "t", 2);
    let mut committed = |group: &str, partition| {
        let ask = || match raw.committed(group, partition) {
            Ok((offset, _)) => (0, offset),
            Err(code) => (code, -1),
        };
        until_ready(ask).1
    };
    let offsets = OFFSETS.map(|(group, _)| (group, [0, 1].map(|at| committed(group, at))));
    assert_eq!(offsets, OFFSETS);
    // Kafka only lists the groups that it has loaded, and removes groups without members and
    // offsets after a while.
    let expected = ["legacy", "mailer", "modern", "orders", "payments", "search"];
    until("all groups are listed", || {
        let listed = raw.call(5, &ListGroupsRequest::default()).groups;
        let mut groups: Vec<String> = listed.iter().map(|it| it.group_id.to_string()).collect();
        groups.sort_unstable();
        ensure(groups == expected, groups)
    });
    let all = ListTransactionsRequest { duration_filter: -1, ..Default::default() };
    let listed = raw.call(2, &all).transaction_states;
    let mut ids: Vec<(&str, &str)> =
        listed.iter().map(|one| (&*one.transactional_id, &*one.transaction_state)).collect();
    ids.sort_unstable();
    let [commit, abort] = ["CompleteCommit", "CompleteAbort"];
    let expected =
        [("mailer", commit), ("my-group", commit), ("orders", abort), ("payments", commit)];
    assert_eq!(ids, expected);
}

#[test]
fn released_data_directory_opens_in_klog_and_then_in_kafka() {
    let home = TempDir::new().expect("a temporary folder can be made");
    let data = home.path().join("data");
    unpack(F17D341, &data);
    let mut broker = Broker::klog(Some(&data), &SETTINGS);
    assert_complete(&broker);
    let moved = |broker: &Broker| broker.log_lines("where Kafka looks for them").len();
    assert_eq!(moved(&broker), 2, "a line for groups, and one for transactional ids");
    broker.kill();
    broker.restart();
    assert_complete(&broker);
    broker.stop();
    let before = moved(&broker);
    broker.restart();
    assert_complete(&broker);
    assert_eq!(moved(&broker), before, "nothing is left to do");
    broker.stop();
    broker.hand_over();
    assert_complete(&broker);
}

#[test]
fn kill_during_the_move_of_groups_loses_nothing() {
    let home = TempDir::new().expect("a temporary folder can be made");
    let data = home.path().join("data");
    let mut broker = Broker::klog(Some(&data), &SETTINGS);
    broker.kill();
    fs::remove_dir_all(&data).expect("its own files can be removed");
    unpack(F17D341, &data);
    for step in 1..=12 {
        broker.restart_and_kill_after(Duration::from_millis(25 * step));
    }
    broker.restart();
    assert_complete(&broker);
}
