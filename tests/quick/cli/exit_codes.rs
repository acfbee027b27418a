//! Exit code 0 means that all is done: `mirror`, `apply` and the workers of a queue.

use std::fs;
use std::os::unix::fs::symlink;

use harness::mirror::{COMPACTED, assert_fails, command, klog, klog_in};
use harness::process::run;
use harness::wait::{PATIENCE, until};

use super::mirror::cluster;

#[test]
fn copy_stops_before_records_that_would_expire() {
    let ((source, _a), (target, _b)) = (cluster(), cluster());
    source.run("topics create ledger other -c retention.ms=-1", "");
    target.run("topics create ledger -c retention.ms=1d", "");
    source.run("produce ledger --timestamp @1000000000000", "old\n");
    source.run("produce other", "new\n");
    let line = format!("mirror --from {source} --to {target}");
    assert_fails(klog(&line), &["would delete records of topic ledger", &format!("-b {target}")]);
    assert_eq!(target.run("consume other -e", ""), "new\n");
    target.run("topics alter ledger -c retention.ms=-1", "");
    klog(&line).output();
    klog(&format!("{line} --verify")).output();
    target.run("topics trim ledger --before latest --yes", "");
    assert_fails(klog(&format!("{line} --verify")), &["the sides differ in 1 topic"]);
}

#[test]
fn missed_tombstone_fails_the_comparison() {
    let ((source, _a), (target, _b)) = (cluster(), cluster());
    source.run(&format!("topics create people {COMPACTED} -c delete.retention.ms=1"), "");
    source.run("produce people -K :", "ann:1\n");
    let line = format!("mirror --from {source} --to {target}");
    klog(&line).output();
    source.run("produce people --input json", r#"{"key":"ann","value":null}"#);
    until("the tombstone is gone", || {
        source.run("produce people -K :", "bob:2\n");
        (!source.run("consume people -e -K :", "").contains("ann")).then_some(())
    });
    klog(&line).output();
    assert_fails(klog(&format!("{line} --verify")), &["the sides differ in 1 topic"]);
}

#[test]
fn group_follows_its_reset_on_the_source() {
    let ((source, _a), (target, _b)) = (cluster(), cluster());
    source.run("produce orders", "a\nb\nc\n");
    for offset in [3, 1] {
        source.commit("billing", "orders", &[offset]);
        klog(&format!("mirror --from {source} --to {target} --groups")).output();
        assert_eq!(target.committed("billing", "orders")[&0], offset);
    }
}

#[test]
fn time_range_is_copied_under_another_name() {
    let (own, _broker) = cluster();
    own.run("topics create events -c retention.ms=-1", "");
    let record = |at| format!(r#"{{"value":"{at}","timestamp":100000000000{at}}}"#) + "\n";
    own.run("produce events --input json", &String::from_iter((0..6).map(record)));
    let range = "--since @1000000000002 --until @1000000000004";
    let line = format!("mirror --from {own} --to {own} --rename events=part {range}");
    klog(&line).output();
    klog(&format!("{line} --verify")).output();
    assert_eq!(own.run("consume part -e", ""), "2\n3\n");
}

#[test]
fn intact_batches_of_a_damaged_folder_are_restored() {
    let ((source, _a), (target, _b)) = (cluster(), cluster());
    let home = tempfile::tempdir().expect("a folder");
    ["a\n", "b\n", "c\n"].iter().for_each(|line| drop(source.run("produce orders", line)));
    klog_in(home.path(), &format!("mirror --from {source} --to ./backup"), "").output();
    let segment = home.path().join(format!("backup/orders-0/{:020}.log", 0));
    let mut bytes = fs::read(&segment).expect("the segment");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(&segment, bytes).expect("room");
    let restore = format!("mirror --from ./backup --to {target}");
    assert_fails(klog_in(home.path(), &restore, ""), &["--accept-loss"]);
    klog_in(home.path(), &format!("{restore} --accept-loss"), "").output();
    assert_eq!(target.run("consume orders -e", ""), "a\nc\n");
}

#[test]
fn prune_deletes_only_what_the_files_claim() {
    let (own, _broker) = cluster();
    own.run("topics create blue.old red.sales _schemas", "");
    let apply = |file: &str| {
        run(&mut command(&format!("apply --prune --yes -b {own}")), file.as_bytes(), PATIENCE)
    };
    let topics = || own.run("topics list --format plain", "");
    assert_fails(apply("cluster_id: other\ntopics: {}\n"), &["the file is for cluster other"]);
    apply("only_topics: blue.*\n---\ntopics:\n  blue.new:\n").output();
    assert!(topics().contains("red.sales") && !topics().contains("blue.old"), "{}", topics());
    apply("except_topics: red.*\ntopics: {}\n---\ntopics:\n  blue.new:\n").output();
    apply("topics:\n");
    assert!(topics().contains("red.sales"), "an exception or a cut file: {}", topics());
    apply("topics: {}\n").output();
    assert!(topics().starts_with("_schemas") && topics().lines().count() == 1, "{}", topics());
}

#[test]
fn closed_pipe_changes_neither_work_nor_verdict() {
    let (own, _broker) = cluster();
    let file = tempfile::NamedTempFile::new().expect("a file");
    fs::write(&file, "topics:\n  orders:\n").expect("room");
    let apply = |option: &str| {
        let (_, closed) = std::io::pipe().expect("a pipe");
        let mut apply = command(&format!("apply {option} -b {own}"));
        apply.arg(file.path()).stdout(closed).output().expect("klog runs").status.success()
    };
    assert_eq!(["--dry-run", "--yes", "--dry-run"].map(apply), [false, true, true]);
}

#[test]
fn closed_pipe_hides_no_damage() {
    let (own, mut broker) = cluster();
    own.run("produce orders", "a\n");
    broker.stop();
    let folder = broker.data_dir().join("orders-0");
    let verify = || {
        let (_, closed) = std::io::pipe().expect("a pipe");
        let mut verify = command("dump-segment --verify");
        verify.arg(&folder).stdout(closed).output().expect("klog runs").status.code()
    };
    assert_eq!(verify(), Some(0));
    fs::write(folder.join(format!("{:020}.log", 0)), [7; 100]).expect("room");
    assert_eq!(verify(), Some(1));
}

#[test]
fn folder_with_a_dangling_link_or_huge_aliases_is_refused() {
    let (own, _broker) = cluster();
    let home = tempfile::tempdir().expect("a folder");
    let apply = || klog_in(home.path(), &format!("apply . --prune --yes -b {own}"), "");
    let doubled = (0..30).map(|at| format!("x-{0}: &a{0} [*a{at}, *a{at}]\n", at + 1));
    let text = format!("x-0: &a0 text\n{}topics: {{}}\n", String::from_iter(doubled));
    fs::write(home.path().join("a.yaml"), text).expect("room");
    assert_fails(apply(), &["the aliases expand to more than 16 MiB"]);
    let (first, rest) = (home.path().join("a.yaml"), home.path().join("b.yaml"));
    let half =
        format!("x-0: &a {}\nx-1: [{}]\ntopics: {{}}\n", "x".repeat(10_000), "*a,".repeat(1000));
    [first, rest].iter().for_each(|file| fs::write(file, &half).expect("room"));
    assert_fails(apply(), &["b.yaml:2", "the aliases expand to more than 16 MiB"]);
    symlink("gone", home.path().join("team")).expect("a link");
    assert_fails(apply(), &["team is a link to nothing"]);
}

#[test]
fn backup_writes_through_no_link() {
    let (own, _broker) = cluster();
    for name in ["mirror.json.next", "orders-0", "orders-0/00000000000000000000.log"] {
        let home = tempfile::tempdir().expect("a folder");
        let back_up = || {
            own.run("produce orders", "a\n");
            klog_in(home.path(), &format!("mirror --from {own} --to ./backup"), "")
        };
        back_up().output();
        let (inside, outside) = (home.path().join("backup").join(name), home.path().join("other"));
        fs::rename(&inside, &outside).or_else(|_| fs::write(&outside, "")).expect("room");
        symlink(outside, inside).expect("a link");
        assert_fails(back_up(), &["symbolic link"]);
    }
}

/// Each job meets a mishap that its offset and its attempt choose.
#[test]
fn each_job_ends_by_its_own_verdict_or_is_reported() {
    let (own, _broker) = cluster();
    own.run("produce jobs -K :", "fine:0\nkilled:1\nslow:2\nbad:3\nnever:4\n");
    let worker = |script: &str| {
        let line =
            format!("consume jobs -g workers --share -e --jobs 2 --exec-timeout 5s -b {own}");
        run(command(&line).args(["--exec", script]), b"", PATIENCE)
    };
    assert_fails(worker("echo 'open"), &["has a syntax error"]);
    // More often than a record has attempts.
    (0..6).for_each(|_| assert_fails(worker("no-such-program"), &["stays in the queue"]));
    let script = r#"case $KLOG_KEY.$KLOG_DELIVERIES in
        killed.1) sh -c 'kill -9 $$'; exit;; slow.1) sleep 600;; bad.*) exit 1;; never.*) exit 75;;
    esac; echo $KLOG_KEY"#;
    let ended = worker(script);
    let mut done = Vec::from_iter(str::from_utf8(&ended.stdout).expect("text").lines());
    done.sort_unstable();
    assert_eq!(done, ["fine", "killed", "slow"]);
    assert_fails(
        ended,
        &["offset 4 is given up", "3 accepted, 1 rejected, 6 released, 1 given up"],
    );
}

#[test]
fn overview_fits_one_screen() {
    let help = klog("--help").text();
    assert!(help.lines().count() <= 40 && help.lines().all(|line| line.len() <= 80), "{help}");
}
