//! When the clock of `klog perf-test` starts, and how a test ends that cannot go as asked.

use std::fs;

use serde_json::Value;

use harness::process::Running;
use harness::server::{Server, fresh, stderr};
use harness::signal::Signal;
use harness::wait::{PATIENCE, until};

/// Runs `klog perf-test`, and returns its report and its stderr.
fn perf_test(server: &Server, line: &str, code: i32) -> (Value, String) {
    let line = format!("perf-test {line} --format json");
    let assert = server.klog(line.split(' ')).timeout(PATIENCE).assert().code(code);
    (serde_json::from_slice(&assert.get_output().stdout).unwrap_or_default(), stderr(&assert))
}

/// A broker with one record in topic `t`, whose new groups wait for `delay`.
fn with_group_delay(delay: &str) -> (Server, tempfile::TempDir) {
    let data = tempfile::tempdir().expect("a folder");
    let setting = format!("group.initial.rebalance.delay.ms={delay}");
    let server = Server::start_with(data.path(), &["--set", &setting]);
    server.produce("t", "one\n");
    (server, data)
}

#[test]
fn wait_for_the_group_is_shown_and_not_measured() {
    let (server, _data) = with_group_delay("3000");
    let (report, said) = perf_test(&server, "consume --topic t -g readers", 0);
    let joined = report["join_seconds"].as_f64().expect("a wait");
    assert!(joined >= 3.0 && report["seconds"].as_f64() < Some(joined), "{report}");
    assert!(said.contains("joining the group took"), "{said}");
}

#[test]
fn wait_for_an_assignment_ends_after_the_timeout() {
    let (server, _data) = with_group_delay("60000");
    let (_, said) = perf_test(&server, "consume --topic t -g readers --timeout 2s", 1);
    assert!(said.contains("assigned no partition within 2s"), "{said}");
}

#[test]
fn wait_for_more_records_ends_after_the_timeout() {
    let (server, _data) = with_group_delay("0");
    let (report, said) = perf_test(&server, "consume --topic t --records 2 --timeout 2s", 1);
    assert_eq!(report["records"], 1);
    assert!(said.contains("no record has arrived for 2s"), "{said}");
}

#[test]
fn group_of_a_file_is_announced_and_may_have_no_records() {
    let (server, data) = with_group_delay("0");
    let file = data.path().join("app.properties");
    fs::write(&file, "group.id=billing\n").expect("it can be written");
    let line = format!("consume --topic t --command-config {}", file.display());
    let (_, said) = perf_test(&server, &line, 0);
    assert!(said.contains("as group billing"), "{said}");
    let (report, said) = perf_test(&server, &format!("{line} -g billing"), 1);
    assert_eq!(report["records"], 0);
    assert!(said.contains("nothing was measured") && !said.contains("as group"), "{said}");
}

#[test]
fn hint_for_a_missing_topic_is_a_command_that_fills_it() {
    let (server, _data) = fresh();
    let (_, said) = perf_test(&server, "consume --topic t", 1);
    let hinted = said.split('`').find_map(|it| it.strip_prefix("klog perf-test ")).expect(&said);
    let hinted = hinted.replace(&format!(" -b {}", server.address), "");
    perf_test(&server, &format!("{hinted} --records 5"), 0);
    assert_eq!(perf_test(&server, "consume --topic t", 0).0["records"], 5);
}

#[test]
fn duration_ends_a_test_that_misses_its_rate() {
    let (server, _data) = fresh();
    let load = "--topic t --partitions 1 --record-size 1 --rate 10000000000 --duration 200ms";
    for test in ["produce", "end-to-end"] {
        let (report, said) =
            perf_test(&server, &format!("{test} {load} -X buffer.memory=65536"), 0);
        assert!(said.contains("the rate was not reached"), "{said}");
        assert!(report["note"].as_str().is_some_and(|note| said.contains(note)), "{report}");
    }
}

#[test]
fn producers_give_up_a_dead_broker_after_the_timeout() {
    for more in ["--rate 100", "--rate 100 --transaction-size 1", "--record-size 1"] {
        let (server, _data) = fresh();
        server.output_of(["topics", "create", "t"]);
        let line = format!("perf-test produce --topic t --records 9000000000 --timeout 2s {more}");
        let load = Running::start(&mut server.process(line.split(' ')), b"");
        server.klog(["consume", "t", "-n", "1"]).assert().success();
        server.stop_with(Signal::KILL);
        let ended = load.finish(PATIENCE);
        assert!(!ended.ok && ended.stderr.contains("the test ended early"), "{ended:?}");
    }
}

#[test]
fn consumers_with_a_duration_report_a_dead_broker() {
    let (server, _data) = with_group_delay("0");
    perf_test(&server, "consume --topic t --duration 300ms", 0);
    let line = "perf-test consume --topic t --duration 3s -g g -X auto.commit.interval.ms=10";
    let load = Running::start(&mut server.process(line.split(' ')), b"");
    until("the test reads", || {
        let listed = server.output_of(["groups", "list", "--lag", "--format", "json"]);
        listed.contains("\"lag\":0").then_some(())
    });
    server.stop_with(Signal::KILL);
    let ended = load.finish(PATIENCE);
    assert!(!ended.ok && ended.stderr.contains("stopped answering"), "{ended:?}");
}
