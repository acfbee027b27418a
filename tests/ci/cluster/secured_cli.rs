//! `klog serve --cluster` and `--join` with listeners that need TLS and a login.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tempfile::TempDir;

use harness::certificates::make_with_java_stores;
use harness::checkout;
use harness::local_cluster::LocalCluster;
use harness::node_process::NodeProcess;
use harness::ports::free_address;
use harness::process::{Finished, run};

const DEADLINE: Duration = harness::wait::PATIENCE;
const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";

fn klog(line: &str, properties: Option<&Path>, input: &str) -> Finished {
    let mut command = checkout::klog();
    command.args(line.split_whitespace());
    if let Some(file) = properties {
        command.arg("--command-config").arg(file);
    }
    run(&mut command, input.as_bytes(), DEADLINE)
}

/// A folder with certificates.
fn folder() -> TempDir {
    let folder = TempDir::new().expect("a temporary folder can be made");
    make_with_java_stores(folder.path());
    folder
}

fn write(folder: &TempDir, name: &str, text: &str) -> PathBuf {
    let path = folder.path().join(name);
    // In the text, `@` stands for the folder.
    let text = text.replace('@', &format!("{}/", folder.path().display()));
    fs::write(&path, text).expect("can be written");
    path
}

#[test]
fn one_command_starts_a_cluster_whose_clients_log_in() {
    let folder = folder();
    let file = write(
        &folder,
        "klog.properties",
        &format!(
            "listeners=SASL_SSL://127.0.0.1:9092\n\
             ssl.keystore.location=@server.p12\nssl.keystore.password=store-password\n\
             sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512\n\
             listener.name.sasl_ssl.plain.sasl.jaas.config={PLAIN} user_alice=\"a\\\\\\\\b\";\n\
             authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
             super.users=User:alice\n"
        ),
    );
    let login = |name: &str, mechanism: &str, user: &str, password: &str| {
        let text = format!(
            "security.protocol=SASL_SSL\nssl.ca.location=@ca.pem\nsasl.mechanism={mechanism}\n\
             sasl.username={user}\nsasl.password={password}\n"
        );
        write(&folder, name, &text)
    };
    let alice = login("alice", "PLAIN", "alice", "a\\\\b");
    let bob = login("bob", "SCRAM-SHA-512", "bob", "planted");
    let mut cluster = LocalCluster::with_config(&file);
    let first = cluster.addresses[0].clone();
    klog(&format!("topics create t -r 3 -b {first}"), Some(&alice), "").output();
    klog(&format!("produce t -b {first}"), Some(&alice), "one\n").output();
    let refused = klog(&format!("topics list --timeout 3s -b {first}"), None, "");
    assert!(!refused.ok && refused.stderr.contains("security.protocol=SSL"), "{}", refused.stderr);

    let admin = cluster.admin_properties();
    klog("users create bob", Some(&admin), "planted").output();
    for address in &cluster.addresses {
        let listed = klog(&format!("topics list -b {address}"), Some(&bob), "");
        assert!(listed.ok && listed.stderr.contains("that you may see"), "{}", listed.stderr);
    }
    // The nodes' own listeners need a login too.
    let text = fs::read_to_string(&admin).expect("it is there");
    let servers = text.lines().find_map(|line| line.strip_prefix("bootstrap.servers="));
    let servers = servers.expect("the servers");
    let refused = klog(&format!("topics list --timeout 3s -b {servers}"), None, "");
    assert!(refused.stderr.contains("SASL_PLAINTEXT"), "{}", refused.stderr);

    cluster.restart(&[]);
    for address in &cluster.addresses {
        let consume = format!("consume t -e -b {address}");
        assert_eq!(klog(&consume, Some(&alice), "").text(), "one\n");
    }
}

#[test]
fn nodes_join_a_secured_cluster_with_their_own_files() {
    let folder = folder();
    let [clients, brokers] = [free_address(), free_address()];
    let config = |number: usize, clients: &str, brokers: &str| {
        let text = format!(
            "listeners=CLIENTS://{clients},BROKERS://{brokers},CONTROLLER://{}\n\
             listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT,BROKERS:SASL_SSL,CONTROLLER:SSL\n\
             inter.broker.listener.name=BROKERS\ncontroller.listener.names=CONTROLLER\n\
             ssl.keystore.location=@server.p12\nssl.keystore.password=store-password\n\
             ssl.truststore.location=@ca.jks\nssl.client.auth=required\n\
             sasl.enabled.mechanisms=PLAIN\nsasl.mechanism.inter.broker.protocol=PLAIN\n\
             listener.name.brokers.plain.sasl.jaas.config={PLAIN} username=\"node\" password=\"n\" user_node=\"n\";\n\
             listener.name.clients.plain.sasl.jaas.config={PLAIN} user_alice=\"a\";\n\
             log.dirs=@{number}\n",
            free_address()
        );
        write(&folder, &format!("{number}.properties"), &text)
    };
    let start = |file: &Path, options: &str| {
        let mut command = checkout::klog();
        command.args(["serve", "--config"]).arg(file).args(options.split_whitespace());
        NodeProcess::serve(&mut command, None).0
    };
    let _first = start(&config(1, &clients, &brokers), "");
    let alice = "-X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=PLAIN -X sasl.username=alice -X sasl.password=a";

    let plain = format!("serve --join {clients} --listen {} --data-dir ", free_address());
    let refused = klog(&format!("{plain}{}", folder.path().join("x").display()), None, "");
    assert!(!refused.ok && refused.stderr.contains("SASL_PLAINTEXT"), "{}", refused.stderr);

    // As a client, and as the other brokers connect.
    let joined = [(2, format!("--join {clients} {alice}")), (3, format!("--join {brokers}"))];
    let _joined = joined.map(|(number, options)| {
        let node = start(&config(number, &free_address(), &free_address()), &options);
        let file = folder.path().join(format!("{number}/meta.properties"));
        let text = fs::read_to_string(file).expect("it is there");
        assert!(text.contains(&format!("node.id={number}\n")), "{text}");
        node
    });
    klog(&format!("topics create t -r 3 -b {clients} {alice}"), None, "").output();
    klog(&format!("produce t -b {clients} {alice}"), None, "one\n").output();
}
