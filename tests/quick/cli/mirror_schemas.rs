//! `klog mirror` copies the schemas of records, or stops their topic.

use harness::mirror::QUICK;
use harness::ports::free_address;
use harness::registry::RegistryNode;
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
        0,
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
