use std::fs;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use rustls::crypto::ring::kx_group::{SECP256R1, SECP384R1, X25519};
use rustls::crypto::{CryptoProvider, SupportedKxGroup};
use rustls::{HandshakeKind, NamedGroup};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use super::*;
use crate::stream::{ReadHalf, Stream, WriteHalf};
use crate::{Connection, ConnectionLimits, FileSending, FrameLimits, Listener, MemoryPool};
use klog_auth::{Principal, PrincipalRules};
use klog_base::Millis;
use klog_os::Chunk;
use klog_tls::{ClientAuth, HandshakeError, ListenerTls, ListenerTlsSettings};

const SECOND: Duration = Duration::from_secs(10);

fn now() -> Millis {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap();
    Millis(since.as_millis() as i64)
}

/// The key and certificate of a server as a file.
fn store(pair: &Pair) -> String {
    format!("{}{}", pair.key.serialize_pem(), pair.pem())
}

fn settings(identity: TlsSource, client_ca: Option<&Pair>) -> ListenerTlsSettings {
    ListenerTlsSettings {
        common: with(trusting(client_ca.as_slice()), |it| it.identity = vec![identity]),
        client_auth: if client_ca.is_some() { ClientAuth::Required } else { ClientAuth::None },
        principals: Some(PrincipalRules::parse("RULE:^CN=(.*?),O=x$/$1/,RULE:CN=.*/$0/U").unwrap()),
        allow_other_subject: false,
        allow_fewer_names: false,
    }
}

fn secret(pair: &Pair) -> TlsSource {
    TlsSource::Pem(Secret::new(store(pair)))
}

/// Accepts one connection.
async fn accept(
    tls: ListenerTlsSettings,
) -> (std::net::SocketAddr, impl Future<Output = Connection>) {
    let tls = Arc::new(ListenerTls::load(tls, now()).unwrap());
    let limits = ConnectionLimits::new(10, 10);
    let mut listeners =
        Listener::bind("PLAINTEXT", "127.0.0.1", 0, Some(&tls), 16, &limits).unwrap();
    let listener = listeners.remove(0);
    let address = listener.local_addr().unwrap();
    (address, async move { listener.accept().await })
}

async fn open(tls: &Tls, address: std::net::SocketAddr) -> std::io::Result<(ReadHalf, WriteHalf)> {
    let socket = TcpStream::connect(address).await?;
    Ok(crate::stream::split(Stream::Right(Box::new(tls.connect("localhost", socket).await?))))
}

fn limits(memory: &MemoryPool) -> FrameLimits<'_> {
    FrameLimits { max_bytes: 1 << 30, last_frame: 0, idle: None, timeout: SECOND, memory }
}

#[tokio::test]
async fn frames_and_responses_of_any_size_pass_in_both_directions() {
    let ca = ca("Test CA");
    let server = signed(&ca, params("server", &["localhost"]));
    let (address, accepted) = accept(settings(secret(&server), None)).await;
    let sizes = [0_usize, 1, 100, 16_384, 16_385, 70_000, 5_000_000];
    let client = tokio::spawn(async move {
        let (mut read, mut write) = open(&Tls::new(trusting(&[&ca])), address).await.unwrap();
        let sending = async {
            for size in sizes {
                write.write_u32(size as u32).await.unwrap();
                write.write_all(&vec![size as u8; size]).await.unwrap();
            }
            write.flush().await.unwrap();
        };
        let mut received = Vec::new();
        let total: usize = sizes.iter().sum();
        let mut limited = (&mut read).take(total as u64);
        tokio::join!(sending, async { limited.read_to_end(&mut received).await.unwrap() });
        drop(write);
        received.len()
    });
    let mut connection = accepted.await;
    assert_eq!(connection.secure(SECOND).await.unwrap(), Principal::ANONYMOUS);
    let memory = MemoryPool::new(None);
    let mut buffer = BytesMut::new();
    for size in sizes {
        let frame = connection.read_frame(&mut buffer, limits(&memory)).await.unwrap().unwrap();
        assert_eq!(frame.bytes, Bytes::from(vec![size as u8; size]));
        let mut chunks = vec![Chunk::Bytes(frame.bytes)];
        connection.send_at_once(&mut chunks).unwrap();
        connection.send(&mut chunks, FileSending::Sendfile, SECOND).await.unwrap();
    }
    assert_eq!(client.await.unwrap(), sizes.iter().sum::<usize>());
    assert!(connection.read_frame(&mut buffer, limits(&memory)).await.unwrap().is_none());
}

#[tokio::test]
async fn client_without_tls_gets_no_byte() {
    let server = self_signed(params("server", &["localhost"]));
    for (sent, part) in [
        (&b"\0\0\0\x20\0\x12\0\x04"[..], "Kafka's protocol without TLS"),
        (b"GET / HTTP/1.1\r\n\r\n", "HTTP"),
    ] {
        let (address, accepted) = accept(settings(secret(&server), None)).await;
        let mut client = TcpStream::connect(address).await.unwrap();
        client.write_all(sent).await.unwrap();
        let mut connection = accepted.await;
        let error = connection.secure(SECOND).await.unwrap_err().to_string();
        assert!(error.contains(part), "{error}");
        drop(connection);
        let mut answer = Vec::new();
        let _ = client.read_to_end(&mut answer).await;
        assert_eq!(answer, b"");
    }
}

/// Bytes that are encrypted but not sent yet leave an empty chunk behind, whose sending waits for them.
#[tokio::test]
async fn client_that_reads_late_gets_every_encrypted_byte() {
    const RESPONSE: usize = 60_000;
    let server = self_signed(params("server", &["localhost"]));
    let (address, accepted) = accept(settings(secret(&server), None)).await;
    let (sent, number) = tokio::sync::oneshot::channel::<usize>();
    let client = tokio::spawn(async move {
        let (mut read, _write) = open(&Tls::new(trusting(&[&server])), address).await.unwrap();
        let mut received = vec![0; number.await.unwrap() * RESPONSE];
        tokio::time::timeout(SECOND, read.read_exact(&mut received)).await.unwrap().unwrap();
    });
    let mut connection = accepted.await;
    connection.secure(SECOND).await.unwrap();
    let mut chunks = Vec::new();
    let mut responses = 0;
    while chunks.is_empty() {
        chunks.push(Chunk::Bytes(Bytes::from(vec![7; RESPONSE])));
        connection.send_at_once(&mut chunks).unwrap();
        responses += 1;
    }
    assert!(matches!(&chunks[..], [Chunk::Bytes(empty)] if empty.is_empty()));
    sent.send(responses).unwrap();
    connection.send(&mut chunks, FileSending::Sendfile, SECOND).await.unwrap();
    client.await.unwrap();
}

#[tokio::test]
async fn silent_client_is_closed_after_the_timeout() {
    let server = self_signed(params("server", &["localhost"]));
    let (address, accepted) = accept(settings(secret(&server), None)).await;
    let _client = TcpStream::connect(address).await.unwrap();
    let error = accepted.await.secure(Duration::from_millis(20)).await.unwrap_err();
    assert!(matches!(error, HandshakeError::Slow), "{error}");
}

#[tokio::test]
async fn certificate_of_a_client_names_its_principal() {
    let (ca, other) = (ca("Test CA"), super::ca("Other CA"));
    let server = signed(&ca, params("server", &["localhost"]));
    let subject = |name: &str, organization: &str| {
        let mut params = CertificateParams::new(vec![]).unwrap();
        params.distinguished_name = rcgen::DistinguishedName::new();
        params.distinguished_name.push(DnType::OrganizationName, organization);
        params.distinguished_name.push(DnType::CommonName, name);
        params
    };
    let alice = signed(&ca, subject("alice", "x"));
    let bob = signed(&ca, subject("bob", "y"));
    let stranger = signed(&other, subject("eve", "x"));
    for (client, expected) in [
        (Some(&alice), Ok("User:alice")),
        (Some(&bob), Ok("User:CN=BOB,O=Y")),
        (Some(&stranger), Err("issued by none of the CAs")),
        (None, Err("the client has no certificate")),
    ] {
        let (address, accepted) = accept(settings(secret(&server), Some(&ca))).await;
        let identity = client.map(secret).into_iter().collect();
        let tls = Tls::new(with(trusting(&[&ca]), |it| it.identity = identity));
        let client = tokio::spawn(async move {
            if let Ok((mut read, _write)) = open(&tls, address).await {
                let _ = read.read_u8().await;
            }
        });
        let found = accepted.await.secure(SECOND).await;
        match (found, expected) {
            (Ok(found), Ok(expected)) => assert_eq!(found.to_string(), expected),
            (Err(found), Err(part)) => assert!(found.to_string().contains(part), "{found}"),
            (found, expected) => panic!("{found:?} instead of {expected:?}"),
        }
        client.await.unwrap();
    }
}

#[test]
fn renewed_certificate_replaces_the_old_one_only_if_it_fits() {
    let folder = TempDir::new().unwrap();
    let file = folder.path().join("server.pem");
    // Another size each time, so that the change is noticed within the clock's resolution.
    let write = |text: &str, size: usize| fs::write(&file, text.to_owned() + &"\n".repeat(size));
    let make = |name: &str, names: &[&str]| self_signed(params(name, names));
    write(&store(&make("a", &["one", "two"])), 0).unwrap();
    let tls = ListenerTls::load(settings(TlsSource::Path(file.clone()), None), now()).unwrap();
    assert!(!tls.reload(now()).unwrap());
    let old = tls.certificate();
    for (text, part) in [
        ("nothing".to_owned(), "neither PEM"),
        (store(&make("b", &["one", "two"])), "ssl.allow.dn.changes"),
        (store(&make("a", &["one"])), "lacks the name two"),
    ] {
        write(&text, part.len()).unwrap();
        let error = tls.reload(now()).unwrap_err().to_string();
        assert!(error.contains(part), "{error}");
        assert!(!tls.reload(now()).unwrap(), "reported once");
        assert_eq!(tls.certificate(), old);
    }
    write(&store(&make("a", &["three", "two", "one"])), 50).unwrap();
    assert!(tls.reload(now()).unwrap());
    assert_eq!(tls.certificate().names, ["three", "two", "one"]);
}

#[test]
fn expired_certificate_and_unknown_cipher_suite_are_refused() {
    let server = self_signed(params("a", &["one"]));
    let after = Millis(i64::MAX / 2);
    let error = ListenerTls::load(settings(secret(&server), None), after).unwrap_err();
    assert!(error.to_string().contains("the certificate of CN=a expired at"), "{error}");
    let mut wanted = settings(secret(&server), None);
    wanted.common.cipher_suites =
        vec!["TLS_AES_256_GCM_SHA384".into(), "TLS_RSA_WITH_AES_256_CBC_SHA".into()];
    let error = ListenerTls::load(wanted, now()).unwrap_err().to_string();
    assert!(error.contains("klog has no TLS_RSA_WITH_AES_256_CBC_SHA"), "{error}");
}

/// Connects a client that offers these key exchanges, the first one with its key. Returns which one is
/// used, and whether the client had to send another key.
async fn key_exchange(offered: &[&'static dyn SupportedKxGroup]) -> (NamedGroup, HandshakeKind) {
    let ca = ca("Test CA");
    let server = signed(&ca, params("server", &["localhost"]));
    let (address, accepted) = accept(settings(secret(&server), None)).await;
    let mut roots = rustls::RootCertStore::empty();
    roots.add(ca.certificate.clone()).unwrap();
    #[allow(deprecated)]
    let provider =
        CryptoProvider { kx_groups: offered.to_vec(), ..rustls::crypto::ring::default_provider() };
    let config = rustls::ClientConfig::builder_with_provider(Arc::new(provider))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots)
        .with_no_client_auth();
    let client = async {
        let socket = TcpStream::connect(address).await.unwrap();
        let name = "localhost".try_into().unwrap();
        let stream = TlsConnector::from(Arc::new(config)).connect(name, socket).await.unwrap();
        let tls = stream.get_ref().1;
        (tls.negotiated_key_exchange_group().unwrap().name(), tls.handshake_kind().unwrap())
    };
    let accepted = async {
        let mut connection = accepted.await;
        connection.secure(SECOND).await.unwrap();
        connection
    };
    tokio::join!(client, accepted).0
}

#[tokio::test]
async fn fast_key_exchange_is_preferred() {
    let fast = key_exchange(&[X25519, SECP256R1, SECP384R1]).await;
    assert_eq!(fast, (NamedGroup::X25519, HandshakeKind::Full));
    let only_slow = key_exchange(&[SECP384R1]).await;
    assert_eq!(only_slow, (NamedGroup::secp384r1, HandshakeKind::Full));
}
