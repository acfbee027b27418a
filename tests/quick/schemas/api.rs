//! Contexts, annotations and settings in the registry's API, without a broker.

use klog::auth::Operation;
use klog::registry::State;
use klog::registry::api::{Body, Request, Resource, Rights, answer, answer_within};
use klog::registry::records::Change;
use klog::schema::StepBudget;
use serde_json::{Value, json};

#[derive(Clone, Default)]
pub struct Api {
    pub state: State,
    /// The client has no right on the cluster, and none on topics with `secret` in their name.
    pub is_restricted: bool,
}

impl Rights for Api {
    fn allows(&self, _: Operation, resource: Resource<'_>) -> bool {
        self.shows(resource)
    }

    fn shows(&self, resource: Resource<'_>) -> bool {
        !self.is_restricted || matches!(resource, Resource::Topic(name) if !name.contains("secret"))
    }
}

impl Api {
    /// The body of the response, also of an error.
    pub fn send(&mut self, line: &str, body: Value) -> Value {
        let (method, target) = line.split_once(' ').expect("a method and an address");
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let [method, path, query] = [method, path, query].map(str::to_owned);
        let request = Request {
            method,
            path,
            query,
            body: body.to_string().into(),
            accepts_new_fields: true,
            cluster_id: String::new(),
        };
        let outcome = match answer(&self.state, &request, self) {
            Ok(outcome) => outcome,
            Err(error) => return error.body(),
        };
        for (key, value) in outcome.changes.iter().map(Change::to_record) {
            self.replay(&key, &value.unwrap_or_default());
        }
        match outcome.body {
            Body::Json(json) => json,
            Body::Text(text) => text.into(),
        }
    }

    pub fn get(&mut self, path: &str) -> Value {
        self.send(&format!("GET {path}"), Value::Null)
    }

    pub fn register(&mut self, subject: &str, body: Value) -> Value {
        self.send(&format!("POST /subjects/{subject}/versions"), body)
    }

    /// An empty value is a tombstone, as Karapace writes it.
    pub fn replay(&mut self, key: &[u8], value: &[u8]) {
        self.state.replay(Change::parse(key, Some(value)).expect("valid").expect("a change"));
    }

    pub fn inherit(&mut self, subject: &str, value: Value) {
        let key = json!({ "keytype": "SCHEMA", "subject": subject, "version": 1 });
        self.replay(key.to_string().as_bytes(), value.to_string().as_bytes());
    }
}

pub fn avro(schema: impl Into<Value>) -> Value {
    json!({ "schema": schema.into().to_string() })
}

pub fn with(mut body: Value, key: &str, value: impl Into<Value>) -> Value {
    body[key] = value.into();
    body
}

fn record(field: Value) -> Value {
    avro(json!({ "type": "record", "name": "R", "fields": [field] }))
}

#[test]
fn submitted_text_is_stored_and_has_one_id() {
    let proto = |text: &str| json!({ "schemaType": "PROTOBUF", "schema": text });
    let (mut it, text) = (Api::default(), "package a.b; /* why */ message M {}");
    let first = it.register("a", proto(text));
    let second = it.register("b", proto("package a.b;\nmessage M {\n}"));
    assert_eq!(first["schema"], text);
    assert_eq!(second, with(first, "subject", "b"));
}

#[test]
fn context_has_its_own_settings_and_paths() {
    let mut it = Api::default();
    it.send("PUT /contexts/.east/config", json!({ "compatibility": "NONE" }));
    for (subject, code) in [(":.east:a", Value::Null), ("a", json!(40901))] {
        it.register(subject, avro("int"));
        assert_eq!(it.register(subject, avro("string"))["error_code"], code);
    }
    assert_eq!(it.get("/contexts/east/subjects/a/versions"), json!([1, 2]));
    assert_eq!(it.get("/contexts/./subjects"), json!(["a"]));
    assert_eq!(it.get("/contexts/./schemas/ids/1")["error_code"], 40403);
    assert_eq!(it.get("/contexts?contextPrefix=.e"), json!([".east"]));
    it.send("PUT /mode/:.east:", json!({ "mode": "READONLY" }));
    assert_eq!(it.register(":.east:b", avro("int"))["error_code"], 42205);
    assert_eq!(it.register("b", avro("int"))["id"], 3);
    it.send("PUT /mode/:.east:", json!({ "mode": null }));
    assert_eq!(it.register(":.east:b", avro("int"))["id"], 1);
}

#[test]
fn annotations_carry_over_and_merge_with_the_config() {
    let mut it = Api::default();
    let rules = json!({ "domainRules": [{ "name": "r", "type": "CEL" }] });
    let metadata = |version: &str| json!({ "properties": { "confluent:version": version } });
    it.register("a", with(avro("int"), "metadata", metadata("1")));
    assert_eq!(it.register("a", json!({ "ruleSet": rules }))["version"], 2);
    it.send("PUT /config", json!({ "overrideMetadata": { "tags": { "x": ["PII"] } } }));
    let third = it.register("a", avro("long"));
    assert_eq!(third["metadata"], with(metadata("3"), "tags", json!({ "x": ["PII"] })));
    assert_eq!(third["ruleSet"], rules);
    assert_eq!(it.register("a", avro("long")), third);
    let fourth = it.register("a", json!({ "ruleSet": {} }));
    assert_eq!((&fourth["version"], &fourth["ruleSet"]), (&json!(4), &Value::Null));
}

#[test]
fn alias_group_and_reserved_fields_are_obeyed() {
    let mut it = Api::default();
    it.send("PUT /config/b", json!({ "alias": "a" }));
    it.send("PUT /config/a", json!({ "compatibilityGroup": "major", "validateFields": true }));
    for (field, major, reserved, code) in [
        ("x", "1", "z", None),
        ("y", "1", "z", Some(40901)),
        ("x", "1", "", Some(40901)),
        ("z", "2", "z", Some(40901)),
        ("y", "2", "z", None),
    ] {
        let metadata = json!({ "properties": { "major": major, "confluent:reserved": reserved } });
        let body = with(record(json!({ "name": field, "type": "int" })), "metadata", metadata);
        assert_eq!(it.register("b", body)["error_code"].as_u64(), code, "{field} {major}");
    }
    assert_eq!(it.send("DELETE /subjects/a", Value::Null), json!([1, 2]));
    assert_eq!(it.get("/config/a")["validateFields"], true);
    it.send("DELETE /subjects/a?permanent=true", Value::Null);
    assert_eq!(it.get("/config/a")["error_code"], 40408);
}

#[test]
fn invalid_default_is_refused_only_in_new_schemas() {
    let mut it = Api::default();
    let body = record(json!({ "name": "a", "type": "string", "default": null }));
    assert_eq!(it.register("a", body.clone())["error_code"], 42201);
    it.inherit("a", with(body.clone(), "id", 7));
    assert_eq!(it.register("a", body)["id"], 7);
}

#[test]
fn avro_with_its_references_written_out_is_found() {
    let (mut it, fixed) = (Api::default(), json!({ "type": "fixed", "name": "F", "size": 1 }));
    it.register("f", avro(fixed.clone()));
    let references = json!([{ "name": "F", "subject": "f", "version": 1 }]);
    it.register("a", with(avro(["F"]), "references", references));
    assert_eq!(it.send("POST /subjects/a", avro([fixed]))["id"], 2);
}

#[test]
fn force_skips_the_check_and_version_minus_one_rolls_back() {
    let mut it = Api::default();
    it.register("a", avro("int"));
    let mut force = |body| it.send("POST /subjects/a/versions?force=true", body);
    assert_eq!(force(avro("string"))["version"], 2);
    assert_eq!(force(avro("int"))["version"], 1);
    let third = force(with(avro("int"), "version", -1));
    assert_eq!(
        (&third["id"], &third["metadata"]["properties"]["confluent:version"]),
        (&json!(3), &json!("3"))
    );
    assert_eq!(force(with(avro("int"), "version", -1)), third);
}

#[test]
fn plain_name_is_found_in_another_context() {
    let mut it = Api::default();
    it.register(":.east:a", avro("int"));
    it.register(":.west:a", avro("long"));
    it.send("PUT /config/b", json!({ "alias": ":.east:a" }));
    assert_eq!(it.get("/schemas?aliases=true")[0]["aliases"], json!(["b"]));
    assert_eq!(it.get("/subjects/a/versions/1")["subject"], ":.east:a");
    assert_eq!(it.send("POST /subjects/a", avro("long"))["subject"], ":.west:a");
    assert_eq!(it.get("/subjects/:.:a/versions/1")["error_code"], 40401);
    assert_eq!(it.send("DELETE /subjects/a", Value::Null)["error_code"], 40401);
}

#[test]
fn spent_budget_gives_an_error_and_never_a_second_version() {
    let mut it = Api::default();
    it.register("a", avro("int"));
    it.send("PUT /config", json!({ "compatibility": "NONE" }));
    let request = Request {
        method: "POST".into(),
        path: "/subjects/a/versions".into(),
        body: avro(json!({ "type": "int" })).to_string().into(),
        ..Request::default()
    };
    let changes = |steps| {
        answer_within(&it.state, &request, &it, &StepBudget::new(steps))
            .map(|it| it.changes.len())
            .ok()
    };
    assert_eq!([0, 1, 2, 3].map(changes), [None, None, None, Some(0)]);
}

#[test]
fn annotations_have_a_limit() {
    for (count, code) in [(100, None), (5000, Some(42209)), (50_000, Some(413))] {
        let body = with(avro("int"), "metadata", json!({ "x": vec![json!({ "": 0 }); count] }));
        assert_eq!(Api::default().register("a", body)["error_code"].as_u64(), code);
    }
}

#[test]
fn normalized_text_has_the_message_indexes_of_java() {
    let text = "syntax = 'proto3'; message A { repeated MEntry m = 1;
        message MEntry { option map_entry = true; string key = 1; string value = 2; } message B {} }";
    let body = json!({ "schemaType": "PROTOBUF", "schema": text });
    let stored = Api::default().send("POST /subjects/a/versions?normalize=true", body);
    assert!(!stored["schema"].as_str().expect("a text").contains("MEntry"));
}
