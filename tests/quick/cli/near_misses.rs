//! A number, pattern or key with two plausible readings changes nothing.

use harness::mirror::assert_fails;
use harness::process::run;
use harness::server::{fresh, refusing};
use harness::toolkit::User;
use harness::wait::PATIENCE;

#[test]
fn time_without_its_sign_is_no_offset() {
    let (server, _data) = fresh();
    let user = User::at(&server.address);
    user.feed("produce t", "a\nb\n").ok();
    user.run("groups reset g --topic t --to oldest").ok();
    for (number, time) in [
        ("1700000000000", "write @1700000000000"),
        ("1700000000", "write @1700000000000"),
        ("20241230", "write 2024-12-30"),
        ("2024", "write 2024-01-01"),
    ] {
        user.run(&format!("topics trim t --before {number} --yes")).has(2, &[time, "latest"]);
        user.run(&format!("groups reset g --topic t --to {number}")).has(2, &[time, "latest"]);
    }
    assert_eq!(user.run("consume t -e").ok(), "a\nb\n");
    assert_eq!(user.run("groups describe g --format json").json()[0]["committed"], 0);
}

#[test]
fn offset_of_the_log_works_although_it_looks_like_a_year() {
    let (server, _data) = fresh();
    let user = User::at(&server.address);
    user.feed("produce t", "a\n".repeat(2025)).ok();
    user.run("groups reset g --topic t --to 2024 --format json").has(0, &["\"to\":2024"]);
    user.run("topics trim t --before 2024 --yes").ok();
    assert_eq!(user.run("consume t -e").ok(), "a\n");
}

#[test]
fn trim_keeps_partitions_that_end_before_the_position() {
    let (server, _data) = fresh();
    let user = User::at(&server.address);
    user.run("topics create t -p 3").ok();
    user.feed("produce t -p 0", "a\nb\nc\n").ok();
    user.feed("produce t -p 1", "short\n").ok();
    user.run("topics trim t --before 4 --yes").has(1, &["no offset 4", "--before latest"]);
    user.run("topics trim t --before 2999-01-01 --yes").has(1, &["in the future"]);
    user.run("topics trim t --before yesterday --yes").has(0, &["no records before"]);
    user.run("topics trim t --before 2 --yes").has(1, &["trimmed t[0]", "did not trim t[1]:"]);
    assert_eq!(user.run("consume t -e -p 0").ok(), "c\n");
    assert_eq!(user.run("consume t -e -p 1").ok(), "short\n");
}

#[test]
fn wildcard_of_the_shell_is_refused_by_every_command() {
    let (server, _data) = fresh();
    let user = User::at(&server.address);
    for line in [
        "apply --prune --yes --exclude connect-*",
        "export --exclude connect-*",
        "consume -e -r connect-*",
        "topics list connect-*",
        "topics describe connect-*",
        "topics alter connect-* --partitions 2 --yes",
        "topics delete connect-* --yes --if-exists",
        "groups list connect-*",
        "groups describe connect-*",
        "groups reset connect-* --all-topics --to latest",
        "transactions list connect-*",
    ] {
        user.run(line).has(2, &["write 'connect-.*'"]);
    }
    let file = "except_topics: connect-*\ntopics: {}\n";
    user.feed("apply --prune --yes", file).has(1, &["stdin:1", "write 'connect-.*'"]);
    for resource in ["topic:*-dlq", "group:.*"] {
        let deny = format!("acls create --deny User:x --do read --on {resource}");
        user.run(&deny).has(2, &["is no pattern"]);
    }
}

#[test]
fn exclusion_that_misses_its_topic_stops_a_prune() {
    let (server, _data) = fresh();
    let user = User::at(&server.address);
    user.run("topics create connect-offsets").ok();
    let prune = |pattern: &str| {
        user.feed(&format!("apply --prune --yes --exclude {pattern}"), "topics: {}")
    };
    for pattern in ["connect", "conect-.*", "audit,connect-offsets"] {
        prune(pattern).has(1, &["matches no topic", "would delete connect-offsets"]);
    }
    prune("connect-.*").has(0, &["nothing to change"]);
    prune("tmp-.*").has(0, &["'tmp-.*' matches no topic", "- topic connect-offsets"]);
}

#[test]
fn retention_that_looks_like_days_needs_a_unit() {
    let (dead, _socket) = refusing();
    let user = User::at(&dead);
    user.run("topics alter t -c retention.ms=7 --yes").has(2, &["write 7d, or 7ms"]);
    user.run("cluster configs -c log.retention.bytes=10").has(2, &["write 10GB, or 10B"]);
    let file = "topics: {t: {configs: {retention.ms: 30}}}";
    user.feed("apply --yes", file).has(1, &["write 30d, or 30ms"]);
}

#[test]
fn mistyped_key_is_refused_with_the_right_one() {
    let (server, _data) = fresh();
    let user = User::at(&server.address);
    user.run("topics create t -c retention.ms=1h").ok();
    for (line, meant) in [
        ("topics alter t --unset retenton.ms", "mean retention.ms?"),
        ("topics alter t --unset log.retention.hours", "mean retention.ms?"),
        ("topics alter t --unset retention.ms=1h", "one key: retention.ms"),
        ("topics alter t -c log.retention.ms=1000", "-c retention.ms=1000"),
        ("topics alter t -c retention.hours=24", "-c retention.ms=24h"),
        ("topics create u -c log.retention.hours=-1", "-c retention.ms=-1"),
        ("cluster configs --unset log.retenton.ms", "mean log.retention.ms?"),
        ("cluster configs -c log.retenton.ms=1d", "mean log.retention.ms?"),
        ("cluster configs -c retention.ms=1d", "mean log.retention.ms?"),
        ("groups configs g --unset share.auto.ofset.reset", "mean share.auto.offset.reset?"),
        ("cluster telemetry s --unset intervall.ms", "mean interval.ms?"),
    ] {
        let said = user.run(line);
        said.has(2, &[meant]);
        assert!(said.stdout.is_empty() && !said.stderr.contains("delete records"), "{said:?}");
    }
    let file = "topics: {t: {configs: {log.retention.ms: 1d}}}";
    user.feed("apply --yes", file).has(1, &["did you mean retention.ms?"]);
    for change in ["-c my.plugin.level=1", "--unset my.plugin.level"] {
        user.run(&format!("cluster configs {change}")).ok();
    }
}

#[test]
fn future_time_of_a_reset_needs_its_day() {
    let (server, _data) = fresh();
    let user = User::at(&server.address);
    user.feed("produce t", "a\n").ok();
    // In this zone, the hour is 12.
    let hour = std::time::UNIX_EPOCH.elapsed().expect("a clock").as_secs() / 3600 % 24;
    let zone = format!("ZONE{}", i64::try_from(hour).expect("an hour") - 12);
    let reset = |time: &str| {
        let mut command = user.command(&format!("groups reset g --topic t --to {time}"));
        run(command.env("TZ", &zone), b"", PATIENCE)
    };
    assert_fails(reset("23:00"), &["write 'yesterday 23:00'"]);
    reset("9:00").output();
    user.run("groups reset g --topic t --to 2999-01-01").has(0, &["in the future"]);
}

#[test]
fn stray_number_and_short_retention_are_pointed_out() {
    let (server, _data) = fresh();
    let user = User::at(&server.address);
    user.run("topics create t 3").has(0, &["-p 3 sets the number of partitions"]);
    user.run("topics alter t -c retention.ms=18000").has(0, &["18 seconds"]);
    user.run("topics trim t --before 5 -p 7").has(1, &["`klog topics describe t"]);
}
