#[path = "listener_tests.rs"]
mod listener;

use std::io::{Error, ErrorKind};
use std::sync::Arc;

use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::WebPkiClientVerifier;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;

use crate::{SecurityError, Tls, TlsSettings, TlsSource};
use klog_base::Secret;
use klog_tls::explain;

/// A key with its certificate.
struct Pair {
    key: KeyPair,
    params: CertificateParams,
    certificate: CertificateDer<'static>,
}

impl Pair {
    fn source(&self) -> TlsSource {
        TlsSource::Pem(Secret::new(self.pem()))
    }

    fn pem(&self) -> String {
        use base64::Engine as _;
        let body = base64::engine::general_purpose::STANDARD.encode(&self.certificate);
        format!("-----BEGIN CERTIFICATE-----\n{body}\n-----END CERTIFICATE-----\n")
    }
}

fn params(common_name: &str, names: &[&str]) -> CertificateParams {
    let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
    let mut params = CertificateParams::new(names).unwrap();
    params.distinguished_name.push(DnType::CommonName, common_name);
    params
}

fn self_signed(params: CertificateParams) -> Pair {
    let key = KeyPair::generate().unwrap();
    let certificate = params.self_signed(&key).unwrap().der().clone();
    Pair { key, params, certificate }
}

fn marked_as_ca(mut params: CertificateParams) -> CertificateParams {
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params
}

fn ca(name: &str) -> Pair {
    self_signed(marked_as_ca(params(name, &[])))
}

fn signed(ca: &Pair, params: CertificateParams) -> Pair {
    let key = KeyPair::generate().unwrap();
    let issuer = Issuer::from_params(&ca.params, &ca.key);
    let certificate = params.signed_by(&key, &issuer).unwrap().der().clone();
    Pair { key, params, certificate }
}

fn trusting(sources: &[&Pair]) -> TlsSettings {
    with(TlsSettings::default(), |it| it.trusted.extend(sources.iter().map(|pair| pair.source())))
}

fn with(mut settings: TlsSettings, change: impl FnOnce(&mut TlsSettings)) -> TlsSettings {
    change(&mut settings);
    settings
}

/// Connects to `host` at a server with this certificate, which sends one byte. The server asks for
/// client certificates if it has a CA for them.
async fn connect(
    tls: &Tls,
    host: &str,
    server: &Pair,
    client_ca: Option<&Pair>,
) -> Result<(), SecurityError> {
    #[allow(deprecated)]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let builder = rustls::ServerConfig::builder_with_provider(provider.clone())
        .with_safe_default_protocol_versions()
        .unwrap();
    let builder = match client_ca {
        None => builder.with_no_client_auth(),
        Some(ca) => {
            let mut roots = rustls::RootCertStore::empty();
            roots.add(ca.certificate.clone()).unwrap();
            let verifier =
                WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider).build();
            builder.with_client_cert_verifier(verifier.unwrap())
        }
    };
    let key = PrivateKeyDer::try_from(server.key.serialize_der()).unwrap();
    let config = builder.with_single_cert(vec![server.certificate.clone()], key).unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    let (accepted, _) = listener.accept().await.unwrap();
    let serve = async {
        // A refused client is the client's error.
        if let Ok(mut stream) = TlsAcceptor::from(Arc::new(config)).accept(accepted).await {
            let _ = stream.write_all(b"x").await;
            let _ = stream.shutdown().await;
        }
    };
    let read = async {
        let mut stream = tls.connect(host, client).await?;
        stream.read_u8().await.map_err(|cause| explain(cause, false)).map(drop)
    };
    let (_, result): (_, std::io::Result<()>) = tokio::join!(serve, read);
    result.map_err(|cause| SecurityError::within(&cause).expect("a security error").clone())
}

async fn fault(tls: TlsSettings, host: &str, server: &Pair) -> String {
    connect(&Tls::new(tls), host, server, None).await.unwrap_err().to_string()
}

#[tokio::test]
async fn certificates_that_work_with_other_clients_are_accepted() {
    let ca = ca("Test CA");
    for (server, trusted) in [
        (signed(&ca, params("x", &["localhost"])), &ca),
        // As keytool makes them without `-ext san=`.
        (signed(&ca, params("LocalHost", &[])), &ca),
    ] {
        connect(&Tls::new(trusting(&[trusted])), "localhost", &server, None).await.unwrap();
    }
    // As `openssl req -x509` makes them.
    let own = self_signed(marked_as_ca(params("x", &["localhost", "127.0.0.1"])));
    for host in ["localhost", "127.0.0.1"] {
        connect(&Tls::new(trusting(&[&own])), host, &own, None).await.unwrap();
    }
}

#[tokio::test]
async fn refused_certificate_is_explained() {
    let (ca, other) = (ca("Test CA"), ca("Other CA"));
    let server = signed(&ca, params("broker", &["a.example", "10.0.0.1"]));
    assert_eq!(
        fault(trusting(&[&other]), "a.example", &server).await,
        "the broker's certificate was issued by CN=Test CA, which is not among the 1 trusted CAs"
    );
    assert_eq!(
        fault(trusting(&[&ca]), "localhost", &server).await,
        "the broker's certificate is for a.example, 10.0.0.1, not for localhost"
    );
    let mut old = params("x", &["localhost"]);
    old.not_after = rcgen::date_time_ymd(2020, 1, 1);
    let old = signed(&ca, old);
    assert_eq!(
        fault(trusting(&[&ca]), "localhost", &old).await,
        "the broker's certificate is only valid until 2020-01-01T00:00:00Z"
    );
    // The subject counts only without alternative names.
    let server = signed(&ca, params("localhost", &["a.example"]));
    assert!(fault(trusting(&[&ca]), "localhost", &server).await.contains("for a.example"));
}

#[tokio::test]
async fn trusted_broker_vouches_for_no_other() {
    let trusted = self_signed(params("x", &["localhost"]));
    let other = signed(&trusted, params("x", &["localhost"]));
    connect(&Tls::new(trusting(&[&trusted])), "localhost", &trusted, None).await.unwrap();
    assert!(fault(trusting(&[&trusted]), "localhost", &other).await.contains("issued by"));
}

#[tokio::test]
async fn checks_can_be_turned_off_one_by_one() {
    let (ca, other) = (ca("Test CA"), ca("Other CA"));
    let server = signed(&ca, params("x", &["a.example"]));
    let no_hostname = |trusted| with(trusting(&[trusted]), |it| it.verify_hostname = false);
    connect(&Tls::new(no_hostname(&ca)), "localhost", &server, None).await.unwrap();
    assert!(fault(no_hostname(&other), "localhost", &server).await.contains("issued by"));
    let nothing = with(TlsSettings::default(), |it| it.verify_certificate = false);
    connect(&Tls::new(nothing), "localhost", &server, None).await.unwrap();
}

#[tokio::test]
async fn client_sends_its_certificate_if_the_server_asks() {
    let ca = ca("Test CA");
    let server = signed(&ca, params("x", &["localhost"]));
    let client = signed(&ca, params("client", &[]));
    let anonymous = Tls::new(trusting(&[&ca]));
    let refused = connect(&anonymous, "localhost", &server, Some(&ca)).await.unwrap_err();
    assert!(matches!(refused, SecurityError::ClientCertificateWanted), "{refused}");

    // The order in the file does not matter.
    let pem = ca.pem() + &client.pem() + &client.key.serialize_pem();
    let identity = vec![TlsSource::Pem(Secret::new(pem))];
    let known = Tls::new(with(trusting(&[&ca]), |it| it.identity = identity));
    connect(&known, "localhost", &server, Some(&ca)).await.unwrap();

    let identity = vec![ca.source(), TlsSource::Pem(Secret::new(client.key.serialize_pem()))];
    let mixed = Tls::new(with(trusting(&[&ca]), |it| it.identity = identity)).load().unwrap_err();
    assert!(mixed.to_string().ends_with("belongs to none of the certificates"), "{mixed}");
}

#[tokio::test]
async fn other_protocols_are_recognised() {
    let answers: [(&[u8], bool); 2] = [(b"HTTP/1.1 400 Bad Request\r\n\r\n", true), (b"", false)];
    for (answer, is_named) in answers {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (mut accepted, _) = listener.accept().await.unwrap();
        accepted.write_all(answer).await.unwrap();
        accepted.shutdown().await.unwrap();
        let unverified = with(TlsSettings::default(), |it| it.verify_certificate = false);
        let error = Tls::new(unverified).connect("localhost", client).await.err().unwrap();
        match SecurityError::within(&error).unwrap() {
            SecurityError::NotTls => assert!(is_named),
            SecurityError::ClosedInHandshake => assert!(!is_named),
            other => panic!("{other}"),
        }
    }
    let reset = explain(Error::from(ErrorKind::ConnectionReset), false);
    assert!(SecurityError::within(&reset).is_none(), "after the handshake it means nothing");
}

#[tokio::test]
async fn renewed_files_are_read_without_a_restart() {
    let (first, second) = (ca("First CA"), ca("Second CA"));
    let server = signed(&second, params("x", &["localhost"]));
    let file = tempfile::NamedTempFile::new().unwrap();
    let write = |text: &str, age: u64| {
        std::fs::write(file.path(), text).unwrap();
        let modified = std::time::SystemTime::now() - std::time::Duration::from_secs(age);
        file.as_file().set_modified(modified).unwrap();
    };
    let trusted = vec![TlsSource::Path(file.path().to_owned())];
    let tls = Tls::new(with(TlsSettings::default(), |it| it.trusted = trusted));

    write(&first.pem(), 30);
    assert!(connect(&tls, "localhost", &server, None).await.is_err());
    write(&second.pem(), 20);
    connect(&tls, "localhost", &server, None).await.unwrap();
    write("half a file", 10);
    connect(&tls, "localhost", &server, None).await.expect("the last valid file counts");
}
