use crate::{Format, Import, InvalidSchema, Schema};

fn protobuf(text: &str) -> Schema {
    Schema::parse(Format::Protobuf, text, &[]).unwrap_or_else(|error| panic!("{error}: {text}"))
}

const SHOP: &str = r#"syntax = "proto3"; package shop;
    import "google/protobuf/timestamp.proto"; import "confluent/meta.proto";
    option java_package = "a\"b";
    message Empty {}
    message Order {
        reserved 9, 20 to max; reserved "old";
        uint64 order_id = 2 [(confluent.field_meta) = { doc: "é", params: [{key: "b", value: "1"}, {key: "a", value: "2"}] }];
        map<string, Line> lines = 1;
        message Line { repeated sint32 sizes = 1 [packed = false]; optional bytes raw = 2 [json_name = "R"]; }
        oneof paid { google.protobuf.Timestamp at = 3; State state = 4; }
    }
    enum State { NEW = 0; LOST = -1; }
    service Orders { rpc Get(Empty) returns (stream Order); }"#;

const OLD: &str = r#"syntax = "proto2";
    message Old {
        required string a = 1 [default = "x\n"]; optional bytes b = 2 [default = "\377"];
        optional group Part = 3 { optional float f = 4 [default = inf]; }
        extensions 100 to 200;
    }
    extend Old { repeated int32 more = 100; }"#;

#[test]
fn message_survives_json() {
    let schema = protobuf(SHOP);
    let path = schema.message_path(Some("Order")).expect("it exists");
    let json = r#"{"lines":{"a":{"sizes":[-1]}},"order_id":18446744073709551615,"at":"2026-01-31T18:30:00Z"}"#;
    let (mut bytes, mut back) = (Vec::new(), Vec::new());
    schema.encode(&path, json.as_bytes(), &mut bytes).expect("it fits");
    schema.decode(&path, &bytes, &mut back).expect("it fits");
    assert_eq!(String::from_utf8_lossy(&back), json);
    assert!(schema.decode(&path, &bytes[..bytes.len() - 1], &mut back).is_err());
    assert!(schema.decode(&[0], &bytes, &mut back).is_err());
}

#[test]
fn mismatch_names_the_field() {
    let field = |schema: &str, path: &[usize], json: &str| {
        protobuf(schema).encode(path, json.as_bytes(), &mut Vec::new()).expect_err(json).field
    };
    assert_eq!(field(SHOP, &[1], r#"{"lines": {"a": {"sizes": [1, true]}}}"#), ".lines.a.sizes[1]");
    assert_eq!(field(SHOP, &[1], r#"{"order_id":-1,"state":"NEW"}"#), ".order_id");
    assert_eq!(field(SHOP, &[1], r#"{"at":"soon"}"#), ".at");
    assert_eq!(field(SHOP, &[1], r#"{"order_id":1,"nope":1}"#), ".nope");
    assert_eq!(field(OLD, &[0], "{}"), ".a");
}

#[test]
fn no_spelling_of_a_field_rounds_or_drops_a_value() {
    let schema = protobuf(
        r#"syntax = "proto2"; import "google/protobuf/any.proto";
        import "google/protobuf/wrappers.proto";
        message M { optional int32 a_b = 1; map<int32, string> m = 2; map<string, string> s = 3;
            optional google.protobuf.Any any = 4; extensions 100 to 200; }
        extend M { optional float more = 100; }"#,
    );
    let fits = |json: &str| schema.encode(&[0], json.as_bytes(), &mut Vec::new()).is_ok();
    let packed =
        |it| format!(r#"{{"any":{{"@type":"x/google.protobuf.FloatValue","value":{it}}}}}"#);
    assert!(fits(&packed("0.1")) && fits(r#"{"[more]":0.1,"s":{"1":"a","01":"b"}}"#));
    let lossy = [r#"{"a_b":1,"aB":2}"#, r#"{"m":{"1":"a","01":"b"}}"#, r#"{"[more]":16777217}"#];
    for json in lossy.into_iter().chain([&*packed("16777217")]) {
        assert!(!fits(json), "{json}");
    }
}

#[test]
fn canonical_text_and_descriptor_compile_to_the_same_schema() {
    for text in [SHOP, OLD] {
        let schema = protobuf(text);
        let canonical = schema.canonical(false);
        assert_eq!(protobuf(&canonical).canonical(false), canonical);
        assert_eq!(protobuf(&schema.serialized().expect("Protobuf")).canonical(false), canonical);
        assert_eq!(protobuf(&schema.canonical(true)).incompatibilities(&schema), []);
    }
    let line = r#"uint64 order_id = 2 [(confluent.field_meta) = { doc: "é", params: [{ key: "a", value: "2" }, { key: "b", value: "1" }] }];"#;
    assert!(protobuf(SHOP).canonical(false).contains(line));
}

#[test]
fn indexes_count_only_declared_messages() {
    assert_eq!(protobuf(SHOP).message_path(Some("Line")), Ok(vec![1, 0]));
    // Confluent's registry writes a client's descriptor like this.
    let declared = protobuf(
        r#"syntax = "proto3"; message A {
            repeated MEntry m = 1;
            message MEntry { option map_entry = true; string key = 1; int32 value = 2; }
            message B {}
        }"#,
    );
    assert_eq!(protobuf(&declared.canonical(false)).message_path(Some("B")), Ok(vec![0, 1]));
    let mut json = Vec::new();
    declared.decode(&[0], b"\x0a\x05\x0a\x01k\x10\x07", &mut json).expect("it fits");
    assert_eq!(json, br#"{"m":{"k":7}}"#);
}

#[test]
fn import_is_a_reference_and_never_a_file() {
    let text = r#"syntax = "proto3"; import "Cargo.toml"; message A { B b = 1; }"#;
    let name = "Cargo.toml".to_owned();
    let missing = Schema::parse(Format::Protobuf, text, &[]).err();
    assert_eq!(missing, Some(InvalidSchema::MissingImport { name: name.clone() }));
    let import = Import { name, text: "syntax = \"proto3\"; message B {}".into() };
    assert!(Schema::parse(Format::Protobuf, text, &[import]).is_ok());
}

#[test]
fn invalid_text_is_refused_with_its_line() {
    let error = |text: &str| Schema::parse(Format::Protobuf, text, &[]).err().expect("invalid");
    let unknown = error("syntax = \"proto3\";\nmessage A { B b = 1; }").to_string();
    assert!(unknown.contains("line 2:"), "{unknown}");
    assert_eq!(error(&format!("option (a) = {}", "{a".repeat(100_000))), InvalidSchema::TooDeep);
}
