//! Protobuf messages and editions keep their meaning.

use klog::schema::{Format, Schema};

fn parse(text: &str) -> Schema {
    Schema::parse(Format::Protobuf, text, &[]).unwrap_or_else(|error| panic!("{error}: {text}"))
}

const WELL_KNOWN: &str = "syntax = 'proto3';
    import 'google/protobuf/any.proto'; import 'google/protobuf/struct.proto';
    import 'google/protobuf/duration.proto'; import 'google/protobuf/wrappers.proto';
    message M {
      optional int32 a = 1 [json_name = 'x']; M m = 2; google.protobuf.Any any = 3; google.protobuf.Value v = 4;
      google.protobuf.Duration d = 5; google.protobuf.FloatValue f = 6; optional int32 b = 7 [json_name = 'a'];
    }";

fn copy(schema: &Schema, bytes: &[u8]) -> String {
    let (mut json, mut again) = (Vec::new(), Vec::new());
    schema.decode(&[0], bytes, &mut json).expect("it fits");
    schema.encode(&[0], &json, &mut again).expect("klog reads what it prints");
    assert_eq!(again, bytes);
    String::from_utf8(json).expect("JSON is UTF-8")
}

#[test]
fn copy_keeps_what_the_json_mapping_would_lose() {
    let schema = parse(WELL_KNOWN);
    for (bytes, json) in [
        (&b"\x08\x01\x48\x02"[..], r#"{"a":1,"@unknown":"SAI="}"#),
        (b"\x12\x02\x48\x02", r#"{"m":{"@unknown":"SAI="}}"#),
        (
            b"\x1a\x0a\x0a\x02/M\x12\x04\x08\x01\x48\x02",
            r#"{"any":{"@type":"/M","a":1,"@unknown":"SAI="}}"#,
        ),
        (b"\x32\x02\x48\x02", r#"{"f":{"@bytes":"SAI="}}"#),
        (b"\x22\x00", r#"{"v":{"@bytes":""}}"#),
        (b"\x08\x01\x38\x02", r#"{"a":1,"b":2}"#),
    ] {
        assert_eq!(copy(&schema, bytes), json);
    }
    let wrap = |inner: Vec<u8>, _| {
        [&[0x1a, inner.len() as u8 + 6][..], b"\x0a\x02/M\x12", &[inner.len() as u8], &inner]
            .concat()
    };
    assert_eq!(copy(&schema, &(0..12).fold(vec![8, 1], wrap)).matches("@type").count(), 5);
}

#[test]
fn values_that_would_change_are_refused() {
    let schema = parse(WELL_KNOWN);
    for json in [
        r#"{"any":{"@type":"/M","f":16777217}}"#,
        r#"{"f":"16777217"}"#,
        r#"{"d":"0.1234567891s"}"#,
        r#"{"f":1,"f":2}"#,
        r#"{"@unknown":"SA=="}"#,
    ] {
        assert!(schema.encode(&[0], json.as_bytes(), &mut Vec::new()).is_err(), "{json}");
    }
}

#[test]
fn json_of_a_short_record_is_limited() {
    let fields = String::from_iter((2..50).map(|at| format!("int32 f{at:0400} = {at};")));
    let schema = parse(&format!("syntax = 'proto3'; message M {{ repeated M m = 1; {fields} }}"));
    let mut json = Vec::new();
    assert!(schema.decode(&[0], &b"\x0a\x00".repeat(500), &mut json).is_err());
    assert!(json.len() < 3 << 20);
}

#[test]
fn edition_is_the_same_as_text_and_as_descriptor() {
    let text = r#"edition = "2023";
package p;
option features.field_presence = IMPLICIT;

message M {
  reserved max;
  int32 a = 1 [features.field_presence = LEGACY_REQUIRED];
  repeated .p.E b = 2;
  .p.M c = 3 [deprecated = true, features.message_encoding = DELIMITED];
  map<string, .p.M> d = 4;
}

enum E {
  option features.enum_type = CLOSED;
  A = 1;
}
"#;
    for form in [text.replace('\n', " "), parse(text).serialized().expect("Protobuf")] {
        assert_eq!(parse(&form).canonical(false), text);
        copy(&parse(&form), b"\x08\x00\x12\x01\x01\x1b\x08\x01\x1c");
    }
    parse(
        "edition = '2023'; import 'google/protobuf/go_features.proto'; option features.(pb.go).api_level = API_OPAQUE;",
    );
}

#[test]
fn malformed_map_entry_is_refused() {
    for fields in
        ["", "int32 key = 1;", "float key = 1; int32 value = 2;", "E key = 1; E value = 2;"]
    {
        let text = format!(
            "syntax = 'proto3'; message M {{ repeated E e = 1; message E {{ option map_entry = true; {fields} }} }}"
        );
        assert!(Schema::parse(Format::Protobuf, &text, &[]).is_err(), "{fields}");
    }
}
