//! Debian's kcat with its own, old librdkafka, which enables features by single advertised
//! versions.

use serde_json::Value;

use harness::broker::Broker;
use harness::kcat::kcat;

fn json_lines(text: &str) -> Vec<Value> {
    text.lines().map(|line| serde_json::from_str(line).expect("kcat -J prints JSON")).collect()
}

#[test]
fn kcat_transfers_headers_nulls_and_empty_values() {
    let broker = Broker::start();
    broker.create_topic("t", 1, &[]);
    let headers = ["-H", "twice=1", "-H", "twice=2", "-H", "null", "-H", "empty="];
    let produce = [&["-P", "-t", "t", "-p", "0", "-K:", "-Z"][..], &headers].concat();
    kcat(&broker, &produce, b"key:value\n:null key\nnull value:\n");
    let read = json_lines(&kcat(&broker, &["-C", "-q", "-t", "t", "-e", "-J"], b""));
    let field = |name: &str| -> Vec<Value> { read.iter().map(|r| r[name].clone()).collect() };
    assert_eq!(field("offset"), [0, 1, 2]);
    assert_eq!(field("key"), [Value::from("key"), Value::Null, Value::from("null value")]);
    assert_eq!(field("payload"), [Value::from("value"), Value::from("null key"), Value::Null]);
    for record in &read {
        let wanted = serde_json::json!(["twice", "1", "twice", "2", "null", null, "empty", ""]);
        assert_eq!(record["headers"], wanted);
    }
}

#[test]
fn kcat_writes_a_megabyte_idempotently() {
    let broker = Broker::start();
    broker.create_topic("t", 3, &[("max.message.bytes", "2097152")]);
    let idempotent = ["-X", "enable.idempotence=true", "-X", "message.max.bytes=2097152"];
    let produce = [&["-P", "-t", "t", "-D", ";"][..], &idempotent].concat();
    let megabyte = "m".repeat(1 << 20);
    kcat(&broker, &produce, format!("{megabyte};small;{megabyte}").as_bytes());
    let read = kcat(&broker, &["-C", "-q", "-t", "t", "-e", "-f", "%S\n"], b"");
    let mut sizes: Vec<&str> = read.lines().collect();
    sizes.sort_unstable();
    assert_eq!(sizes, ["1048576", "1048576", "5"]);
}

#[test]
fn kcat_lists_topics_and_finds_offsets() {
    let broker = Broker::start();
    broker.create_topic("empty", 2, &[]);
    broker.create_topic("full", 1, &[]);
    let listed = kcat(&broker, &["-L"], b"");
    assert!(listed.contains("topic \"empty\" with 2 partitions"), "{listed}");
    assert!(listed.contains(broker.address()), "{listed}");
    assert_eq!(kcat(&broker, &["-C", "-q", "-t", "empty", "-e"], b""), "");

    kcat(&broker, &["-P", "-t", "full"], b"a\nb\nc\nd\n");
    let read =
        |from: &str| kcat(&broker, &["-C", "-q", "-t", "full", "-p", "0", "-e", "-o", from], b"");
    assert_eq!(read("beginning"), "a\nb\nc\nd\n");
    assert_eq!(read("2"), "c\nd\n");
    assert_eq!(read("-1"), "d\n");
    assert_eq!(read("end"), "");
    assert_eq!(read("s@1"), "a\nb\nc\nd\n");
    let query = |at: &str| kcat(&broker, &["-Q", "-t", &format!("full:0:{at}")], b"");
    assert_eq!(query("1"), "full [0] offset 0\n");
    assert_eq!(query("-1"), "full [0] offset 4\n");
    assert_eq!(query("-2"), "full [0] offset 0\n");
}

#[test]
fn kcat_creates_a_topic_by_writing_to_it() {
    let broker = Broker::start();
    kcat(&broker, &["-P", "-t", "made-by-writing"], b"first\n");
    assert_eq!(kcat(&broker, &["-C", "-q", "-t", "made-by-writing", "-e"], b""), "first\n");
}

#[test]
fn kcat_resumes_where_its_group_has_committed() {
    let broker = Broker::with(&[("group.initial.rebalance.delay.ms", "0")]);
    let member = ["-q", "-e", "-X", "auto.offset.reset=earliest", "-G", "g", "t"];
    for lines in ["a\nb\n", "c\n"] {
        kcat(&broker, &["-P", "-t", "t"], lines.as_bytes());
        assert_eq!(kcat(&broker, &member, b""), lines);
    }
}
