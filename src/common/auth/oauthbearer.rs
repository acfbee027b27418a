//! The messages of OAUTHBEARER (RFC 7628). The client sends a token, and a server that refuses it
//! answers twice: with a status, which the client acknowledges, and then with the error.

use super::SaslMechanism;
use super::client::{SaslCredentials, SaslError};
use super::jwt::TokenFault;
use super::scram_server::unescape;
use super::server::{Accounts, LoggedIn, LoginRefused, ServerToken};

/// Separates the parts of the client's message, and is the whole acknowledgement of a refusal.
const SEPARATOR: char = '\u{1}';
const REFUSED: &[u8] = br#"{"status":"invalid_token"}"#;

/// The client's message with its token, which is the password.
pub(super) fn first_message(credentials: &SaslCredentials) -> Vec<u8> {
    let mut message = format!("n,,\u{1}auth=Bearer {}\u{1}", credentials.password.expose());
    for (name, value) in &credentials.extensions {
        message += &format!("{name}={value}\u{1}");
    }
    message.push(SEPARATOR);
    message.into_bytes()
}

/// The client's answer to the server; `None` if the server has accepted the token.
pub(super) fn acknowledge(token: &[u8]) -> Result<Option<Vec<u8>>, SaslError> {
    match token {
        [] => Ok(None),
        [b'{', ..] => Ok(Some(vec![SEPARATOR as u8])),
        _ => Err(SaslError::BadToken("it is neither empty nor an error status")),
    }
}

/// The server's side of a login.
#[derive(Default)]
pub struct TokenServer {
    /// Why the token was refused, once the client has the status.
    fault: Option<TokenFault>,
}

impl TokenServer {
    pub(super) fn respond(
        &mut self,
        message: &[u8],
        accounts: &dyn Accounts,
    ) -> Result<ServerToken, LoginRefused> {
        if let Some(fault) = self.fault.take() {
            return Err(LoginRefused::Token(fault));
        }
        let (acts_as, token) = parse(message)?;
        match accounts.check_token(token) {
            Ok(owner) if acts_as.is_some_and(|name| name != owner.user) => {
                Err(bad("a user cannot act as another one"))
            }
            Ok(owner) => {
                let login = LoggedIn {
                    user: owner.user,
                    is_token: false,
                    max_session: Some(owner.lifetime),
                };
                Ok(ServerToken { token: Vec::new(), login: Some(login) })
            }
            Err(fault @ TokenFault::KeysOutdated) => Err(LoginRefused::Token(fault)),
            Err(fault) => {
                self.fault = Some(fault);
                Ok(ServerToken { token: REFUSED.to_vec(), login: None })
            }
        }
    }
}

fn bad(fault: &'static str) -> LoginRefused {
    LoginRefused::BadToken { mechanism: SaslMechanism::OAuthBearer, fault }
}

/// Reads `n,[a=NAME],^Aauth=Bearer TOKEN^A[key=value^A]^A`: the name, if there is one, and the token.
fn parse(message: &[u8]) -> Result<(Option<String>, &str), LoginRefused> {
    let text = std::str::from_utf8(message).map_err(|_| bad("not UTF-8"))?;
    let (header, pairs) = text.split_once(SEPARATOR).ok_or_else(|| bad("no token"))?;
    let name = header.strip_prefix("n,").and_then(|rest| rest.strip_suffix(','));
    let name = name.ok_or_else(|| bad("it asks for channel binding"))?;
    let acts_as = match name.strip_prefix("a=") {
        Some(name) => Some(unescape(name).ok_or_else(|| bad("the user name is not valid"))?),
        None if name.is_empty() => None,
        None => return Err(bad("the user name is not valid")),
    };
    let pairs = pairs.strip_suffix("\u{1}\u{1}").ok_or_else(|| bad("its end is missing"))?;
    let authorization = pairs.split(SEPARATOR).find_map(|pair| pair.strip_prefix("auth="));
    let (scheme, token) = authorization
        .and_then(|value| value.split_once(' '))
        .ok_or_else(|| bad("no authorization"))?;
    match scheme.eq_ignore_ascii_case("bearer") {
        true => Ok((acts_as, token.trim_matches(' '))),
        false => Err(bad("the authorization is not of the type Bearer")),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::super::{SaslClient, SaslServer, ScramCredential, TokenOwner};
    use super::*;
    use klog_base::Secret;

    /// Accepts the token `good` of alice.
    struct Issuer;

    impl Accounts for Issuer {
        fn password(&self, _: &str) -> Option<Secret> {
            None
        }

        fn scram(&self, _: SaslMechanism, _: &str, _: bool) -> Option<ScramCredential> {
            None
        }

        fn check_token(&self, token: &str) -> Result<TokenOwner, TokenFault> {
            match token {
                "good" => Ok(TokenOwner { user: "alice".into(), lifetime: Duration::from_secs(9) }),
                "new" => Err(TokenFault::KeysOutdated),
                _ => Err(TokenFault::Expired),
            }
        }

        fn decoy_seed(&self) -> Vec<u8> {
            Vec::new()
        }

        fn decoy_iterations(&self, _: SaslMechanism) -> i32 {
            0
        }
    }

    fn start(token: &str) -> (SaslClient, Vec<u8>, SaslServer) {
        let mut credentials = SaslCredentials::new(SaslMechanism::OAuthBearer, "", token);
        credentials.extensions = vec![("logicalCluster".into(), "lkc-1".into())];
        let (client, first) = SaslClient::start(&credentials, [1; 18]);
        (client, first, SaslServer::start(SaslMechanism::OAuthBearer, [2; 18]))
    }

    #[test]
    fn owner_of_a_valid_token_logs_in() {
        let (mut client, first, mut server) = start("good");
        let wanted = b"n,,\x01auth=Bearer good\x01logicalCluster=lkc-1\x01\x01";
        assert_eq!(first, wanted);
        let answer = server.respond(&first, &Issuer).unwrap();
        assert_eq!(client.respond(&answer.token), Ok(None));
        let login = answer.login.unwrap();
        assert_eq!((&*login.user, login.max_session), ("alice", Some(Duration::from_secs(9))));
    }

    #[test]
    fn refusal_has_a_status_and_then_an_error() {
        let (mut client, first, mut server) = start("bad");
        let answer = server.respond(&first, &Issuer).unwrap();
        assert_eq!((&answer.token[..], &answer.login), (REFUSED, &None));
        let next = client.respond(&answer.token).unwrap().unwrap();
        assert_eq!(next, [1]);
        let refused = server.respond(&next, &Issuer).unwrap_err();
        assert_eq!(refused.to_string(), "authentication failed: the token has expired");
    }

    #[test]
    fn login_can_be_repeated_after_the_keys_are_read() {
        let (_, first, mut server) = start("new");
        let refused = server.respond(&first, &Issuer).unwrap_err();
        assert_eq!(refused, LoginRefused::Token(TokenFault::KeysOutdated));
        assert!(server.respond(&start("good").1, &Issuer).unwrap().login.is_some());
    }

    #[test]
    fn client_acts_only_as_the_owner_of_its_token() {
        let login = |message: &str| TokenServer::default().respond(message.as_bytes(), &Issuer);
        for accepted in [
            "n,a=alice,\u{1}auth=Bearer good\u{1}\u{1}",
            "n,,\u{1}auth=bearer  good\u{1}\u{1}",
            "n,,\u{1}traceId=1\u{1}auth=Bearer good\u{1}\u{1}",
        ] {
            assert!(login(accepted).unwrap().login.is_some(), "{accepted}");
        }
        for refused in [
            "n,a=bob,\u{1}auth=Bearer good\u{1}\u{1}",
            "y,,\u{1}auth=Bearer good\u{1}\u{1}",
            "n,,\u{1}auth=Bearer good\u{1}",
            "n,,\u{1}auth=Basic good\u{1}\u{1}",
            "n,,\u{1}auth=good\u{1}\u{1}",
            "n,,\u{1}\u{1}",
            "\u{1}",
            "",
        ] {
            assert!(matches!(login(refused), Err(LoginRefused::BadToken { .. })), "{refused}");
        }
    }
}
