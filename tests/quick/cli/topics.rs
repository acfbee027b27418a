//! `klog topics`

use crate::cli::terminal::Terminal;
use harness::server::{Server, fresh, stderr};
use harness::signal::{self, Signal};

#[test]
fn topics_are_created_listed_described_and_deleted() {
    let (server, _data) = fresh();
    assert_eq!(server.output_of(["topics", "list", "--format", "plain"]), "");
    server.output_of(["topics", "create", "a", "b", "-p", "2", "-c", "retention.ms=60000"]);
    let list = server.output_of(["topics", "list", "--format", "json"]);
    assert_eq!(list.lines().count(), 2);
    assert!(list.starts_with(r#"{"name":"a","id":""#), "{list}");
    assert!(list.contains(r#""partitions":2,"replication_factor":1,"internal":false}"#), "{list}");

    server.klog(["produce", "a", "-p", "1"]).write_stdin("x\ny\n").assert().success();
    let described = server.output_of(["topics", "describe", "a", "--format", "json"]);
    let second = described.lines().nth(1).expect("a line per partition");
    assert!(second.starts_with(r#"{"topic":"a","topic_id":""#), "{second}");
    for part in [
        r#""partition":1,"leader":"#,
        r#""isr":["#,
        r#""offline":[],"earliest":0,"latest":2,"size_bytes":"#,
    ] {
        assert!(second.contains(part), "{part}: {second}");
    }
    assert_eq!(
        server.output_of(["topics", "describe", "--under-replicated", "--format", "json"]),
        ""
    );

    server.output_of(["topics", "delete", "a", "--yes"]);
    let list = server.output_of(["topics", "list", "--format", "plain"]);
    assert!(list.starts_with("b\t") && list.lines().count() == 1, "{list}");
}

#[test]
fn list_is_a_table_without_borders_in_a_pipe() {
    let (server, _data) = fresh();
    server.output_of(["topics", "create", "orders", "-p", "3"]);
    let list = server.output_of(["topics", "list"]);
    let mut lines = list.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
    assert_eq!(
        lines.next().expect("a header"),
        ["NAME", "ID", "PARTITIONS", "REPLICATION_FACTOR", "INTERNAL"]
    );
    let row = lines.next().expect("a row");
    assert_eq!((row[0], row[2], row[3], row[4]), ("orders", "3", "1", "false"));
    assert_eq!(
        server.output_of(["topics", "list", "or.*s", "--format", "plain"]).lines().count(),
        1
    );
    assert_eq!(server.output_of(["topics", "list", "or", "--format", "plain"]), "");
}

#[test]
fn existing_topic_is_not_created_again() {
    let (server, _data) = fresh();
    server.output_of(["topics", "create", "t"]);
    let said = stderr(&server.klog(["topics", "create", "t"]).assert().code(1));
    assert!(said.contains("klog: topic t already exists"), "{said}");
    assert!(said.contains("--if-not-exists"), "{said}");
    server.output_of(["topics", "create", "t", "--if-not-exists"]);
}

#[test]
fn invalid_config_is_refused_with_a_hint() {
    let (server, _data) = fresh();
    let said =
        stderr(&server.klog(["topics", "create", "t", "-c", "retention.mss=1"]).assert().code(1));
    assert!(said.contains("retention.mss"), "{said}");
    let said = stderr(&server.klog(["topics", "create", "t", "-r", "3"]).assert().code(1));
    assert!(said.contains("klog: "), "{said}");
}

#[test]
fn configs_are_listed_changed_and_unset() {
    let (server, _data) = fresh();
    server.output_of(["topics", "create", "t", "-c", "retention.ms=60000"]);
    let own = server.output_of(["topics", "configs", "t", "--format", "json"]);
    assert_eq!(own.lines().count(), 1, "{own}");
    assert!(own.starts_with(r#"{"topic":"t","key":"retention.ms","value":"60000","source":"topic","documentation":""#), "{own}");

    server.output_of([
        "topics",
        "alter",
        "t",
        "-c",
        "segment.bytes=1048576",
        "--unset",
        "retention.ms",
    ]);
    let own = server.output_of(["topics", "configs", "t", "--format", "plain"]);
    assert!(
        own.starts_with("t\tsegment.bytes\t1048576\ttopic\t") && own.lines().count() == 1,
        "{own}"
    );
    let all = server.output_of(["topics", "configs", "t", "--all", "--format", "json"]);
    assert!(
        all.contains(r#""key":"retention.ms","value":"604800000","source":"default""#),
        "{all}"
    );
}

#[test]
fn partitions_are_added() {
    let (server, _data) = fresh();
    server.output_of(["topics", "create", "t", "-p", "1"]);
    server.output_of(["topics", "alter", "t", "--partitions", "3"]);
    assert_eq!(
        server.output_of(["topics", "describe", "t", "--format", "json"]).lines().count(),
        3
    );
    let refused = server.klog(["topics", "alter", "t", "--partitions", "2"]).assert().code(1);
    assert!(stderr(&refused).contains("t already has 3 partitions"));
}

#[test]
fn offsets_are_shown_for_both_ends_and_times() {
    let (server, _data) = fresh();
    server.output_of(["topics", "create", "t", "-p", "1"]);
    let input = "{\"value\":\"a\",\"timestamp\":1000}\n{\"value\":\"b\",\"timestamp\":2000}\n";
    server.klog(["produce", "t", "--input", "json"]).write_stdin(input).assert().success();
    let at = |at| server.output_of(["topics", "offsets", "t", "--at", at, "--format", "json"]);
    assert!(
        at("latest").starts_with(r#"{"topic":"t","partition":0,"offset":2,"timestamp":"#),
        "{}",
        at("latest")
    );
    assert!(at("earliest").contains(r#""offset":0,"#), "{}", at("earliest"));
    assert!(
        at("1970-01-01T00:00:01.5Z").contains(r#""offset":1,"timestamp":2000,"#),
        "{}",
        at("1970-01-01T00:00:01.5Z")
    );
    assert!(
        at("1970-01-01T00:00:09Z").contains(r#""offset":null,"timestamp":null,"#),
        "{}",
        at("1970-01-01T00:00:09Z")
    );
}

#[test]
fn trimming_deletes_the_oldest_records() {
    let (server, _data) = fresh();
    server.produce("t", "a\nb\nc\n");
    let said = server.output_of(["topics", "trim", "t", "--before", "2", "--dry-run"]);
    assert!(said.contains("would"), "{said}");
    assert_eq!(server.output_of(["consume", "t", "-e"]), "a\nb\nc\n");
    server.output_of(["topics", "trim", "t", "--before", "2", "--yes"]);
    assert_eq!(server.output_of(["consume", "t", "-e"]), "c\n");
}

#[test]
fn deletion_without_a_terminal_needs_yes() {
    let (server, _data) = fresh();
    server.produce("t", "a\n");
    for args in [&["topics", "delete", "t"][..], &["topics", "trim", "t", "--before", "latest"]] {
        let said = stderr(&server.klog(args.iter().copied()).write_stdin("y\n").assert().code(2));
        assert!(said.contains("--yes"), "{said}");
    }
    assert_eq!(server.output_of(["consume", "t", "-e"]), "a\n");
}

#[test]
fn dry_run_prints_changes_without_making_them() {
    let (server, _data) = fresh();
    let said = server.output_of(["topics", "create", "t", "-p", "3", "--dry-run"]);
    assert!(said.contains("would create topic t"), "{said}");
    assert_eq!(server.output_of(["topics", "list", "--format", "plain"]), "");
    server.output_of(["topics", "create", "t"]);
    let said = server.output_of(["topics", "delete", "t", "--dry-run"]);
    assert!(said.contains("would delete topic t"), "{said}");
    let said = server.output_of([
        "topics",
        "alter",
        "t",
        "--partitions",
        "5",
        "-c",
        "retention.ms=1000",
        "--dry-run",
    ]);
    assert!(said.contains("would"), "{said}");
    assert_eq!(
        server.output_of(["topics", "describe", "t", "--format", "json"]).lines().count(),
        1
    );
    assert_eq!(server.output_of(["topics", "configs", "t", "--format", "plain"]), "");
}

#[test]
fn missing_topic_is_deleted_only_with_if_exists() {
    let (server, _data) = fresh();
    let said = stderr(&server.klog(["topics", "delete", "t", "--yes"]).assert().code(1));
    assert!(said.contains("topic t does not exist"), "{said}");
    server.output_of(["topics", "delete", "t", "--yes", "--if-exists"]);
}

#[test]
fn changes_are_printed_as_json() {
    let (server, _data) = fresh();
    let printed =
        |args: &[&str]| server.output_of(args.iter().copied().chain(["--format", "json"]));
    assert_eq!(
        printed(&["topics", "create", "t", "--dry-run"]),
        "{\"topic\":\"t\",\"partition\":null,\"change\":\"create\",\"key\":null,\"value\":null,\"dry_run\":true}\n"
    );
    printed(&["topics", "create", "t"]);
    let lines = printed(&[
        "topics",
        "alter",
        "t",
        "-c",
        "flush.ms=5",
        "--unset",
        "segment.ms",
        "--partitions",
        "2",
    ]);
    let lines: Vec<&str> = lines.lines().collect();
    for (line, part) in lines.iter().zip([
        r#""change":"set","key":"flush.ms","value":"5""#,
        r#""change":"unset","key":"segment.ms","value":null"#,
        r#""change":"partitions","key":null,"value":"2""#,
    ]) {
        assert!(line.contains(part), "{part}: {line}");
    }
    assert_eq!(lines.len(), 3);
    server.klog(["produce", "t", "-p", "0"]).write_stdin("a\nb\n").assert().success();
    let trimmed = printed(&["topics", "trim", "t", "--before", "1", "--yes"]);
    assert!(
        trimmed.contains(r#""partition":0,"change":"trim","key":null,"value":"1""#),
        "{trimmed}"
    );
    assert!(printed(&["topics", "delete", "t", "--yes"]).contains(r#""change":"delete""#));
}

#[test]
fn ctrl_c_cancels_a_deletion() {
    let (server, _data) = fresh();
    server.output_of(["topics", "create", "t"]);
    let mut terminal = Terminal::open();
    let mut child = terminal.spawn(server.process(["topics", "delete", "t"]));
    terminal.read_until("[y/N] ");
    signal::send(&child, Signal::INT);
    assert_eq!(child.wait().expect("it ends").code(), Some(130));
    assert!(server.output_of(["topics", "list", "--format", "plain"]).starts_with("t\t"));
}

#[test]
fn internal_topic_is_deleted_only_with_internal() {
    let (server, _data) = fresh();
    server.produce("t", "a\n");
    server.output_of(["groups", "reset", "g", "--topic", "t", "--to", "latest"]);
    let delete = ["topics", "delete", "__consumer_offsets", "t", "--yes"];
    let said = stderr(&server.klog(delete).assert().code(1));
    assert!(said.contains("all groups lose their committed offsets"), "{said}");
    assert!(said.contains("--internal"), "{said}");
    let left = server.output_of(["topics", "list", "--internal", "--format", "plain"]);
    assert!(left.starts_with("__consumer_offsets\t") && left.lines().count() == 1, "{left}");
    server.output_of(["topics", "delete", "__consumer_offsets", "--yes", "--internal"]);
    assert_eq!(server.output_of(["topics", "list", "--internal", "--format", "plain"]), "");
}

#[test]
fn compacted_topic_is_not_trimmed() {
    let (server, _data) = fresh();
    server.output_of(["topics", "create", "t", "-c", "cleanup.policy=compact"]);
    server.klog(["produce", "t", "-K", "="]).write_stdin("a=1\n").assert().success();
    for last in ["--yes", "--dry-run"] {
        let trim = ["topics", "trim", "t", "--before", "latest", last];
        let said = stderr(&server.klog(trim).assert().code(1));
        assert!(said.contains("topic t has cleanup.policy=compact"), "{said}");
    }
    server.output_of(["topics", "alter", "t", "-c", "cleanup.policy=compact,delete"]);
    server.output_of(["topics", "trim", "t", "--before", "latest", "--yes"]);
}

#[test]
fn clone_has_the_partitions_and_configs_of_its_source() {
    let (server, _data) = fresh();
    server.output_of(["topics", "create", "a", "-p", "3", "-c", "retention.ms=60000"]);
    let dry_run = server.output_of(["topics", "clone", "a", "b", "--dry-run"]);
    assert_eq!(dry_run, "would create topic b\n");
    assert_eq!(server.output_of(["topics", "clone", "a", "b"]), "created topic b\n");
    let described = server.output_of(["topics", "describe", "b"]);
    assert!(described.starts_with("b:  retention.ms=60000\n"), "{described}");
    assert_eq!(described.lines().count(), 5, "{described}");
    let missing = stderr(&server.klog(["topics", "clone", "nope", "c"]).assert().code(1));
    assert!(missing.contains("topic nope does not exist"), "{missing}");
}

/// The message on stderr of a command without a result.
fn answer(server: &Server, line: &str) -> String {
    let assert = server.klog(line.split(' ')).assert().success();
    assert!(assert.get_output().stdout.is_empty());
    let quiet = server.klog(line.split(' ').chain(["-q"])).assert().success();
    assert_eq!(stderr(&quiet), "");
    stderr(&assert)
}

#[test]
fn empty_result_is_answered_with_a_command() {
    let (server, _data) = fresh();
    for (line, command) in [
        ("topics list", "`klog topics create NAME`"),
        ("topics describe", "`klog topics create NAME`"),
        ("groups list", "`klog consume TOPIC -g GROUP`"),
        ("groups list --lag", "`klog consume TOPIC -g GROUP`"),
        ("transactions list", "`klog produce TOPIC --transactional-id ID`"),
    ] {
        assert!(answer(&server, line).contains(command), "{line}");
    }
    server.output_of(["topics", "create", "t"]);
    for (line, command) in [
        ("topics list nope", "`klog topics list`"),
        ("topics configs t", "`klog topics configs t --all`"),
        ("topics describe t --under-replicated", "in sync"),
        ("groups list --state Stable", "`klog groups list`"),
    ] {
        assert!(answer(&server, line).contains(command), "{line}");
    }
}

#[test]
fn pattern_describes_the_topics_that_it_lists() {
    let (server, _data) = fresh();
    server.output_of(["topics", "create", "a-1", "a-2", "b"]);
    let described = server.output_of(["topics", "describe", "a-.*", "--format", "plain"]);
    let names = Vec::from_iter(described.lines().filter_map(|line| line.split('\t').next()));
    assert_eq!(names, ["a-1", "a-2"]);
}
