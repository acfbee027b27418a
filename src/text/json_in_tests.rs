//! Separate from `json_in.rs` because the fuzzing targets compile that file alone.

use bytes::Bytes;

use super::json_in::{JsonRecord, Timestamp, explain_json_error, parse_json};
use super::{RecordView, write_json};

fn parse(line: &str) -> Result<JsonRecord, String> {
    parse_json(&Bytes::copy_from_slice(line.as_bytes()))
}

#[test]
fn output_of_consume_is_parsed_back_unchanged() {
    let shown = RecordView {
        topic: "t",
        partition: 3,
        offset: 9,
        timestamp: Some(17),
        append_time: false,
        key: Some(b"k\"\n\xc3\xa9"),
        value: Some(b"\xff\xfe"),
        headers: vec![(b"h", None), (b"h", Some(b"\x80")), (b"e", Some(b""))],
    };
    let mut line = Vec::new();
    write_json(&mut line, &shown, [None; 2]);
    let read = parse_json(&Bytes::from(line)).expect("it is read");
    assert_eq!(read.partition, Some(3));
    assert_eq!(read.timestamp, Timestamp::At(17));
    assert_eq!(read.key.as_deref(), shown.key);
    assert_eq!(read.value.as_deref(), shown.value);
    let headers: Vec<(&[u8], Option<&[u8]>)> =
        read.headers.iter().map(|(k, v)| (k.as_bytes().as_ref(), v.as_deref())).collect();
    assert_eq!(headers, shown.headers);
}

#[test]
fn missing_field_differs_from_null() {
    let read = parse(r#"{"value":null}"#).expect("it is read");
    assert_eq!((read.timestamp, read.value, read.partition), (Timestamp::Now, None, None));
    let read =
        parse(r#"{"value":"","timestamp":null,"partition":null,"key":null}"#).expect("it is read");
    assert_eq!((read.timestamp, read.key), (Timestamp::Absent, None));
    assert_eq!(read.value.as_deref(), Some(&b""[..]));
}

#[test]
fn unescaped_text_is_a_slice_of_the_line() {
    let line = Bytes::from_static(br#"{"value":"plain"}"#);
    let value = parse_json(&line).expect("it is read").value.expect("it is not null");
    assert!(line.as_ptr_range().contains(&value.as_ptr()));
}

#[test]
fn invalid_line_is_refused_with_its_cause() {
    let refusal = |line| parse(line).expect_err(line);
    assert_eq!(refusal(r#"{"key":"k"}"#), "`value` is missing (null makes a tombstone)");
    assert_eq!(
        refusal(r#"{"value":"a","value_base64":"YQ=="}"#),
        "`value` and `value_base64` exclude each other"
    );
    assert!(refusal(r#"{"value":5}"#).contains("expected a string or null"));
    assert!(refusal(r#"{"value":{"a":1}}"#).contains("quote JSON that is a value"));
    assert!(refusal(r#"{"value_base64":"?"}"#).contains("not base64"));
    assert!(refusal(r#"{"value":"a","partition":-1}"#).contains("partition -1"));
    assert!(refusal(r#"{"value":"a","control":{"type":"commit"}}"#).contains("control record"));
    for decoded in [
        r#"{"key":{"type":1,"data":{}},"value":null,"decoded":true}"#,
        r#"{"key":null,"value":{"type":2},"decoded":true}"#,
        r#"{"key":null,"value":null,"decoded":true}"#,
    ] {
        assert!(refusal(decoded).contains("--raw"), "{decoded}");
    }
    for none in ["plain text", "[1]", "5", "\"value\""] {
        assert!(refusal(none).contains("not a JSON object"), "{none}");
    }
    assert!(refusal(r#"{"value" "a"}"#).contains("column 10"));
}

fn why(line: &[u8]) -> String {
    let error = serde_json::from_slice::<serde_json::Value>(line).expect_err("it is not JSON");
    explain_json_error(line, &error)
}

#[test]
fn json_error_names_the_likely_cause() {
    for (line, cause) in [
        (&b"{\0\"\0a\0"[..], "UTF-16"),
        (b"{\"a\":\"caf\xe9\"}", "save the input as UTF-8"),
        (b"{\"a\":", "does not end on this line"),
        ("{\u{201c}a\u{201d}:1}".as_bytes(), "typographic quotes"),
        ("{\"a\":\u{201c}b\u{201d}}".as_bytes(), "typographic quotes"),
        (b"{\"a\" 1}", "expected `:` (column 6)"),
    ] {
        let said = why(line);
        assert!(said.contains(cause), "{line:?}: {said}");
    }
}

#[test]
fn header_as_array_is_refused_with_the_right_shape() {
    for headers in [r#"[["h","v"]]"#, r#"["h","v"]"#] {
        let refusal = parse(&format!(r#"{{"value":"a","headers":{headers}}}"#)).unwrap_err();
        assert!(refusal.contains(r#"a header like {"key":"name","value":"text"}"#), "{refusal}");
    }
}
