use serde_json::{Value, json};

use super::{Body, Request, Resource, Rights, answer};
use crate::State;
use crate::records::Change;
use klog_auth::Operation;

/// Allows everything, or reading and writing one topic.
struct OnlyTopic(Option<&'static str>);

impl Rights for OnlyTopic {
    fn allows(&self, operation: Operation, resource: Resource<'_>) -> bool {
        let is_use = matches!(operation, Operation::Describe | Operation::Write);
        self.0.is_none_or(|topic| is_use && resource == Resource::Topic(topic))
    }

    fn shows(&self, resource: Resource<'_>) -> bool {
        self.allows(Operation::Describe, resource)
    }
}

#[derive(Default)]
struct Registry {
    state: State,
    log: Vec<(Vec<u8>, Option<Vec<u8>>)>,
    only_topic: Option<&'static str>,
}

impl Registry {
    /// The body, or the error code. `line` is a method and an address.
    fn send(&mut self, line: &str, body: Value) -> Result<Value, u32> {
        let (method, target) = line.split_once(' ').expect("a method and an address");
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let [method, path, query] = [method, path, query].map(str::to_owned);
        let request =
            Request { method, path, query, body: body.to_string().into(), ..Request::default() };
        let outcome = answer(&self.state, &request, &OnlyTopic(self.only_topic));
        let outcome = outcome.map_err(|error| error.code())?;
        outcome.changes.iter().for_each(|change| self.append(change.to_record()));
        Ok(match outcome.body {
            Body::Json(json) => json,
            Body::Text(text) => text.into(),
        })
    }

    fn ask(&mut self, line: &str) -> Result<Value, u32> {
        self.send(line, Value::Null)
    }

    fn append(&mut self, record: (Vec<u8>, Option<Vec<u8>>)) {
        let change = Change::parse(&record.0, record.1.as_deref()).expect("a valid record");
        self.state.replay(change.expect("a change"));
        self.log.push(record);
    }

    fn register(&mut self, subject: &str, schema: &str) -> Result<Value, u32> {
        let answer =
            self.send(&format!("POST /subjects/{subject}/versions"), json!({ "schema": schema }));
        answer.map(|body| body["id"].clone())
    }

    /// A registry that starts after the cleaner has removed old values and tombstones.
    fn compacted(&self) -> Registry {
        let mut fresh = Registry::default();
        for (at, record) in self.log.iter().enumerate().filter(|(_, it)| it.1.is_some()) {
            if self.log[at + 1..].iter().all(|later| later.0 != record.0) {
                fresh.append(record.clone());
            }
        }
        fresh
    }
}

const INT: &str = r#""int""#;
const LONG: &str = r#""long""#;
const TEXT: &str = r#""string""#;

fn ok(value: impl Into<Value>) -> Result<Value, u32> {
    Ok(value.into())
}

#[test]
fn schema_has_one_id_in_all_subjects_and_layouts() {
    let mut it = Registry::default();
    assert_eq!(it.register("a", INT), ok(1));
    assert_eq!(it.register("a", r#"{ "type": "int" }"#), ok(1));
    assert_eq!(it.register("a", LONG), ok(2));
    assert_eq!(it.register("b%2Fc", INT), ok(1));
    assert_eq!(it.log.len(), 3);
    assert_eq!(it.ask("GET /schemas/ids/1"), ok(json!({ "schema": INT })));
    assert_eq!(it.ask("GET /schemas/ids/1/subjects"), ok(["a", "b/c"]));
    assert_eq!(it.ask("GET /subjects?offset=1&limit=5"), ok(["b/c"]));
    let latest = json!({ "subject": "a", "version": 2, "id": 2, "schema": LONG });
    assert_eq!(it.ask("GET /subjects/a/versions/latest"), Ok(latest.clone()));
    assert_eq!(it.send("POST /subjects/a", json!({ "schema": LONG })), Ok(latest));
    assert_eq!(it.ask("GET /subjects/a/versions/1/schema"), ok(INT));
}

#[test]
fn mistakes_get_confluents_codes() {
    let mut it = Registry::default();
    it.register("a", INT).expect("the first version");
    for (line, body, code) in [
        ("GET /subjects/b/versions", Value::Null, 40401),
        ("GET /subjects/a/versions/2", Value::Null, 40402),
        ("GET /schemas/ids/2", Value::Null, 40403),
        ("POST /subjects/a", json!({ "schema": LONG }), 40403),
        ("GET /config/a", Value::Null, 40408),
        ("GET /mode/a", Value::Null, 40409),
        ("POST /subjects/a/versions", json!({ "schema": TEXT }), 40901),
        ("POST /subjects/a/versions", json!({ "schema": "{}", "schemaType": "JSON" }), 40901),
        ("POST /subjects/a/versions", json!({ "schema": "nope" }), 42201),
        ("POST /subjects/a/versions", json!({}), 42201),
        ("GET /subjects/a/versions/0", Value::Null, 42202),
        ("PUT /config", json!({ "compatibility": "SIDEWAYS" }), 42203),
        ("PUT /config/a", json!({ "compatibilityPolicy": "LENIENT" }), 42203),
        ("PUT /mode", json!({ "mode": "CLOSED" }), 42204),
        ("PUT /mode", json!({ "mode": "IMPORT" }), 42205),
        ("POST /subjects/a/versions", json!({ "schema": LONG, "id": 9 }), 42205),
        ("POST /subjects/%00/versions", json!({ "schema": INT }), 42208),
        ("POST /subjects/a/versions", json!({ "schema": " ".repeat(5 << 20) }), 42209),
    ] {
        assert_eq!(it.send(line, body), Err(code), "{line}");
    }
    assert_eq!(it.log.len(), 1);
}

#[test]
fn level_selects_the_direction_and_the_versions() {
    let history = [r#"["int","null"]"#, r#"["int","string"]"#];
    let candidates = [
        r#"["int","string","boolean"]"#,
        r#"["int","string","null"]"#,
        r#"["string"]"#,
        r#"["int"]"#,
        r#"["string","int"]"#,
    ];
    for (level, expected) in [
        ("NONE", [true, true, true, true, true]),
        ("BACKWARD", [true, true, false, false, true]),
        ("BACKWARD_TRANSITIVE", [false, true, false, false, false]),
        ("FORWARD", [false, false, true, true, true]),
        ("FORWARD_TRANSITIVE", [false, false, false, true, false]),
        ("FULL", [false, false, false, false, true]),
        ("FULL_TRANSITIVE", [false, false, false, false, false]),
    ] {
        let verdicts = candidates.map(|schema| {
            let mut it = Registry::default();
            it.send("PUT /config", json!({ "compatibility": "NONE" })).expect("valid");
            history.iter().for_each(|old| assert!(it.register("a", old).is_ok()));
            it.send("PUT /config/a", json!({ "compatibility": level })).expect("valid");
            let line = "POST /compatibility/subjects/a/versions?verbose=true";
            let check = it.send(line, json!({ "schema": schema })).expect("valid");
            let is_accepted = it.register("a", schema).is_ok();
            assert_eq!(check["is_compatible"], is_accepted);
            assert_eq!(check["messages"] == json!([]), is_accepted);
            is_accepted
        });
        assert_eq!(verdicts, expected, "{level}");
    }
}

#[test]
fn soft_delete_keeps_the_id_and_hard_delete_retires_it() {
    let mut it = Registry::default();
    assert_eq!([it.register("a", INT), it.register("a", LONG)], [ok(1), ok(2)]);
    assert_eq!(it.ask("DELETE /subjects/a/versions/2?permanent=true"), Err(40407));
    assert_eq!(it.ask("DELETE /subjects/a/versions/latest"), ok(2));
    assert_eq!(it.ask("DELETE /subjects/a/versions/2"), Err(40406));
    assert_eq!(it.ask("GET /subjects/a/versions"), ok([1]));
    assert_eq!(it.ask("DELETE /subjects/a?permanent=true"), Err(40405));
    assert_eq!(it.ask("DELETE /subjects/a"), ok([1]));
    assert_eq!(it.ask("DELETE /subjects/a"), Err(40404));
    let mut it = it.compacted();
    assert_eq!(it.ask("GET /subjects"), ok(json!([])));
    assert_eq!(it.ask("GET /subjects/a/versions?deleted=true"), ok([1, 2]));
    assert!(it.ask("GET /schemas/ids/2").is_ok());
    assert_eq!(it.ask("DELETE /subjects/a?permanent=true"), ok([1, 2]));
    let mut it = it.compacted();
    assert_eq!(it.ask("GET /schemas/ids/2"), Err(40403));
    assert_eq!(it.register("a", TEXT), ok(3));
    assert_eq!(it.compacted().ask("GET /subjects/a/versions"), ok([1]));
}

#[test]
fn referenced_version_cannot_be_deleted() {
    let mut it = Registry::default();
    let reference = json!({ "name": "F", "subject": "f", "version": -1 });
    let referrer = json!({ "schema": r#"["null","F"]"#, "references": [reference] });
    assert_eq!(it.send("POST /subjects/a/versions", referrer.clone()), Err(42201));
    it.register("f", r#"{"type":"fixed","name":"F","size":1}"#).expect("valid");
    it.send("POST /subjects/a/versions", referrer).expect("valid");
    assert_eq!(it.ask("GET /schemas/ids/2").expect("it exists")["references"][0]["version"], 1);
    assert_eq!(it.ask("GET /subjects/f/versions/1/referencedby"), ok([2]));
    assert_eq!(it.ask("DELETE /subjects/f"), Err(42206));
    assert_eq!([it.ask("DELETE /subjects/a"), it.ask("DELETE /subjects/f")], [ok([1]), ok([1])]);
    assert_eq!(it.ask("DELETE /subjects/f?permanent=true"), Err(42206));
}

#[test]
fn import_keeps_ids_and_readonly_refuses_changes() {
    let mut it = Registry::default();
    let line = "POST /subjects/a/versions";
    it.send("PUT /mode", json!({ "mode": "IMPORT" })).expect("it is empty");
    assert_eq!(it.register("a", INT), Err(42205));
    it.send(line, json!({ "schema": INT, "id": 70, "version": 4 })).expect("valid");
    it.send(line, json!({ "schema": TEXT, "id": 50, "version": 6 })).expect("not checked");
    assert_eq!(it.send(line, json!({ "schema": LONG, "id": 70 })), Err(42205));
    assert_eq!(it.send(line, json!({ "schema": LONG, "id": 71, "version": 4 })), Err(42205));
    it.send("PUT /mode", json!({ "mode": "READONLY" })).expect("valid");
    assert_eq!([it.register("a", TEXT), it.register("b", LONG)], [ok(50), Err(42205)]);
    assert_eq!(it.ask("DELETE /subjects/a"), Err(42205));
    it.send("PUT /mode/b", json!({ "mode": "READWRITE" })).expect("valid");
    assert_eq!(it.register("b", LONG), ok(71));
}

#[test]
fn normalization_joins_protobuf_with_reordered_fields() {
    let mut it = Registry::default();
    let mut id = |query: &str, fields: &str| {
        let schema = format!("syntax = \"proto3\"; message A {{ {fields} }}");
        let body = json!({ "schema": schema, "schemaType": "PROTOBUF" });
        it.send(&format!("POST /subjects/a/versions?{query}"), body).expect("valid")["id"].clone()
    };
    assert_eq!(id("", "int32 a = 1; /* text */ int32 b = 2;"), 1);
    assert_eq!(id("normalize=true", "int32 b = 2; int32 a = 1;"), 1);
    assert_eq!(id("", "int32 b = 2; int32 a = 1;"), 2);
}

#[test]
fn client_sees_only_the_subjects_of_its_topics() {
    let mut it = Registry::default();
    it.register("secret-value", r#"{"type":"fixed","name":"F","size":1}"#).expect("valid");
    it.only_topic = Some("orders");
    assert_eq!(it.register("orders-key", INT), ok(2));
    assert_eq!(it.ask("GET /subjects"), ok(["orders-key"]));
    assert_eq!(it.ask("GET /schemas").expect("a list").as_array().map(Vec::len), Some(1));
    assert_eq!(it.ask("GET /schemas/ids/1"), Err(40403));
    let reference = json!({ "name": "F", "subject": "secret-value", "version": 1 });
    for (line, body) in [
        ("GET /subjects/secret-value/versions/1", Value::Null),
        ("GET /subjects/unknown/versions", Value::Null),
        ("POST /subjects/secret-value/versions", json!({ "schema": INT })),
        (
            "POST /subjects/orders-value/versions",
            json!({ "schema": "\"F\"", "references": [reference] }),
        ),
        ("DELETE /subjects/orders-key", Value::Null),
        ("PUT /config/orders-key", json!({ "compatibility": "NONE" })),
        ("PUT /mode", json!({ "mode": "READONLY" })),
    ] {
        assert_eq!(it.send(line, body), Err(40301), "{line}");
    }
}

#[test]
fn contexts_of_a_taken_over_topic_keep_their_ids_apart() {
    let mut it = Registry::default();
    for (subject, schema) in [(":.east:a", INT), ("a", LONG)] {
        let key = json!({ "keytype": "SCHEMA", "subject": subject, "version": 1, "magic": 1 });
        let value = json!({ "id": 1, "schema": schema });
        it.append((key.to_string().into(), Some(value.to_string().into())));
    }
    assert_eq!(it.ask("GET /schemas/ids/1/schema"), ok(LONG));
    assert_eq!(it.ask("GET /schemas/ids/1/schema?subject=:.east:"), ok(INT));
    assert_eq!(it.ask("GET /contexts"), ok([".", ".east"]));
}

#[test]
fn list_that_a_format_would_multiply_is_refused() {
    let mut it = Registry::default();
    let large = json!({ "type": "fixed", "name": "F", "size": 1, "doc": "x".repeat(3 << 20) });
    let mut store = |subject: &str, id: usize, schema: Value, references: Value| {
        let key = json!({ "keytype": "SCHEMA", "subject": subject, "version": id });
        let value = json!({ "id": id, "schema": schema.to_string(), "references": references });
        it.append((key.to_string().into(), Some(value.to_string().into())));
    };
    store("large", 1, large, json!([]));
    for id in 2..20 {
        store(
            "small",
            id,
            json!(["F"]),
            json!([{ "name": "F", "subject": "large", "version": 1 }]),
        );
    }
    assert_eq!(it.ask("GET /schemas?format=resolved").err(), Some(400));
    assert!(it.ask("GET /schemas?format=resolved&limit=3").is_ok());
}
