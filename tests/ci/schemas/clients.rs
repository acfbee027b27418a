//! Other clients use klog's registry; klog decodes what they write, and they decode what klog writes.

use std::process::Command;

use rand::RngExt as _;

use harness::peers::{fetched, source};
use harness::process::run;
use harness::registry::RegistryNode;
use harness::seed::{chance, is_long, rounds};
use harness::wait::PATIENCE;

const AVRO: &str = concat!(
    r#"{"nothing":null,"flag":true,"small":-1,"large":9223372036854775807,"single":1.5,"double":0.1,"#,
    r#""raw":"/wA=","text":"é","state":"PAID","hash":"YWI=","sizes":[1,2],"tags":{"a":null,"b":"c"},"#,
    r#""price":12345678901234567890.10,"tax":-0.190,"key":"00000000-0000-0000-0000-000000000001","#,
    r#""day":"2026-01-31","clock":"18:30:00.123","exact":"18:30:00.123000","#,
    r#""at":"2026-01-31T18:30:00.123Z","seen":"2026-01-31T18:30:00.123000Z","#,
    r#""local":"2026-01-31T18:30:00.123","customer":{"id":7}}"#
);

const PROTOBUF: &str = concat!(
    r#"{"order_id":18446744073709551615,"tags":{"gift":true},"lines":[{"price":{"cents":-5}}],"#,
    r#""at":"2026-01-31T18:30:00.123Z","state":"PAID","raw":"","weights":[0.1]}"#
);

#[test]
fn confluents_python_client_exchanges_records_with_klog() {
    let node = RegistryNode::start();
    let python = |command: &str, more: &[&str]| {
        let mut python = Command::new(fetched("schemas/python/bin/python"));
        python.arg(source("schemas/python_client.py")).args([command, &node.url()]).args(more);
        run(&mut python, b"", PATIENCE).output();
    };
    python("write", &[node.broker.address()]);
    for (topic, schema, json) in [
        ("avro", "avro-value", AVRO),
        ("avro-header", "shop.Customer", r#"{"id":1125899906842624}"#),
        ("protobuf", "protobuf-value --message Order", PROTOBUF),
        ("nested", "nested-shop.Order.Line --message Line", r#"{"price":{"cents":-5}}"#),
        ("json", "json-value", r#"{"lines":[{"count":2}]}"#),
    ] {
        let consume = format!("klog consume {topic} -e --decode");
        assert_eq!(node.shell(&format!("{consume} -K ' '")), format!("\"k\" {json}\n"));
        let produce = format!("klog produce {topic} --key-schema {topic}-key --schema {schema}");
        node.shell(&format!("{consume} --format json | {produce} --input json"));
    }
    python("read", &[node.broker.address()]);
    python("manage", &[]);
    // The reader has registered an evolved schema; records of both versions share the topic.
    node.shell(r#"echo '{"id":2}' | klog produce avro-header --schema shop.Customer"#);
    let both = node.shell("klog consume avro-header -e -o 1 --decode");
    assert_eq!(both, "{\"id\":1125899906842624}\n{\"id\":2.0,\"city\":\"Oslo\"}\n");
}

#[test]
fn random_records_agree_with_confluents_serializers() {
    let (python, program) =
        (fetched("schemas/python/bin/python"), source("schemas/random_records.py"));
    let (client, mut random) =
        (format!("'{}' '{}'", python.display(), program.display()), chance());
    for _ in 0..rounds(30, 1) {
        let seed: u32 = if is_long() { random.random() } else { 1 };
        RegistryNode::start().shell(&format!(
            r"{client} write $KLOG_REGISTRY_URL {seed} 60 | klog produce random --input json
             klog consume random -e --decode --format json | tee decoded | klog produce copy --input json --schema random-value
             klog consume copy -e --format json | paste -d '\n' decoded - | {client} check $KLOG_REGISTRY_URL {seed} 60"
        ));
    }
}

#[test]
fn node_client_exchanges_records_with_klog() {
    let node = RegistryNode::start();
    let (modules, program) = (fetched("schemas/node_modules"), source("schemas/node_client.js"));
    let client = format!("NODE_PATH='{}' node '{}'", modules.display(), program.display());
    let printed = node.shell(&format!(
        "{client} encode $KLOG_REGISTRY_URL | klog produce theirs --input json
         klog consume theirs -e --decode | tee decoded
         for type in AVRO PROTOBUF JSON; do head -1 decoded | klog produce ours --schema order-$type; done
         klog consume ours -e --format json | {client} decode $KLOG_REGISTRY_URL"
    ));
    assert_eq!(printed, "{\"line\":{\"count\":3}}\n".repeat(6));
}
