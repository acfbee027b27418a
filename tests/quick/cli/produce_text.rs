//! `klog produce` with text from Windows, old timestamps and oversized records.

use harness::server::{Server, fresh, stderr};

/// Produces `input` to a new topic. Returns the consumed records and the producer's messages.
fn copied(server: &Server, topic: &str, options: &[&str], input: &[u8]) -> (String, String) {
    let args = ["produce", topic].into_iter().chain(options.iter().copied());
    let said = stderr(&server.klog(args).write_stdin(input).assert().success());
    (server.output_of(["consume", topic, "-e", "-K", ":", "-D", "|"]), said)
}

fn utf16(text: &str) -> Vec<u8> {
    format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
fn windows_text_loses_its_mark_and_cr() {
    let (server, _data) = fresh();
    let marked = b"\xef\xbb\xbfa\nb\n";
    assert_eq!(copied(&server, "marked", &[], marked), (":a|:b|".to_owned(), String::new()));
    let (lines, said) = copied(&server, "windows", &[], b"a\r\n\r\nb\r\n");
    assert_eq!(lines, ":a|:|:b|");
    assert!(said.contains("CR LF"), "{said}");
    assert_eq!(copied(&server, "utf16", &[], &utf16("a\r\n\u{e9}\r\n")).0, ":a|:\u{e9}|");
    assert_eq!(copied(&server, "keyed", &["-K", "="], b"k=a\r\n\r\n").0, "k:a|");
    let json = utf16("{\"key\":\"k\",\"value\":\"a\"}\r\n");
    assert_eq!(copied(&server, "json", &["--input", "json"], &json).0, "k:a|");
}

#[test]
fn delimited_and_raw_input_keeps_every_byte() {
    let (server, _data) = fresh();
    assert_eq!(copied(&server, "unix", &[], b"a\nb\r\n").0, ":a|:b\r|");
    assert_eq!(
        copied(&server, "delimited", &["-D", r"\n"], b"\xef\xbb\xbfa\r\n").0,
        ":\u{feff}a\r|"
    );
    assert_eq!(
        copied(&server, "raw", &["--input", "raw"], b"\xef\xbb\xbfa\r\n").0,
        ":\u{feff}a\r\n|"
    );
}

#[test]
fn unreadable_text_is_refused_with_its_cause() {
    let (server, _data) = fresh();
    let refused = |options: &[&str], input: &[u8]| {
        let args = ["produce", "t"].into_iter().chain(options.iter().copied());
        stderr(&server.klog(args).write_stdin(input).assert().code(1))
    };
    let said = refused(&[], &utf16("a\nb\n")[2..]);
    assert!(said.contains("line 1 looks like UTF-16"), "{said}");
    let said = refused(&["--input", "json"], b"{\"value\":\"a\"}\n{\"value\":\"\xe9\"}\n");
    assert!(said.contains("line 2") && said.contains("save the input as UTF-8"), "{said}");
    let said = refused(&["--input", "json"], b"[\n{\"value\":\"a\"}\n]\n");
    assert!(said.contains("JSON array"), "{said}");
}

#[test]
fn records_older_than_retention_cause_one_warning() {
    let (server, _data) = fresh();
    let json = b"{\"value\":\"a\",\"timestamp\":1600000000000}\n";
    for (options, input) in
        [(&["--timestamp", "2024-01-01"][..], &b"a\nb\n"[..]), (&["--input", "json"], json)]
    {
        let (_, said) = copied(&server, "short", options, input);
        assert!(
            said.contains("`klog topics alter short -c retention.ms=-1` keeps all records"),
            "{said}"
        );
        assert_eq!(said.matches("retention.ms=-1").count(), 1, "{said}");
    }
    server.output_of(["topics", "create", "kept", "-c", "retention.ms=-1"]);
    assert_eq!(copied(&server, "kept", &["--timestamp", "2024-01-01"], b"a\n").1, "");
    server.output_of(["topics", "create", "compacted", "-c", "cleanup.policy=compact"]);
    assert_eq!(
        copied(&server, "compacted", &["-k", "k", "--timestamp", "2024-01-01"], b"a\n").1,
        ""
    );
}

#[test]
fn record_from_the_future_is_refused_with_both_times() {
    let (server, _data) = fresh();
    let produce = ["produce", "t", "--timestamp", "2100-01-01T00:00:00Z"];
    let said = stderr(&server.klog(produce).write_stdin("a\n").assert().code(1));
    assert!(said.contains("message.timestamp.after.max.ms"), "{said}");
    let now = jiff::Timestamp::now().to_string();
    let year = &now[..4];
    assert!(said.contains("2100-01-01") || said.contains("2099-12-31"), "{said}");
    assert!(said.matches(year).count() >= 1, "{said}");
}

#[test]
fn record_above_the_buffer_size_names_the_property() {
    let (server, _data) = fresh();
    let produce = ["produce", "t", "--input", "raw", "-X", "buffer.memory=100000"];
    let said = stderr(&server.klog(produce).write_stdin(vec![0; 200_000]).assert().code(1));
    assert!(said.contains("-X buffer.memory=BYTES"), "{said}");
}
