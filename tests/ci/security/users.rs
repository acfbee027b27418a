//! Users of SCRAM, managed by Kafka's tool and by `klog users`.

use std::time::Duration;

use serde_json::Value;
use tempfile::TempDir;

use harness::broker::Broker;
use harness::checkout;
use harness::local_cluster::LocalCluster;
use harness::peers::{Printed, kafka_tool};
use harness::process::{Finished, run};
use harness::service_user::run_nodes_as_root;
use harness::wait::until;

const DEADLINE: Duration = harness::wait::PATIENCE;

/// Runs `kafka-configs --entity-type users` with more arguments.
fn configs(broker: &Broker, arguments: &[&str]) -> Printed {
    let mut all = vec!["--bootstrap-server", broker.address(), "--entity-type", "users"];
    all.extend(arguments);
    kafka_tool("org.apache.kafka.tools.ConfigCommand", &all, b"")
}

fn klog(broker: &Broker, arguments: &[&str], input: &str) -> Finished {
    let mut command = checkout::klog();
    command.arg("users").args(arguments).args(["-b", broker.address(), "--format", "json"]);
    run(&mut command, input.as_bytes(), DEADLINE)
}

/// The users with mechanism and iterations.
fn listed(broker: &Broker) -> Vec<(String, String, i64)> {
    let text = klog(broker, &["list"], "").text();
    let user = |line: &str| {
        let user: Value = serde_json::from_str(line).expect("a JSON object");
        let text = |field: &str| user[field].as_str().expect("a string").to_owned();
        (text("user"), text("mechanism"), user["iterations"].as_i64().expect("a number"))
    };
    text.lines().map(user).collect()
}

fn user(name: &str, hash: &str, iterations: i64) -> (String, String, i64) {
    (name.to_owned(), format!("SCRAM-SHA-{hash}"), iterations)
}

#[test]
fn kafka_configs_and_klog_users_manage_the_same_users() {
    let broker = Broker::start();
    let alice = ["--alter", "--entity-name", "alice"];
    let add = |config: &str| configs(&broker, &[&alice[..], &["--add-config", config]].concat());
    add("SCRAM-SHA-256=[iterations=8192,password=secret]").ok();
    add("SCRAM-SHA-512=[password=secret]").ok();
    assert_eq!(listed(&broker), [user("alice", "256", 8192), user("alice", "512", 4096)]);
    let described = configs(&broker, &["--describe"]).ok();
    assert!(described.contains("SCRAM-SHA-256=iterations=8192"), "{described}");
    let few = add("SCRAM-SHA-256=[iterations=17000,password=secret]");
    assert!(few.code != 0, "{few:?}");

    let exists = klog(&broker, &["create", "alice"], "secret\n").stderr;
    assert!(exists.contains("user alice exists") && exists.contains("--replace"), "{exists}");
    let replaced = ["create", "alice", "--replace", "--mechanism", "scram-sha-256"];
    klog(&broker, &replaced, "secret\n").output();
    klog(&broker, &["create", "Zoë", "--iterations", "5000"], "secret\n").output();
    let all = [
        user("Zoë", "256", 5000),
        user("Zoë", "512", 5000),
        user("alice", "256", 4096),
        user("alice", "512", 4096),
    ];
    assert_eq!(listed(&broker), all);

    let delete = ["--delete-config", "SCRAM-SHA-256"];
    configs(&broker, &[&alice[..], &delete].concat()).ok();
    let again = configs(&broker, &[&alice[..], &delete].concat());
    assert!(again.code != 0, "{again:?}");
    klog(&broker, &["delete", "Zoë", "--yes"], "").output();
    assert_eq!(listed(&broker), [user("alice", "512", 4096)]);
    let missing = klog(&broker, &["delete", "bob", "--yes"], "").stderr;
    assert!(missing.contains("user bob does not exist"), "{missing}");
}

#[test]
fn first_user_is_written_before_the_first_start() {
    run_nodes_as_root("`users create --offline` leaves a directory of root");
    let home = TempDir::new().expect("a temporary folder can be made");
    let data = home.path().join("data");
    let offline = |name: &str| {
        let mut command = checkout::klog();
        command.args(["users", "create", name, "--offline", "--data-dir"]).arg(&data);
        run(&mut command, b"secret\n", DEADLINE)
    };
    offline("admin").output();
    offline("alice").output();
    offline("admin").output();
    // Apache Kafka would format the directory first.
    let broker = Broker::klog(Some(&data), &[]);
    let names: Vec<String> = listed(&broker).into_iter().map(|(name, ..)| name).collect();
    assert_eq!(names, ["admin", "admin", "alice", "alice"]);
    let refused = offline("bob").stderr;
    assert!(refused.contains("was started before") && refused.contains("hint: "), "{refused}");
}

#[test]
fn every_node_of_a_cluster_accepts_changes_of_users() {
    let cluster = LocalCluster::start(&[]);
    for (at, address) in cluster.addresses[1..].iter().enumerate() {
        let name = format!("user{at}");
        let alter = ["--bootstrap-server", address, "--entity-type", "users", "--alter"];
        let add = ["--entity-name", &name, "--add-config", "SCRAM-SHA-512=[password=secret]"];
        kafka_tool("org.apache.kafka.tools.ConfigCommand", &[&alter[..], &add].concat(), b"").ok();
    }
    for address in &cluster.addresses {
        let mut command = checkout::klog();
        command.args(["users", "list", "--format", "plain", "-b", address]);
        let line = |at: i32| format!("user{at}\tSCRAM-SHA-512\t4096\n");
        // A broker learns of the last change a little later.
        until(&format!("{address} has all users"), || {
            run(&mut command, b"", DEADLINE).text() == line(0) + &line(1) + &line(2)
        });
    }
}
