//! `klog groups`, for groups without members. `tests/ci/groups/cli.rs` has those with members.

use harness::nodes::Nodes;
use harness::server::{Server, fresh, klog_assert, stderr};
use harness::toolkit::User;
use harness::wait::until;

/// Creates topic `t` with 2 partitions. Partition 0 has 10 records of the first 10 seconds of 1970.
fn with_records() -> (Server, tempfile::TempDir) {
    let (server, data) = fresh();
    server.output_of(["topics", "create", "t", "-p", "2"]);
    let record = |n: i64| {
        format!("{{\"value\":\"{n}\",\"partition\":0,\"timestamp\":{}}}\n", (n + 1) * 1000)
    };
    let lines: String = (0..10).map(record).collect();
    server.klog(["produce", "t", "--input", "json"]).write_stdin(lines).assert().success();
    (server, data)
}

/// Runs a command that must succeed, and parses its JSON lines.
fn json(server: &Server, line: &str) -> Vec<serde_json::Value> {
    let printed = server.output_of(line.split_whitespace().chain(["--format", "json"]));
    printed.lines().map(|line| serde_json::from_str(line).expect("a line is JSON")).collect()
}

/// The offset that a group has committed for `t[0]`.
fn committed(server: &Server, group: &str) -> Option<i64> {
    json(server, &format!("groups describe {group}"))[0]["committed"].as_i64()
}

/// Commits an offset of `t[0]` for group `g`.
fn commit(server: &Server, offset: i64) {
    server.output_of(["groups", "reset", "g", "--topic", "t:0", "--to", &offset.to_string()]);
}

#[test]
fn group_is_reset_listed_described_and_deleted() {
    let (server, _data) = with_records();
    assert_eq!(server.output_of(["groups", "list"]), "");
    let reset = server.output_of("groups reset g --topic t --to 4 --format json".split(' '));
    assert_eq!(
        reset,
        "{\"group\":\"g\",\"topic\":\"t\",\"partition\":0,\"from\":null,\"to\":4,\"lag\":6,\"dry_run\":false}\n\
         {\"group\":\"g\",\"topic\":\"t\",\"partition\":1,\"from\":null,\"to\":0,\"lag\":0,\"dry_run\":false}\n"
    );
    assert_eq!(
        server.output_of(["groups", "list", "--format", "json"]),
        "{\"group\":\"g\",\"type\":\"classic\",\"state\":\"Empty\",\"protocol_type\":null,\"protocol\":null,\"members\":0}\n"
    );
    assert_eq!(json(&server, "groups list --state stable").len(), 0);
    assert_eq!(json(&server, "groups list --state stable,empty").len(), 1);
    let described = server.output_of(["groups", "describe", "g", "--format", "json"]);
    let first = described.lines().next().expect("a line per partition");
    assert!(
        first.starts_with(
            "{\"group\":\"g\",\"topic\":\"t\",\"partition\":0,\"committed\":4,\"log_start\":0,\"log_end\":10,\"lag\":6,\"lag_ms\":"
        ),
        "{first}"
    );
    assert!(
        first.ends_with("\"member_id\":null,\"client_id\":null,\"host\":null,\"pending\":false}"),
        "{first}"
    );
    let state = server.output_of(["groups", "describe", "g", "--state", "--format", "json"]);
    let wanted = "{\"group\":\"g\",\"type\":\"classic\",\"state\":\"Empty\",\"coordinator\":1,\"protocol\":null,\"epoch\":null,\"members\":0}\n";
    assert_eq!(state, wanted);
    assert_eq!(server.output_of(["groups", "describe", "g", "--members"]), "");
    server.output_of(["groups", "delete", "g", "--yes"]);
    assert_eq!(server.output_of(["groups", "list"]), "");
}

#[test]
fn lists_are_tables_without_borders_in_a_pipe() {
    let (server, _data) = with_records();
    commit(&server, 4);
    let words = |text: &str, line: usize| -> Vec<String> {
        let line = text.lines().nth(line).unwrap_or_default();
        line.split_whitespace().map(str::to_owned).collect()
    };
    let list = server.output_of(["groups", "list"]);
    assert_eq!(words(&list, 0), ["GROUP", "TYPE", "STATE", "PROTOCOL_TYPE", "PROTOCOL", "MEMBERS"]);
    assert_eq!(words(&list, 1), ["g", "classic", "Empty", "-", "-", "0"]);
    let described = server.output_of(["groups", "describe", "g"]);
    assert_eq!(
        words(&described, 0).join(" "),
        "GROUP TOPIC PARTITION COMMITTED LOG_START LOG_END LAG LAG_MS MEMBER_ID CLIENT_ID HOST PENDING"
    );
    assert_eq!(words(&described, 1)[..7], ["g", "t", "0", "4", "0", "10", "6"]);
    let reset = server.output_of(["groups", "reset", "g", "--all-topics", "--to", "+1"]);
    assert_eq!(words(&reset, 0), ["GROUP", "TOPIC", "PARTITION", "FROM", "TO", "LAG"]);
    assert_eq!(words(&reset, 1), ["g", "t", "0", "4", "5", "5"]);
}

#[test]
fn lag_ms_is_the_age_of_the_first_unread_record() {
    let (server, _data) = with_records();
    let lag_ms = || json(&server, "groups describe g")[0]["lag_ms"].as_i64().expect("a number");
    let now = || jiff::Timestamp::now().as_millisecond();
    commit(&server, 4);
    let (before, lag, after) = (now(), lag_ms(), now());
    // Record 4 was written at 5000.
    assert!((before - 5000..=after - 5000).contains(&lag), "{lag}");
    commit(&server, 10);
    assert_eq!(lag_ms(), 0);
    server.klog(["produce", "t", "-p", "0"]).write_stdin("now\n").assert().success();
    assert!((0..60_000).contains(&lag_ms()));
    // Deleted records are no lag. The first remaining record is 8, of 9000.
    commit(&server, 4);
    server.output_of(["topics", "trim", "t", "--before", "8", "-p", "0", "--yes"]);
    let (before, lag, after) = (now(), lag_ms(), now());
    assert!((before - 9000..=after - 9000).contains(&lag), "{lag}");
    server.output_of(["topics", "trim", "t", "--before", "latest", "-p", "0", "--yes"]);
    assert_eq!(lag_ms(), 0, "there is nothing to read");
}

#[test]
fn reset_accepts_ends_offsets_times_and_counts() {
    let (server, _data) = with_records();
    for (to, wanted) in [
        ("earliest", 0),
        ("latest", 10),
        ("3", 3),
        ("+2", 5),
        ("-4", 1),
        ("+0", 1),
        ("1970-01-01T00:00:04.5Z", 4),
        ("1970-01-01T00:00:09Z", 8),
        ("-1h", 10),
        ("1970-01-01T01:00:00Z", 10),
    ] {
        server.output_of(["groups", "reset", "g", "--topic", "t:0", "--to", to]);
        assert_eq!(committed(&server, "g"), Some(wanted), "--to {to}");
    }
}

#[test]
fn offset_outside_the_log_is_clamped_with_a_warning() {
    let (server, _data) = with_records();
    server.output_of(["topics", "trim", "t", "--before", "2", "-p", "0", "--yes"]);
    let said = |to: &str| {
        let args = ["groups", "reset", "g", "--topic", "t:0", "--to", to];
        stderr(&server.klog(args).assert().success())
    };
    let warning = said("99");
    assert!(warning.contains("t[0] has no offset 99; using the end, 10"), "{warning}");
    assert_eq!(committed(&server, "g"), Some(10));
    let warning = said("-100");
    assert!(warning.contains("t[0] has no offset -90; using the start, 2"), "{warning}");
    assert_eq!(committed(&server, "g"), Some(2));
    assert!(!said("5").contains("using"));
}

#[test]
fn dry_run_prints_changes_without_making_them() {
    let (server, _data) = with_records();
    let steps = json(&server, "groups reset g --topic t:0 --to 4 --dry-run");
    assert_eq!((&steps[0]["to"], &steps[0]["dry_run"]), (&4.into(), &true.into()));
    assert_eq!(server.output_of(["groups", "list"]), "");
    commit(&server, 4);
    let said = server.output_of(["groups", "delete", "g", "--dry-run"]);
    assert_eq!(said, "would delete group g with its committed offsets\n");
    let said = server.output_of(["groups", "delete-offsets", "g", "--topic", "t", "--dry-run"]);
    assert_eq!(said, "would delete offset 4 of t[0] from group g\n");
    let line = "{\"topic\":\"t\",\"partition\":0,\"offset\":7}\n";
    server.klog(["groups", "import", "g", "--dry-run"]).write_stdin(line).assert().success();
    assert_eq!(committed(&server, "g"), Some(4));
}

#[test]
fn exported_offsets_are_imported_completely() {
    let (server, _data) = with_records();
    let lines = "{\"group\":\"g\",\"topic\":\"t\",\"partition\":0,\"offset\":4,\"leader_epoch\":0,\"metadata\":\"a \\\"note\\\"\"}\n\
         {\"group\":\"g\",\"topic\":\"t\",\"partition\":1,\"offset\":0,\"leader_epoch\":null,\"metadata\":\"\"}\n";
    server.klog(["groups", "import", "g"]).write_stdin(lines).assert().success();
    let exported = server.output_of(["groups", "export", "g"]);
    assert_eq!(exported, lines);
    server.klog(["groups", "import", "copy"]).write_stdin(exported).assert().success();
    assert_eq!(server.output_of(["groups", "export", "copy"]), lines.replace("\"g\"", "\"copy\""));
}

#[test]
fn invalid_line_or_partition_prevents_the_import() {
    let (server, _data) = with_records();
    let good = "{\"topic\":\"t\",\"partition\":0,\"offset\":4}";
    let said = |line: &str| {
        let input = format!("{good}\n{line}\n");
        stderr(&server.klog(["groups", "import", "g"]).write_stdin(input).assert().code(1))
    };
    let bad = said("{\"topic\":\"t\",\"partition\":1}");
    assert!(bad.contains("klog: line 2 of stdin is not an offset"), "{bad}");
    assert!(bad.contains("missing field `offset`") && bad.contains("hint: "), "{bad}");
    let twice = said(good);
    assert!(twice.contains("line 2 of stdin repeats t[0]"), "{twice}");
    let missing = said("{\"topic\":\"t\",\"partition\":2,\"offset\":1}");
    assert!(missing.contains("has no partition 2"), "{missing}");
    let empty = server.klog(["groups", "import", "g"]).write_stdin("\n").assert().code(1);
    assert!(stderr(&empty).contains("stdin has no offsets"));
    assert_eq!(server.output_of(["groups", "list"]), "");
}

#[test]
fn offsets_of_a_topic_are_deleted() {
    let (server, _data) = with_records();
    server.produce("u", "a\n");
    server.output_of(["groups", "reset", "g", "--topic", "t", "--topic", "u", "--to", "latest"]);
    let deleted = json(&server, "groups delete-offsets g --topic t:0 --yes");
    let wanted = serde_json::json!({
        "group": "g", "topic": "t", "partition": 0, "change": "delete-offsets", "offset": 10, "dry_run": false
    });
    assert_eq!(deleted, [wanted]);
    let left: Vec<String> = json(&server, "groups describe g")
        .iter()
        .map(|place| format!("{}{}", place["topic"].as_str().unwrap_or(""), place["partition"]))
        .collect();
    assert_eq!(left, ["t1", "u0"]);
    let gone = server.klog(["groups", "delete-offsets", "g", "--topic", "t:0", "--yes"]);
    let said = stderr(&{ gone }.assert().code(1));
    assert!(said.contains("group g has no committed offsets of topic t"), "{said}");
}

#[test]
fn missing_group_is_reported_and_hides_no_other() {
    let (server, _data) = with_records();
    commit(&server, 4);
    for line in [
        "groups describe nope",
        "groups describe nope --state",
        "groups delete nope --yes",
        "groups delete-offsets nope --topic t --yes",
        "groups export nope",
    ] {
        let said = stderr(&server.klog(line.split(' ')).assert().code(1));
        assert!(said.contains("klog: group nope does not exist"), "{line}: {said}");
        assert!(said.contains("hint: `klog groups list`"), "{line}: {said}");
    }
    let both = server.klog("groups describe nope g --format plain".split(' ')).assert().code(1);
    let printed = String::from_utf8_lossy(&both.get_output().stdout).into_owned();
    assert!(printed.starts_with("g\tt\t0\t4\t"), "{printed}");
    server.klog("groups delete nope g --yes".split(' ')).assert().code(1);
    assert_eq!(server.output_of(["groups", "list"]), "");
    let said =
        stderr(&server.klog("groups reset g --all-topics --to 1".split(' ')).assert().code(1));
    assert!(said.contains("group g has no committed offsets"), "{said}");
    let said = stderr(&server.klog("groups reset g --topic t --to +1".split(' ')).assert().code(1));
    assert!(said.contains("t[0] has no committed offset to count from"), "{said}");
}

#[test]
fn deletion_without_a_terminal_needs_yes() {
    let (server, _data) = with_records();
    commit(&server, 4);
    for line in ["groups delete g", "groups delete-offsets g --topic t"] {
        let said = stderr(&server.klog(line.split(' ')).write_stdin("y\n").assert().code(2));
        assert!(said.contains("--yes"), "{said}");
    }
    assert_eq!(committed(&server, "g"), Some(4));
}

#[test]
fn invalid_option_is_refused_with_an_example() {
    let refused = |line: &str| stderr(&klog_assert(line.split(' ')).assert().code(2));
    assert!(refused("groups reset g --topic t --to 5m").contains("-15m (ago)"));
    assert!(refused("groups reset g --topic t:x --to 5").contains("TOPIC:0,2"));
    assert!(refused("groups reset g --to 5").contains("--topic"));
    assert!(refused("groups reset g --topic t --all-topics --to 5").contains("--all-topics"));
    assert!(refused("groups list --state dreaming").contains("Empty, Stable"));
    assert!(refused("groups describe g --members --state").contains("--state"));
}

#[test]
fn offsets_of_a_deleted_topic_are_skipped_on_import() {
    let (server, _data) = with_records();
    let gone = "{\"topic\":\"gone\",\"partition\":0,\"offset\":1}\n";
    let both = format!("{gone}{{\"topic\":\"t\",\"partition\":0,\"offset\":4}}\n");
    let said = stderr(&server.klog(["groups", "import", "g"]).write_stdin(both).assert().code(1));
    assert!(said.contains("topic gone does not exist: skipped 1 offset"), "{said}");
    assert_eq!(committed(&server, "g"), Some(4));
    let said = stderr(&server.klog(["groups", "import", "h"]).write_stdin(gone).assert().code(1));
    assert!(said.contains("none of the topics exists: gone"), "{said}");
}

#[test]
fn offsets_are_imported_in_every_encoding() {
    let (server, _data) = with_records();
    let line =
        |offset: i64| format!("{{\"topic\":\"t\",\"partition\":0,\"offset\":{offset}}}\r\n\r\n");
    let marked = [b"\xef\xbb\xbf", line(3).as_bytes()].concat();
    let utf16 = format!("\u{feff}{}", line(4)).encode_utf16().flat_map(u16::to_le_bytes).collect();
    for (bytes, offset) in [(marked, 3), (utf16, 4)] {
        server.klog(["groups", "import", "g"]).write_stdin(bytes).assert().success();
        assert_eq!(committed(&server, "g"), Some(offset));
    }
    let long = format!("{}\n", "x".repeat(2_000_000));
    let said = stderr(&server.klog(["groups", "import", "g"]).write_stdin(long).assert().code(1));
    assert!(said.contains("line 1 of stdin has more than 1048576 bytes"), "{said}");
}

#[test]
fn lag_of_all_groups_is_listed() {
    let (server, _data) = with_records();
    commit(&server, 4);
    server.output_of(["groups", "reset", "h", "--topic", "t", "--to", "latest"]);
    let lags: Vec<(String, i64)> = json(&server, "groups list --lag")
        .iter()
        .map(|row| (row["group"].as_str().unwrap_or("").to_owned(), row["lag"].as_i64().unwrap()))
        .collect();
    assert_eq!(lags, [("g".to_owned(), 6), ("h".to_owned(), 0)]);
    assert_eq!(json(&server, "groups list")[0].get("lag"), None);
}

#[test]
fn lag_is_unknown_while_a_partition_is_offline() {
    let mut nodes = Nodes::of_peers();
    nodes.klog("topics create spread -p 4 -r 1").text();
    nodes.klog("groups reset g --topic spread --to earliest").text();
    assert_eq!(nodes.json("groups list --lag")[0]["lag"], 0);
    nodes.stop(nodes.leader());
    let user = User::at(&nodes.bootstrap());
    until("the coordinator answers", || {
        let said = user.run("groups list --lag --timeout 1s --format json");
        let is_read = said.stderr.contains("cannot read the offsets of spread[");
        let group = is_read.then(|| said.json().pop())??;
        assert!(group["lag"].is_null(), "{group}");
        Some(())
    });
}

#[test]
fn patterns_select_several_groups_or_all() {
    let (server, _data) = with_records();
    server.produce("u", "a\n");
    let user = User::at(&server.address);
    user.run("groups reset app-1 app-2 other --topic t:0 --to 1").ok();
    user.run("groups reset app-3 --topic u --to 1").ok();
    let groups = |line: &str| {
        let rows = json(&server, line);
        Vec::from_iter(rows.iter().filter_map(|row| row["group"].as_str())).join(" ")
    };
    assert_eq!(groups("groups list app-.*"), "app-1 app-2 app-3");
    assert_eq!(groups("groups describe"), "app-1 app-2 app-3 other");
    assert_eq!(groups("groups describe other app-[12] --state"), "other app-1 app-2");
    assert_eq!(groups("groups reset app-.* --topic t:0 --to 5"), "app-1 app-2");
    assert_eq!((committed(&server, "app-2"), committed(&server, "other")), (Some(5), Some(1)));
    user.run("groups reset nope.* other --all-topics --to 2").has(1, &["no group matches"]);
    assert_eq!(committed(&server, "other"), Some(2));
    user.feed("groups import app-*", "t,0,3").ok();
    assert_eq!(groups("groups reset app-* --all-topics --to 4"), "app-*");
}

#[test]
fn csv_of_kafkas_script_is_imported_in_both_shapes() {
    let (server, _data) = with_records();
    let user = User::at(&server.address);
    user.feed("groups import g", "t,0,3\nt,1,0\n\n").ok();
    assert_eq!(committed(&server, "g"), Some(3));
    let several = "\u{feff}g;t;0;4\r\nh;t;0;9\r\n";
    user.feed("groups import g", several).has(0, &["also has offsets of h"]);
    assert_eq!(committed(&server, "g"), Some(4));
    user.feed("groups import copy", several).has(1, &["groups g, h, but not copy"]);
}
