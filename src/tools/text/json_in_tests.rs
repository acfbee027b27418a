use bytes::Bytes;

use super::json_in::{JsonRecord, Timestamp, parse_json};
use super::{RecordView, explain_json_error, json_field, write_json};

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
    assert!(refusal(r#"{"value":"a","value":"b"}"#).contains("twice"));
    assert!(refusal(r#"{"payload":{},"value_schema_id":1}"#).contains("kcat has decoded"));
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
fn headers_may_be_a_map_or_a_flat_list() {
    let headers =
        |json| parse(&format!(r#"{{"value":"a","headers":{json}}}"#)).map(|it| it.headers);
    let listed = headers(r#"[{"key":"h","value":"1"},{"key":"h","value":null}]"#);
    assert_eq!(listed.as_ref().map(Vec::len), Ok(2));
    for json in [r#"["h","1","h",null]"#, r#"{"h":["1",null]}"#, r#"{"h":1,"h":null}"#] {
        assert_eq!(headers(json), listed, "{json}");
    }
    for json in [r#"[["h","v"]]"#, r#"["h"]"#, "5"] {
        assert!(headers(json).is_err_and(|why| why.contains(r#"{"name":"text"}"#)), "{json}");
    }
}

#[test]
fn value_may_be_any_json_and_keeps_its_digits() {
    for json in [r#"{"a":[1.10]}"#, "[]", "12345678901234567890123", "true"] {
        let read = parse(&format!(r#"{{"key":7,"value":{json}}}"#)).expect("it is read");
        assert_eq!(read.key.as_deref(), Some(&b"7"[..]));
        assert_eq!(read.value.as_deref(), Some(json.as_bytes()));
    }
}

#[test]
fn line_of_kcat_keeps_its_binary_data() {
    let line = b"{\"topic\":\"t\",\"partition\":1,\"offset\":0,\"tstype\":\"create\",\"ts\":17,\
        \"broker\":1,\"headers\":[\"\xc3\xa9\",\"\x80\"],\"key\":\"\xc3\xa9\",\"payload\":\"\\u0000\xff\"}";
    let read = parse_json(&Bytes::from_static(line)).expect("it is read");
    assert_eq!((read.partition, read.timestamp), (Some(1), Timestamp::At(17)));
    assert_eq!(read.key.as_deref(), Some("\u{e9}".as_bytes()));
    assert_eq!(read.value.as_deref(), Some(&b"\0\xff"[..]));
    assert_eq!(read.headers, [("\u{e9}".into(), Some(Bytes::from_static(b"\x80")))]);
}

#[test]
fn document_with_other_fields_does_not_pass_as_a_record() {
    for document in [r#"{"sensor":"a","value":21.5}"#, r#"{"sensor":{},"payload":"x"}"#] {
        assert!(parse(document).is_err_and(|why| why.contains("\"sensor\"")), "{document}");
    }
    let read = parse(r#"{"sensor":"a","value":"on"}"#).expect("it is read");
    assert_eq!(read.ignored.as_deref(), Some("sensor"));
}

#[test]
fn field_is_found_by_its_name_or_its_path() {
    let document = br#"{"a.b":1,"a":{"b":2,"c":"x"}}"#;
    assert_eq!(json_field(document, "a.b"), Ok("1"));
    assert_eq!(json_field(document, "a.c"), Ok(r#""x""#));
    assert!(json_field(document, "a.c.d").is_err_and(|why| why.contains("is missing")));
}
