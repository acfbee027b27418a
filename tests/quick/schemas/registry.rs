//! The registry's topic: takeover, restarts, and several nodes.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread;

use serde_json::{Value, json};

use harness::local_cluster::{LocalCluster, NODES};
use harness::ports::free_address;
use harness::registry::{LISTENER_KEY, request};
use harness::seed::rounds;
use harness::wait::until;

use super::node;

/// Records as Confluent's registry writes them, and one that no registry can read.
const CONFLUENT: &str = r#"{"keytype":"NOOP","magic":0}|
{"keytype":"CONFIG","subject":null,"magic":0}|{"subject":null,"compatibilityLevel":"FULL","aliasForDeks":null}
{"keytype":"SCHEMA","subject":"p-value","version":3,"magic":1}|{"subject":"p-value","version":3,"id":41,"schemaType":"PROTOBUF","schema":"syntax = \"proto3\";\npackage a;\n\nmessage P {\n  Q q = 1;\n\n  message Q {}\n}\n","deleted":false,"ts":1700000000000,"offset":2}
{"keytype":"SCHEMA","subject":"gone","version":1,"magic":1}|{"subject":"gone","version":1,"id":42,"schema":"\"int\"","deleted":false}
{"keytype":"DELETE_SUBJECT","subject":"gone","magic":0}|{"subject":"gone","version":1}
{"keytype":"SCHEMA","subject":"x","version":1,"magic":1}|{"subject":"x","version":1,"id":50,"schemaType":"XML","schema":"<a/>"}
"#;

#[test]
fn topic_of_confluents_registry_is_taken_over() {
    let mut node = node();
    node.write("records", CONFLUENT);
    node.write("p.proto", "syntax = \"proto3\"; package a; message P { P.Q q = 1; message Q {} }");
    node.shell("klog produce _schemas -K '|' --null-marker '' < records");
    assert_eq!(node.shell("klog schemas list --format plain"), "p-value\t3\t41\tProtobuf\t-\n");
    assert_eq!(node.shell("klog schemas get --id 42"), "\"int\"\n");
    assert!(node.shell("klog schemas config").contains("FULL"));
    assert!(node.shell("klog schemas register p-value p.proto").contains("already version 3"));
    let register = "klog schemas register orders-value order.avsc";
    node.refused(register, 1, &["klog topics alter _schemas -c cleanup.policy=compact"]);
    node.shell("klog topics alter _schemas -c cleanup.policy=compact");
    assert!(node.shell(register).contains("with id 51"));
    node.broker.kill();
    node.broker.restart();
    assert!(node.shell(register).contains("already version 1 of orders-value, with id 51"));
    let last = node.shell("klog consume _schemas -e -o -1 --template %k");
    assert_eq!(last, r#"{"keytype":"SCHEMA","subject":"orders-value","version":1,"magic":1}"#);
}

#[test]
fn registry_refuses_oversized_and_deep_schemas() {
    let node = node();
    for (schema, code) in [("x".repeat(5 << 20), 42209), ("[".repeat(1 << 20), 42201)] {
        let answer =
            request(&node.address, "POST /subjects/a/versions", &json!({ "schema": schema }));
        assert_eq!(answer.expect("an answer").1["error_code"], code);
    }
    let large =
        json!({ "schema": json!({ "type": "int", "doc": "x".repeat(3 << 20) }).to_string() });
    assert_eq!(
        request(&node.address, "POST /subjects/a/versions", &large).expect("an answer").0,
        200
    );
}

/// `--cluster` gives its nodes ports that follow each other.
fn consecutive_addresses() -> [String; NODES] {
    let port = |address: &String| address.rsplit(':').next().and_then(|it| it.parse::<u16>().ok());
    until("the ports in a row are free", || {
        let addresses = [(); NODES].map(|()| free_address());
        (port(&addresses[0])? + NODES as u16 - 1 == port(&addresses[NODES - 1])?)
            .then_some(addresses)
    })
}

#[test]
fn ids_stay_unique_and_readable_through_kill_9() {
    let nodes = consecutive_addresses();
    let cluster = LocalCluster::start(&[&format!("{LISTENER_KEY}={}", nodes[0])]);
    let (answered, is_over) = (Mutex::new(Vec::new()), AtomicBool::new(false));
    let register = |client: usize| {
        for size in (client..).step_by(6).take_while(|_| !is_over.load(Relaxed)) {
            let schema = format!(r#"{{"type":"fixed","name":"F","size":{size}}}"#);
            let (path, body) =
                (format!("POST /subjects/s{}/versions", size % 4), json!({ "schema": schema }));
            let id = until("a registration is answered", || {
                match request(&nodes[client % NODES], &path, &body) {
                    Ok((200, answer)) => answer["id"].as_i64(),
                    Ok((status, answer)) if status != 500 => panic!("{answer}"),
                    _ => None,
                }
            });
            // Another node knows the schema at once, unless it is down.
            let other = &nodes[(client + 1) % NODES];
            if let Ok((status @ ..500, answer)) =
                request(other, &format!("GET /schemas/ids/{id}"), &Value::Null)
            {
                assert_eq!((status, answer), (200, body));
            }
            answered.lock().expect("no panic").push((id, schema));
        }
    };
    let none = json!({ "compatibility": "NONE" });
    until("the level is set", || {
        request(&nodes[0], "PUT /config", &none).ok().filter(|it| it.0 == 200)
    });
    thread::scope(|scope| {
        let clients: Vec<_> = (0..6).map(|client| scope.spawn(move || register(client))).collect();
        let progress = || {
            let count = || answered.lock().expect("no panic").len();
            let (before, has_failed) = (count(), || clients.iter().any(|it| it.is_finished()));
            until("registrations go on", || (count() >= before + 30 || has_failed()).then_some(()));
        };
        let faults = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
            for round in 0..rounds(30, 2) {
                let leader = cluster.leader_in_sync("_schemas");
                progress();
                let victim = if round % 3 == 2 { leader % 3 + 1 } else { leader };
                cluster.kill(victim);
                progress();
                let address = &nodes[victim as usize - 1];
                until("the node is back", || request(address, "GET /", &Value::Null).ok());
            }
        }));
        is_over.store(true, Relaxed);
        faults.expect("the cluster recovers");
    });
    let answered = answered.into_inner().expect("no panic");
    let by_id: BTreeMap<i64, String> = answered.iter().cloned().collect();
    assert_eq!(by_id.len(), answered.len(), "an id was given twice");
    for address in &nodes {
        let list = || request(address, "GET /schemas", &Value::Null).ok().filter(|it| it.0 == 200);
        let (_, listed) = until("the node answers", list);
        let pair = |it: &Value| Some((it["id"].as_i64()?, it["schema"].as_str()?.to_owned()));
        let mut listed: Vec<_> =
            listed.as_array().expect("a list").iter().filter_map(pair).collect();
        listed.sort();
        assert_eq!(listed, Vec::from_iter(by_id.clone()), "{address}");
    }
    println!("{} registrations", answered.len());
}
