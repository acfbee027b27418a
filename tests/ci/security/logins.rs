//! Logins with SASL: every client, every mechanism, right and wrong passwords.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::process::Command;
use std::time::{Duration, Instant};

use klog::client::{SaslCredentials, SaslMechanism};
use klog::net::{ConnectionSettings, RequestConnection};
use klog::wire::metadata::MetadataRequest;
use tempfile::{NamedTempFile, TempDir};

use crate::security::listener_tls::certificates;
use harness::assert_speed;
use harness::checkout;
use harness::node_process::NodeProcess;
use harness::peers::{fetched, kafka_tool, source};
use harness::ports::free_address;
use harness::process::{Finished, run};
use harness::service_user::run_nodes_as_root;

const DEADLINE: Duration = harness::wait::PATIENCE;
const MECHANISMS: [&str; 3] = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"];
const MODULES: &str = "org.apache.kafka.common.security";
/// The password of every account. No log and no error may contain it.
pub const PASSWORD: &str = "planted-secret";
/// The wrong password of the tests.
const WRONG: &str = "planted-guess";
/// A topic of the broker.
pub const TOPIC: &str = "greetings";

/// klog with one listener for logins, and one without SASL. The user alice has the same password for every
/// mechanism.
pub struct Guarded {
    process: NodeProcess,
    home: TempDir,
    /// The address that requires a login.
    pub address: String,
    /// The address without SASL.
    pub open: String,
}

impl Guarded {
    /// Starts a broker with more lines in its configuration.
    pub fn start(more: &str) -> Guarded {
        run_nodes_as_root("`users create --offline` leaves a directory of root");
        let home = TempDir::new().expect("a temporary folder can be made");
        let data = home.path().join("data");
        for user in ["alice", "Zoë"] {
            let mut command = checkout::klog();
            command.args(["users", "create", user, "--offline", "--data-dir"]).arg(&data);
            run(&mut command, PASSWORD.as_bytes(), DEADLINE).output();
        }
        let (address, open) = (free_address(), free_address());
        let config = format!(
            "listeners=CLIENTS://{address},LOCAL://{open}\n\
             listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT,LOCAL:PLAINTEXT\n\
             sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512\n\
             listener.name.clients.plain.sasl.jaas.config={MODULES}.plain.PlainLoginModule required \
             user_alice=\"{PASSWORD}\" user_Zoë=\"{PASSWORD}\";\n\
             log.dirs={}\n{more}",
            data.display()
        );
        let path = home.path().join("server.properties");
        fs::write(&path, config).expect("can be written");
        let mut command = checkout::klog();
        command.args(["serve", "-vv", "--config"]).arg(&path);
        let (process, _) = NodeProcess::serve(&mut command, Some(&home.path().join("log")));
        let guarded = Guarded { process, home, address, open };
        let mut create = checkout::klog();
        create.args(["topics", "create", TOPIC, "-b", &guarded.open]);
        run(&mut create, b"", DEADLINE).output();
        guarded
    }

    pub fn log(&self) -> String {
        self.process.log()
    }

    /// Runs a klog command with properties.
    pub fn klog(&self, address: &str, properties: &[String], args: &[&str]) -> Finished {
        let mut command = checkout::klog();
        command.args(args).args(["-b", address]);
        command.args(properties.iter().flat_map(|property| ["-X", property]));
        run(&mut command, b"", DEADLINE)
    }
}

/// The properties of a login, by librdkafka's names.
fn login(mechanism: &str, user: &str, password: &str) -> Vec<String> {
    vec![
        "security.protocol=SASL_PLAINTEXT".to_owned(),
        format!("sasl.mechanism={mechanism}"),
        format!("sasl.username={user}"),
        format!("sasl.password={password}"),
    ]
}

/// Lists the topics with a client; its output, or its error.
pub type Client = fn(&Guarded, &str, &str, &str) -> Result<String, String>;

pub const CLIENTS: [(&str, Client); 9] = [
    ("java", java),
    ("klog", |broker, mechanism, user, password| {
        let login = login(mechanism, user, password);
        outcome(broker.klog(&broker.address, &login, &["topics", "list"]))
    }),
    ("kcat", |broker, mechanism, user, password| {
        let mut command = harness::kcat::command(&broker.address);
        command.args(["-L", "-m", "10"]);
        let login = login(mechanism, user, password);
        command.args(login.iter().flat_map(|property| ["-X", property]));
        outcome(run(&mut command, b"", DEADLINE))
    }),
    ("confluent-kafka", |broker, mechanism, user, password| {
        python("confluent-kafka", broker, [mechanism, user, password])
    }),
    ("kafka-python", |broker, mechanism, user, password| {
        python("kafka-python", broker, [mechanism, user, password])
    }),
    ("aiokafka", |broker, mechanism, user, password| {
        python("aiokafka", broker, [mechanism, user, password])
    }),
    ("franz-go", |broker, mechanism, user, password| {
        golang("franz-go", broker, [mechanism, user, password])
    }),
    ("sarama", |broker, mechanism, user, password| {
        golang("sarama", broker, [mechanism, user, password])
    }),
    ("kafkajs", |broker, mechanism, user, password| {
        let mut command = Command::new("node");
        command.env("NODE_PATH", fetched("node/node_modules")).arg(source("node/login.js"));
        command.args([&broker.address, mechanism, user, password]);
        outcome(run(&mut command, b"", DEADLINE))
    }),
];

pub fn outcome(finished: Finished) -> Result<String, String> {
    let text = String::from_utf8_lossy(&finished.stdout).into_owned();
    if finished.ok { Ok(text) } else { Err(finished.stderr + &text) }
}

fn python(client: &str, broker: &Guarded, login: [&str; 3]) -> Result<String, String> {
    let mut command = harness::peers::python("login.py");
    command.args([client, &broker.address]).args(login);
    outcome(run(&mut command, b"", DEADLINE))
}

fn golang(client: &str, broker: &Guarded, login: [&str; 3]) -> Result<String, String> {
    let mut command = Command::new(fetched("golang"));
    command.args([client, "login", &broker.address]).args(login);
    outcome(run(&mut command, b"", DEADLINE))
}

/// A file with the properties of a Java client.
fn java_properties(broker: &Guarded, mechanism: &str, user: &str, password: &str) -> NamedTempFile {
    let module =
        if mechanism == "PLAIN" { "plain.PlainLoginModule" } else { "scram.ScramLoginModule" };
    let properties = format!(
        "bootstrap.servers={}\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\n\
         sasl.jaas.config={MODULES}.{module} required username=\"{user}\" password=\"{password}\";\n",
        broker.address
    );
    let file = NamedTempFile::new().expect("a temporary file can be made");
    fs::write(file.path(), properties).expect("can be written");
    file
}

fn java(broker: &Guarded, mechanism: &str, user: &str, password: &str) -> Result<String, String> {
    let file = java_properties(broker, mechanism, user, password);
    let path = file.path().to_string_lossy();
    let arguments = ["--bootstrap-server", &broker.address, "--command-config", &path, "--list"];
    let printed = kafka_tool("org.apache.kafka.tools.TopicCommand", &arguments, b"");
    if printed.code == 0 { Ok(printed.text) } else { Err(printed.text) }
}

#[test]
fn every_client_logs_in_with_every_mechanism() {
    let broker = Guarded::start("");
    for (name, client) in CLIENTS {
        for mechanism in MECHANISMS {
            let topics = client(&broker, mechanism, "alice", PASSWORD);
            if name == "kcat" && mechanism != "PLAIN" {
                // Apache Kafka 4.4 refuses Debian's old librdkafka as well.
                let refused = topics.expect_err("its nonce is wrong");
                assert!(refused.contains("librdkafka before 2.6.1"), "{refused}");
                continue;
            }
            let has_topic = topics.as_ref().is_ok_and(|topics| topics.contains(TOPIC));
            assert!(has_topic, "{name} with {mechanism}: {topics:?}");
        }
    }
    assert!(!broker.log().contains(PASSWORD), "the log has a password");
}

#[test]
fn every_client_is_refused_with_a_wrong_password() {
    let broker = Guarded::start("");
    for (name, client) in CLIENTS {
        for mechanism in MECHANISMS {
            for user in ["alice", "nobody"] {
                let refused = client(&broker, mechanism, user, WRONG);
                let Err(said) = refused else { panic!("{name} logged in as {user}: {refused:?}") };
                let is_told = said.to_lowercase().contains("authentication failed");
                assert!(is_told || name == "kafka-python", "{name}, {mechanism}: {said}");
            }
        }
    }
    let log = broker.log();
    assert!(log.contains("login refused"), "{log}");
    assert!(!log.contains(PASSWORD) && !log.contains(WRONG), "the log has a password: {log}");
}

#[test]
fn login_inside_tls_protects_passwords_of_plain() {
    let folder = certificates();
    let at = |name: &str| folder.path().join(name).display().to_string();
    let broker = Guarded::start(&format!(
        "listener.security.protocol.map=CLIENTS:SASL_SSL,LOCAL:PLAINTEXT\nssl.keystore.location={}\n",
        at("both.pem")
    ));
    let list = |mechanism: &str, password: &str| {
        let mut properties = login(mechanism, "alice", password);
        properties[0] = "security.protocol=SASL_SSL".to_owned();
        properties.push(format!("ssl.ca.location={}", at("ca.pem")));
        broker.klog(&broker.address, &properties, &["topics", "list"])
    };
    for mechanism in MECHANISMS {
        assert!(list(mechanism, PASSWORD).text().contains(TOPIC));
        let refused = list(mechanism, WRONG).stderr;
        assert!(refused.contains("refused the login of alice"), "{refused}");
    }
}

/// Kafka refuses such users, although an administrator can create them.
#[test]
fn user_with_other_than_ascii_letters_logs_in() {
    let broker = Guarded::start("");
    for mechanism in MECHANISMS {
        let properties = login(mechanism, "Zoë", PASSWORD);
        broker.klog(&broker.address, &properties, &["topics", "list"]).output();
        python("confluent-kafka", &broker, [mechanism, "Zoë", PASSWORD]).expect("a login");
    }
}

#[test]
fn mismatch_of_client_and_listener_is_explained() {
    let broker = Guarded::start("sasl.server.max.receive.size=1000\n");
    let list = ["topics", "list"];
    let said = broker.klog(&broker.address, &[], &list).stderr;
    assert!(said.contains("security.protocol=SASL_PLAINTEXT"), "{said}");
    let said = broker.klog(&broker.open, &login("PLAIN", "alice", PASSWORD), &list).stderr;
    assert!(said.contains("the listener has no SASL"), "{said}");
    let log = broker.log();
    assert!(log.contains("requires a login with SASL"), "{log}");
    assert!(log.contains("listener LOCAL has no SASL; listeners with SASL: CLIENTS"), "{log}");

    // A client that claims a long first request is not waited for.
    let mut socket = TcpStream::connect(&broker.address).expect("it listens");
    socket.set_read_timeout(Some(DEADLINE)).expect("a socket takes a timeout");
    socket.write_all(&1001_u32.to_be_bytes()).expect("it reads");
    let started = Instant::now();
    assert_eq!(socket.read(&mut [0; 1]).expect("it closes"), 0);
    assert_speed!(started.elapsed() < Duration::from_secs(5), "klog waits for the request");
}

#[test]
fn secrets_of_the_configuration_are_in_no_output() {
    // For the logins of nodes, klog would need the secret of the token's client, too.
    let broker = Guarded::start(&format!(
        "delegation.token.secret.key={PASSWORD}\nklog.metrics.listener=127.0.0.1:0\nklog.metrics.token={PASSWORD}\n\
         listener.name.clients.oauthbearer.sasl.jaas.config={MODULES}.oauthbearer.OAuthBearerLoginModule required \
         clientId=\"node\" clientSecret=\"{PASSWORD}\";\n\
         sasl.oauthbearer.client.credentials.client.secret={PASSWORD}\n\
         sasl.enabled.mechanisms=PLAIN,OAUTHBEARER\nsasl.oauthbearer.expected.issuer=a\n\
         sasl.oauthbearer.expected.audience=b\nsasl.oauthbearer.jwks.endpoint.url=file:///dev/null\n"
    ));
    let config = broker.home.path().join("server.properties");
    let serve = |arguments: &[&str]| {
        let mut command = checkout::klog();
        command.args(["serve", "--config"]).arg(&config).args(arguments);
        run(&mut command, b"", DEADLINE)
    };
    let printed = serve(&["--print-config"]).text();
    assert!(
        printed.contains("sasl.enabled.mechanisms") && !printed.contains(PASSWORD),
        "{printed}"
    );
    let checked = serve(&["--check", "--set", "sasl.enabled.mechanisms=GSSAPI"]).stderr;
    assert!(checked.contains("Krb5LoginModule") && !checked.contains(PASSWORD), "{checked}");

    let describe = ["--bootstrap-server", &broker.open, "--describe", "--all"];
    let of_broker = ["--entity-type", "brokers", "--entity-name", "1"];
    let arguments = [&describe[..], &of_broker].concat();
    let described = kafka_tool("org.apache.kafka.tools.ConfigCommand", &arguments, b"").ok();
    assert!(described.contains("sasl.enabled.mechanisms=PLAIN"), "{described}");
    assert!(described.contains("delegation.token.secret.key"), "{described}");
    assert!(!described.contains(PASSWORD), "{described}");
    let log = broker.log();
    assert!(log.contains("cannot read the keys for tokens") && !log.contains(PASSWORD), "{log}");
}

/// The lifetime of a session in the tests of renewals.
const SESSION: Duration = Duration::from_millis(1500);

fn with_short_sessions() -> Guarded {
    Guarded::start(&format!("connections.max.reauth.ms={}\n", SESSION.as_millis()))
}

/// The log line about a client that did not renew its session.
pub const EXPIRED: &str = "the session has ended";

#[test]
fn java_renews_its_session_on_the_open_connection() {
    let broker = with_short_sessions();
    let properties = java_properties(&broker, "SCRAM-SHA-256", "alice", PASSWORD);
    let path = properties.path().to_string_lossy();
    // Ten records a second, for three sessions.
    let load = ["--num-records", "50", "--record-size", "10", "--throughput", "10"];
    let arguments = [&["--topic", TOPIC, "--command-config", &path], &load[..]].concat();
    let printed = kafka_tool("org.apache.kafka.tools.ProducerPerformance", &arguments, b"").ok();
    assert!(printed.contains("50 records sent"), "{printed}");
    assert!(!broker.log().contains(EXPIRED), "{}", broker.log());
}

#[tokio::test]
async fn klog_renews_its_session_and_others_are_disconnected() {
    let broker = with_short_sessions();
    let mut settings = ConnectionSettings::default();
    settings.security.sasl = Some(SaslCredentials::new(SaslMechanism::Plain, "alice", PASSWORD));
    let open = RequestConnection::open(&broker.address, &settings);
    let connection = open.await.expect("it connects");
    let end = Instant::now() + SESSION * 3;
    while Instant::now() < end {
        let answered = connection.call(&MetadataRequest::default(), DEADLINE).await;
        answered.expect("the session goes on");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    assert!(!broker.log().contains(EXPIRED), "{}", broker.log());

    let mut socket = TcpStream::connect(&broker.address).expect("it listens");
    socket.set_read_timeout(Some(DEADLINE)).expect("a socket takes a timeout");
    // SaslHandshake v0 and a bare token.
    let handshake = b"\x00\x11\x00\x00\x00\x00\x00\x01\xff\xff\x00\x05PLAIN";
    let token = format!("\0alice\0{PASSWORD}");
    let list_groups = b"\x00\x10\x00\x00\x00\x00\x00\x02\xff\xff";
    let mut ask = |frame: &[u8]| {
        let length = u32::try_from(frame.len()).expect("short").to_be_bytes();
        socket.write_all(&[&length, frame].concat()).expect("it reads");
        let mut length = [0; 4];
        socket.read_exact(&mut length)?;
        let mut answer = vec![0; u32::from_be_bytes(length) as usize];
        socket.read_exact(&mut answer).map(|()| answer)
    };
    ask(handshake).expect("PLAIN is enabled");
    assert_eq!(ask(token.as_bytes()).expect("the password is right"), b"");
    ask(list_groups).expect("the session has begun");
    tokio::time::sleep(SESSION).await;
    ask(list_groups).expect_err("the session has ended");
    assert!(broker.log().contains(EXPIRED), "{}", broker.log());
}
