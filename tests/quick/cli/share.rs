//! `klog consume --share`, and `klog groups` with share groups.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;
use tempfile::TempDir;

use harness::nodes::{Nodes, numbers};
use harness::process::Running;
use harness::server::{Server, stderr};
use harness::toolkit::{User, field};
use harness::wait::{PATIENCE, until};

fn start(data: &Path) -> Server {
    let settings = [
        "share.coordinator.state.topic.num.partitions=1",
        "share.coordinator.state.topic.prune.interval.ms=100",
        "offsets.topic.num.partitions=1",
        "group.share.record.lock.duration.ms=2000",
    ];
    Server::start_with(data, &Vec::from_iter(settings.into_iter().flat_map(|it| ["--set", it])))
}

fn with_records(count: usize) -> (Server, TempDir) {
    let data = TempDir::new().unwrap();
    let server = start(data.path());
    server.produce("t", &numbers(0..count));
    (server, data)
}

fn klog(server: &Server, line: &str) -> String {
    server.output_of(line.split(' '))
}

fn execute(server: &Server, command: &str) -> assert_cmd::assert::Assert {
    server.klog(["consume", "t", "-g", "g", "--share", "-e", "--exec", command]).assert()
}

#[test]
fn queue_continues_after_kill_9_and_follows_a_reset() {
    let (server, data) = with_records(50);
    assert_eq!(klog(&server, "consume t -g g --share -n 20"), numbers(0..20));
    until("old states are deleted", || {
        let offsets =
            klog(&server, "topics offsets __share_group_state --at earliest --format json");
        (serde_json::from_str::<Value>(&offsets).unwrap()["offset"].as_i64() > Some(0))
            .then_some(())
    });
    server.stop_with(harness::signal::Signal::KILL);
    let server = start(data.path());
    let described: Value =
        serde_json::from_str(&klog(&server, "groups describe g --format json")).unwrap();
    assert_eq!([&described["committed"], &described["lag"]], [20, 30]);
    assert_eq!(klog(&server, "consume t -g g --share -e"), numbers(20..50));

    klog(&server, "groups reset g --topic t --to 45");
    let listed: Value =
        serde_json::from_str(&klog(&server, "groups list --lag --format json")).unwrap();
    assert_eq!((listed["type"].as_str(), listed["lag"].as_i64()), (Some("share"), Some(5)));
    assert_eq!(klog(&server, "consume t -g g --share -e"), numbers(45..50));
    klog(&server, "groups delete g --yes");
    assert_eq!(klog(&server, "consume t -g g --share -n 1"), "0\n");
}

#[test]
fn groups_top_and_doctor_see_the_same_share_group() {
    let (server, _data) = with_records(100);
    let user = User::at(&server.address);
    assert_eq!(klog(&server, "consume t -g g --share -n 10"), numbers(0..10));
    let row = |line: &str| user.run(&format!("{line} --format json")).json().remove(0);
    let top = row("top groups --interval 100ms --timeout 60s");
    assert_eq!([&top["partitions"], &top["lag"]], [1, 90]);
    assert_eq!(row("groups list --lag")["lag"], 90);
    assert_eq!(row("groups describe g")["lag"], 90);

    klog(&server, "topics trim t --before 30 --yes");
    let findings = user.until_found(&["records-lost"]);
    assert_eq!(
        field(&findings, "records-lost", "problem"),
        "group g has lost up to 20 records of t"
    );
}

#[test]
fn import_and_reset_create_share_groups() {
    let (server, _data) = with_records(5);
    klog(&server, "groups reset g --share --topic t --to 2");
    klog(&server, "groups reset classic --topic t --to 2");
    let user = User::at(&server.address);
    user.feed("groups import copy", klog(&server, "groups export g")).ok();
    assert_eq!(klog(&server, "consume t -g copy --share -e"), numbers(2..5));
    let listed = user.run("groups list --type share --format json").json();
    assert_eq!(Vec::from_iter(listed.iter().map(|it| &it["group"])), ["copy", "g"]);
}

#[test]
fn group_with_a_member_reads_a_second_topic_from_its_start() {
    let (server, _data) = with_records(1);
    server.produce("u", &numbers(0..3));
    let first = Running::start(&mut server.process("consume t -g g --share".split(' ')), b"");
    first.wait_for_lines(1, PATIENCE);
    assert_eq!(klog(&server, "consume u -g g --share -e"), numbers(0..3));
}

#[test]
fn perf_test_drains_a_queue_once() {
    let (server, _data) = with_records(5000);
    let records = |code: i32| {
        let line = "perf-test consume --topic t -g g --share --consumers 2 --format json";
        let assert = server.klog(line.split(' ')).assert().code(code);
        serde_json::from_slice::<Value>(&assert.get_output().stdout).unwrap()["records"].clone()
    };
    assert_eq!([records(0), records(1)], [5000, 0]);
}

#[test]
fn exit_codes_accept_release_and_reject() {
    let (server, _data) = with_records(4);
    klog(
        &server,
        "groups configs g -c errors.deadletterqueue.topic.name=dlq.t -c errors.deadletterqueue.copy.record.enable=true -c share.delivery.count.limit=3 -c klog.share.retry.backoff.ms=20",
    );
    klog(&server, "topics create dlq.t -c errors.deadletterqueue.group.enable=true");
    // Record 3 takes longer than its lock.
    let script = "n=$(cat); echo $n.$KLOG_DELIVERIES; case $n in 1) exit 75;; 2) exit 1;; 3) sleep 2.5;; esac";
    let printed =
        String::from_utf8(execute(&server, script).success().get_output().stdout.clone()).unwrap();
    assert_eq!(
        BTreeSet::from_iter(printed.lines()),
        ["0.1", "1.1", "1.2", "1.3", "2.1", "3.1"].into()
    );
    let letters = server.output_of(["consume", "dlq.t", "-e", "--template", "%v %h\\n"]);
    assert_eq!(letters.lines().count(), 2, "{letters}");
    assert!(
        letters.lines().any(|it| it.starts_with("1 ") && it.contains("delivery.count=3")),
        "{letters}"
    );
    assert!(letters.lines().any(|it| it.starts_with("2 ") && it.contains("rejected")), "{letters}");
}

#[test]
fn rejected_record_waits_for_its_dead_letter_topic() {
    let (server, _data) = with_records(1);
    let wrong =
        server.klog("groups configs g -c errors.deadletterqueue.topic.name=t".split(' ')).assert();
    assert!(stderr(&wrong.failure()).contains("must begin with dlq."));
    klog(&server, "groups configs g -c errors.deadletterqueue.topic.name=dlq.t");
    let user = User::at(&server.address);
    for options in ["-n 1 --exec false", "-e"] {
        let worker = user.run(&format!("consume t -g g --share {options}"));
        worker.has(1, &["has unfinished records", "dlq.t does not exist"]);
    }
    user.until_found(&["dead-letters"]);
    klog(
        &server,
        "topics create dlq.t -c errors.deadletterqueue.group.enable=true -c cleanup.policy=compact",
    );
    user.run("consume t -g g --share -e").has(1, &["dlq.t is compacted"]);
    assert_eq!(klog(&server, "consume dlq.t -e"), "");
    assert!(klog(&server, "groups list --lag --format json").contains("\"lag\":1"));
    klog(&server, "topics alter dlq.t -c cleanup.policy=delete");
    assert_eq!(klog(&server, "consume t -g g --share -e"), "");
    assert!(klog(&server, "consume dlq.t -e --format json").contains("__dlq.errors.offset"));
}

#[test]
fn created_dead_letter_topic_takes_its_letter() {
    let (server, _data) = with_records(1);
    klog(&server, "cluster configs -c errors.deadletterqueue.auto.create.topics.enable=true");
    klog(&server, "groups configs g -c errors.deadletterqueue.topic.name=dlq.t");
    klog(&server, "consume t -g g --share -n 1 --exec false");
    assert_eq!(klog(&server, "consume t -g g --share -e"), "");
    assert!(klog(&server, "consume dlq.t -e --format json").contains("__dlq.errors.offset"));
}

#[test]
fn mistakes_lose_no_record() {
    let (server, _data) = with_records(2);
    assert!(stderr(&execute(&server, "no-such-command").failure()).contains("stays in the queue"));
    klog(&server, "groups reset classic --topic t --to 0");
    let other = server.klog("consume t -g classic --share".split(' ')).assert();
    assert!(stderr(&other.failure()).contains("not a share group"));
    server.klog("consume t -g g -e".split(' ')).assert().failure();
    assert_eq!(klog(&server, "consume t -g g --share -e"), numbers(0..2));
}

#[test]
fn aborted_and_deleted_records_are_skipped() {
    let (server, _data) = with_records(10);
    assert_eq!(klog(&server, "consume t -g g --share -n 2"), numbers(0..2));
    klog(&server, "topics trim t --before 8 --yes");
    let in_transaction = |input: &str| {
        let produce = "produce t --transactional-id id --input json -X linger.ms=0 --batch-size 1";
        server.klog(produce.split(' ')).write_stdin(input).assert()
    };
    in_transaction(&format!("{}broken\n", "{\"value\":\"aborted\"}\n".repeat(2000))).failure();
    in_transaction("{\"value\":\"10\"}\n").success();
    let rest = User::at(&server.address).run("consume t -g g --share -e");
    rest.has(1, &["has lost up to 6 records"]);
    assert_eq!(rest.stdout, numbers(8..11));
}

#[test]
fn members_finish_a_queue_while_its_leader_is_killed() {
    let mut nodes = Nodes::of_peers();
    nodes.klog("consume t -g g --share -n 1").text();
    let member = || {
        let mut command = harness::checkout::klog();
        command.args("consume t -g g --share -e -b".split(' ')).arg(nodes.bootstrap());
        Running::start(command.args(["--exec", "cat; echo; sleep 0.02"]), b"")
    };
    let members = [member(), member()];
    members[0].wait_for_lines(5, PATIENCE);
    nodes.kill(nodes.leader());
    let printed = members.map(|member| member.finish(PATIENCE).text()).concat();
    let seen = BTreeSet::from_iter(printed.lines().map(|line| line.parse::<usize>().unwrap()));
    assert_eq!(seen, (1..100).collect());
    assert!(printed.lines().count() <= 99 + 2, "only records in work come again");
}
