//! Schemas: records in the commands, the registry, and the manual's tables of compatibility.

mod api;
mod commands;
mod compatibility_tables;
mod formats;
mod protobuf;
mod records;
mod registry;
mod rights;
mod security;
mod takeover;

use harness::registry::RegistryNode;

const ORDER: &str = r#"{
  "type": "record", "name": "Order", "namespace": "shop",
  "fields": [
    {"name": "id", "type": "long"},
    {"name": "total", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
    {"name": "note", "type": ["null", "string"], "default": null}
  ]
}
"#;

/// As `consume --decode` prints them.
const ORDERS: &str = r#"{"id":9007199254740993,"total":120.50,"note":"rush"}
{"id":2,"total":9.99,"note":null}
"#;

/// A node whose folder has `order.avsc` and `orders.jsonl`.
fn node() -> RegistryNode {
    let node = RegistryNode::start();
    node.write("order.avsc", ORDER);
    node.write("orders.jsonl", ORDERS);
    node
}
