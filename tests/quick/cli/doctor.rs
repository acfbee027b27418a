//! `klog doctor` with single nodes. `tests/ci/operators/toolkit.rs` has clusters and Apache Kafka.

use std::io::Write as _;
use std::net::TcpListener;
use std::sync::Arc;

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, date_time_ymd,
};

use harness::broker::Broker;
use harness::nodes::Nodes;
use harness::server::{Server, fresh, refusing};
use harness::toolkit::secured::SecuredNode;
use harness::toolkit::{User, field};
use harness::wait::until;

#[test]
fn faults_of_a_secured_node_are_found() {
    let node = SecuredNode::start(|settings| Broker::klog(None, settings));
    node.doctor_explains_failed_connections();
    node.doctor_finds_planted_faults();
    node.missing_rights_are_notes();
}

#[test]
fn dead_bootstrap_server_is_an_error_if_it_is_the_only_one() {
    let ((server, _data), (dead, _socket)) = (fresh(), refusing());
    let parts = ["error    127.0.0.1:", "does not answer", "  cause  ", "  try    klog doctor -b"];
    User::at(&dead).run("doctor").has(1, &parts);
    let findings = User::at(&format!("{dead},{}", server.address)).until_found(&["unreachable"]);
    assert_eq!(field(&findings, "unreachable", "severity"), "warning");
    User::at(&server.address).until_found(&[]);
}

#[test]
fn unreachable_advertised_address_is_named() {
    let (data, (dead, _socket)) = (tempfile::tempdir().expect("a folder"), refusing());
    let advertised = format!("advertised.listeners=PLAINTEXT://{dead}");
    let server = Server::start_with(data.path(), &["--set", &advertised]);
    let findings = User::at(&server.address).until_found(&["unreachable", "not-checked"]);
    assert!(field(&findings, "unreachable", "problem").starts_with(&format!("{dead}, which node")));
    assert!(field(&findings, "unreachable", "cause").contains("advertised.listeners"));
}

#[test]
fn servers_of_two_clusters_are_an_error() {
    let ((one, _one), (other, _other)) = (fresh(), fresh());
    let both = User::at(&format!("{},{}", one.address, other.address));
    let findings = both.until_found(&["cluster-id"]);
    assert!(field(&findings, "cluster-id", "cause").contains(&other.address));
    User::paste(&findings);
}

#[test]
fn ports_with_other_protocols_are_recognised() {
    let (server, _data) = fresh();
    let findings = User::at(&server.address).with("-X security.protocol=SSL").findings();
    assert!(field(&findings, "wrong-protocol", "command").ends_with("protocol=PLAINTEXT"));

    let web = TcpListener::bind("127.0.0.1:0").expect("a port");
    let user = User::at(&web.local_addr().expect("it is bound").to_string());
    std::thread::spawn(move || {
        for mut stream in web.incoming().flatten() {
            stream.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n").ok();
            std::io::copy(&mut stream, &mut std::io::sink()).ok();
        }
    });
    assert!(field(&user.findings(), "wrong-protocol", "cause").contains("HTTP"));
}

#[test]
fn faults_of_certificates_and_chains_are_found() {
    let params = |name: &str, host: &str| {
        let mut params = CertificateParams::new([host.to_owned()]).expect("a name");
        params.distinguished_name.push(DnType::CommonName, name);
        params
    };
    let authority = |name| {
        let mut params = params(name, "ca");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params
    };
    let key = || KeyPair::generate().expect("a key");
    let root = CertifiedIssuer::self_signed(authority("Root"), key()).expect("a CA");
    let middle = CertifiedIssuer::signed_by(authority("Middle"), key(), &root).expect("a CA");
    let epoch = date_time_ymd(1970, 1, 1);
    let now = epoch + std::time::UNIX_EPOCH.elapsed().expect("it is later");
    let in_days = |days: u64| now + std::time::Duration::from_secs(days * 86_400 + 3600);

    let whole = middle.pem();
    for (host, until, chain, wanted) in [
        ("127.0.0.1", in_days(90), whole.as_str(), None),
        ("127.0.0.1", in_days(5), &whole, Some(("certificate-expiry", "expires in 5 days"))),
        ("other.example", in_days(90), &whole, Some(("certificate", "is for other.example"))),
        ("127.0.0.1", in_days(90), "", Some(("certificate", "issued by CN=Middle. If that is"))),
    ] {
        let (mut own, own_key) = (params("node", host), key());
        own.not_after = until;
        let own = own.signed_by(&own_key, &middle).expect("a certificate");
        let node = TlsNode::start(&(own.pem() + chain), &own_key, &root.pem());
        let findings = node.user.findings();
        match wanted {
            None => assert_eq!(findings, [] as [serde_json::Value; 0]),
            Some((check, part)) => {
                let text = [field(&findings, check, "problem"), field(&findings, check, "cause")];
                assert!(text.concat().contains(part), "{part}: {findings:?}");
            }
        }
    }
}

/// klog refuses an expired certificate and sorts its chain, so a bare listener presents both faults.
#[test]
fn expired_certificate_and_disordered_chain_are_found() {
    let (key, files) =
        (KeyPair::generate().expect("a key"), tempfile::tempdir().expect("a folder"));
    let mut authority = CertificateParams::default();
    authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    authority.distinguished_name.push(DnType::CommonName, "Root");
    let root = CertifiedIssuer::self_signed(authority, KeyPair::generate().expect("a key"));
    let (root, trusted) = (root.expect("a CA"), files.path().join("ca.pem"));
    std::fs::write(&trusted, root.pem()).expect("it can be written");
    let mut own = CertificateParams::new(["127.0.0.1".to_owned()]).expect("a name");
    own.not_after = date_time_ymd(2001, 1, 1);
    let own = own.signed_by(&key, &root).expect("a certificate").der().clone();
    let chain = vec![own.clone(), own, root.der().clone()];
    #[allow(deprecated)] // for its lack of post-quantum key exchanges
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = rustls::ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .and_then(|config| config.with_no_client_auth().with_single_cert(chain, key.into()));
    let config = Arc::new(config.expect("the key fits"));

    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let user = User::at(&listener.local_addr().expect("it is bound").to_string());
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let mut tls = rustls::ServerConnection::new(config.clone()).expect("a session");
            tls.complete_io(&mut stream).ok();
        }
    });
    let tls = format!("-X security.protocol=SSL -X ssl.ca.location={}", trusted.display());
    user.with(&tls)
        .run("doctor")
        .has(1, &["has an invalid certificate", "2001", "is out of order"]);
}

/// A node with a certificate, and a user who trusts a CA.
struct TlsNode {
    user: User,
    _node: (Broker, tempfile::TempDir),
}

impl TlsNode {
    fn start(chain: &str, key: &KeyPair, trusted: &str) -> TlsNode {
        let files = tempfile::tempdir().expect("a folder");
        let save = |name: &str, text: &str| {
            std::fs::write(files.path().join(name), text).expect("it can be written");
            files.path().join(name).display().to_string()
        };
        let settings = [
            ("listener.security.protocol.map", "PLAINTEXT:SSL"),
            ("ssl.keystore.location", &save("node.pem", &(key.serialize_pem() + chain))),
        ];
        let broker = Broker::klog(None, &settings);
        let options =
            format!("-X security.protocol=SSL -X ssl.ca.location={}", save("ca", trusted));
        TlsNode { user: User::at(broker.address()).with(&options), _node: (broker, files) }
    }
}

#[test]
fn acls_of_misspelt_users_and_patterns_are_found() {
    let settings = [
        ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
        ("super.users", "User:ANONYMOUS"),
        ("sasl.enabled.mechanisms", "SCRAM-SHA-256,SCRAM-SHA-512"),
    ];
    let broker = Broker::klog(None, &settings);
    let user = User::at(broker.address());
    user.feed("users create alice", "a long password").ok();
    for (principal, resource) in
        [("alice", "t*"), ("*", "t"), ("Alice", "t"), ("ali*", "t"), ("bob", "t"), ("alice", "*.t")]
    {
        user.run(&format!("acls create --allow User:{principal} --do read --on topic:{resource}"))
            .ok();
    }
    let findings = user.until_found(&["unmatched-acl"]);
    assert_eq!(findings.len(), 4, "{findings:?}");
    let causes = ["is called alice", "whole name", "bob has no password", "no topic has a *"];
    user.run("doctor --format plain").has(0, &causes);
    user.run("doctor").has(0, &["and 1 more of unmatched-acl"]);
}

#[test]
fn lost_majority_and_its_partitions_are_found() {
    let mut nodes = Nodes::of_peers();
    nodes.klog("topics create alone -p 4 -r 1").text();
    let user = User::at(nodes.at(1)).with("--timeout 2s");
    for (lost, check) in [(3, "offline-partitions"), (2, "no-controller")] {
        nodes.kill(lost);
        until(check, || user.findings().iter().any(|it| it["check"] == check).then_some(()));
    }
}
