//! `klog dump-segment` reads the files that it is given, and reports those that it has not read.

use std::fs;

use harness::mirror::{assert_fails, json_lines, klog_in};
use harness::process::Finished;
use harness::server::Server;
use tempfile::TempDir;

const SEGMENT: &str = "data/orders-0/00000000000000000000.log";

/// A folder with the data directory `data`, whose topic `orders` has two batches.
fn home() -> TempDir {
    let home = TempDir::new().expect("a folder");
    let server = Server::start(&home.path().join("data"));
    server.produce("orders", "one\n");
    server.produce("orders", "two\n");
    assert!(server.stop().success());
    home
}

fn dump(home: &TempDir, line: &str) -> Finished {
    klog_in(home.path(), &format!("dump-segment {line}"), "")
}

#[test]
fn segment_is_recognised_under_any_name() {
    let home = home();
    let mut bytes = fs::read(home.path().join(SEGMENT)).expect("the segment");
    for name in ["orders-3.log", "copy", "copy.tmp", "00000000000000000000.index"] {
        fs::write(home.path().join(name), &bytes).expect("room");
        assert_eq!(dump(&home, &format!("--records {name}")).text(), "one\ntwo\n");
        assert_eq!(dump(&home, &format!("--format json {name}")).text().lines().count(), 2);
        dump(&home, &format!("--verify --deep {name}")).output();
    }
    let records = json_lines(&dump(&home, "--records --format json orders-3.log").text());
    assert_eq!((&records[0]["topic"], &records[0]["partition"]), (&"orders".into(), &3.into()));

    bytes[..20].fill(0xff);
    for name in ["copy", "00000000000000000000.log.deleted"] {
        fs::write(home.path().join(name), &bytes).expect("room");
        assert_fails(dump(&home, &format!("--verify {name}")), &["found 1 problem"]);
        assert_eq!(dump(&home, &format!("--records {name}")).stdout, b"two\n");
    }
    fs::write(home.path().join("copy"), "some text").expect("room");
    assert_fails(dump(&home, "--records copy"), &["does not begin like a segment"]);
}

#[test]
fn renamed_segment_in_a_partition_is_reported() {
    let home = home();
    fs::rename(home.path().join(SEGMENT), home.path().join("data/orders-0/old")).expect("room");
    assert_fails(dump(&home, "--records data/orders-0"), &["skipped data/orders-0/old"]);
}

#[test]
fn filter_that_matches_nothing_fails_each_mode() {
    let home = home();
    for mode in ["", "--verify", "--records", "--stats", "--index", "--repair --in-place"] {
        for path in ["data", "data/orders-0"] {
            let misspelt = dump(&home, &format!("{mode} {path} --topic ordrs"));
            assert_fails(misspelt, &["no partition of topic ordrs"]);
        }
        let partly = dump(&home, &format!("{mode} data --topic orders -p 0,7"));
        assert_fails(partly, &["no partition 7 of topic orders"]);
    }
    dump(&home, "--verify data --topic orders -p 0").output();
}

#[test]
fn verification_without_a_segment_fails() {
    let home = TempDir::new().expect("a folder");
    fs::create_dir(home.path().join("orders-0")).expect("room");
    assert_fails(dump(&home, "--verify orders-0"), &["no records were checked"]);
}

#[test]
fn records_behind_an_open_transaction_are_an_omission() {
    let home = TempDir::new().expect("a folder");
    let server = Server::start(&home.path().join("data"));
    server
        .klog(["produce", "orders", "--transactional-id", "t"])
        .write_stdin("a\n")
        .assert()
        .success();
    assert!(server.stop().success());
    // The length of the first batch follows its offset. The marker comes after that batch.
    let bytes = fs::read(home.path().join(SEGMENT)).expect("the segment");
    let length = u32::from_be_bytes(bytes[8..12].try_into().expect("four bytes"));
    fs::write(home.path().join("cut"), &bytes[..12 + length as usize]).expect("room");
    assert_fails(dump(&home, "--records cut"), &["an open transaction"]);
    assert_eq!(dump(&home, "--records cut --isolation read_uncommitted").text(), "a\n");
}

#[test]
fn repair_that_leaves_a_damaged_file_fails() {
    let home = home();
    fs::write(home.path().join("data/meta.properties"), "garbage").expect("room");
    assert_fails(dump(&home, "--repair --in-place data"), &["cannot repair", "meta.properties"]);
}

#[test]
fn time_is_no_start_of_offsets() {
    let home = home();
    for mode in ["--records", "--batches"] {
        let line = format!("{mode} --offsets 1700000000000.. data");
        assert_fails(dump(&home, &line), &["--times @1700000000000.."]);
    }
    assert_eq!(dump(&home, "--records --offsets 99.. data").text(), "");
}
