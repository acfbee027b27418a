//! Schemas that were stored earlier, or by another registry.

use klog::registry::api::{Request, answer};
use serde_json::{Value, json};
use tempfile::TempDir;

use harness::registry::{RegistryNode, request};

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
    // Compaction leaves only the records of the delete.
    let delete = Request {
        method: "DELETE".into(),
        path: "/subjects/z/versions/1".into(),
        ..Request::default()
    };
    let mut compacted = Api::default();
    for change in answer(&it.state, &delete, &it).expect("it exists").changes {
        compacted.state.replay(change.clone());
        it.state.replay(change);
    }
    assert_eq!(compacted.get("/schemas/ids/7/subjects?deleted=true"), json!(["a", "z"]));
    assert_eq!(compacted.get("/schemas/ids/7")["subject"], "z");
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
    node.refused("klog topics delete 'cat.*' --yes", 1, &["no topic matches"]);
    assert_eq!(node.shell("klog topics list --format plain | cut -f 1"), "catalog\nkept\n");
}

#[test]
fn trimmed_topic_with_append_times_takes_each_change_once() {
    let node = node();
    node.shell(
        "klog topics create _schemas -c message.timestamp.type=LogAppendTime
         seq 5 | klog produce _schemas; klog topics trim _schemas --before 5 --yes
         klog topics alter _schemas -c cleanup.policy=compact",
    );
    let send = |line, body| request(&node.address, line, &body).expect("a response").1;
    assert_eq!(
        ["int", "long"].map(|it| send("POST /subjects/a/versions", avro(it))["id"].clone()),
        [6, 7]
    );
    assert_eq!(send("DELETE /subjects/a/versions/latest", Value::Null), 2);
    assert_eq!(send("GET /subjects/a/versions", Value::Null), json!([1]));
}

#[test]
fn commands_change_only_the_subject_that_they_name() {
    let node = node();
    node.shell("klog schemas register :.east:a order.avsc; klog schemas register a order.avsc");
    request(&node.address, "PUT /config/b", &json!({ "alias": "a" })).expect("a response");
    node.refused("klog schemas delete b --permanent --yes", 1, &["an alias"]);
    node.shell("klog schemas delete a --yes --registry $KLOG_REGISTRY_URL/contexts/.east");
    assert_eq!(node.shell("klog schemas list --format plain | cut -f 1"), "a\n");
}

#[test]
fn mirror_takes_an_id_from_the_context_of_its_topic() {
    let (from, to) = (node(), node());
    for (name, side) in [("from", &from), ("to", &to)] {
        from.write(
            name,
            format!(
                "bootstrap.servers={}\nschema.registry.url={}\n",
                side.broker.address(),
                side.url()
            ),
        );
    }
    from.write("other.avsc", ORDER.replace("total", "age"));
    from.shell(
        "klog schemas config --mode IMPORT; klog schemas register other other.avsc --id 1
         klog schemas register :.north:orders-value order.avsc --id 1
         klog produce orders --schema :.north:orders-value < orders.jsonl
         unset KLOG_BOOTSTRAP_SERVERS KLOG_REGISTRY_URL
         klog mirror --from-config from --to-config to orders",
    );
    assert_eq!(to.shell("klog consume orders -e --decode"), super::ORDERS);
}

/// Compaction would keep the inherited record, and drop klog's tombstone.
#[test]
fn tombstone_also_gets_the_key_of_an_inherited_record() {
    let node = node();
    let key = r#"{"subject":"a","magic":0,"keytype":"CONFIG"}"#;
    node.write("records", format!("{key}|{{\"compatibilityLevel\":\"NONE\"}}\n"));
    node.shell("klog schemas list; klog produce _schemas -K '|' <records");
    request(&node.address, "DELETE /config/a", &Value::Null).expect("a response");
    let deleted =
        node.shell("klog consume _schemas -e --where '.value == null' --template '%k\\n'");
    assert!(deleted.lines().any(|it| it == key), "{deleted}");
}
