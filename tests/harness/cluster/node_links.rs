//! The links between the nodes of a [`KafkaCluster`](crate::cluster::kafka_cluster::KafkaCluster): in plaintext, or
//! with TLS and a login. Clients of the brokers always use plaintext.

use std::fs;
use std::path::Path;
use std::time::Duration;

use klog::client::{ClientConfig, Role};
use klog::net::{ConnectionSettings, RequestConnection};
use klog::wire::Request;

use crate::certificates::make_with_java_stores;
use crate::issuer::{accept_tokens, issuer};

/// The name of a property that stands for the security of all links.
const LINKS: &str = "LINKS";
/// A property: all nodes have certificates, by which they know each other.
pub const WITH_CERTIFICATES: (&str, &str) = (LINKS, "SSL");
/// A property: all nodes log in with PLAIN inside TLS.
pub const WITH_LOGINS: (&str, &str) = (LINKS, "SASL_SSL");
/// A property: all nodes log in with tokens of the test issuer, inside TLS.
pub const WITH_TOKENS: (&str, &str) = (LINKS, "TOKENS");

const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const DEADLINE: Duration = Duration::from_secs(120);

/// Replaces the property for the links by what a node needs. Returns how a client connects to the
/// controllers, if they do not speak plaintext.
pub fn secure(properties: &mut Vec<(String, String)>, folder: &Path) -> Option<ConnectionSettings> {
    let at = properties.iter().position(|(key, _)| key == LINKS)?;
    let (_, protocol) = properties.remove(at);
    make_with_java_stores(folder);
    let has_tokens = protocol == WITH_TOKENS.1;
    let protocol = if has_tokens { WITH_LOGINS.1.to_owned() } else { protocol };
    // The test itself always logs in with PLAIN.
    let (mechanism, enabled) =
        if has_tokens { ("OAUTHBEARER", "PLAIN,OAUTHBEARER") } else { ("PLAIN", "PLAIN") };
    if has_tokens {
        let authority = folder.join("issuer.pem");
        fs::write(&authority, &issuer().authority).expect("can be written");
        let lines = ["listener.name.brokers", "listener.name.controller"]
            .map(|listener| accept_tokens(listener, &authority))
            .concat();
        for (key, value) in lines.lines().filter_map(|line| line.split_once('=')) {
            if !properties.iter().any(|(known, _)| known == key) {
                properties.push((key.to_owned(), value.to_owned()));
            }
        }
    }
    let folder = folder.display();
    let account = "username=\"node\" password=\"secret\"";
    let login = format!("{PLAIN} {account} user_node=\"secret\";");
    let settings = [
        (
            "listener.security.protocol.map",
            format!("BROKERS:{protocol},CONTROLLER:{protocol},PLAINTEXT:PLAINTEXT"),
        ),
        ("ssl.keystore.location", format!("{folder}/server.p12")),
        ("ssl.keystore.type", "PKCS12".into()),
        ("ssl.keystore.password", "store-password".into()),
        ("ssl.truststore.location", format!("{folder}/ca.jks")),
        ("ssl.truststore.password", "store-password".into()),
        ("ssl.client.auth", "required".into()),
        ("sasl.enabled.mechanisms", enabled.into()),
        ("sasl.mechanism.inter.broker.protocol", mechanism.into()),
        ("sasl.mechanism.controller.protocol", mechanism.into()),
        ("listener.name.brokers.plain.sasl.jaas.config", login.clone()),
        ("listener.name.controller.plain.sasl.jaas.config", login),
    ];
    properties.extend(settings.map(|(key, value)| (key.to_owned(), value)));

    let mut client = vec![
        ("security.protocol", protocol.clone()),
        ("ssl.ca.location", format!("{folder}/ca.pem")),
        ("ssl.keystore.location", format!("{folder}/client.p12")),
        ("ssl.keystore.password", "store-password".into()),
    ];
    if protocol == WITH_LOGINS.1 {
        client.push(("sasl.mechanism", "PLAIN".into()));
        client.push(("sasl.jaas.config", format!("{PLAIN} {account};")));
    }
    let client: Vec<(String, String)> =
        client.into_iter().map(|(key, value)| (key.to_owned(), value)).collect();
    let client = ClientConfig::from_properties(Role::Admin, &client).expect("valid properties");
    Some(ConnectionSettings { security: client.security, ..ConnectionSettings::default() })
}

/// Sends one request through a connection of its own.
pub fn ask<R: Request>(address: &str, settings: &ConnectionSettings, request: &R) -> R::Response {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.expect("a runtime").block_on(async {
        let open = RequestConnection::open(address, settings);
        let connection = open.await.unwrap_or_else(|error| panic!("{address}: {error:?}"));
        connection.call(request, DEADLINE).await.expect("an answer")
    })
}
