//! `klog produce` names the place at which an import stops, and `--skip` continues there.

use std::io::{BufRead as _, BufReader, Write as _};
use std::ops::Range;
use std::process::Stdio;

use harness::signal::{self, Signal};

use super::produce_files::Desk;

fn lines(numbers: Range<u32>) -> String {
    numbers.map(|number| format!("{number}\n")).collect()
}

#[test]
fn refused_line_is_resumed_without_hole_or_duplicate() {
    let desk = Desk::new();
    desk.run("topics create t -c max.message.bytes=100000", "").success();
    desk.write("a", lines(0..3));
    desk.write("b", format!("3\n{}\n{}", "x".repeat(200_000), lines(5..20_000)));
    let parts = [
        "klog: line 2 of b was not delivered",
        "4 records delivered, 1 not; no later line was written",
        "from line 3 of b on, was not read",
        "hint: --skip 4 continues at line 2 of b\n",
    ];
    desk.fails("produce t a b", "", &parts);
    desk.write("b", lines(3..20_000));
    desk.run("produce t a b --skip 4", "").success();
    assert!(desk.server.output_of(["consume", "t", "-e"]) == lines(0..20_000), "they differ");
}

#[test]
fn record_without_key_stops_a_compacted_import_exactly() {
    let desk = Desk::new();
    desk.run("topics create t -c cleanup.policy=compact", "").success();
    let produce = "produce t -K : --null-key-marker -";
    desk.fails(produce, "a:1\n\n-:2\nc:3\n", &["line 3 was not delivered", "--skip 2 continues"]);
    assert_eq!(desk.records("t"), "a=1|");
}

#[test]
fn later_records_that_were_written_are_counted() {
    let desk = Desk::new();
    desk.run("topics create t -p 2 -c message.timestamp.before.max.ms=60000", "").success();
    let input = r#"{"partition":0,"value":"a"}
        {"partition":1,"value":"old","timestamp":5}
        {"partition":0,"value":"c"}"#;
    let parts = [
        "line 2 was not delivered",
        "2 records delivered, 1 not; klog wrote 1 record after line 2",
        "--skip 1 continues at line 2, and writes 1 record a second time",
    ];
    desk.fails("produce t --input json", input, &parts);
}

#[test]
fn skip_counts_the_header_and_all_lines_of_csv() {
    let desk = Desk::new();
    let csv = |last: &str| format!("id,note\n\n1,\"two\nlines\"\n{last}\n3,c\n");
    let produce = "produce t --input csv --key-field id";
    let parts = ["line 5 is not a valid row", "1 record written", "--skip 4 continues at line 5"];
    desk.fails(produce, csv("2"), &parts);
    desk.fails(&format!("{produce} --skip 3"), csv("2,b"), &["within the row", "--skip 2"]);
    desk.run(&format!("{produce} --skip 4"), csv("2,b")).success();
    assert_eq!(desk.server.output_of(["consume", "t", "-e", "--template", "%k"]), "123");
}

#[test]
fn skip_passes_invalid_lines_but_not_the_end() {
    let desk = Desk::new();
    let input = format!("no key\n{}\nk:v\n", "x".repeat(3_000_000));
    desk.run("produce t -K : --skip 2", input.clone()).success();
    desk.fails("produce t -K : --skip 4", input, &["nothing was written", "--skip 3"]);
    assert_eq!(desk.records("t"), "k=v|");
}

#[test]
fn aborted_transaction_names_its_line_and_no_skip() {
    let desk = Desk::new();
    desk.run("topics create t -c max.message.bytes=100000", "").success();
    let input = format!("a\n{}\nc\n", "x".repeat(200_000));
    let parts = ["line 2 was not delivered", "nothing was committed"];
    let said = desk.fails("produce t --transactional-id id", input, &parts);
    assert!(!said.contains("--skip"), "{said}");
}

#[test]
fn ctrl_c_names_the_first_unread_line() {
    let desk = Desk::new();
    let mut command = desk.server.process(["produce", "t", "--print-offsets"]);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("klog runs");
    let mut stdin = child.stdin.take().expect("a pipe");
    stdin.write_all(b"one\ntwo\nhal").expect("it reads");
    let printed = BufReader::new(child.stdout.take().expect("a pipe"));
    assert_eq!(printed.lines().take(2).count(), 2);
    signal::send(&child, Signal::INT);
    let output = child.wait_with_output().expect("it ends");
    let said = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(130), "{said}");
    assert!(said.contains("--skip 2 continues at line 3"), "{said}");
    assert_eq!(desk.records("t"), "~=one|~=two|");
}

#[test]
fn timeout_ends_an_import_whose_broker_has_died() {
    let desk = Desk::new();
    let mut command = desk.server.process(["produce", "t", "--print-offsets", "--timeout", "3s"]);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("klog runs");
    let mut stdin = child.stdin.take().expect("a pipe");
    stdin.write_all(b"one\n").expect("it reads");
    let printed = BufReader::new(child.stdout.take().expect("a pipe"));
    assert_eq!(printed.lines().take(1).count(), 1);
    drop(desk); // kill -9
    stdin.write_all(b"two\n").expect("it reads");
    drop(stdin);
    let output = child.wait_with_output().expect("it ends");
    let said = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{said}");
    for part in ["line 2 was not delivered", "for 3s", "--skip 1", "up to 1 record a second time"] {
        assert!(said.contains(part), "{said}");
    }
}
