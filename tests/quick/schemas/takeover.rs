//! Schemas that were stored earlier, or by another registry.

use serde_json::{Value, json};
use tempfile::TempDir;

use harness::registry::RegistryNode;

use super::api::{Api, avro, with};
use super::{ORDER, node};

/// `stored.txt` is a topic as klog has written it with canonical texts. Never generate it again.
#[test]
fn stored_topic_keeps_its_ids_versions_and_guids() {
    let (mut it, mut stored) = (Api::default(), Vec::new());
    for (key, value) in include_str!("stored.txt").lines().filter_map(|it| it.split_once('|')) {
        it.replay(key.as_bytes(), value.as_bytes());
        stored.extend(serde_json::from_str::<Value>(value).ok());
    }
    stored.retain(|it| it["guid"].is_string() && it["subject"] != "gone");
    assert_eq!(stored.len(), 7);
    for old in stored {
        let [subject, guid] = ["subject", "guid"].map(|key| old[key].as_str().expect("text"));
        let again = it.register(subject, with(with(old.clone(), "id", ()), "version", ()));
        assert_eq!(again["id"], old["id"]);
        for found in [
            again,
            it.get(&format!("/schemas/guids/{guid}")),
            it.get(&format!("/schemas/ids/{}", old["id"])),
        ] {
            for key in ["subject", "version", "guid", "schema"] {
                assert_eq!(found[key], old[key]);
            }
        }
    }
    assert_eq!(it.register("gone", avro("float"))["id"], 9);
}

#[test]
fn inherited_schemas_keep_confluents_guids() {
    let mut it = Api::default();
    let metadata = json!({ "properties": { "owner": "ann" }, "tags": { "f": ["B", "A"] } });
    let rules = json!({ "domainRules": [{ "type": "CEL", "name": "r", "disabled": true }] });
    it.inherit(
        "a",
        json!({ "id": 1, "schema": "\"long\"", "metadata": metadata, "ruleSet": rules }),
    );
    // The MD5 of "long"\1fABownerann\1rCEL\1
    assert_eq!(it.get("/schemas/ids/1")["guid"], "79365382-44bf-893c-b7ae-c1f36e8ef84c");
    it.inherit("b", json!({ "id": 2, "schema": "\"int\"", "md5": "AAAAAAAAAAAAAAAAAAAAAQ==" }));
    assert_eq!(it.register("c", avro("int"))["guid"], "00000000-0000-0000-0000-000000000001");
}

#[test]
fn repeated_id_means_the_first_schema_or_that_of_the_subject() {
    let mut it = Api::default();
    for (subject, schema) in [("z", "int"), ("a", "long"), (":.east:e", "bytes")] {
        it.inherit(subject, with(avro(schema), "id", 7));
    }
    it.send("DELETE /subjects/z/versions/1", Value::Null);
    for (hint, owner) in [("", "z"), ("a", "a"), ("e", ":.east:e"), ("other", "z")] {
        assert_eq!(it.get(&format!("/schemas/ids/7?subject={hint}"))["subject"], owner);
    }
    assert_eq!(it.register("new", avro("long"))["id"], 8);
}

#[test]
fn check_lists_the_schemas_that_klog_cannot_serve() {
    let node = node();
    node.shell("klog schemas register good order.avsc; klog schemas check-takeover");
    node.write(
        "record",
        r#"{"keytype":"SCHEMA","subject":":.east:bad","version":4}|{"id":5,"schema":"{"}"#,
    );
    node.shell("klog produce _schemas -K '|' < record");
    let listed =
        node.refused("klog schemas check-takeover --format plain", 1, &["1 problem in 2 versions"]);
    assert!(listed.starts_with(b":.east:bad\t4\tinvalid Avro"));
}

#[test]
fn topic_with_another_name_is_used_and_never_pruned() {
    let node = RegistryNode::with(
        TempDir::new().expect("a folder"),
        &[("klog.schema.registry.topic", "catalog")],
    );
    node.write("order.avsc", ORDER);
    node.write("cluster.yaml", "topics:\n  kept:\n    partitions: 1\n");
    node.shell("klog schemas register o order.avsc; klog topics create other");
    node.shell("klog apply cluster.yaml --prune --yes");
    assert_eq!(node.shell("klog topics list --format plain | cut -f 1"), "catalog\nkept\n");
}
