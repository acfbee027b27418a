use crate::limits::MAX_DEPTH;
use crate::{Format, Import, InvalidSchema, Schema};

fn avro(text: &str) -> Schema {
    Schema::parse(Format::Avro, text, &[]).unwrap_or_else(|error| panic!("{error}: {text}"))
}

fn encoded(schema: &Schema, json: &str) -> Result<Vec<u8>, String> {
    let mut out = Vec::new();
    schema.encode(&[], json.as_bytes(), &mut out).map(|()| out).map_err(|it| it.to_string())
}

fn decoded(schema: &Schema, bytes: &[u8]) -> Result<String, String> {
    let mut out = Vec::new();
    schema.decode(&[], bytes, &mut out).map_err(|it| it.to_string())?;
    Ok(String::from_utf8(out).expect("JSON is UTF-8"))
}

fn logical(base: &str, name: &str) -> String {
    format!(r#"{{"type":"{base}","logicalType":"{name}"}}"#)
}

const MONEY: &str = r#"{"type":"bytes","logicalType":"decimal","precision":30,"scale":2}"#;
const POINT: &str = r#"{"type":"record","name":"P","fields":[{"name":"int","type":"int"}]}"#;

#[test]
fn values_have_avros_bytes_and_a_readable_json() {
    let fixed = |size, more: &str| format!(r#"{{"type":"fixed","name":"F","size":{size},{more}}}"#);
    let uuid = "\"01010101-0101-0101-0101-010101010101\"";
    let cases: &[(&str, &str, &[u8])] = &[
        ("\"long\"", "-9223372036854775808", b"\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01"),
        ("\"float\"", "0.1", &0.1f32.to_le_bytes()),
        ("\"double\"", "\"-Infinity\"", &f64::NEG_INFINITY.to_le_bytes()),
        ("\"string\"", "\"é\\n\"", b"\x06\xc3\xa9\n"),
        ("\"bytes\"", "\"/wA=\"", b"\x04\xff\x00"),
        (MONEY, "-0.05", b"\x02\xfb"),
        (MONEY, "184467440737095516.16", b"\x12\x01\0\0\0\0\0\0\0\0"),
        (&fixed(2, r#""logicalType":"decimal","precision":3"#), "-1", b"\xff\xff"),
        (&fixed(16, r#""logicalType":"uuid""#), uuid, &[1; 16]),
        (
            &fixed(12, r#""logicalType":"duration""#),
            r#"{"months":1,"days":2,"millis":3}"#,
            b"\x01\0\0\0\x02\0\0\0\x03\0\0\0",
        ),
        (&logical("bytes", "big-decimal"), "12e3", b"\x06\x02\x0c\x05"),
        (&logical("int", "date"), "\"1969-12-31\"", b"\x01"),
        (&logical("int", "time-millis"), "\"00:00:00.001\"", b"\x02"),
        (&logical("int", "time-millis"), "-1", b"\x01"),
        (&logical("long", "timestamp-micros"), "\"1969-12-31T23:59:59.999999Z\"", b"\x01"),
        (&logical("long", "local-timestamp-nanos"), "\"1970-01-01T00:00:00.000000000\"", b"\0"),
        (r#"{"type":"map","values":"null"}"#, r#"{"b":null,"a":null}"#, b"\x04\x02b\x02a\0"),
        (r#"["null","string","int"]"#, "\"a\"", b"\x02\x02a"),
        (r#"["int","long"]"#, r#"{"long":1}"#, b"\x02\x02"),
        (r#"["string","float"]"#, r#"{"float":"Infinity"}"#, b"\x02\0\0\x80\x7f"),
        (&format!(r#"["int",{POINT}]"#), r#"{"int":1}"#, b"\x02\x02"),
        (&format!(r#"["int","long",{POINT}]"#), r#"{"int":1}"#, b"\0\x02"),
        (&format!(r#"["int","long",{POINT}]"#), r#"{"P":{"int":1}}"#, b"\x04\x02"),
    ];
    for (schema, json, bytes) in cases {
        assert_eq!(decoded(&avro(schema), bytes).as_deref(), Ok(*json), "{schema}");
        assert_eq!(encoded(&avro(schema), json).as_deref(), Ok(*bytes), "{schema}");
    }
    let (never, schema) =
        ("\"9999-12-31T23:59:59.999Z\"", avro(&logical("long", "timestamp-millis")));
    assert_eq!(decoded(&schema, &encoded(&schema, never).expect("valid")).as_deref(), Ok(never));
}

#[test]
fn other_spellings_of_a_value_are_accepted() {
    let instant = logical("long", "timestamp-millis");
    for (schema, given, same) in [
        (r#"["null","string"]"#, r#"{"string":"a"}"#, "\"a\""),
        (&format!(r#"["null",{MONEY}]"#), "\"1.5\"", "1.50"),
        (&instant, "\"1970-01-01T01:00:01+01:00\"", "1000"),
        ("\"int\"", "3.0", "3"),
    ] {
        let schema = avro(schema);
        assert_eq!(encoded(&schema, given), Ok(encoded(&schema, same).expect("valid")));
    }
}

#[test]
fn mismatch_names_the_field() {
    let schema = avro(&format!(
        r#"{{"type":"record","name":"Order","fields":[
            {{"name":"raw","type":["bytes","null"],"default":"\u00ff"}},
            {{"name":"prices","type":{{"type":"array","items":["null",{MONEY}]}}}}]}}"#
    ));
    assert_eq!(encoded(&schema, r#"{"prices":[]}"#), Ok(vec![0, 2, 0xff, 0]));
    for (json, start) in [
        (r#"{"prices":[1,1.234]}"#, "field .prices[1]: expected at most 30 digits, 2 after"),
        (r#"{"prices":[true]}"#, "field .prices[0]: true fits none of null, bytes"),
        (r#"{"prices":[],"price":1}"#, "field .price: Order has no such field"),
        ("{}", "field .prices: the field is missing"),
    ] {
        let error = encoded(&schema, json).expect_err(json);
        assert!(error.starts_with(start), "{error}");
    }
    assert_eq!(
        decoded(&schema, b"\x02\x02\x02\x08"),
        Err("field .prices[0]: the data ends too early".into())
    );
    assert!(decoded(&schema, b"\x02\0\0").is_err_and(|it| it.contains("another schema")));
}

#[test]
fn endless_records_are_refused() {
    let nulls = avro(r#"{"type":"array","items":"null"}"#);
    let error = decoded(&nulls, b"\xfe\xff\xff\xff\xff\xff\xff\xff\x7f").expect_err("too long");
    assert!(error.contains("too long"), "{error}");
    let itself =
        avro(r#"{"type":"record","name":"R","fields":[{"name":"r","type":"R","default":{}}]}"#);
    assert!(decoded(&itself, b"").is_err_and(|it| it.contains("nested")));
    assert!(encoded(&itself, "{}").is_err_and(|it| it.contains("nested")));
}

#[test]
fn nesting_is_accepted_up_to_the_limit() {
    let nested =
        |depth| r#"{"type":"array","items":"#.repeat(depth) + "\"int\"" + &"}".repeat(depth);
    let deepest = avro(&nested(MAX_DEPTH));
    assert_eq!(deepest.incompatibilities(&deepest), []);
    let refused = Schema::parse(Format::Avro, &nested(MAX_DEPTH + 1), &[]);
    assert_eq!(refused.err(), Some(InvalidSchema::TooDeep));
}

#[test]
fn canonical_text_ignores_layout_but_keeps_defaults() {
    let text = r#"{ "fields": [{"default": 1, "type": {"type": "int"}, "name": "a"},
        {"name": "b", "type": ["null", "x.R"]}], "name": "x.R", "type": "record" }"#;
    assert_eq!(
        avro(text).canonical(false),
        r#"{"type":"record","name":"R","namespace":"x","fields":[{"name":"a","type":"int","default":1},{"name":"b","type":["null","R"]}]}"#
    );
}

#[test]
fn defaults_that_java_reads_are_valid() {
    let text = r#"{"type":"record","name":"R","fields":[
        {"name":"a","type":{"type":"fixed","name":"F","size":4},"default":""},
        {"name":"b","type":{"type":"record","name":"I","fields":[]},"default":{"removed":1}}]}"#;
    assert_eq!(avro(text).check_defaults(), Ok(()));
}

#[test]
fn invalid_default_is_found_only_on_request() {
    let text =
        r#"{"type":"record","name":"R","fields":[{"name":"a","type":"int","default":null}]}"#;
    let error = avro(text).check_defaults().expect_err("null is no int").to_string();
    assert!(error.contains("R.a"), "{error}");
}

#[test]
fn imports_define_names() {
    let import = Import { name: "P".into(), text: POINT.into() };
    let schema = Schema::parse(Format::Avro, r#"["null","P"]"#, &[import]).expect("valid");
    assert_eq!(decoded(&schema, b"\x02\x02").as_deref(), Ok(r#"{"int":1}"#));
    assert!(Schema::parse(Format::Avro, r#"["null","P"]"#, &[]).is_err());
}

fn record(fields: &str) -> String {
    format!(r#"{{"type":"record","name":"x.R","fields":[{fields}]}}"#)
}

fn field(of: &str) -> String {
    record(&format!(r#"{{"name":"a","type":{of}}}"#))
}

fn enumeration(more: &str) -> String {
    format!(r#"{{"type":"enum","name":"E",{more}}}"#)
}

#[test]
fn refusal_names_the_fault_and_its_place() {
    let (plain, other) = (enumeration(r#""symbols":["A"]"#), enumeration(r#""symbols":["B"]"#));
    let cases: &[(&str, &str)] = &[
        ("1", "a type is a string, an object or an array, not 1"),
        (&field("{}"), r#"field x.R.a: an object lacks "type""#),
        (&field(r#""array""#), r#"field x.R.a: "array" needs an object of its own"#),
        (&field(r#""bool""#), r#"field x.R.a: "bool" is no type; write "boolean""#),
        (&field(r#"{"type":"map"}"#), r#"field x.R.a: a map lacks "values""#),
        (&field(r#"["int",["long"]]"#), "field x.R.a: a union contains another union"),
        (&field(r#"["R","x.R"]"#), "field x.R.a: a union contains x.R twice"),
        (&field(&format!(r#"[{POINT},"P"]"#)), "field x.R.a: a union contains x.P twice"),
        (&format!(r#"["int",{}]"#, logical("int", "date")), "a union contains int twice"),
        (&field(&record("")), "field x.R.a: x.R is defined twice"),
        (&format!("[{plain},{other}]"), "E is defined twice"),
        (&record(r#"{"name":"a"}"#), r#"field x.R.a: the field lacks "type""#),
        (&record(r#"{"name":"a","type":"int"},1"#), "field 2 of x.R has no name"),
        (&record(r#"{"name":"a","type":"int"},{"name":"a"}"#), "field x.R.a: the record has two"),
        (&record(r#"{"name":"1","type":"int"}"#), r#"field x.R.1: "1" is not a valid name"#),
        (r#"{"type":"record","name":"R"}"#, r#"R needs an array as "fields""#),
        (r#"{"type":"fixed","size":1}"#, "a fixed has no name"),
        (r#"{"type":"fixed","name":"F","size":-1}"#, "F needs a number of bytes"),
        (
            r#"{"type":"fixed","name":"F","namespace":"a-b","size":1}"#,
            r#""a-b.F" is not a valid name"#,
        ),
        (&enumeration(r#""symbols":["A","A"]"#), "E has the symbol A twice"),
        (&enumeration(r#""symbols":["a b"]"#), r#""a b" is not a valid symbol of E"#),
        (&enumeration(r#""symbols":[],"default":"A""#), r#"the default "A" is not a symbol of E"#),
    ];
    for (text, start) in cases {
        match Schema::parse(Format::Avro, text, &[]).and_then(|it| it.check_defaults()).err() {
            Some(InvalidSchema::Syntax { fault, .. }) if fault.starts_with(start) => {}
            other => panic!("{text}: {other:?}"),
        }
    }
    let import = Import { name: "other".into(), text: field("1") };
    let error = Schema::parse(Format::Avro, "\"int\"", &[import]).err().expect("invalid");
    assert!(error.to_string().contains("reference other: field x.R.a: "), "{error}");
    let missing = Schema::parse(Format::Avro, &field(r#"["B","A"]"#), &[]).err();
    assert_eq!(missing, Some(InvalidSchema::MissingImport { name: "x.B".into() }));
    let long = Schema::parse(Format::Avro, &POINT.replace('P', &"P".repeat(501)), &[]).err();
    assert_eq!(long, Some(InvalidSchema::LongName));
}

#[test]
fn unusual_schemas_keep_their_meaning() {
    let plain = enumeration(r#""symbols":["Ä"],"doc":1,"default":null"#);
    let two = |a: &str, b: &str| {
        record(&format!(r#"{{"name":"a","type":{a}}},{{"name":"b","type":{b}}}"#))
    };
    let global = r#"{"type":"fixed","name":"F","namespace":"","size":0}"#;
    let cases: &[(&str, &[u8], &str)] = &[
        (&two(r#"["string","E"]"#, &plain), b"\x02\0\0", r#"{"a":{"x.E":"Ä"},"b":"Ä"}"#),
        (&two(&plain, &plain), b"\0\0", r#"{"a":"Ä","b":"Ä"}"#),
        (&two(global, r#""F""#), b"", r#"{"a":"","b":""}"#),
        (
            &two(global, r#"{"type":".F","logicalType":"decimal","precision":1}"#),
            b"",
            r#"{"a":"","b":""}"#,
        ),
        (r#"{"type":{"type":"int"},"logicalType":"date"}"#, b"\0", r#""1970-01-01""#),
        (r#"{"type":"int","logicalType":1}"#, b"\0", "0"),
        (r#"{"type":"array","items":"int","logicalType":"date"}"#, b"\0", "[]"),
        (r#"{"type":"bytes","logicalType":"decimal","precision":1,"scale":2}"#, b"\0", r#""""#),
        (r#"{"type":"error","name":"R","aliases":1,"fields":[]}"#, b"", "{}"),
    ];
    for (text, bytes, json) in cases {
        let schema = avro(text);
        assert_eq!(decoded(&schema, bytes).as_deref(), Ok(*json), "{text}");
        assert_eq!(decoded(&avro(&schema.canonical(false)), bytes).as_deref(), Ok(*json), "{text}");
    }
}

#[test]
fn imports_may_repeat_a_type_but_the_schema_may_not() {
    let imports = ["a", "b"].map(|name| Import { name: name.into(), text: POINT.into() });
    assert!(Schema::parse(Format::Avro, "\"P\"", &imports).is_ok());
    assert!(Schema::parse(Format::Avro, POINT, &imports).is_err());
}
