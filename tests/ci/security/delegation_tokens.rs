//! Delegation tokens (KIP-48): made with Apache Kafka's tool, and used by every client that can.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use tempfile::{NamedTempFile, TempDir};

use crate::cluster::{peer, programs};
use crate::security::listener_tls::certificates;
use crate::security::logins::{Guarded, PASSWORD};
use harness::checkout;
use harness::cluster::kafka_cluster::{KafkaCluster, Program};
use harness::peers::{Printed, fetched, kafka_tool};
use harness::process::{Finished, run};
use harness::wait::until;

const DEADLINE: Duration = harness::wait::PATIENCE;
const SCRAM: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required";
const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
/// The secret behind all tokens. No log may contain it.
const SECRET: &str = "planted-token-secret";

/// Id and password of a token.
#[derive(Clone, Debug, PartialEq)]
struct Token {
    id: String,
    hmac: String,
}

impl Token {
    fn jaas(&self) -> String {
        let Token { id, hmac } = self;
        format!("{SCRAM} username=\"{id}\" password=\"{hmac}\" tokenauth=\"true\";")
    }
}

/// The tokens in a table of Kafka's tool.
fn tokens(printed: &str) -> Vec<Token> {
    let token = |line: &str| {
        let mut words = line.split_whitespace().map(str::to_owned);
        let (id, hmac) = (words.next()?, words.next()?);
        (hmac.len() == 88 && hmac.ends_with("==")).then_some(Token { id, hmac })
    };
    printed.lines().filter_map(token).collect()
}

/// The properties of a Java client over TLS.
fn java_client(certificates: &Path, mechanism: &str, jaas: &str) -> NamedTempFile {
    let file = NamedTempFile::new().expect("a temporary file can be made");
    let authority = certificates.join("ca.pem").display().to_string();
    let text = format!(
        "security.protocol=SASL_SSL\nssl.truststore.type=PEM\nssl.truststore.location={authority}\n\
         sasl.mechanism={mechanism}\nsasl.jaas.config={jaas}\n"
    );
    fs::write(file.path(), text).expect("can be written");
    file
}

fn java_tool(main: &str, address: &str, client: &NamedTempFile, arguments: &str) -> Printed {
    let path = client.path().to_string_lossy();
    let mut words = vec!["--bootstrap-server", address, "--command-config", &path];
    words.extend(arguments.split_whitespace());
    kafka_tool(&format!("org.apache.kafka.tools.{main}"), &words, b"")
}

/// Runs `kafka-delegation-tokens`.
fn token_tool(address: &str, client: &NamedTempFile, arguments: &str) -> Printed {
    java_tool("DelegationTokenCommand", address, client, arguments)
}

/// Lists the topics with klog's client, which logs in with a token.
fn klog_lists(address: &str, certificates: &Path, mechanism: &str, token: &Token) -> Finished {
    let mut command = checkout::klog();
    command.args(["topics", "list", "-b", address]);
    for property in [
        "security.protocol=SASL_SSL".to_owned(),
        format!("ssl.ca.location={}", certificates.join("ca.pem").display()),
        format!("sasl.mechanism={mechanism}"),
        format!("sasl.jaas.config={}", token.jaas()),
    ] {
        command.args(["-X", &property]);
    }
    run(&mut command, b"", DEADLINE)
}

fn franz_go_lists(address: &str, certificates: &Path, token: &Token) -> Finished {
    let mut command = Command::new(fetched("golang"));
    command.args(["franz-go", "token", address]).arg(certificates.join("ca.pem"));
    run(command.args([&token.id, &token.hmac]), b"", DEADLINE)
}

/// A broker with TLS for clients. The user alice may see the topic.
fn broker(certificates: &TempDir, more: &str) -> Guarded {
    let broker = Guarded::start(&format!(
        "listener.security.protocol.map=CLIENTS:SASL_SSL,LOCAL:PLAINTEXT\nssl.keystore.location={}\n\
         authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
         super.users=User:ANONYMOUS\n{more}",
        certificates.path().join("both.pem").display()
    ));
    for line in
        ["acls create --allow User:alice --do describe --on topic:greetings", "users create bob"]
    {
        let mut command = checkout::klog();
        command.args(line.split(' ')).args(["-b", &broker.open]);
        run(&mut command, PASSWORD.as_bytes(), DEADLINE).output();
    }
    broker
}

#[test]
fn kafka_tool_manages_tokens_with_which_every_client_logs_in() {
    let files = certificates();
    let broker = broker(
        &files,
        &format!(
            "delegation.token.secret.key={SECRET}\ndelegation.token.expiry.check.interval.ms=200\n"
        ),
    );
    let user = |name: &str| {
        let jaas = format!("{SCRAM} username=\"{name}\" password=\"{PASSWORD}\";");
        java_client(files.path(), "SCRAM-SHA-256", &jaas)
    };
    let (alice, bob) = (user("alice"), user("bob"));
    let tool =
        |client: &NamedTempFile, arguments: &str| token_tool(&broker.address, client, arguments);
    let made = tool(&alice, "--create --max-life-time-period -1").ok();
    let [token] = &tokens(&made)[..] else { panic!("one token: {made}") };

    for mechanism in ["SCRAM-SHA-256", "SCRAM-SHA-512"] {
        let listed = klog_lists(&broker.address, files.path(), mechanism, token).text();
        assert!(listed.contains("greetings"), "klog with {mechanism}: {listed}");
        let client = java_client(files.path(), mechanism, &token.jaas());
        let listed = java_tool("TopicCommand", &broker.address, &client, "--list").ok();
        assert!(listed.contains("greetings"), "Java with {mechanism}: {listed}");
    }
    let listed = franz_go_lists(&broker.address, files.path(), token).text();
    assert!(listed.contains("greetings"), "franz-go: {listed}");
    let wrong = Token { hmac: token.hmac.to_uppercase(), ..token.clone() };
    assert!(!klog_lists(&broker.address, files.path(), "SCRAM-SHA-256", &wrong).ok);

    // The owner sees the token, and others do not.
    let describe = "--describe --owner-principal User:alice";
    assert_eq!(tokens(&tool(&alice, describe).ok()), std::slice::from_ref(token));
    assert_eq!(tokens(&tool(&bob, describe).ok()), []);
    let refused = |client: &NamedTempFile, arguments: &str, reason: &str| {
        let said = tool(client, arguments);
        assert!(said.code != 0 && said.text.contains(reason), "{arguments}: {}", said.text);
    };
    let hmac = format!("--hmac {}", token.hmac);
    refused(&bob, &format!("--renew --renew-time-period -1 {hmac}"), "not valid Owner/Renewer");
    refused(
        &bob,
        "--create --max-life-time-period -1 --owner-principal User:alice",
        "Delegation Token authorization failed",
    );
    let by_token = java_client(files.path(), "SCRAM-SHA-256", &token.jaas());
    for arguments in ["--create --max-life-time-period -1", "--describe"] {
        refused(&by_token, arguments, "requests are not allowed");
    }
    assert!(
        tool(&alice, &format!("--renew --renew-time-period 5000 {hmac}"))
            .ok()
            .contains("Completed")
    );
    tool(&alice, &format!("--expire --expiry-time-period -1 {hmac}")).ok();
    refused(&alice, &format!("--renew --renew-time-period -1 {hmac}"), "not found");
    assert!(!klog_lists(&broker.address, files.path(), "SCRAM-SHA-256", token).ok);

    // An expired token disappears by itself.
    let made = tool(&alice, "--create --max-life-time-period 1000").ok();
    assert_eq!(tokens(&made).len(), 1, "{made}");
    until("the token is deleted", || tokens(&tool(&alice, describe).ok()).is_empty().then_some(()));

    let log = broker.log();
    for secret in [SECRET, PASSWORD, &token.hmac] {
        assert!(!log.contains(secret), "the log has a secret: {log}");
    }
}

#[test]
fn tokens_need_a_secret_key() {
    let files = certificates();
    let broker = broker(&files, "");
    let jaas = format!("{SCRAM} username=\"alice\" password=\"{PASSWORD}\";");
    let alice = java_client(files.path(), "SCRAM-SHA-256", &jaas);
    for arguments in ["--create --max-life-time-period -1", "--describe"] {
        let said = token_tool(&broker.address, &alice, arguments);
        assert!(said.text.contains("feature is not enabled"), "{arguments}: {}", said.text);
    }
}

/// klog and Apache Kafka accept each other's tokens, whoever is the controller.
#[test]
fn every_broker_of_a_cluster_accepts_a_token() {
    let files = certificates();
    let at = |name: &str| files.path().join(name).display().to_string();
    let login =
        format!("{PLAIN} username=\"node\" password=\"{PASSWORD}\" user_node=\"{PASSWORD}\";");
    let (keystore, authority) = (at("server.p12"), at("ca.jks"));
    let settings = [
        (
            "listener.security.protocol.map",
            "BROKERS:SASL_SSL,CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
        ),
        ("ssl.keystore.location", &*keystore),
        ("ssl.keystore.type", "PKCS12"),
        ("ssl.keystore.password", "store-password"),
        ("ssl.truststore.location", &*authority),
        ("ssl.truststore.password", "store-password"),
        ("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256"),
        ("sasl.mechanism.inter.broker.protocol", "PLAIN"),
        ("listener.name.brokers.plain.sasl.jaas.config", &*login),
        ("listener.name.brokers.scram-sha-256.sasl.jaas.config", &*format!("{SCRAM};")),
        ("delegation.token.secret.key", SECRET),
    ]
    .map(|(key, value)| (key, value.to_owned()));
    let settings: Vec<(&str, &str)> =
        settings.iter().map(|(key, value)| (*key, &**value)).collect();
    for controller in programs() {
        let brokers = [Program::Klog, peer(), Program::Klog];
        let cluster = KafkaCluster::with(&[controller], &brokers, &settings);
        cluster.create_replicated("greetings", &[]);
        let node = java_client(files.path(), "PLAIN", &login);
        for maker in &cluster.brokers {
            let address = maker.link.address();
            let made = token_tool(address, &node, "--create --max-life-time-period -1").ok();
            let [token] = &tokens(&made)[..] else { panic!("one token: {made}") };
            for broker in &cluster.brokers {
                let address = broker.link.address();
                // A broker learns of the token a moment later.
                let listed = until("the token is accepted", || {
                    let done = klog_lists(address, files.path(), "SCRAM-SHA-256", token);
                    done.ok.then(|| done.text())
                });
                assert!(listed.contains("greetings"), "{listed}");
            }
            // Another broker sends the request on, and the controller finds the token by its HMAC.
            let other = cluster.brokers.iter().find(|other| other.id != maker.id);
            let other = other.expect("three brokers").link.address();
            let renew = format!("--renew --renew-time-period 60000 --hmac {}", token.hmac);
            token_tool(other, &node, &renew).ok();
            for node in cluster.brokers.iter().chain(&cluster.controllers) {
                let log = node.log();
                assert!(!log.contains(SECRET) && !log.contains(&token.hmac), "node {}", node.id);
            }
        }
    }
}
