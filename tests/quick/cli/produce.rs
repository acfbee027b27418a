//! `klog produce`

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::Stdio;

use crate::cli::terminal::Terminal;
use harness::server::{fresh, stderr};
use harness::signal::{self, Signal};

#[test]
fn key_ends_at_the_first_separator() {
    let (server, _data) = fresh();
    server
        .klog([
            "produce",
            "t",
            "-K",
            ":",
            "--null-marker",
            "NULL",
            "-H",
            "a=1",
            "-H",
            "a=2",
            "--timestamp",
            "1970-01-01T00:00:00.005Z",
        ])
        .write_stdin("k:v:w\nk:NULL\n:\n")
        .assert()
        .success();
    let lines = server.output_of([
        "consume",
        "t",
        "-e",
        "--template",
        r"%T %k %v %h %K %V\n",
        "--null-marker",
        "-",
    ]);
    assert_eq!(lines, "5 k v:w a=1,a=2 1 3\n5 k - a=1,a=2 1 -1\n5   a=1,a=2 0 0\n");
}

#[test]
fn line_without_separator_stops_klog_with_its_number() {
    let (server, _data) = fresh();
    let assert = server
        .klog(["produce", "t", "-K", ":"])
        .write_stdin("a:1\nb:2\nno separator\nc:3\n")
        .assert()
        .code(1);
    let said = stderr(&assert);
    assert!(said.contains("klog: line 3 is not a valid record"), "{said}");
    assert!(said.contains("hint: "), "{said}");
    assert_eq!(server.output_of(["consume", "t", "-e"]), "1\n2\n");
}

#[test]
fn invalid_json_stops_klog_with_its_line_number() {
    let (server, _data) = fresh();
    let input = "{\"value\":\"a\"}\n\n{\"valeu\":\"b\"}\n";
    let assert =
        server.klog(["produce", "t", "--input", "json"]).write_stdin(input).assert().code(1);
    let said = stderr(&assert);
    assert!(said.contains("klog: line 3 is not a valid record"), "{said}");
    assert!(said.contains("`value` is missing"), "{said}");
}

#[test]
fn empty_line_is_an_empty_value() {
    let (server, _data) = fresh();
    server.produce("t", "a\n\nb");
    assert_eq!(server.output_of(["consume", "t", "-e"]), "a\n\nb\n");
}

#[test]
fn custom_delimiters_and_raw_input_keep_line_ends() {
    let (server, _data) = fresh();
    server.klog(["produce", "t", "-D", r"\0"]).write_stdin("a\nb\0c\n").assert().success();
    server.klog(["produce", "t", "--input", "raw"]).write_stdin("x\ny\n").assert().success();
    assert_eq!(server.output_of(["consume", "t", "-e", "-D", "|"]), "a\nb|c\n|x\ny\n|");
}

#[test]
fn offsets_are_printed_in_input_order() {
    let (server, _data) = fresh();
    server.output_of(["topics", "create", "t", "-p", "2"]);
    let print = |format| {
        let output = server
            .klog([
                "produce",
                "t",
                "-p",
                "1",
                "--print-offsets",
                "--format",
                format,
                "--timestamp",
                "1970-01-01T00:00:00.007Z",
            ])
            .write_stdin("a\nb\n")
            .assert()
            .success();
        String::from_utf8_lossy(&output.get_output().stdout).into_owned()
    };
    assert_eq!(print("plain"), "t[1]@0\nt[1]@1\n");
    assert_eq!(
        print("json"),
        "{\"topic\":\"t\",\"partition\":1,\"offset\":2,\"timestamp\":7}\n\
         {\"topic\":\"t\",\"partition\":1,\"offset\":3,\"timestamp\":7}\n"
    );
}

#[test]
fn every_codec_and_acks_setting_works() {
    let (server, _data) = fresh();
    for (codec, acks) in
        [("none", "0"), ("gzip:9", "1"), ("snappy", "all"), ("lz4", "all"), ("zstd:3", "all")]
    {
        server
            .klog(["produce", "t", "-z", codec, "-a", acks])
            .write_stdin("line\n".repeat(100))
            .assert()
            .success();
    }
    // With acks=0 the records of the first run may arrive after those of the others.
    let lines = server.output_of(["consume", "t", "-n", "500"]);
    assert_eq!(lines, "line\n".repeat(500));
}

#[test]
fn oversized_record_is_refused_with_the_property() {
    let (server, _data) = fresh();
    let input = format!("small\n{}\n", "x".repeat(2_000_000));
    let said = stderr(&server.klog(["produce", "t"]).write_stdin(input).assert().code(1));
    assert!(said.contains("max.request.size"), "{said}");
}

#[test]
fn missing_partition_fails_all_records() {
    let (server, _data) = fresh();
    server.output_of(["topics", "create", "t", "-p", "1"]);
    let assert = server.klog(["produce", "t", "-p", "7"]).write_stdin("a\nb\n").assert().code(1);
    let said = stderr(&assert);
    assert!(said.contains("klog: 0 records delivered"), "{said}");
    assert!(said.contains("has no partition 7"), "{said}");
}

#[test]
fn ctrl_c_delivers_the_records_read_so_far() {
    let (server, _data) = fresh();
    let mut child = server
        .process(["produce", "t", "--print-offsets"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("klog runs");
    let mut stdin = child.stdin.take().expect("a pipe");
    let mut printed = BufReader::new(child.stdout.take().expect("a pipe")).lines();
    stdin.write_all(b"one\ntwo\n").expect("it reads");
    for want in ["t[0]@0", "t[0]@1"] {
        assert_eq!(printed.next().expect("a line").expect("it can be read"), want);
    }
    signal::send(&child, Signal::INT);
    // stdin is still open: only the signal can end klog.
    assert_eq!(child.wait().expect("it ends").code(), Some(130));
    drop(stdin);
    assert_eq!(server.output_of(["consume", "t", "-e"]), "one\ntwo\n");
}

#[test]
fn sigterm_delivers_the_records_read_so_far() {
    let (server, _data) = fresh();
    let mut child = server
        .process(["produce", "t", "--print-offsets", "--linger", "0ms"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("klog runs");
    let mut stdin = child.stdin.take().expect("a pipe");
    let mut printed = BufReader::new(child.stdout.take().expect("a pipe")).lines();
    stdin.write_all(b"one\n").expect("it reads");
    printed.next().expect("a line").expect("it can be read");
    signal::send(&child, Signal::TERM);
    assert_eq!(child.wait().expect("it ends").code(), Some(143));
}

#[test]
fn rate_spreads_records_over_time() {
    let (server, _data) = fresh();
    let began = std::time::Instant::now();
    server.klog(["produce", "t", "--rate", "100"]).write_stdin("x\n".repeat(51)).assert().success();
    assert!(began.elapsed() >= std::time::Duration::from_millis(490), "{:?}", began.elapsed());
}

#[test]
fn terminal_shows_how_to_end_the_input_and_a_summary() {
    let (server, _data) = fresh();
    let mut terminal = Terminal::open();
    let mut child = terminal.spawn(server.process(["produce", "t"]));
    terminal.read_until("type one record per line; Ctrl-D ends the input");
    terminal.type_text("one\ntwo\n\x04");
    terminal.read_until("2 records written to t");
    assert!(child.wait().expect("it ends").success());

    let mut child = terminal.spawn(server.process(["produce", "t"]));
    terminal.read_until("Ctrl-D ends the input");
    terminal.type_text("three\n");
    server.klog(["consume", "t", "-n", "3"]).assert().success();
    signal::send(&child, Signal::INT);
    terminal.read_until("1 record written to t");
    assert_eq!(child.wait().expect("it ends").code(), Some(130));
}
