use crate::limits::MAX_DEPTH;
use crate::{Format, Import, InvalidSchema, Schema};

fn parse(text: &str, imports: &[Import]) -> Result<Schema, InvalidSchema> {
    Schema::parse(Format::Json, text, imports)
}

fn line(of: &str) -> [Import; 1] {
    let text = format!(r#"{{"properties":{{"count":{{"type":"{of}"}}}}}}"#);
    [Import { name: "line.json".into(), text }]
}

const ORDER: &str = r##"{"$id":"https://example.com/order.json","properties":{
    "lines":{"items":{"$ref":"line.json"}}, "parent":{"$ref":"#"},
    "code":{"pattern":"^[A-Z]+$"}, "secret":{"pattern":"^(?!x)"}}}"##;

#[test]
fn record_is_validated_through_references() {
    let schema = parse(ORDER, &line("integer")).expect("valid");
    let encode = |json: &str| schema.encode(&[], json.as_bytes(), &mut Vec::new());
    assert_eq!(encode(r#"{"lines":[{"count":1}],"code":"A"}"#), Ok(()));
    assert_eq!(
        encode(r#"{"lines":[{"count":"1"}]}"#).expect_err("a string").field,
        ".lines[0].count"
    );
    assert_eq!(encode(r#"{"code":"a"}"#).expect_err("lower case").field, ".code");
}

#[test]
fn change_behind_a_reference_is_found() {
    let [narrow, wide] = ["integer", "number"].map(|of| parse(ORDER, &line(of)).expect("valid"));
    assert_eq!(wide.incompatibilities(&narrow), []);
    assert_eq!(narrow.incompatibilities(&wide)[0].place, "lines.[].count");
}

#[test]
fn reference_is_never_a_file() {
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, "{}").expect("written");
    let name = format!("file://{}", file.path().display());
    let refused = parse(&format!(r#"{{"$ref":"{name}"}}"#), &[]).err();
    assert_eq!(refused, Some(InvalidSchema::MissingImport { name }));
}

#[test]
fn nesting_is_accepted_up_to_the_limit() {
    let nested = |depth| r#"{"items":"#.repeat(depth) + "false" + &"}".repeat(depth);
    let deepest = parse(&nested(MAX_DEPTH), &[]).expect("valid");
    assert_eq!(deepest.incompatibilities(&deepest), []);
    assert_eq!(parse(&nested(MAX_DEPTH + 1), &[]).err(), Some(InvalidSchema::TooDeep));
    let links = (0..1000).map(|at| format!(r##""{at}":{{"$ref":"#/definitions/{}"}},"##, at + 1));
    let links: String = links.collect();
    let chain = format!(r##"{{"$ref":"#/definitions/0","definitions":{{{links}"1000":{{}}}}}}"##);
    assert_eq!(parse(&chain, &[]).err(), Some(InvalidSchema::TooDeep));
}

#[test]
fn normalized_text_has_sorted_keys() {
    let schema = parse(r#"{ "type": "number", "maximum": 1.50 }"#, &[]).expect("valid");
    assert_eq!(schema.canonical(false), r#"{"type":"number","maximum":1.50}"#);
    assert_eq!(schema.canonical(true), r#"{"maximum":1.50,"type":"number"}"#);
}

#[test]
fn change_behind_an_id_or_anchor_is_found() {
    for (id, reference) in [("#a", "#a"), ("/c.json", "c.json")] {
        let text = |of| {
            format!(
                r#"{{"$ref":"{reference}","definitions":{{"d":{{"anyOf":[{{"$id":"{id}","type":"{of}"}}]}}}}}}"#
            )
        };
        let [narrow, wide] = ["integer", "number"].map(|of| parse(&text(of), &[]).expect("valid"));
        assert_eq!(wide.incompatibilities(&narrow), []);
        assert_ne!(narrow.incompatibilities(&wide), []);
    }
}

/// boon takes the square of a piece's size.
#[test]
fn large_schema_is_compiled_in_small_pieces() {
    let kinds = [
        r#"{"type":"string"}"#,
        r#"{"items":{"$ref":"line.json"}}"#,
        r##"{"anyOf":[{"$ref":"#/definitions/tree"}]}"##,
    ];
    let properties =
        String::from_iter((0..600).map(|at| format!(r#""é/{at}":{},"#, kinds[at % 3])));
    let text = format!(
        r##"{{"$id":"https://example.com/a","properties":{{{properties}"id":false}},
        "definitions":{{"tree":{{"type":"array","items":{{"$ref":"#/definitions/tree"}}}}}}}}"##
    );
    let schema = super::JsonSchema::parse(&text, &line("integer")).expect("valid");
    let mut sizes = vec![0];
    super::compile(&schema.documents, true, &mut |size| sizes.push(size)).expect("valid");
    assert_eq!(sizes.windows(2).map(|it| it[1] - it[0]).max(), Some(2));
    let encode =
        |json: &str| schema.encode(json.as_bytes(), &mut Vec::new()).map_err(|it| it.field);
    assert_eq!(encode(r#"{"é/0":"a","é/1":[{"count":1}],"é/2":[[]]}"#), Ok(()));
    assert_eq!(encode(r#"{"é/1":[{"count":"1"}]}"#), Err(".é/1[0].count".into()));
    assert_eq!(encode(r#"{"é/2":[[1]]}"#), Err(".é/2[0][0]".into()));
    assert_eq!(encode(r#"{"id":1}"#), Err(".id".into()));
}
