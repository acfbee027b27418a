//! Logins with OAUTHBEARER: the keys of an issuer in the first line, then the client's message.

use std::time::Duration;

use klog::auth::{
    Accounts, IssuerKeys, SaslMechanism, SaslServer, ScramCredential, TokenFault, TokenOwner,
    TokenRules,
};
use klog::base::{Millis, Secret};

/// The tokens of the corpus are valid at this time.
const NOW: Millis = Millis(1_800_000_000_000);

struct Issuer(IssuerKeys);

impl Accounts for Issuer {
    fn password(&self, _: &str) -> Option<Secret> {
        None
    }

    fn scram(&self, _: SaslMechanism, _: &str, _: bool) -> Option<ScramCredential> {
        None
    }

    fn check_token(&self, token: &str) -> Result<TokenOwner, TokenFault> {
        let rules = TokenRules {
            issuer: Some("issuer".into()),
            audiences: vec!["klog".into()],
            clock_skew: Duration::from_secs(30),
            user_claim: "sub".into(),
            scope_claim: "scope".into(),
        };
        rules.check(token, &self.0, NOW)
    }

    fn decoy_seed(&self) -> Vec<u8> {
        Vec::new()
    }

    fn decoy_iterations(&self, _: SaslMechanism) -> i32 {
        4096
    }
}

/// A client logs in under a name, or learns why not.
pub fn login(data: &[u8]) {
    let end = data.iter().position(|byte| *byte == b'\n').unwrap_or(data.len());
    let issuer = Issuer(IssuerKeys::parse(&data[..end]).unwrap_or_default());
    let message = data.get(end + 1..).unwrap_or_default();
    let mut server = SaslServer::start(SaslMechanism::OAuthBearer, [0; 18]);
    match server.respond(message, &issuer) {
        Ok(answer) => match answer.login {
            Some(login) => assert!(!login.user.is_empty() && login.max_session.is_some()),
            None => drop(server.respond(b"\x01", &issuer).expect_err("the token was refused")),
        },
        Err(refused) => assert!(!refused.to_string().is_empty()),
    }
}
