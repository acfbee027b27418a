//! The logins of connections: SaslHandshake (key 17, v0 to v1) and SaslAuthenticate (key 36, v0 to v2).
//! On a listener with SASL, every frame passes [`Session::admit`] before `dispatch` sees it. Until the
//! login, only ApiVersions does.
//!
//! - SaslHandshake v0 continues with bare tokens, v1 with SaslAuthenticate requests (KIP-152)
//! - SaslAuthenticate v1 says how long the session lasts (KIP-368)
//! - A Kerberos ticket without a handshake begins bare tokens too, as before KIP-43

mod accounts;
mod kerberos;
mod node_tokens;
mod settings;
#[cfg(test)]
mod tests;
mod token_issuer;
mod token_logins;

use std::sync::Arc;
use std::time::Duration;

use bytes::{BufMut, Bytes, BytesMut};

pub use self::accounts::BrokerAccounts;
pub(crate) use self::kerberos::kerberos_identity;
pub(crate) use self::node_tokens::node_tokens;
pub(crate) use self::settings::{Problem, SaslSettings, jaas_key, listener_login, mechanism};
pub use self::settings::{SaslListeners, sasl_listeners};
pub(crate) use self::token_logins::TokenLogins;

use super::reply::{Answer, frame};
use klog_auth::{
    Accounts, GSSAPI, LoginRefused, Principal, SaslMechanism, SaslServer, ServerToken, TokenFault,
};
use klog_base::{Cursor, ErrorCode};
use klog_kerberos::Acceptance;
use klog_os::{Chunk, Instant};
use klog_wire::api_versions::ApiVersionsRequest;
use klog_wire::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use klog_wire::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};
use klog_wire::{DecodeError, EncodeError, Request, RequestHeader, SecretBytes, decode_client_id};

/// A client has so long from its connection to the end of its login.
pub const LOGIN_TIME: Duration = Duration::from_secs(10);
/// The longest name of an unknown mechanism in the log.
const MAX_LOGGED_CHARS: usize = 40;

/// The reason why a connection ends without an answer.
#[derive(Debug, thiserror::Error)]
pub enum LoginError {
    #[error("the listener requires a login with SASL, but the client sent API {key} first")]
    NotLoggedIn { key: i16 },
    #[error("the client sent API {key} in the middle of a login")]
    Interrupted { key: i16 },
    #[error(
        "the session has ended, and the client did not renew it (connections.max.reauth.ms, or the end of its token)"
    )]
    Expired,
    #[error("the client did not log in within {} seconds", LOGIN_TIME.as_secs())]
    Late,
    /// The answer needs an issuer's keys, or the Kerberos library. Await [`Session::prepare`], then
    /// admit the same frame again.
    #[error("the keys for tokens are not known")]
    Pending,
    #[error("unsupported version {version} of API {key}; see ApiVersions")]
    Version { key: i16, version: i16 },
    #[error(transparent)]
    Malformed(#[from] DecodeError),
    #[error("bug: {0}")]
    Encode(#[from] EncodeError),
}

/// The decision about a frame.
#[derive(Debug)]
pub enum Admitted {
    /// A request of this client.
    Request(Principal),
    /// A step of a login, with its answer.
    Answered(Vec<Chunk>),
    /// The login failed. The connection ends after this answer, which may be empty.
    Failed { answer: Vec<Chunk>, code: ErrorCode, reason: String },
}

/// How a client has proved who it is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Proof {
    None,
    /// With its password or certificate.
    Own,
    /// With a delegation token.
    Token,
}

/// The state of a connection's login.
pub struct Session {
    /// `None` on a listener without SASL.
    sasl: Option<Arc<SaslSettings>>,
    state: State,
    /// The owner of the client's certificate, on a listener without SASL.
    certified: Principal,
    /// The client of the last login.
    login: Option<Login>,
}

enum State {
    /// Requests pass.
    Open,
    /// The client has to log in.
    Closed,
    Tokens(Box<Tokens>),
}

/// The exchange of tokens.
struct Tokens {
    mechanism: &'static str,
    server: Verifier,
    /// Whether tokens have no headers.
    are_bare: bool,
}

enum Verifier {
    Accounts(SaslServer),
    Kerberos(Acceptance),
}

/// A failed login.
struct Denial {
    /// For the client.
    message: String,
    /// Only for the log.
    detail: Option<String>,
}

impl Denial {
    fn new(message: impl ToString) -> Denial {
        Denial { message: message.to_string(), detail: None }
    }

    fn with_answer(self, answer: Vec<Chunk>) -> Admitted {
        let reason = match self.detail {
            Some(detail) => format!("{}: {detail}", self.message),
            None => self.message,
        };
        Admitted::Failed { answer, code: ErrorCode::SaslAuthenticationFailed, reason }
    }
}

impl Verifier {
    /// `None` until [`Session::prepare`] has run.
    fn respond(
        &mut self,
        token: &Bytes,
        accounts: &dyn Accounts,
    ) -> Option<Result<ServerToken, Denial>> {
        match self {
            Verifier::Accounts(server) => match server.respond(token, accounts) {
                Err(LoginRefused::Token(TokenFault::KeysOutdated)) => None,
                answer => Some(answer.map_err(Denial::new)),
            },
            Verifier::Kerberos(login) => {
                let answer = login.respond(token)?;
                Some(answer.map_err(|it| Denial { message: it.message, detail: it.detail }))
            }
        }
    }
}

struct Login {
    principal: Principal,
    proof: Proof,
    mechanism: &'static str,
    /// The end of the session, if it has one.
    end: Option<Instant>,
}

impl Session {
    /// `certified` is the owner of the client's certificate, or anonymous. Only a listener without SASL
    /// accepts that.
    pub fn new(sasl: Option<Arc<SaslSettings>>, certified: Principal) -> Session {
        let state = if sasl.is_some() { State::Closed } else { State::Open };
        Session { sasl, state, certified, login: None }
    }

    /// How the client of the last admitted request has proved who it is.
    pub fn proof(&self) -> Proof {
        match &self.login {
            Some(login) => login.proof,
            None if self.sasl.is_none() && self.certified != Principal::ANONYMOUS => Proof::Own,
            None => Proof::None,
        }
    }

    /// The longest frame that the client may send, if that is not the usual limit.
    pub fn max_bytes(&self) -> Option<usize> {
        match self.state {
            State::Open => None,
            State::Closed | State::Tokens(_) => Some(self.sasl.as_ref()?.max_receive_bytes),
        }
    }

    /// Whether the client still has to log in for the first time.
    pub(crate) fn awaits_login(&self) -> bool {
        self.sasl.is_some() && self.login.is_none()
    }

    /// Does the slow work after [`LoginError::Pending`], without blocking this thread.
    pub async fn prepare(&mut self, accounts: &BrokerAccounts) {
        let State::Tokens(tokens) = &mut self.state else { return };
        match &mut tokens.server {
            Verifier::Accounts(_) => accounts.refresh_keys().await,
            Verifier::Kerberos(login) => login.prepare().await,
        }
    }

    /// Decides on the connection's next frame. `nonce` makes 18 random bytes.
    ///
    /// # Errors
    /// The reason to close the connection; for `Pending` only if it persists.
    pub fn admit(
        &mut self,
        bytes: &Bytes,
        accounts: &dyn Accounts,
        now: Instant,
        nonce: impl FnOnce() -> [u8; 18],
    ) -> Result<Admitted, LoginError> {
        let Some(sasl) = self.sasl.clone() else {
            return Ok(Admitted::Request(self.certified.clone()));
        };
        if let (State::Closed, Some(acceptor)) = (&self.state, &sasl.kerberos)
            && Acceptance::is_ticket(bytes)
        {
            let server = Verifier::Kerberos(Acceptance::new(acceptor.clone()));
            self.state =
                State::Tokens(Box::new(Tokens { mechanism: GSSAPI, server, are_bare: true }));
        }
        if let State::Tokens(tokens) = &mut self.state
            && tokens.are_bare
        {
            let answer = tokens.server.respond(bytes, accounts).ok_or(LoginError::Pending)?;
            let mechanism = tokens.mechanism;
            return Ok(match self.step(answer, mechanism, &sasl, accounts, now) {
                // The last bare token of GSSAPI has no answer.
                Ok((token, _)) if token.is_empty() && mechanism == GSSAPI => {
                    Admitted::Answered(Vec::new())
                }
                Ok((token, _)) => Admitted::Answered(vec![Chunk::Bytes(with_length(&token))]),
                Err(denial) => denial.with_answer(Vec::new()),
            });
        }
        let key = bytes.first_chunk().map_or(-1, |key| i16::from_be_bytes(*key));
        let is_handshake = key == SaslHandshakeRequest::API.key;
        match &mut self.state {
            State::Open => {
                let Some(Login { principal, end, .. }) = &self.login else {
                    return Err(LoginError::NotLoggedIn { key });
                };
                match end {
                    Some(_) if is_handshake => self.shake_hands(bytes, &sasl, nonce()),
                    Some(end) if now >= *end => Err(LoginError::Expired),
                    _ => Ok(Admitted::Request(principal.clone())),
                }
            }
            State::Closed if is_handshake => self.shake_hands(bytes, &sasl, nonce()),
            State::Closed if key == ApiVersionsRequest::API.key => {
                Ok(Admitted::Request(Principal::ANONYMOUS))
            }
            State::Closed => Err(LoginError::NotLoggedIn { key }),
            State::Tokens(_) if key != SaslAuthenticateRequest::API.key => {
                Err(LoginError::Interrupted { key })
            }
            State::Tokens(tokens) => {
                let (header, request) = decode::<SaslAuthenticateRequest>(bytes)?;
                let answer = tokens.server.respond(&request.auth_bytes.0, accounts);
                let answer = answer.ok_or(LoginError::Pending)?;
                let mechanism = tokens.mechanism;
                let stepped = self.step(answer, mechanism, &sasl, accounts, now);
                let respond = |response: SaslAuthenticateResponse| {
                    encode::<SaslAuthenticateRequest>(response, &header)
                };
                match stepped {
                    Ok((token, lifetime)) => {
                        let answer = respond(SaslAuthenticateResponse {
                            error_message: None,
                            auth_bytes: SecretBytes(token.into()),
                            session_lifetime_ms: lifetime,
                            ..Default::default()
                        })?;
                        Ok(Admitted::Answered(answer))
                    }
                    Err(denial) => {
                        let code = ErrorCode::SaslAuthenticationFailed;
                        let answer = respond(SaslAuthenticateResponse {
                            error_code: code.to_wire(),
                            error_message: Some(denial.message.as_str().into()),
                            ..Default::default()
                        })?;
                        Ok(denial.with_answer(answer))
                    }
                }
            }
        }
    }

    /// Chooses the mechanism. A renewal keeps the mechanism of the session.
    fn shake_hands(
        &mut self,
        bytes: &Bytes,
        sasl: &SaslSettings,
        nonce: [u8; 18],
    ) -> Result<Admitted, LoginError> {
        let (header, request) = decode::<SaslHandshakeRequest>(bytes)?;
        let allowed = match &self.login {
            Some(login) => vec![login.mechanism],
            None => sasl.names(),
        };
        let names = || allowed.iter().map(|one| (*one).into()).collect();
        // Kafka compares the exact name, and so do its clients.
        let chosen = allowed.iter().find(|one| **one == &*request.mechanism).and_then(|name| {
            let server = match SaslMechanism::named(name) {
                Some(mechanism) => Verifier::Accounts(SaslServer::start(mechanism, nonce)),
                None => Verifier::Kerberos(Acceptance::new(sasl.kerberos.clone()?)),
            };
            Some((*name, server))
        });
        let Some((mechanism, server)) = chosen else {
            let code = ErrorCode::UnsupportedSaslMechanism;
            let response = SaslHandshakeResponse {
                error_code: code.to_wire(),
                mechanisms: names(),
                ..Default::default()
            };
            let answer = encode::<SaslHandshakeRequest>(response, &header)?;
            let wanted: String = request.mechanism.chars().take(MAX_LOGGED_CHARS).collect();
            let reason = format!("the listener does not enable {wanted:?}");
            return Ok(Admitted::Failed { answer, code, reason });
        };
        let response = SaslHandshakeResponse { mechanisms: names(), ..Default::default() };
        let are_bare = header.api_version == 0;
        self.state = State::Tokens(Box::new(Tokens { mechanism, server, are_bare }));
        Ok(Admitted::Answered(encode::<SaslHandshakeRequest>(response, &header)?))
    }

    /// Takes note of the answer to a token. Returns the server's token, and the session's lifetime in
    /// ms once the client has logged in.
    fn step(
        &mut self,
        answer: Result<ServerToken, Denial>,
        mechanism: &'static str,
        sasl: &SaslSettings,
        accounts: &dyn Accounts,
        now: Instant,
    ) -> Result<(Vec<u8>, i64), Denial> {
        let answer = answer?;
        let Some(login) = answer.login else { return Ok((answer.token, 0)) };
        let (principal, proof, left) = match login.is_token {
            false => (Principal::user(login.user), Proof::Own, login.max_session),
            // `None`: it was deleted a moment ago.
            true => match accounts.token_owner(&login.user) {
                Some(owner) => (owner.principal, Proof::Token, Some(owner.left)),
                None => return Err(Denial::new(LoginRefused::WrongPassword)),
            },
        };
        if let Some(last) = &self.login
            && last.principal != principal
        {
            return Err(Denial::new("a session cannot continue as another user"));
        }
        let limit = u64::try_from(sasl.session_ms(mechanism)).ok().filter(|ms| *ms > 0);
        let lifetime = limit.map(Duration::from_millis).into_iter().chain(left).min();
        let end = lifetime.and_then(|lifetime| now.checked_add(lifetime));
        self.login = Some(Login { principal, proof, mechanism, end });
        self.state = State::Open;
        // 0 would mean a session without an end.
        let ms =
            |lifetime: Duration| i64::try_from(lifetime.as_millis()).unwrap_or(i64::MAX).max(1);
        Ok((answer.token, lifetime.map_or(0, ms)))
    }
}

fn decode<R: Request>(bytes: &Bytes) -> Result<(RequestHeader, R), LoginError> {
    let mut input = Cursor::new(bytes.clone());
    let header = RequestHeader::decode(&mut input)?;
    let version = header.api_version;
    if !(R::API.versions.min..=R::API.versions.max).contains(&version) {
        return Err(LoginError::Version { key: header.api_key, version });
    }
    decode_client_id(R::API.flexible(version), &mut input)?;
    Ok((header, R::decode(version, input.rest().clone())?))
}

fn encode<R: Request>(
    response: R::Response,
    header: &RequestHeader,
) -> Result<Vec<Chunk>, EncodeError> {
    frame::<R>(&Answer::from(response), header.api_version, header.correlation_id)
}

fn with_length(token: &[u8]) -> Bytes {
    let mut out = BytesMut::with_capacity(4 + token.len());
    out.put_i32(i32::try_from(token.len()).expect("tokens are short"));
    out.put_slice(token);
    out.freeze()
}
