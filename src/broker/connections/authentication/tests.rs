use std::collections::BTreeMap;

use super::*;
use klog_auth::{
    DelegationOwner, SaslClient, SaslCredentials, ScramCredential, TokenOwner,
    scram_salted_password, token_credential,
};
use klog_base::Secret;
use klog_wire::metadata::MetadataRequest;
use klog_wire::{Encoder, Piece, decode_response_header, encode_request_header};

/// The HMAC of alice's delegation token.
const HMAC: &[u8] = b"hmac";
/// How long the token is valid.
const TOKEN_LEFT: Duration = Duration::from_secs(2);

/// The user alice with one password for every mechanism, and a delegation token.
struct Alice;

impl Accounts for Alice {
    fn password(&self, user: &str) -> Option<Secret> {
        (user == "alice").then(|| Secret::new("wonder"))
    }

    fn scram(&self, mechanism: SaslMechanism, user: &str, token: bool) -> Option<ScramCredential> {
        if token {
            return token_credential(mechanism, HMAC).filter(|_| user == "token");
        }
        let salted = scram_salted_password(mechanism, &Secret::new("wonder"), b"salt", 4096)?;
        let keys = ScramCredential::from_salted(mechanism, &salted, "salt".into(), 4096);
        keys.filter(|_| user == "alice")
    }

    fn token_owner(&self, id: &str) -> Option<DelegationOwner> {
        let owner = DelegationOwner { principal: Principal::user("alice"), left: TOKEN_LEFT };
        Some(owner).filter(|_| id == "token")
    }

    fn check_token(&self, token: &str) -> Result<TokenOwner, TokenFault> {
        match token {
            "old" => Err(TokenFault::Expired),
            "new" => Err(TokenFault::KeysOutdated),
            _ => Ok(TokenOwner { user: "alice".into(), lifetime: TOKEN }),
        }
    }

    fn decoy_seed(&self) -> Vec<u8> {
        b"seed".to_vec()
    }

    fn decoy_iterations(&self, _: SaslMechanism) -> i32 {
        4096
    }
}

/// How long tokens are valid.
const TOKEN: Duration = Duration::from_secs(60);
/// The session's limit for PLAIN.
const SESSION_MS: i64 = 5000;

fn session() -> Session {
    let sasl = Some(Arc::new(SaslSettings {
        mechanisms: vec![
            SaslMechanism::Plain,
            SaslMechanism::ScramSha512,
            SaslMechanism::OAuthBearer,
        ],
        plain_users: BTreeMap::new(),
        issuer: None,
        kerberos: None,
        session_ms: vec![("PLAIN", SESSION_MS)],
        max_receive_bytes: 1000,
        failure_delay: Duration::ZERO,
    }));
    // Its certificate does not count.
    Session::new(sasl, Principal::user("CN=client"))
}

fn request<R: Request>(request: &R, version: i16) -> Bytes {
    let mut out = Encoder::with_capacity(64);
    encode_request_header(R::API, version, 7, None, &mut out).unwrap();
    request.encode(version, &mut out).unwrap();
    let mut bytes = BytesMut::new();
    for piece in out.finish() {
        let Piece::Bytes(piece) = piece else { panic!("no records here") };
        bytes.extend_from_slice(&piece);
    }
    bytes.freeze()
}

fn response<R: Request>(chunks: Vec<Chunk>, version: i16) -> R::Response {
    let [Chunk::Bytes(bytes)] = &chunks[..] else { panic!("one chunk: {chunks:?}") };
    let (id, body) = decode_response_header(R::API, version, bytes.slice(4..)).unwrap();
    assert_eq!(id, 7);
    R::decode_response(version, body).unwrap()
}

/// A connection of a test, at a chosen time.
struct Peer {
    session: Session,
    now: Instant,
}

impl Peer {
    fn new() -> Peer {
        Peer { session: session(), now: Instant::now() }
    }

    fn send(&mut self, bytes: &Bytes) -> Result<Admitted, LoginError> {
        self.session.admit(bytes, &Alice, self.now, || [2; 18])
    }

    fn shake_hands(&mut self, mechanism: &str, version: i16) -> Result<Admitted, LoginError> {
        let handshake = SaslHandshakeRequest { mechanism: mechanism.into(), ..Default::default() };
        self.send(&request(&handshake, version))
    }

    /// Logs in with SaslAuthenticate; the last answer.
    fn login(
        &mut self,
        mechanism: SaslMechanism,
        user: &str,
        password: &str,
    ) -> SaslAuthenticateResponse {
        self.login_with(&SaslCredentials::new(mechanism, user, password))
    }

    fn login_with(&mut self, credentials: &SaslCredentials) -> SaslAuthenticateResponse {
        let answered = self.shake_hands(credentials.mechanism.name(), 1).unwrap();
        assert!(matches!(answered, Admitted::Answered(_)), "{answered:?}");
        let (mut client, mut token) = SaslClient::start(credentials, [1; 18]);
        loop {
            let auth_bytes = SecretBytes(token.into());
            let step = SaslAuthenticateRequest { auth_bytes, ..Default::default() };
            let answer = match self.send(&request(&step, 2)).unwrap() {
                Admitted::Answered(chunks) => response::<SaslAuthenticateRequest>(chunks, 2),
                Admitted::Failed { answer, .. } => {
                    return response::<SaslAuthenticateRequest>(answer, 2);
                }
                Admitted::Request(_) => panic!("a login is no request"),
            };
            match client.respond(&answer.auth_bytes.0).unwrap() {
                Some(next) => token = next,
                None => return answer,
            }
        }
    }

    /// The principal of a request.
    fn principal(&mut self) -> Result<String, LoginError> {
        match self.send(&request(&MetadataRequest::default(), 12))? {
            Admitted::Request(principal) => Ok(principal.to_string()),
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn requests_pass_only_after_the_login() {
    for mechanism in [SaslMechanism::Plain, SaslMechanism::ScramSha512] {
        let mut peer = Peer::new();
        assert_eq!(peer.session.max_bytes(), Some(1000));
        let versions = request(&ApiVersionsRequest::default(), 0);
        assert!(matches!(peer.send(&versions), Ok(Admitted::Request(_))));
        assert!(matches!(peer.principal(), Err(LoginError::NotLoggedIn { key: 3 })));
        assert_eq!(peer.login(mechanism, "alice", "wonder").error_code, 0);
        assert_eq!(peer.principal().unwrap(), "User:alice");
        assert_eq!(peer.session.max_bytes(), None);
    }
    let mut open = Session::new(None, Principal::user("CN=client"));
    let metadata = request(&MetadataRequest::default(), 12);
    let admitted = open.admit(&metadata, &Alice, Instant::now(), || [0; 18]).unwrap();
    assert!(matches!(admitted, Admitted::Request(who) if &*who.name == "CN=client"));
}

#[test]
fn request_in_the_middle_of_a_login_ends_the_connection() {
    let mut peer = Peer::new();
    peer.shake_hands("PLAIN", 1).unwrap();
    assert!(matches!(peer.principal(), Err(LoginError::Interrupted { key: 3 })));
    assert!(matches!(peer.shake_hands("PLAIN", 1), Err(LoginError::Interrupted { key: 17 })));
}

#[test]
fn bare_tokens_follow_the_old_handshake() {
    let mut peer = Peer::new();
    peer.shake_hands("PLAIN", 0).unwrap();
    match peer.send(&Bytes::from_static(b"\0alice\0wonder")).unwrap() {
        Admitted::Answered(chunks) => {
            assert!(
                matches!(&chunks[..], [Chunk::Bytes(bytes)] if **bytes == [0; 4]),
                "{chunks:?}"
            );
        }
        other => panic!("{other:?}"),
    }
    assert_eq!(peer.principal().unwrap(), "User:alice");

    let mut peer = Peer::new();
    peer.shake_hands("PLAIN", 0).unwrap();
    match peer.send(&Bytes::from_static(b"\0alice\0wrong")).unwrap() {
        Admitted::Failed { answer, .. } => assert!(answer.is_empty()),
        other => panic!("{other:?}"),
    }
}

#[test]
fn wrong_password_and_unknown_user_get_the_same_answer() {
    for mechanism in [SaslMechanism::Plain, SaslMechanism::ScramSha512] {
        let wrong = Peer::new().login(mechanism, "alice", "hunter2");
        assert_eq!(wrong.error_code, 58);
        assert_eq!(wrong, Peer::new().login(mechanism, "bob", "wonder"));
    }
}

#[test]
fn unknown_mechanism_gets_the_enabled_ones() {
    for name in ["SCRAM-SHA-256", "GSSAPI", "plain", ""] {
        let Admitted::Failed { answer, .. } = Peer::new().shake_hands(name, 1).unwrap() else {
            panic!("{name} was accepted")
        };
        let response = response::<SaslHandshakeRequest>(answer, 1);
        assert_eq!(response.error_code, 33);
        assert_eq!(response.mechanisms, ["PLAIN", "SCRAM-SHA-512", "OAUTHBEARER"]);
    }
}

#[test]
fn limited_session_ends_unless_the_same_client_renews_it() {
    let mut peer = Peer::new();
    assert_eq!(peer.login(SaslMechanism::Plain, "alice", "wonder").session_lifetime_ms, SESSION_MS);
    let step = Duration::from_millis(SESSION_MS as u64 - 1);
    for _ in 0..3 {
        peer.now += step;
        assert_eq!(peer.principal().unwrap(), "User:alice");
        assert_eq!(peer.login(SaslMechanism::Plain, "alice", "wonder").error_code, 0);
    }
    assert!(matches!(peer.shake_hands("SCRAM-SHA-512", 1), Ok(Admitted::Failed { .. })));
    peer.now += step + Duration::from_millis(1);
    assert!(matches!(peer.principal(), Err(LoginError::Expired)));
}

#[test]
fn session_ends_with_the_token_or_its_own_limit() {
    for (limit, lifetime) in [(None, 60_000), (Some(5000), 5000), (Some(90_000), 60_000)] {
        let mut peer = Peer::new();
        let mut sasl = peer.session.sasl.take().unwrap();
        let limits = limit.map(|ms| ("OAUTHBEARER", ms));
        Arc::get_mut(&mut sasl).unwrap().session_ms.extend(limits);
        peer.session.sasl = Some(sasl);
        let answer = peer.login(SaslMechanism::OAuthBearer, "", "token");
        assert_eq!((answer.error_code, answer.session_lifetime_ms), (0, lifetime));
        assert_eq!(peer.principal().unwrap(), "User:alice");
        peer.now += Duration::from_millis(lifetime as u64);
        assert!(matches!(peer.principal(), Err(LoginError::Expired)));
    }
}

#[test]
fn refused_token_is_explained_at_the_second_step() {
    let answer = Peer::new().login(SaslMechanism::OAuthBearer, "", "old");
    assert_eq!(answer.error_code, 58);
    let message = answer.error_message.unwrap();
    assert_eq!(message, "authentication failed: the token has expired");
}

#[test]
fn login_waits_for_the_keys_of_a_new_token() {
    let mut peer = Peer::new();
    peer.shake_hands("OAUTHBEARER", 1).unwrap();
    let step = |token: &str| {
        let credentials = SaslCredentials::new(SaslMechanism::OAuthBearer, "", token);
        let auth_bytes = SecretBytes(SaslClient::start(&credentials, [1; 18]).1.into());
        request(&SaslAuthenticateRequest { auth_bytes, ..Default::default() }, 2)
    };
    assert!(matches!(peer.send(&step("new")), Err(LoginError::Pending)));
    assert!(matches!(peer.send(&step("token")), Ok(Admitted::Answered(_))));
    assert_eq!(peer.principal().unwrap(), "User:alice");
}

#[test]
fn unlimited_session_cannot_be_renewed() {
    let mut peer = Peer::new();
    peer.login(SaslMechanism::ScramSha512, "alice", "wonder");
    // The handler of SaslHandshake answers with error 34.
    assert!(matches!(peer.shake_hands("SCRAM-SHA-512", 1), Ok(Admitted::Request(_))));
}

#[test]
fn client_with_a_token_is_its_owner_until_the_token_expires() {
    let password = base64::Engine::encode(&base64::engine::general_purpose::STANDARD, HMAC);
    let mut token = SaslCredentials::new(SaslMechanism::ScramSha512, "token", password);
    let mut peer = Peer::new();
    assert_eq!(peer.session.proof(), Proof::None);
    // Not as a user of this name.
    assert_eq!(Peer::new().login_with(&token).error_code, 58);
    token.is_token = true;
    let answer = peer.login_with(&token);
    assert_eq!((answer.error_code, answer.session_lifetime_ms), (0, 2000));
    assert_eq!(
        (peer.principal().unwrap().as_str(), peer.session.proof()),
        ("User:alice", Proof::Token)
    );
    peer.now += TOKEN_LEFT;
    assert!(matches!(peer.principal(), Err(LoginError::Expired)));

    let mut user = Peer::new();
    user.login(SaslMechanism::Plain, "alice", "wonder");
    assert_eq!(user.session.proof(), Proof::Own);
    assert_eq!(Session::new(None, Principal::user("CN=client")).proof(), Proof::Own);
    assert_eq!(Session::new(None, Principal::ANONYMOUS).proof(), Proof::None);
}
