//! `/metrics` over HTTPS and with a token.

use std::fs;
use std::io::Write;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use klog::base::Secret;
use klog::config::{BrokerConfig, Listener, MetricsSecurity, SecurityProtocol};
use rustls::pki_types::CertificateDer;
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};

use crate::metrics::http::{self, Response};
use crate::metrics::node::Node;

const TOKEN: &str = "2b7e151628aed2a6abf7158809cf4f3c";

/// A CA and a certificate for localhost in one file with its key.
fn certificate(folder: &Path) -> (PathBuf, CertificateDer<'static>) {
    let key = || rcgen::KeyPair::generate().expect("a key");
    let mut ca = rcgen::CertificateParams::default();
    ca.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    let (ca_key, own_key) = (key(), key());
    let issuer = ca.self_signed(&ca_key).expect("a certificate").der().clone();
    let own = rcgen::CertificateParams::new(["localhost".to_owned()]).expect("a name");
    let own = own.signed_by(&own_key, &rcgen::Issuer::new(ca, ca_key)).expect("a certificate");
    let path = folder.join("server.pem");
    fs::write(&path, format!("{}{}", own.pem(), own_key.serialize_pem())).expect("can be written");
    (path, issuer)
}

/// Sends a request through TLS, as a client that trusts only `ca`.
#[allow(deprecated)]
fn exchange(address: SocketAddr, ca: &CertificateDer<'static>, request: &str) -> Option<Response> {
    let mut roots = RootCertStore::empty();
    roots.add(ca.clone()).expect("a CA");
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config =
        ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let config = config.expect("versions").with_root_certificates(roots).with_no_client_auth();
    let name = "localhost".try_into().expect("a name");
    let session = ClientConnection::new(Arc::new(config), name).expect("a session");
    let mut stream = StreamOwned::new(session, http::connect(address));
    stream.write_all(request.as_bytes()).ok()?;
    http::answer(stream)
}

fn request(path: &str, header: &str) -> String {
    format!("GET {path} HTTP/1.1\r\nHost: localhost\r\n{header}\r\n")
}

#[tokio::test(flavor = "multi_thread")]
async fn metrics_need_https_and_the_token_while_health_needs_neither() {
    let folder = tempfile::tempdir().expect("a folder");
    let (keystore, ca) = certificate(folder.path());
    let token_file = folder.path().join("token");
    fs::write(&token_file, format!("{TOKEN}\n")).expect("can be written");
    let node = Node::start_with(|config| {
        config.metrics_security = MetricsSecurity {
            keystore: Some(keystore),
            token_file: Some(token_file.clone()),
            ..MetricsSecurity::default()
        };
    })
    .await;
    let status = |path: &str, header: &str| {
        exchange(node.metrics, &ca, &request(path, header)).expect("an answer").status
    };
    let bearer = format!("Authorization: Bearer {TOKEN}\r\n");
    assert_eq!(status("/metrics", &bearer), 200);
    assert_eq!(status("/metrics", &bearer.replace("Bearer", "bearer")), 200);
    for wrong in [
        "",
        "Authorization: Bearer 2b7e\r\n",
        "Authorization: Bearer\r\n",
        "Authorization: Basic eA==\r\n",
    ] {
        assert_eq!(status("/metrics", wrong), 401, "{wrong}");
    }
    let refused = exchange(node.metrics, &ca, &request("/metrics", "")).expect("an answer");
    assert_eq!(refused.header("www-authenticate"), Some("Bearer"));
    assert!(refused.body.contains("send the header `Authorization: Bearer TOKEN`"), "{refused:?}");
    assert!(!refused.body.contains("klog_"), "{refused:?}");

    assert_eq!(status("/healthz", ""), 200);
    let plain = |path, header| http::exchange(node.metrics, request(path, header).as_bytes());
    assert_eq!(plain("/healthz", "").map(|answer| answer.status), Some(200));
    let refused = plain("/metrics", &bearer).expect("an answer");
    assert!(refused.status == 400 && refused.body.contains("https://"), "{refused:?}");

    // Prometheus reads its file for each scrape.
    fs::write(&token_file, "another").expect("can be written");
    assert_eq!(status("/metrics", &bearer), 401);
    assert_eq!(status("/metrics", "Authorization: Bearer another\r\n"), 200);
    // A check that only connects.
    drop(http::connect(node.metrics));
    let scrape =
        exchange(node.metrics, &ca, &request("/metrics", "Authorization: Bearer another\r\n"));
    let days = r#"klog_certificate_days_left{listener="metrics"}"#;
    assert!(scrape.expect("an answer").body.contains(days));
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn metrics_share_the_certificate_of_a_listener() {
    let folder = tempfile::tempdir().expect("a folder");
    let (keystore, ca) = certificate(folder.path());
    let lines = format!(
        "listeners=PLAINTEXT://127.0.0.1:0,TLS://127.0.0.1:0\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,TLS:SSL\n\
         listener.name.tls.ssl.keystore.location={}\nlistener.name.tls.ssl.client.auth=required\n\
         listener.name.tls.ssl.truststore.location=/etc/ssl/certs\nklog.metrics.listener=127.0.0.1:0\n\
         klog.metrics.ssl.listener=tls\nklog.metrics.token={TOKEN}\n",
        keystore.display()
    );
    let loaded =
        BrokerConfig::load(&klog::config::parse_properties(&lines)).expect("it is valid").config;
    let tls = loaded.listeners.iter().find(|listener: &&Listener| listener.name == "TLS");
    assert_eq!(tls.and_then(|tls| loaded.protocol_of(tls)), Some(SecurityProtocol::Ssl));
    assert_eq!(loaded.metrics_security.token, Some(Secret::new(TOKEN)));
    let node = Node::start_with(|config| {
        let log_dirs = config.log_dirs.clone();
        *config = BrokerConfig { log_dirs, ..loaded };
    })
    .await;
    // Clients of the page need no certificate, unlike those of the listener.
    let bearer = format!("Authorization: Bearer {TOKEN}\r\n");
    let page = exchange(node.metrics, &ca, &request("/metrics", &bearer)).expect("an answer");
    assert!(page.status == 200 && page.body.contains("klog_healthy 1"), "{page:?}");
    node.stop().await;
}
