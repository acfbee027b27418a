//! klog's commands and client against a node with TLS and SASL: Apache Kafka in a campaign.

use std::fs;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::{Duration, Instant};

use klog::client::{SaslCredentials, SaslMechanism};
use klog::net::{ConnectionSettings, RequestConnection};
use klog::wire::metadata::MetadataRequest;
use tempfile::TempDir;

use crate::security::oauth::outlive_three_tokens;
use harness::broker::Broker;
use harness::certificates::make_with_java_stores;
use harness::checkout;
use harness::issuer::{accept_tokens, issuer};
use harness::node_process::NodeProcess;
use harness::peers;
use harness::ports::free_address;
use harness::process::{Finished, run};
use harness::seed::is_long;

const DEADLINE: Duration = harness::wait::PATIENCE;
const LISTENERS: [&str; 6] = ["PLAINTEXT", "SSL", "SASL_SSL", "SASL_PLAINTEXT", "MTLS", "TOKENS"];
/// The lifetime of a login with PLAIN on SASL_PLAINTEXT.
const SESSION: Duration = Duration::from_millis(1500);

/// A node with one listener for each protocol, one that wants client certificates, and one that wants
/// tokens. The user
/// alice has another password for each mechanism.
struct Secured {
    _process: NodeProcess,
    home: TempDir,
    addresses: Vec<String>,
}

/// The node that all tests share: klog, or Apache Kafka in a campaign. The last test ends it.
fn secured() -> Arc<Secured> {
    static SHARED: Mutex<Weak<Secured>> = Mutex::new(Weak::new());
    let mut shared = SHARED.lock().unwrap_or_else(PoisonError::into_inner);
    shared.upgrade().unwrap_or_else(|| {
        let node = Arc::new(Secured::start());
        *shared = Arc::downgrade(&node);
        node
    })
}

impl Secured {
    fn start() -> Secured {
        let home = TempDir::new().expect("a temporary folder can be made");
        make_with_java_stores(home.path());
        let (addresses, controller) = (LISTENERS.map(|_| free_address()), free_address());
        let named = LISTENERS.iter().zip(&addresses);
        let listeners: Vec<String> = named.map(|(name, at)| format!("{name}://{at}")).collect();
        let listeners = listeners.join(",");
        let folder = home.path().display();
        let login = "org.apache.kafka.common.security";
        let mut config = format!(
            "process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=CONTROLLER\n\
             listeners={listeners},CONTROLLER://{controller}\nadvertised.listeners={listeners}\n\
             listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL,\
             SASL_PLAINTEXT:SASL_PLAINTEXT,MTLS:SSL,TOKENS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT\n\
             inter.broker.listener.name=PLAINTEXT\nlog.dirs={folder}/data\n\
             controller.quorum.bootstrap.servers={controller}\n\
             offsets.topic.replication.factor=1\noffsets.topic.num.partitions=1\n\
             group.initial.rebalance.delay.ms=0\n\
             ssl.keystore.location={folder}/server.p12\nssl.keystore.password=store-password\n\
             ssl.truststore.location={folder}/ca.jks\nssl.truststore.password=store-password\n\
             listener.name.mtls.ssl.client.auth=required\n\
             sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512\n\
             listener.name.sasl_ssl.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512\n\
             listener.name.sasl_plaintext.plain.connections.max.reauth.ms={}\n",
            SESSION.as_millis()
        );
        for listener in ["sasl_ssl", "sasl_plaintext"] {
            config += &format!(
                "listener.name.{listener}.plain.sasl.jaas.config={login}.plain.PlainLoginModule required user_alice=\"plain-password\";\n\
                 listener.name.{listener}.scram-sha-256.sasl.jaas.config={login}.scram.ScramLoginModule required;\n\
                 listener.name.{listener}.scram-sha-512.sasl.jaas.config={login}.scram.ScramLoginModule required;\n"
            );
        }
        fs::write(home.path().join("issuer.pem"), &issuer().authority).expect("can be written");
        config += "listener.name.tokens.sasl.enabled.mechanisms=OAUTHBEARER\n";
        config += &accept_tokens("listener.name.tokens", &home.path().join("issuer.pem"));
        let path = home.path().join("server.properties");
        fs::write(&path, config).expect("can be written");
        let mut format = peers::java();
        format.args(["kafka.tools.StorageTool", "format", "--standalone", "--config"]).arg(&path);
        format.args(["--cluster-id", "a2xvZy1pbnRlcm9wLXRlc3"]);
        for scram in ["256", "512"] {
            let user = format!("SCRAM-SHA-{scram}=[name=alice,password={scram}-password]");
            format.args(["--add-scram", &user]);
        }
        run(&mut format, b"", DEADLINE).output();
        let mut node = if is_long() { peers::java() } else { checkout::klog() };
        node.args(if is_long() { &["kafka.Kafka"][..] } else { &["serve", "--config"] }).arg(&path);
        let mut process = NodeProcess::logging(&mut node, &home.path().join("log"));
        addresses.iter().for_each(|address| process.until_listening(address));
        Secured { _process: process, home, addresses: addresses.into() }
    }

    fn address(&self, listener: &str) -> &str {
        let at = LISTENERS.iter().position(|name| *name == listener).expect("a listener");
        &self.addresses[at]
    }

    /// Runs a command in the folder with the certificates.
    fn klog(&self, listener: &str, properties: &str, args: &[&str], input: &str) -> Finished {
        let mut command = checkout::klog();
        command.args(args).args(["-b", self.address(listener)]).current_dir(self.home.path());
        if properties.contains('\n') {
            let file = tempfile::NamedTempFile::new().expect("a temporary file can be made");
            fs::write(file.path(), properties).expect("can be written");
            command.arg("--command-config").arg(file.path());
            return run(&mut command, input.as_bytes(), DEADLINE);
        }
        command.args(properties.split_whitespace().flat_map(|property| ["-X", property]));
        run(&mut command, input.as_bytes(), DEADLINE)
    }
}

const JAVA: &str = r#"
security.protocol=SASL_SSL
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
    username="alice" password="512-password";
ssl.truststore.location=ca.jks
ssl.truststore.password=store-password
"#;

const LIBRDKAFKA: &str = "
security.protocol=sasl_ssl
sasl.mechanisms=PLAIN
sasl.username=alice
sasl.password=plain-password
ssl.ca.location=ca.pem
";

#[test]
fn commands_work_with_files_of_java_and_librdkafka() {
    let node = secured();
    for (name, properties) in [("java", JAVA), ("librdkafka", LIBRDKAFKA)] {
        let klog = |args: &[&str], input| node.klog("SASL_SSL", properties, args, input).text();
        klog(&["topics", "create", name], "");
        klog(&["produce", name], "one\ntwo\n");
        assert_eq!(klog(&["consume", name, "-g", name, "-e"], ""), "one\ntwo\n");
        assert_eq!(klog(&["consume", name, "-g", name, "-e"], ""), "", "the group committed");
    }
    let login = "security.protocol=SASL_PLAINTEXT sasl.mechanism=SCRAM-SHA-256 sasl.username=alice sasl.password=256-password";
    let listed = node.klog("SASL_PLAINTEXT", login, &["topics", "list"], "").text();
    assert!(listed.contains("java"), "{listed}");
}

#[test]
fn client_certificate_is_read_from_every_kind_of_file() {
    let node = secured();
    for identity in [
        "ssl.keystore.location=client.p12 ssl.keystore.password=store-password",
        "ssl.keystore.location=client.jks ssl.keystore.password=store-password",
        "ssl.certificate.location=client.pem ssl.key.location=client.key",
        "ssl.certificate.location=client.pem ssl.key.location=encrypted.key ssl.key.password=key-password",
    ] {
        let properties = format!("security.protocol=SSL ssl.ca.location=ca.pem {identity}");
        node.klog("MTLS", &properties, &["topics", "list"], "").output();
    }
}

#[test]
fn refusals_name_the_cause_and_the_property() {
    let node = secured();
    let sasl = "security.protocol=SASL_PLAINTEXT sasl.username=alice sasl.password=hunter2";
    let tls = "security.protocol=SSL ssl.ca.location=ca.pem";
    let sign_of_tls = if is_long() { "it answers in TLS" } else { "if the listener has TLS" };
    for (listener, properties, cause, hint) in [
        ("SSL", "", sign_of_tls, "security.protocol=SSL"),
        ("SASL_PLAINTEXT", "", "closed it at the first request", "=SASL_PLAINTEXT"),
        ("PLAINTEXT", tls, "during the TLS handshake", "security.protocol=PLAINTEXT"),
        ("SSL", "security.protocol=SSL", "issued by CN=Test CA", "ssl.ca.location"),
        ("MTLS", tls, "client's certificate", "ssl.keystore.location"),
        ("PLAINTEXT", &format!("{sasl} sasl.mechanism=PLAIN"), "has no SASL", "=PLAINTEXT"),
        (
            "SASL_PLAINTEXT",
            &format!("{sasl} sasl.mechanism=PLAIN"),
            "refused the login of alice with PLAIN",
            "sasl.password",
        ),
        (
            "SASL_PLAINTEXT",
            &format!("{sasl} sasl.mechanism=SCRAM-SHA-256"),
            "refused the login of alice with SCRAM-SHA-256",
            "sasl.password",
        ),
        (
            "SASL_SSL",
            &format!(
                "{sasl} security.protocol=SASL_SSL ssl.ca.location=ca.pem sasl.mechanism=SCRAM-SHA-256"
            ),
            "does not enable SCRAM-SHA-256, but",
            "sasl.mechanism=NAME",
        ),
        (
            "SSL",
            "security.protocol=SSL ssl.truststore.location=ca.jks ssl.truststore.password=hunter2",
            "cannot use ca.jks: its password is wrong",
            "",
        ),
    ] {
        let started = Instant::now();
        let refused = node.klog(listener, properties, &["topics", "list"], "");
        let said = refused.stderr;
        assert!(!refused.ok && said.contains(cause) && said.contains(hint), "{said}");
        assert!(!said.contains("hunter2"), "{said}");
        assert!(started.elapsed() < Duration::from_secs(20), "klog retried in vain: {said}");
    }
}

#[test]
fn klog_without_sasl_refuses_a_login() {
    let broker = Broker::klog(None, &[]);
    let mut command = checkout::klog();
    command.args([
        "topics",
        "list",
        "-b",
        broker.address(),
        "-X",
        "security.protocol=SASL_PLAINTEXT",
    ]);
    command.args(["-X", "sasl.mechanism=PLAIN", "-X", "sasl.username=a", "-X", "sasl.password=b"]);
    let said = run(&mut command, b"", DEADLINE).stderr;
    assert!(said.contains("the listener has no SASL"), "{said}");
}

#[tokio::test]
async fn login_is_renewed_on_the_open_connection() {
    let node = secured();
    let mut settings = ConnectionSettings::default();
    let login = SaslCredentials::new(SaslMechanism::Plain, "alice", "plain-password");
    settings.security.sasl = Some(login);
    let address = node.address("SASL_PLAINTEXT");
    let connection = RequestConnection::open(address, &settings).await.expect("it connects");
    assert_eq!(connection.transaction_version(), 2, "known before the login");
    let end = Instant::now() + SESSION * 2 + SESSION / 2;
    while Instant::now() < end {
        // Several at a time: none may be sent in the middle of a login.
        let calls = [(); 5].map(|()| {
            let connection = connection.clone();
            tokio::spawn(async move {
                connection.call(&MetadataRequest::default(), DEADLINE).await.map(drop)
            })
        });
        for call in calls {
            call.await.expect("a call does not panic").expect("the session goes on");
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

#[tokio::test]
#[ignore = "campaign kafka"]
async fn apache_kafka_accepts_the_tokens_of_klogs_client() {
    outlive_three_tokens(secured().address("TOKENS")).await;
}
