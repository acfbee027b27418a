//! The client's side of a login.

use super::scram::{Hash, ScramClient};
use super::{SaslMechanism, oauthbearer};
use klog_base::Secret;

/// The credentials of a client.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SaslCredentials {
    pub mechanism: SaslMechanism,
    pub username: String,
    pub password: Secret,
    /// Whether the user is the id of a delegation token, and the password its HMAC (KIP-48). Only
    /// for SCRAM.
    pub is_token: bool,
    /// More names and values for the server (RFC 7628). Only for OAUTHBEARER.
    pub extensions: Vec<(String, String)>,
}

impl SaslCredentials {
    /// For OAUTHBEARER, the password is the token, and the user is only shown in errors.
    pub fn new(
        mechanism: SaslMechanism,
        username: impl Into<String>,
        password: impl Into<String>,
    ) -> SaslCredentials {
        let (username, password) = (username.into(), Secret::new(password));
        SaslCredentials { mechanism, username, password, is_token: false, extensions: Vec::new() }
    }
}

/// Why a login failed on the client's side.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SaslError {
    /// A server without the password's keys cannot make this token.
    #[error("the server did not prove that it knows the password")]
    WrongServer,
    #[error("the server refused the login: {0}")]
    Refused(String),
    #[error("the server's token is not valid: {0}")]
    BadToken(&'static str),
}

/// The state of a login.
pub enum SaslClient {
    /// PLAIN sent everything in its first token.
    Plain,
    Scram(Box<ScramClient>),
    OAuthBearer,
}

impl SaslClient {
    /// Starts a login; returns the first token to send. `nonce` is 18 random bytes.
    pub fn start(credentials: &SaslCredentials, nonce: [u8; 18]) -> (SaslClient, Vec<u8>) {
        if credentials.mechanism == SaslMechanism::OAuthBearer {
            return (SaslClient::OAuthBearer, oauthbearer::first_message(credentials));
        }
        let Some(hash) = Hash::of(credentials.mechanism) else {
            let (user, password) = (&credentials.username, credentials.password.expose());
            return (SaslClient::Plain, format!("\0{user}\0{password}").into_bytes());
        };
        use base64::Engine as _;
        let nonce = base64::engine::general_purpose::STANDARD.encode(nonce);
        let (client, first) = ScramClient::start(hash, credentials, nonce);
        (SaslClient::Scram(Box::new(client)), first)
    }

    /// Answers a token of the server; `None` once the login is complete.
    ///
    /// # Errors
    /// Any [`SaslError`]. The connection must not be used then.
    pub fn respond(&mut self, token: &[u8]) -> Result<Option<Vec<u8>>, SaslError> {
        match self {
            SaslClient::Plain => Ok(None),
            SaslClient::Scram(client) => client.respond(token),
            SaslClient::OAuthBearer => oauthbearer::acknowledge(token),
        }
    }
}
