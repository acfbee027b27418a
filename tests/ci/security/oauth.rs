//! Logins with OAUTHBEARER: every client with tokens of a test issuer.

use std::fs;
use std::process::Command;
use std::time::{Duration, Instant};

use klog::client::{OAuthSettings, OAuthTokens, OAuthUrl, Secret, Tls, TlsSettings, TlsSource};
use klog::net::{ConnectionSettings, RequestConnection};
use klog::wire::metadata::MetadataRequest;
use serde_json::json;
use tempfile::TempDir;

use crate::security::logins::{CLIENTS, EXPIRED, Guarded, TOPIC, outcome};
use harness::checkout;
use harness::issuer::{CLASSES, SECRET, accept_tokens, issuer, token_url};
use harness::peers::{fetched, kafka_tool, source};
use harness::process::run;

const DEADLINE: Duration = harness::wait::PATIENCE;
/// The clients that leave it to the program to get a token.
const WITH_TOKEN: [&str; 5] = ["kafka-python", "aiokafka", "franz-go", "sarama", "kafkajs"];

/// A broker whose listener accepts tokens, and the file with the issuer's CA.
struct Accepting {
    broker: Guarded,
    files: TempDir,
}

impl Accepting {
    fn start() -> Accepting {
        let files = TempDir::new().expect("a temporary folder can be made");
        fs::write(files.path().join("ca.pem"), &issuer().authority).expect("can be written");
        let lines = accept_tokens("listener.name.clients", &files.path().join("ca.pem"));
        let broker = Guarded::start(&format!("sasl.enabled.mechanisms=PLAIN,OAUTHBEARER\n{lines}"));
        Accepting { broker, files }
    }

    fn authority(&self) -> String {
        self.files.path().join("ca.pem").display().to_string()
    }

    /// Lists the topics with a client that gets its own token.
    fn list(&self, client: &str, scope: &str) -> Result<String, String> {
        let (address, authority) = (&self.broker.address, self.authority());
        let librdkafka = [
            ("security.protocol", "SASL_PLAINTEXT"),
            ("sasl.mechanism", "OAUTHBEARER"),
            ("sasl.oauthbearer.method", "oidc"),
            ("sasl.oauthbearer.client.id", "alice"),
            ("sasl.oauthbearer.client.secret", SECRET),
            ("sasl.oauthbearer.scope", scope),
            ("sasl.oauthbearer.token.endpoint.url", &token_url()),
            ("https.ca.location", &authority),
        ];
        let java = self.java_properties(scope);
        match client {
            "java" => {
                let arguments =
                    ["--bootstrap-server", address, "--command-config", &java, "--list"];
                let printed = kafka_tool("org.apache.kafka.tools.TopicCommand", &arguments, b"");
                if printed.code == 0 { Ok(printed.text) } else { Err(printed.text) }
            }
            "confluent-kafka" => {
                let properties = librdkafka.map(|(name, value)| (name.to_owned(), json!(value)));
                let properties = serde_json::Map::from_iter(properties);
                let mut command = Command::new(fetched("python/bin/python"));
                command.env("KLOG_PEER_PROPERTIES", json!(properties).to_string());
                command.arg(source("python/login.py")).args([
                    client,
                    address,
                    "OAUTHBEARER",
                    "",
                    "",
                ]);
                outcome(run(&mut command, b"", DEADLINE))
            }
            "klog with java's file" => {
                let mut command = checkout::klog();
                command.args(["topics", "list", "-b", address, "--command-config", &java]);
                outcome(run(&mut command, b"", DEADLINE))
            }
            _ => {
                let properties = librdkafka.map(|(name, value)| format!("{name}={value}"));
                outcome(self.broker.klog(address, &properties, &["topics", "list"]))
            }
        }
    }

    /// The path of a file for Java's clients.
    fn java_properties(&self, scope: &str) -> String {
        let path = self.files.path().join("java.properties");
        let text = format!(
            "bootstrap.servers={}\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n\
             sasl.login.callback.handler.class={CLASSES}.OAuthBearerLoginCallbackHandler\n\
             sasl.jaas.config={CLASSES}.OAuthBearerLoginModule required clientId=\"alice\" \
             clientSecret=\"{SECRET}\" scope=\"{scope}\" ssl.truststore.type=\"PEM\" \
             ssl.truststore.location=\"{}\";\n\
             sasl.login.refresh.min.period.seconds=0\nsasl.login.refresh.buffer.seconds=0\n\
             sasl.oauthbearer.token.endpoint.url={}\n",
            self.broker.address,
            self.authority(),
            token_url()
        );
        fs::write(&path, text).expect("can be written");
        path.display().to_string()
    }
}

const WITH_ENDPOINT: [&str; 4] = ["java", "confluent-kafka", "klog", "klog with java's file"];

#[test]
fn every_client_logs_in_with_a_token() {
    let accepting = Accepting::start();
    let broker = &accepting.broker;
    let token = issuer().token("alice", "");
    for (name, client) in CLIENTS.into_iter().filter(|(name, _)| WITH_TOKEN.contains(name)) {
        let topics = client(broker, "OAUTHBEARER", "alice", &token);
        assert!(topics.as_ref().is_ok_and(|it| it.contains(TOPIC)), "{name}: {topics:?}");
    }
    for name in WITH_ENDPOINT {
        let topics = accepting.list(name, "");
        assert!(topics.as_ref().is_ok_and(|it| it.contains(TOPIC)), "{name}: {topics:?}");
    }
    let log = broker.log();
    assert!(!log.contains(SECRET) && !log.contains("eyJ"), "the log has a token: {log}");
}

#[test]
fn every_client_is_refused_with_a_token_for_another_service() {
    let accepting = Accepting::start();
    let broker = &accepting.broker;
    let scope = "audience=other";
    let token = issuer().token("alice", scope);
    let refused = |name: &str, outcome: Result<String, String>| {
        let said = outcome.expect_err(name);
        let is_told = said.to_lowercase().contains("authentication failed");
        // These report only that the connection has ended.
        const SILENT: [&str; 3] = ["kafka-python", "aiokafka", "kafkajs"];
        assert!(is_told || SILENT.contains(&name), "{name}: {said}");
        assert!(!said.contains(SECRET) && !said.contains(&token), "{name}: {said}");
    };
    for (name, client) in CLIENTS.into_iter().filter(|(name, _)| WITH_TOKEN.contains(name)) {
        refused(name, client(broker, "OAUTHBEARER", "alice", &token));
    }
    for name in WITH_ENDPOINT {
        refused(name, accepting.list(name, scope));
    }
    let log = broker.log();
    assert!(log.contains("does not accept tokens for the audience other"), "{log}");
    assert!(!log.contains("eyJ"), "the log has a token: {log}");
}

#[test]
fn wrong_client_secret_is_explained() {
    let accepting = Accepting::start();
    let mut properties = vec![
        "security.protocol=SASL_PLAINTEXT".to_owned(),
        "sasl.mechanism=OAUTHBEARER".to_owned(),
        "sasl.oauthbearer.client.id=alice".to_owned(),
        "sasl.oauthbearer.client.secret=planted-guess".to_owned(),
        format!("sasl.oauthbearer.token.endpoint.url={}", token_url()),
    ];
    let mut list = |more: String| {
        properties.push(more);
        let listed = ["topics", "list"];
        let said = accepting.broker.klog(&accepting.broker.address, &properties, &listed).stderr;
        assert!(!said.contains("planted-guess"), "{said}");
        said
    };
    let said = list("client.id=x".to_owned());
    assert!(said.contains("the server's certificate was issued by"), "{said}");
    assert!(said.contains("https.ca.location"), "{said}");
    let said = list(format!("https.ca.location={}", accepting.authority()));
    assert!(said.contains("status 401 Unauthorized: invalid_client"), "{said}");
}

#[test]
fn java_renews_its_token_and_session() {
    let accepting = Accepting::start();
    let properties = accepting.java_properties("lifetime=5");
    // Ten records a second, for three tokens.
    let load = ["--num-records", "150", "--record-size", "10", "--throughput", "10"];
    let arguments = ["--topic", TOPIC, "--command-config", &properties];
    let arguments = [&arguments[..], &load[..]].concat();
    let printed = kafka_tool("org.apache.kafka.tools.ProducerPerformance", &arguments, b"").ok();
    assert!(printed.contains("150 records sent"), "{printed}");
    let log = accepting.broker.log();
    assert!(!log.contains(EXPIRED), "{log}");
}

/// klog's client with tokens of a lifetime in seconds.
pub fn settings(lifetime: u64) -> ConnectionSettings {
    let url = OAuthUrl::parse(&token_url()).expect("a valid URL");
    let mut oauth = OAuthSettings::new(url, "alice", SECRET);
    oauth.scope = format!("lifetime={lifetime}");
    let mut tls = TlsSettings::default();
    tls.trusted = vec![TlsSource::Pem(Secret::new(&issuer().authority))];
    oauth.tls = Tls::new(tls);
    let mut settings = ConnectionSettings::default();
    settings.security.oauth = Some(OAuthTokens::new(oauth));
    settings
}

/// Sends requests on one connection for longer than three tokens are valid.
pub async fn outlive_three_tokens(address: &str) {
    const LIFETIME: u64 = 5;
    let open = RequestConnection::open(address, &settings(LIFETIME)).await;
    let connection = open.expect("the token is valid");
    let end = Instant::now() + Duration::from_secs(LIFETIME * 3 + 1);
    while Instant::now() < end {
        let answered = connection.call(&MetadataRequest::default(), DEADLINE).await;
        answered.expect("the session goes on");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

#[tokio::test]
async fn klog_renews_its_token_and_session() {
    let accepting = Accepting::start();
    outlive_three_tokens(&accepting.broker.address).await;
    assert!(!accepting.broker.log().contains(EXPIRED), "{}", accepting.broker.log());
}
