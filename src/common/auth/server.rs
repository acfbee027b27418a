//! The server's side of a login.

use std::time::Duration;

use sha2::{Digest, Sha256};
use subtle::ConstantTimeEq;

use super::jwt::{TokenFault, TokenOwner};
use super::oauthbearer::TokenServer;
use super::scram::Hash;
use super::scram_credential::ScramCredential;
use super::scram_server::ScramServer;
use super::{Principal, SaslMechanism};
use klog_base::Secret;

/// The accounts that may log in.
pub trait Accounts {
    /// The password of a user, for PLAIN.
    fn password(&self, user: &str) -> Option<Secret>;

    /// The credential of a user, or of a delegation token if `is_token`.
    fn scram(
        &self,
        mechanism: SaslMechanism,
        user: &str,
        is_token: bool,
    ) -> Option<ScramCredential>;

    /// The owner of a delegation token. `None` if no such token is valid.
    fn token_owner(&self, _id: &str) -> Option<DelegationOwner> {
        None
    }

    /// The owner of a token, for OAUTHBEARER.
    ///
    /// # Errors
    /// The token's fault. After `KeysOutdated`, the same login may be tried again.
    fn check_token(&self, token: &str) -> Result<TokenOwner, TokenFault>;

    /// A secret for the salts of unknown users. All servers have the same one.
    fn decoy_seed(&self) -> Vec<u8>;

    /// The number of iterations that unknown users seem to have.
    fn decoy_iterations(&self, mechanism: SaslMechanism) -> i32;
}

/// The client behind a login with a delegation token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DelegationOwner {
    pub principal: Principal,
    /// How long the token is still valid.
    pub left: Duration,
}

/// Why a server refused a login. The messages go to the client, and do not say whether a user exists.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LoginRefused {
    #[error("authentication failed: wrong user name or password")]
    WrongPassword,
    #[error("authentication failed: invalid {mechanism} message: {fault}")]
    BadToken { mechanism: SaslMechanism, fault: &'static str },
    #[error("authentication failed: {0}")]
    Token(TokenFault),
}

/// A client that has logged in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LoggedIn {
    pub user: String,
    /// Whether the user is the id of a delegation token.
    pub is_token: bool,
    /// How long the login is valid at most.
    pub max_session: Option<Duration>,
}

/// A server's answer to a token.
#[derive(Debug, PartialEq, Eq)]
pub struct ServerToken {
    pub token: Vec<u8>,
    /// The client, once the login is complete.
    pub login: Option<LoggedIn>,
}

/// The state of a login on the server's side.
pub enum SaslServer {
    Plain,
    Scram(Box<ScramServer>),
    OAuthBearer(TokenServer),
}

impl SaslServer {
    /// Starts a login. `nonce` is 18 random bytes.
    pub fn start(mechanism: SaslMechanism, nonce: [u8; 18]) -> SaslServer {
        use base64::Engine as _;
        match Hash::of(mechanism) {
            None if mechanism == SaslMechanism::OAuthBearer => {
                SaslServer::OAuthBearer(TokenServer::default())
            }
            None => SaslServer::Plain,
            Some(hash) => {
                let nonce = base64::engine::general_purpose::STANDARD.encode(nonce);
                SaslServer::Scram(Box::new(ScramServer::start(mechanism, hash, nonce)))
            }
        }
    }

    /// Answers a token of the client.
    ///
    /// # Errors
    /// The login has failed and cannot go on.
    pub fn respond(
        &mut self,
        token: &[u8],
        accounts: &dyn Accounts,
    ) -> Result<ServerToken, LoginRefused> {
        match self {
            SaslServer::Plain => check_plain(token, accounts),
            SaslServer::Scram(server) => server.respond(token, accounts),
            SaslServer::OAuthBearer(server) => server.respond(token, accounts),
        }
    }
}

/// Checks `authzid NUL user NUL password` (RFC 4616).
fn check_plain(token: &[u8], accounts: &dyn Accounts) -> Result<ServerToken, LoginRefused> {
    let bad = |fault| LoginRefused::BadToken { mechanism: SaslMechanism::Plain, fault };
    let text = std::str::from_utf8(token).map_err(|_| bad("not UTF-8"))?;
    let parts: Vec<&str> = text.split('\0').collect();
    let [acts_as, user, password] = parts[..] else {
        return Err(bad("it must have three parts"));
    };
    if user.is_empty() || password.is_empty() {
        return Err(bad("the user name or the password is empty"));
    }
    if !acts_as.is_empty() && acts_as != user {
        return Err(bad("a user cannot act as another one"));
    }
    let expected = accounts.password(user);
    // Of equal length, so that the time of the comparison does not show the password's length.
    let digest = |text: &str| Sha256::digest(text.as_bytes());
    let wanted = digest(expected.as_ref().map_or("", Secret::expose));
    let is_equal = bool::from(wanted.as_slice().ct_eq(digest(password).as_slice()));
    if expected.is_none() || !is_equal {
        return Err(LoginRefused::WrongPassword);
    }
    let login = LoggedIn { user: user.to_owned(), is_token: false, max_session: None };
    Ok(ServerToken { token: Vec::new(), login: Some(login) })
}
