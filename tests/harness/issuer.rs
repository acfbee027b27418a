//! An issuer of OAuth tokens on this machine, for all tests of a process: a token endpoint and a page with
//! its public key, both with TLS.
//!
//! The scope of a request chooses the token: `lifetime=SECONDS` and `audience=NAME`, separated by spaces.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::Command;
use std::sync::{Arc, LazyLock};
use std::thread;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, KeyPair};
use ring::rand::SystemRandom;
use ring::rsa::PublicKeyComponents;
use ring::signature::{RSA_PKCS1_SHA256, RsaKeyPair};
use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use serde_json::{Value, json};

use crate::ports::free_address;
use crate::process::run;

const DEADLINE: Duration = Duration::from_secs(120);
/// The claim `iss` of all tokens.
pub const NAME: &str = "https://issuer.test";
/// The audience of tokens, unless the scope names another one.
pub const AUDIENCE: &str = "klog";
/// The secret of every client at the token endpoint. No log and no error may contain it.
pub const SECRET: &str = "planted-client-secret";

static ADDRESS: LazyLock<String> = LazyLock::new(free_address);
static ISSUER: LazyLock<Issuer> = LazyLock::new(Issuer::start);

/// The URL of the public key.
pub fn keys_url() -> String {
    format!("https://{}/keys", *ADDRESS)
}

/// The URL of the token endpoint.
pub fn token_url() -> String {
    format!("https://{}/token", *ADDRESS)
}

/// The package of Kafka's classes for tokens.
pub const CLASSES: &str = "org.apache.kafka.common.security.oauthbearer";

/// The settings of a node, klog or Apache Kafka, with a listener that accepts the issuer's tokens. The node
/// logs in to others with its own ones.
pub fn accept_tokens(listener: &str, authority: &Path) -> String {
    let authority = authority.display();
    format!(
        "sasl.oauthbearer.jwks.endpoint.url={}\nsasl.oauthbearer.expected.issuer={NAME}\n\
         sasl.oauthbearer.expected.audience={AUDIENCE}\nsasl.oauthbearer.token.endpoint.url={}\n\
         {listener}.oauthbearer.sasl.server.callback.handler.class={CLASSES}.OAuthBearerValidatorCallbackHandler\n\
         {listener}.oauthbearer.sasl.login.callback.handler.class={CLASSES}.OAuthBearerLoginCallbackHandler\n\
         {listener}.oauthbearer.sasl.jaas.config={CLASSES}.OAuthBearerLoginModule required clientId=\"node\" \
         clientSecret=\"{SECRET}\" ssl.truststore.type=\"PEM\" ssl.truststore.location=\"{authority}\";\n",
        keys_url(),
        token_url()
    )
}

/// The issuer, which runs from the first call on.
pub fn issuer() -> &'static Issuer {
    &ISSUER
}

pub struct Issuer {
    key: RsaKeyPair,
    /// The CA of its certificate, in PEM.
    pub authority: String,
}

impl Issuer {
    fn start() -> Issuer {
        let mut openssl = Command::new("openssl");
        openssl.args(["genpkey", "-algorithm", "RSA", "-pkeyopt", "rsa_keygen_bits:2048"]);
        let key = PrivateKeyDer::from_pem_slice(&run(&mut openssl, b"", DEADLINE).output());
        let key = RsaKeyPair::from_pkcs8(key.expect("openssl writes PEM").secret_der());

        let params = |subject: &str, names: &[String]| {
            let mut params = CertificateParams::new(names).expect("valid names");
            params.distinguished_name.push(DnType::CommonName, subject);
            params
        };
        let mut authority = params("Issuer CA", &[]);
        authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let (authority_key, own_key) = (key_pair(), key_pair());
        let certificate = authority.self_signed(&authority_key).expect("it can be signed");
        let signer = rcgen::Issuer::new(authority, authority_key);
        let own = params("issuer", &["127.0.0.1".to_owned()]).signed_by(&own_key, &signer);
        let own = own.expect("it can be signed");
        #[allow(deprecated)]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let tls =
            ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
        let tls = tls.expect("ring has ciphers for all versions").with_no_client_auth();
        let private = PrivateKeyDer::try_from(own_key.serialize_der()).expect("it is PKCS8");
        let tls = tls.with_single_cert(vec![own.der().clone()], private).expect("they match");

        let socket = TcpListener::bind(&*ADDRESS).expect("the address is free");
        let tls = Arc::new(tls);
        thread::spawn(move || {
            for stream in socket.incoming().flatten() {
                let tls = tls.clone();
                // A client that does not like the certificate ends the connection.
                thread::spawn(move || serve(stream, tls).ok());
            }
        });
        Issuer { key: key.expect("ring reads it"), authority: certificate.pem() }
    }

    /// A token for a user, as the token endpoint returns it.
    pub fn token(&self, user: &str, scope: &str) -> String {
        let option = |name: &str| scope.split(' ').find_map(|it| it.strip_prefix(name));
        let lifetime = option("lifetime=").map_or(300, |it| it.parse().expect("a number"));
        let audience = option("audience=").unwrap_or(AUDIENCE);
        let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("a clock").as_secs();
        self.sign(&json!({
            "iss": NAME, "aud": audience, "sub": user, "iat": now, "exp": now + lifetime,
        }))
    }

    fn sign(&self, claims: &Value) -> String {
        let header = json!({"alg": "RS256", "typ": "JWT", "kid": "test"});
        let encode = |part: &Value| URL_SAFE_NO_PAD.encode(part.to_string());
        let text = format!("{}.{}", encode(&header), encode(claims));
        let mut signature = vec![0; self.key.public().modulus_len()];
        let signed =
            self.key.sign(&RSA_PKCS1_SHA256, &SystemRandom::new(), text.as_bytes(), &mut signature);
        signed.expect("a key can sign");
        format!("{text}.{}", URL_SAFE_NO_PAD.encode(signature))
    }

    fn keys(&self) -> Value {
        let PublicKeyComponents { n, e } = PublicKeyComponents::<Vec<u8>>::from(self.key.public());
        let (modulus, exponent) = (URL_SAFE_NO_PAD.encode(n), URL_SAFE_NO_PAD.encode(e));
        json!({"keys": [
            {"kty": "RSA", "kid": "test", "use": "sig", "alg": "RS256", "n": modulus, "e": exponent}
        ]})
    }

    /// Answers a request with a status and a page.
    fn answer(&self, head: &str, body: &str) -> (&'static str, Value) {
        if head.starts_with("GET /keys ") {
            return ("200 OK", self.keys());
        }
        let basic = head.lines().find_map(|line| {
            let (name, value) = line.split_once(": ")?;
            value.strip_prefix("Basic ").filter(|_| name.eq_ignore_ascii_case("authorization"))
        });
        let basic = basic.and_then(|text| STANDARD.decode(text).ok());
        let login = basic.and_then(|text| String::from_utf8(text).ok()).unwrap_or_default();
        match login.split_once(':') {
            Some((user, SECRET)) if head.starts_with("POST /token ") => {
                let scope = body.split('&').find_map(|field| field.strip_prefix("scope="));
                let scope = scope.unwrap_or_default().replace('+', " ").replace("%3D", "=");
                let scope = scope.replace("%20", " ");
                let token = self.token(user, &scope);
                ("200 OK", json!({"access_token": token, "token_type": "Bearer"}))
            }
            _ => ("401 Unauthorized", json!({"error": "invalid_client"})),
        }
    }
}

fn key_pair() -> KeyPair {
    KeyPair::generate().expect("a key can be made")
}

fn serve(socket: TcpStream, tls: Arc<ServerConfig>) -> std::io::Result<()> {
    socket.set_read_timeout(Some(DEADLINE))?;
    let session = ServerConnection::new(tls).map_err(std::io::Error::other)?;
    let mut stream = StreamOwned::new(session, socket);
    let mut request = String::new();
    loop {
        let mut window = [0; 4096];
        let count = stream.read(&mut window)?;
        request += &String::from_utf8_lossy(&window[..count]);
        let Some((head, body)) = request.split_once("\r\n\r\n") else { continue };
        let length = head.lines().find_map(|line| {
            let (name, value) = line.split_once(": ")?;
            name.eq_ignore_ascii_case("content-length").then(|| value.parse::<usize>().ok())?
        });
        if count > 0 && body.len() < length.unwrap_or_default() {
            continue;
        }
        let (status, page) = issuer().answer(head, body);
        let page = page.to_string();
        let head = "content-type: application/json\r\nconnection: close";
        let length = page.len();
        write!(stream, "HTTP/1.1 {status}\r\n{head}\r\ncontent-length: {length}\r\n\r\n{page}")?;
        stream.conn.send_close_notify();
        return stream.flush();
    }
}
