//! `klog top` on a terminal. `tests/ci/operators/toolkit.rs` has clusters and Apache Kafka.

use harness::process::Running;
use harness::server::{Server, fresh};
use harness::signal::Signal;
use harness::toolkit::User;
use harness::toolkit::screen::Screen;
use harness::wait::until;

const TOP: &str = "top --interval 100ms --timeout 60s";

/// The names in the first column of the list.
fn names(lines: &[String]) -> Vec<&str> {
    let rows = lines.iter().take(lines.len() - 2).skip(3);
    rows.filter_map(|line| line.split_whitespace().next()).collect()
}

#[test]
fn keys_sort_filter_open_and_tail() {
    let (server, _data) = fresh();
    let user = User::at(&server.address);
    user.feed("apply --yes", "topics: {alpha: , beta: {partitions: 3}, gamma: }").ok();
    let mut screen = Screen::start(&user.command(TOP), 80, 24);
    screen.until("all topics", |lines| names(lines) == ["alpha", "beta", "gamma"]);
    screen.until_line(&["TOPIC", "RECORDS/S▼", "TREND"]);
    screen.until_line(&["gamma", " 0 B"]);
    screen.resize(200, 50);
    screen.until("the keys at the bottom", |lines| lines[49].contains("q quit"));
    user.feed("produce gamma", "a record\n".repeat(1000)).ok();
    screen.until_line(&["gamma", "█"]);

    screen.press("ss");
    screen.until("the largest first", |lines| names(lines) == ["gamma", "alpha", "beta"]);
    screen.press("r");
    screen.until("the largest last", |lines| names(lines) == ["alpha", "beta", "gamma"]);
    screen.press("/BE\r");
    screen.until("only beta", |lines| names(lines) == ["beta"]);
    screen.press("\r");
    screen.until("its partitions", |lines| names(lines) == ["0", "1", "2"]);
    screen.press("jt");
    screen.until_line(&["tail of beta[1]"]);
    user.feed("produce beta -p 1", "\x1b[2Jfresh\n").ok();
    screen.until_line(&[r"\x1b[2Jfresh"]);

    // No size is too small.
    for (columns, rows) in [(20, 5), (2, 2), (80, 24)] {
        screen.resize(columns, rows);
    }
    screen.press("3");
    screen.until_line(&[" 1  ", "online"]);
    screen.until("the keys at the bottom", |lines| lines[23].contains("q quit"));
    screen.press("q");
    assert_eq!(screen.until_clean_end(), Some(0));
}

#[test]
fn key_counts_that_comes_with_a_new_size() {
    let (server, _data) = fresh();
    let mut screen = Screen::start(&User::at(&server.address).command(TOP), 80, 24);
    screen.until_line(&["TOPIC"]);
    for (key, heading) in [("3", "NODE"), ("1", "TOPIC")].repeat(100) {
        [90, 80].into_iter().for_each(|columns| screen.resize(columns, 24));
        screen.press(key);
        screen.until_line(&[heading]);
    }
}

#[test]
fn names_of_groups_and_clients_stay_text() {
    let (server, _data) = fresh();
    server.produce("t", "a\nb\n");
    let (group, client) = ("g\x1b]0;title\x07", "client.id=c\x1b[5m\u{202e}");
    let mut member = server.process(["consume", "t", "-g", group, "-X", client]);
    member.args(["-X", "auto.commit.interval.ms=100", "--reset", "earliest"]);
    let _member = Running::start(&mut member, b"");
    let user = User::at(&server.address);
    let mut screen = Screen::start(&user.command(&format!("{TOP} groups")), 200, 50);
    screen.until_line(&[r"g\x1b]0;title\x07", "Stable", " 0s"]);
    screen.press("\r");
    screen.until_line(&[r"c\x1b[5m\u{202e}", "127.0.0.1"]);
    screen.press("\x03");
    assert_eq!(screen.until_clean_end(), Some(130));
    let written = String::from_utf8_lossy(&screen.bytes);
    assert!(!["\x1b]0", "\x1b[5m", "\u{202e}"].iter().any(|it| written.contains(it)));
    user.run(&format!("{TOP} groups")).has(0, &[r"g\x1b]0;title\x07"]);
}

#[test]
fn screen_outlives_the_only_broker() {
    let (server, data) = fresh();
    server.produce("t", "a\n");
    let address = server.address.clone();
    let mut screen = Screen::start(&User::at(&address).command("top --interval 100ms"), 80, 24);
    screen.until("the topic", |lines| names(lines) == ["t"]);
    drop(server);
    screen.until_line(&["figures are old; retrying: no broker answers"]);
    assert_eq!(names(&screen.lines()), ["t"]);
    let server = Server::start_at(data.path(), &address);
    server.output_of(["topics", "create", "u"]);
    screen.until("recovered", |lines| names(lines) == ["t", "u"] && lines[22].trim().is_empty());
    screen.signal(Signal::TERM);
    assert_eq!(screen.until_clean_end(), Some(143));
}

#[test]
fn single_measurement_has_rates_and_lag() {
    let (server, _data) = fresh();
    let user = User::at(&server.address);
    user.feed("produce t", "a\nb\nc\n").ok();
    user.run("groups reset g --topic t --to 1").ok();
    let group = &user.run(&format!("{TOP} groups --format json")).json()[0];
    assert_eq!((&group["lag"], &group["records_per_second"]), (&2.into(), &0.into()));
    let lines = "0123456789\n".repeat(100_000);
    let _writer = Running::start(&mut user.command("produce t --rate 500"), lines.as_bytes());
    until("both rates are measured", || {
        let topic = user.run(&format!("{TOP} --format json")).json().pop()?;
        let (records, bytes) =
            (topic["records_per_second"].as_u64()?, topic["bytes_per_second"].as_u64()?);
        (records > 0 && bytes > 10 * records).then_some(())
    });
    user.run(&format!("{TOP} nodes --once")).has(0, &["NODE  ", "RECORDS/S", "online"]);
}

#[test]
fn topic_shows_its_readers_and_its_last_record() {
    let (server, _data) = fresh();
    let user = User::at(&server.address);
    let topic = "com.example.shop.payments.settlement.reconciliation.daily";
    user.run(&format!("topics create {topic} -p 2 -c retention.ms=-1")).ok();
    user.feed(&format!("produce {topic} -p 1 --timestamp @1000000000000"), "a\n").ok();
    user.run(&format!("groups reset billing --topic {topic} --to 0")).ok();
    for line in [TOP, "topics describe --timeout 60s"] {
        let row = user.run(&format!("{line} --format json")).json().pop().expect("a row");
        assert_eq!(row["last_timestamp"], 1_000_000_000_000_i64, "{line}");
        assert_eq!(row["groups"], serde_json::json!(["billing"]), "{line}");
    }
    user.run("topics describe --timeout 60s").has(0, &["2001-09-0", "billing"]);
    let mut screen = Screen::start(&user.command(TOP), 80, 24);
    screen.until_line(&["com.", "…", ".daily"]);
    screen.press("\r");
    screen.until_line(&["d ago; read by billing"]);
    user.feed(&format!("produce {topic} -p 0"), "b\n").ok();
    screen.until_line(&["s ago; read by billing"]);
}
