//! The three formats: values survive exactly or are refused, and other tools' schemas are read.

use klog::schema::{Format, Import, InvalidSchema, Schema};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Map, Value, json};

fn parse(format: Format, text: &str) -> Schema {
    Schema::parse(format, text, &[]).unwrap_or_else(|error| panic!("{error}: {text}"))
}

fn encoded(schema: &Schema, json: &str) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    schema.encode(&[0], json.as_bytes(), &mut bytes).map(|()| bytes).map_err(|it| it.to_string())
}

fn round_trip(schema: &Schema, json: &str) -> Result<String, String> {
    let mut out = Vec::new();
    schema.decode(&[0], &encoded(schema, json)?, &mut out).expect("klog reads what it writes");
    Ok(String::from_utf8(out).expect("JSON is UTF-8"))
}

/// A random value with its type in each format.
struct Sample {
    value: Value,
    avro: Value,
    protobuf: String,
    json: Value,
}

fn scalar(rng: &mut StdRng) -> Sample {
    let float = f32::from_bits(rng.random::<u32>() & !(1 << 23));
    let float: Value = serde_json::to_string(&float).and_then(|it| it.parse()).expect("a number");
    let (value, avro, protobuf, json) = match rng.random_range(0..6) {
        0 => (json!(rng.random::<bool>()), "boolean", "bool", "boolean"),
        1 => (json!(rng.random::<i32>()), "int", "sint32", "integer"),
        2 => (json!(rng.random::<i64>() >> rng.random_range(0..64)), "long", "int64", "integer"),
        3 => (float, "float", "float", "number"),
        4 => {
            (json!(f64::from_bits(rng.random::<u64>() & !(1 << 52))), "double", "double", "number")
        }
        _ => (
            json!(String::from_iter([rng.random(), char::from(rng.random::<u8>())])),
            "string",
            "string",
            "string",
        ),
    };
    Sample { value, avro: avro.into(), protobuf: protobuf.into(), json: json!({"type": json}) }
}

/// Puts the record's message before the others in `file`.
fn record(rng: &mut StdRng, name: &str, file: &mut String) -> Sample {
    let (mut values, mut properties, mut fields, mut body) =
        (Map::new(), Map::new(), Vec::new(), String::new());
    for at in 1..rng.random_range(2..7) {
        let is_nested = name.len() < 4 && rng.random_bool(0.3);
        let Sample { value, avro, protobuf, json } =
            if is_nested { record(rng, &format!("{name}{at}"), file) } else { scalar(rng) };
        let (value, avro, protobuf, json) = match rng.random_range(0..4) {
            0 => (
                json!([value, value]),
                json!({"type": "array", "items": avro}),
                format!("repeated {protobuf}"),
                json!({"items": json}),
            ),
            1 => (
                json!({"k": value}),
                json!({"type": "map", "values": avro}),
                format!("map<string, {protobuf}>"),
                json!({"additionalProperties": json}),
            ),
            2 => (
                value,
                json!(["null", avro]),
                format!("optional {protobuf}"),
                json!({"oneOf": [{"type": "null"}, json]}),
            ),
            _ => (value, avro, protobuf, json),
        };
        values.insert(format!("f{at}"), value);
        properties.insert(format!("f{at}"), json);
        fields.push(json!({"name": format!("f{at}"), "type": avro}));
        body += &format!("{protobuf} f{at} = {at};");
    }
    file.insert_str(0, &format!("message {name} {{ {body} }}"));
    let avro = json!({"type": "record", "name": name, "fields": fields});
    Sample {
        value: values.into(),
        avro,
        protobuf: name.into(),
        json: json!({"type": "object", "properties": properties}),
    }
}

#[test]
fn random_values_survive_in_every_format() {
    for seed in 0..60 {
        let mut file = String::new();
        let sample = record(&mut StdRng::seed_from_u64(seed), "R", &mut file);
        for (format, text) in [
            (Format::Avro, sample.avro.to_string()),
            (Format::Json, sample.json.to_string()),
            (Format::Protobuf, format!("syntax = 'proto3'; {file}")),
            (Format::Protobuf, format!("edition = '2023'; {}", file.replace("optional ", ""))),
        ] {
            let back = round_trip(&parse(format, &text), &sample.value.to_string());
            let back = back.map(|it| it.parse::<Value>().expect("JSON"));
            assert_eq!(back.as_ref(), Ok(&sample.value), "seed {seed}: {text}");
        }
    }
}

#[test]
fn encoding_neither_rounds_nor_guesses() {
    let avro = |text, json| round_trip(&parse(Format::Avro, text), json);
    assert_eq!(avro(r#"["float","double"]"#, "0.1").as_deref(), Ok(r#"{"double":0.1}"#));
    assert_eq!(
        avro(r#"["double","long"]"#, "9007199254740993").as_deref(),
        Ok(r#"{"long":9007199254740993}"#)
    );
    assert_eq!(avro(r#""float""#, "0.10000000149011612").as_deref(), Ok("0.1"));
    assert!(avro(r#""float""#, "16777217").is_err_and(|it| it.contains("rounded")));
    assert!(avro(r#"{"type":"int","logicalType":"time-millis"}"#, r#""18:30:00+02:00""#).is_err());
    assert_eq!(
        avro(r#"["double","long"]"#, "1700000000123456800").as_deref(),
        Ok(r#"{"long":1700000000123456800}"#)
    );
    assert_eq!(avro(r#"["bytes","string"]"#, r#""test""#).as_deref(), Ok(r#"{"string":"test"}"#));
    assert!(
        avro(
            r#"{"type":"long","logicalType":"timestamp-millis"}"#,
            r#""2026-01-01T10:00:00+02:00Z""#
        )
        .is_err()
    );
    let twins =
        r#"[{"type":"record","name":"A","fields":[]},{"type":"record","name":"B","fields":[]}]"#;
    assert!(avro(twins, "{}").is_err_and(|it| it.contains("both A and B")));
    assert_eq!(avro(twins, r#"{"B":{}}"#).as_deref(), Ok(r#"{"B":{}}"#));
    let protobuf =
        parse(Format::Protobuf, "syntax = 'proto3'; message M { float f = 1; int64 i = 2; }");
    for json in [r#"{"f":16777217}"#, r#"{"i":9007199254740993.0}"#] {
        assert!(encoded(&protobuf, json).is_err(), "{json}");
    }
}

#[test]
fn old_avro_names_are_readable_but_not_new() {
    let text = r#"/* old */ {"type":"record","name":"a-b.R","doc":"//","fields":[{"name":"\"","type":"int"}]} // end"#;
    let schema = parse(Format::Avro, text);
    assert_eq!(round_trip(&schema, r#"{"\"":1}"#).as_deref(), Ok(r#"{"\"":1}"#));
    assert!(schema.check_defaults().is_err_and(|it| it.to_string().contains("a-b.R")));
}

#[test]
fn avro_reference_equals_its_type_written_out() {
    let id = r#"{"type":"fixed","name":"Id","namespace":"g","size":1}"#;
    let trip = |first: &str| {
        format!(
            r#"{{"type":"record","name":"t.T","fields":[{{"name":"a","type":{first}}},{{"name":"b","type":"g.Id"}}]}}"#
        )
    };
    let imports = [Import { name: "g.Id".into(), text: id.into() }];
    let referring = Schema::parse(Format::Avro, &trip(r#""g.Id""#), &imports).expect("valid");
    let whole = parse(Format::Avro, &trip(id));
    assert_eq!(referring.written_out(), Some(whole.canonical(false)));
    assert_eq!(referring.written_out(), whole.written_out());
}

#[test]
fn unprintable_parts_of_a_message_survive_as_bytes() {
    let schema = parse(Format::Protobuf, "syntax = 'proto3'; import 'google/protobuf/any.proto'; import 'google/protobuf/timestamp.proto';
         message M { string s = 1; map<int32, google.protobuf.Any> m = 2; repeated google.protobuf.Timestamp t = 3; }");
    let json =
        r#"{"s":"a","m":{"1":{"@type":"x/y.Z","@bytes":"CAE="}},"t":[{"@bytes":"CICAgICAgAE="}]}"#;
    assert_eq!(round_trip(&schema, json).as_deref(), Ok(json));
}

#[test]
fn undefined_options_are_accepted_and_kept() {
    for option in ["(confluent.field_meta) = { doc: 'kept' }", "(my.own).x = 'kept'"] {
        let schema = parse(
            Format::Protobuf,
            &format!("syntax = 'proto3'; message M {{ int32 a = 1 [{option}]; }}"),
        );
        assert_eq!(encoded(&schema, r#"{"a":5}"#), Ok(vec![8, 5]));
        assert!(schema.canonical(false).contains("kept"));
    }
}

#[test]
fn features_of_an_edition_decide_the_encoding() {
    let schema = parse(
        Format::Protobuf,
        "// A comment.
         edition = '2023'; option features.enum_type = CLOSED;
         message M {
           reserved old; reserved 9 to max;
           int32 a = 1 [features = { field_presence: LEGACY_REQUIRED }];
           repeated int32 b = 2;
           repeated int32 c = 3 [features.repeated_field_encoding = EXPANDED];
           M d = 4 [features.message_encoding = DELIMITED];
           oneof o { string e = 5; }
         }",
    );
    assert_eq!(
        encoded(&schema, r#"{"a":0,"b":[1],"c":[1],"d":{"a":1}}"#),
        Ok(vec![8, 0, 18, 1, 1, 24, 1, 35, 8, 1, 36])
    );
    assert!(encoded(&schema, "{}").is_err());
    let all = parse(
        Format::Protobuf,
        "edition = '2024'; option features.message_encoding = DELIMITED;
         export message M { E e = 1; map<int32, int32> m = 2; } enum E { A = 0; B = 1; }",
    );
    assert_eq!(encoded(&all, r#"{"e":"B","m":{"1":1}}"#), Ok(vec![8, 1, 18, 4, 8, 1, 16, 1]));
}

#[test]
fn long_names_of_services_and_enums_are_refused() {
    for kind in ["service", "enum"] {
        let text = format!("{kind} {} {{}}", "N".repeat(501));
        assert_eq!(
            Schema::parse(Format::Protobuf, &text, &[]).err(),
            Some(InvalidSchema::LongName)
        );
    }
}

#[test]
fn everyday_json_schemas_tell_valid_from_invalid() {
    for (text, valid, invalid) in [
        (r#"{"oneOf":[{"type":"null"},{"multipleOf":0.01}]}"#, "19.99", "19.995"),
        (r#"{"pattern":"^[\\w-.]+$"}"#, r#""a-b.c""#, r#""a b""#),
        (r#"{"type":"string","pattern":"(a)\\1"}"#, r#""aa""#, "1"),
        (
            r#"{"required":["a","a"],"patternProperties":{"(?!b)":{}},"additionalProperties":false}"#,
            r#"{"a":1}"#,
            "{}",
        ),
        (r#"{"items":[{"$id":"/a","enum":[1,1]},{"$id":"/a","enum":[1,1]}]}"#, "[1,1]", "[1,2]"),
    ] {
        let schema = parse(Format::Json, text);
        assert_eq!(round_trip(&schema, valid).as_deref(), Ok(valid), "{text}");
        assert!(encoded(&schema, invalid).is_err(), "{text}");
    }
    for draft in ["draft-04", "draft-06", "draft-07", "draft/2019-09", "draft/2020-12"] {
        let with =
            |rest| format!(r#"{{"$schema":"http://json-schema.org/{draft}/schema",{rest}}}"#);
        parse(Format::Json, &with(r#""type":"null""#));
        for fault in [r#""not":{"type":1}"#, r##""$ref":"#/none""##] {
            assert!(Schema::parse(Format::Json, &with(fault), &[]).is_err(), "{draft}: {fault}");
        }
    }
}
