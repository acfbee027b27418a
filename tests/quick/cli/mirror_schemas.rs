//! `klog mirror` copies the schemas of records, or stops their topic.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use harness::mirror::QUICK;
use harness::ports::free_address;
use harness::registry::{RegistryNode, request};
use klog::schema::framing::Guid;
use serde_json::{Value, json};
use tempfile::TempDir;

const PAY: &str = "{\"cents\":42}\n";

/// The source has the topics `pay` with a schema, and `plain`. Its folder has the properties `a`
/// and `b` of the sides, and `bare-a` and `bare-b` without their registries.
fn sides(settings: &[(&str, &str)]) -> [RegistryNode; 2] {
    let start =
        |more| RegistryNode::with(TempDir::new().expect("a folder"), &[&QUICK[..], more].concat());
    let [source, target] = [start(settings), start(&[])];
    for (node, name, field) in [(&source, "a", "cents"), (&target, "b", "age")] {
        let servers = format!("bootstrap.servers={}\n", node.broker.address());
        source.write(name, format!("{servers}schema.registry.url={}\n", node.url()));
        source.write(&format!("bare-{name}"), servers);
        let fields = format!(r#"[{{"name":"{field}","type":"long"}}]"#);
        node.write("own.avsc", format!(r#"{{"type":"record","name":"R","fields":{fields}}}"#));
    }
    source.write("record", PAY);
    source.shell("klog produce pay --schema own.avsc <record; echo a | klog produce plain");
    [source, target]
}

#[test]
fn clashing_id_stops_its_topic_on_every_way() {
    let [source, target] = sides(&[]);
    target.shell("klog schemas register person-value own.avsc");
    source.shell(
        "klog mirror --from-config a --to ./all; klog mirror --from-config bare-a --to ./one pay",
    );
    for from in ["--from ./all", "--from ./one", "--from-config a", "--from-config bare-a"] {
        for to in ["b --dry-run", "b", "bare-b", "b pay --verify"] {
            source.refused(
                &format!("klog mirror {from} --to-config {to}"),
                1,
                &["id 1 is another schema"],
            );
        }
    }
    assert_eq!(target.shell("klog consume pay -e; klog consume plain -e"), "a\n");
}

#[test]
fn renamed_topic_gets_its_subject_from_a_folder() {
    let [source, target] = sides(&[]);
    source.shell("klog mirror --from-config a --to ./backup pay");
    let restore = "klog mirror --from ./backup --rename pay=paid --to-config";
    source.refused(
        &format!("{restore} bare-b"),
        1,
        &["paid-value is not created", "ids of schemas"],
    );
    source.refused(&format!("{restore} b --verify"), 1, &["lacks schema 1"]);
    source.shell(&format!("{restore} b; {restore} b --verify"));
    assert_eq!(target.shell("klog schemas list --format plain | cut -f 1"), "paid-value\n");
    assert_eq!(target.shell("klog consume paid -e --decode"), PAY);
}

#[test]
fn registry_topic_may_have_another_name() {
    let [source, target] = sides(&[("klog.schema.registry.topic", "catalog")]);
    assert!(
        !source.shell("klog mirror --from-config a --to-config b --dry-run").contains("catalog")
    );
    source.shell(
        "klog mirror --from-config a --to ./backup; klog mirror --from ./backup --to-config b",
    );
    assert_eq!(target.shell("klog consume pay -e --decode"), PAY);
}

#[test]
fn time_range_keeps_older_schemas() {
    let [source, target] = sides(&[]);
    let soon = std::time::UNIX_EPOCH.elapsed().expect("a clock").as_millis() + 1000;
    source.shell(&format!("klog produce pay --schema own.avsc --timestamp @{soon} <record"));
    source.shell(&format!("klog mirror --from-config bare-a --to-config bare-b --since @{soon}"));
    assert_eq!(target.shell("klog consume pay -e --decode"), PAY);
}

#[test]
fn registry_outage_stops_only_topics_with_schemas() {
    let [source, target] = sides(&[]);
    source
        .shell(&format!("(cat bare-b; echo schema.registry.url=http://{}) >down", free_address()));
    let line = "! klog mirror --from-config a --to-config down --timeout 1s 2>&1";
    harness::wait::until("the limit ends the wait, and not a request", || {
        source.shell(line).contains("the schemas of pay:").then_some(())
    });
    assert_eq!(target.shell("klog consume pay -e; klog consume plain -e"), "a\n");
}

#[test]
fn unknown_id_stops_its_topic_but_a_number_does_not() {
    let [source, target] = sides(&[]);
    source.shell(r"printf '\0\0\0\0\7T' | klog produce hidden --input raw");
    source.shell(r"printf '\0\0\1abcde' | klog produce times --input raw");
    // A windowed key of Kafka Streams, and a value that begins with its length.
    let binary = r#"{"key_base64":"AAAAKgAAAaK/jPsZ","value_base64":"AAAAAmhp"}"#;
    source.shell(&format!("echo '{binary}' | klog produce times --input json"));
    let line = "klog mirror --from-config a --to-config b";
    source.refused(line, 1, &["topic hidden", "lacks schema 7, or hides it"]);
    assert_eq!(target.shell("klog consume hidden -e"), "");
    source.shell(&format!("{line} times --verify; {line} --accept-loss; {line}"));
    source.refused(&format!("{line} --verify"), 1, &["lacks schema 7"]);
}

fn send(node: &RegistryNode, line: &str, body: Value) -> Value {
    let (status, answer) = request(&node.address, line, &body).expect("a response");
    assert_eq!(status, 200, "{answer}");
    answer
}

#[test]
fn subjects_that_refer_to_each_other_are_copied() {
    let [source, target] = sides(&[]);
    send(&source, "PUT /config", json!({ "compatibility": "NONE" }));
    for (subject, name, of, referred, version) in [
        ("part", "P", "R", "pay-value", 1),
        ("pay-value", "Q", "P", "part", 1),
        ("part", "S", "Q", "pay-value", 2),
    ] {
        let schema =
            json!({ "type": "record", "name": name, "fields": [{ "name": "f", "type": of }] });
        let references = json!([{ "name": of, "subject": referred, "version": version }]);
        let body = json!({ "schema": schema.to_string(), "references": references });
        send(&source, &format!("POST /subjects/{subject}/versions"), body);
    }
    source.shell("klog mirror --from-config a --to-config b pay");
    assert_eq!(send(&target, "GET /subjects/part/versions", Value::Null), json!([1, 2]));
}

#[test]
fn guid_in_a_header_brings_a_subject_of_any_name() {
    let [source, target] = sides(&[]);
    let text = json!({ "schema": "\"string\"" });
    send(&source, "POST /subjects/shop.Note/versions", text);
    let stored =
        "klog consume _schemas -e --where '.value.subject == \"shop.Note\"' --select .value.guid";
    let guid: Guid = source.shell(stored).trim().parse().expect("a GUID");
    let id = STANDARD.encode([&[1], &guid.0[..]].concat());
    let headers = json!([{ "key": "__value_schema_id", "value_base64": id }]);
    source.write("note", json!({ "value": "\u{2}a", "headers": headers }).to_string());
    source.shell(
        "klog produce notes --input json <note; klog mirror --from-config a --to-config b notes",
    );
    assert_eq!(target.shell("klog consume notes -e --decode"), "\"a\"\n");
}

#[test]
fn same_text_without_its_rules_is_another_schema() {
    let [source, target] = sides(&[]);
    let stored = send(&source, "GET /subjects/pay-value/versions/1", Value::Null);
    let rules = json!({ "domainRules": [{ "name": "r", "type": "ENCRYPT" }] });
    send(
        &target,
        "POST /subjects/pay-value/versions",
        json!({ "schema": stored["schema"], "ruleSet": rules }),
    );
    source.refused("klog mirror --from-config a --to-config b pay", 1, &["id 1 is another schema"]);
}

#[test]
fn missing_schemas_fail_each_run() {
    let [source, _target] = sides(&[]);
    for _ in 0..2 {
        source.refused(
            "klog mirror --from-config a --to-config bare-b pay",
            1,
            &["ids of schemas"],
        );
    }
}
