//! The speed of decoding, and the start of a large registry. The promises are for a release, so
//! these tests build one; KLOG_RELEASE names one that is built already.

use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use harness::checkout;
use harness::peers::{fetched, source};
use harness::process::{Running, run};
use harness::registry::{RegistryNode, request};
use harness::wait::{PATIENCE, until};

const RECORDS: usize = 300_000;
const VERSIONS: usize = 50_000;

fn release() -> PathBuf {
    std::env::var_os("KLOG_RELEASE").map(PathBuf::from).unwrap_or_else(|| {
        let mut cargo = Command::new("cargo");
        cargo.args(["build", "--release", "--bin", "klog"]).current_dir(checkout::root());
        assert!(cargo.status().expect("cargo runs").success());
        PathBuf::from(checkout::binary()).with_file_name("../release/klog")
    })
}

fn order(name: &str) -> Value {
    let fields = [
        ("id", json!("long")),
        ("customer", json!("string")),
        ("at", json!({ "type": "long", "logicalType": "timestamp-millis" })),
        (
            "total",
            json!({ "type": "bytes", "logicalType": "decimal", "precision": 12, "scale": 2 }),
        ),
        ("state", json!({ "type": "enum", "name": "State", "symbols": ["NEW", "PAID"] })),
        ("items", json!({ "type": "array", "items": "string" })),
        ("weight", json!("double")),
        ("note", json!(["null", "string"])),
    ];
    let fields = fields.map(|(name, of)| json!({ "name": name, "type": of }));
    json!({ "type": "record", "name": name, "fields": fields })
}

#[test]
fn decoding_is_three_times_as_fast_as_pythons() {
    let (klog, node) = (release(), RegistryNode::start());
    let line = |id: usize| {
        let (customer, items) = (format!("customer-{id}"), ["book", "lamp", "desk"]);
        let order = json!({ "id": id, "customer": customer, "at": 1_769_884_200_000 + id, "total": 120.5,
            "state": "PAID", "items": items, "weight": 1.25, "note": null });
        format!("{order}\n")
    };
    node.write("order.avsc", order("Order").to_string());
    node.write("orders", (0..RECORDS).map(line).collect::<String>());
    node.shell(&format!("'{}' produce orders --schema order.avsc < orders", klog.display()));
    let (url, servers) = (node.url(), node.broker.address());
    let mut consume = Command::new(&klog);
    consume.args(["consume", "orders", "-e", "--decode", "--registry", &url, "-b", servers]);
    let start = Instant::now();
    let printed = consume.stderr(Stdio::inherit()).output().expect("klog runs");
    let ours = start.elapsed().as_secs_f64();
    assert!(printed.status.success());
    assert_eq!(memchr::memchr_iter(b'\n', &printed.stdout).count(), RECORDS);
    let mut python = Command::new(fetched("schemas/python/bin/python"));
    python.arg(source("schemas/python_client.py")).args([
        "time",
        &url,
        servers,
        "orders",
        &RECORDS.to_string(),
    ]);
    let theirs: f64 = run(&mut python, b"", 5 * PATIENCE).text().trim().parse().expect("seconds");
    let [our_rate, their_rate] = [ours, theirs].map(|seconds| RECORDS as f64 / seconds);
    println!(
        "Avro records a second: klog {our_rate:.0}, confluent-kafka {their_rate:.0}: {:.1} times",
        theirs / ours
    );
    assert!(theirs >= 3.0 * ours);
}

#[test]
fn registry_with_50000_versions_starts_within_2_s() {
    let (klog, mut node) = (release(), RegistryNode::start());
    let record = |id: usize| {
        let (subject, version) = (format!("topic{}-value", id % 5000), id.div_ceil(5000));
        let key =
            json!({ "keytype": "SCHEMA", "subject": subject, "version": version, "magic": 1 });
        let schema = order(&format!("Order{id}")).to_string();
        format!(
            "{key}|{}\n",
            json!({ "subject": subject, "version": version, "id": id, "schema": schema, "deleted": false })
        )
    };
    node.write("records", (1..=VERSIONS).map(record).collect::<String>());
    // A registry writes each version in a batch of its own.
    let produce = format!("'{}' produce _schemas -K '|' -X batch.size=1", klog.display());
    node.shell(&format!(
        "klog topics create _schemas -c cleanup.policy=compact; {produce} < records"
    ));
    node.broker.stop();
    let mut serve = Command::new(&klog);
    serve.args([
        "serve",
        "--listen",
        node.broker.address(),
        "--registry",
        &node.address,
        "--data-dir",
    ]);
    let start = Instant::now();
    let server = Running::start(serve.arg(node.broker.data_dir()), b"");
    let ask =
        || request(&node.address, "GET /subjects/topic0-value/versions/latest", &Value::Null).ok();
    let (_, latest) = until("the registry answers", ask);
    let took = start.elapsed();
    server.stop(PATIENCE);
    println!(
        "{VERSIONS} versions: the first answer came {took:.2?} after the start of the process"
    );
    assert_eq!(latest["id"], VERSIONS);
    assert!(took < Duration::from_secs(2));
}
