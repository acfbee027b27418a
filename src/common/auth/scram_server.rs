//! The server's side of SCRAM (RFC 5802).

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use subtle::ConstantTimeEq;

use super::SaslMechanism;
use super::scram::{Hash, attribute};
use super::scram_credential::{DEFAULT_ITERATIONS, ScramCredential};
use super::server::{Accounts, LoggedIn, LoginRefused, ServerToken};

pub struct ScramServer {
    mechanism: SaslMechanism,
    hash: Hash,
    nonce: String,
    state: State,
}

enum State {
    Start,
    /// The server has sent the salt, and waits for the proof.
    Salted(Box<Salted>),
    /// The login has succeeded or failed.
    End,
}

struct Salted {
    login: LoggedIn,
    credential: ScramCredential,
    /// The nonce of the client, and that of both.
    nonces: (String, String),
    /// The start of the first message up to the user name, in Base64.
    header: String,
    /// Both first messages, as the proof covers them.
    firsts: String,
}

impl ScramServer {
    pub(super) fn start(mechanism: SaslMechanism, hash: Hash, nonce: String) -> ScramServer {
        ScramServer { mechanism, hash, nonce, state: State::Start }
    }

    pub(super) fn respond(
        &mut self,
        token: &[u8],
        accounts: &dyn Accounts,
    ) -> Result<ServerToken, LoginRefused> {
        let text = std::str::from_utf8(token).map_err(|_| self.bad("not UTF-8"))?;
        match std::mem::replace(&mut self.state, State::End) {
            State::Start => self.send_salt(text, accounts),
            State::Salted(salted) => self.verify(text, *salted),
            State::End => Err(self.bad("the login has ended")),
        }
    }

    fn bad(&self, fault: &'static str) -> LoginRefused {
        LoginRefused::BadToken { mechanism: self.mechanism, fault }
    }

    fn send_salt(
        &mut self,
        text: &str,
        accounts: &dyn Accounts,
    ) -> Result<ServerToken, LoginRefused> {
        // "n": the client does not bind the login to a TLS channel, which Kafka does not have.
        let rest =
            text.strip_prefix("n,").ok_or_else(|| self.bad("it asks for channel binding"))?;
        let (acts_as, bare) = rest.split_once(',').ok_or_else(|| self.bad("no user name"))?;
        let header = &text[..text.len() - bare.len()];
        let user = attribute(bare, 0, "n=").and_then(unescape);
        let user = user.filter(|user| !user.is_empty()).ok_or_else(|| self.bad("no user name"))?;
        if !acts_as.is_empty()
            && acts_as.strip_prefix("a=").and_then(unescape) != Some(user.clone())
        {
            return Err(self.bad("a user cannot act as another one"));
        }
        let nonce = attribute(bare, 1, "r=")
            .filter(|nonce| !nonce.is_empty() && nonce.bytes().all(|byte| byte.is_ascii_graphic()))
            .ok_or_else(|| self.bad("no nonce"))?;
        let is_token =
            bare.split(',').skip(2).any(|one| one.eq_ignore_ascii_case("tokenauth=true"));
        let credential = accounts.scram(self.mechanism, &user, is_token);
        let credential = credential.unwrap_or_else(|| {
            let iterations = match is_token {
                true => DEFAULT_ITERATIONS,
                false => accounts.decoy_iterations(self.mechanism),
            };
            ScramCredential::decoy(&accounts.decoy_seed(), &user, self.hash, iterations)
        });
        let client_nonce = nonce.to_owned();
        let nonce = format!("{nonce}{}", self.nonce);
        let salt = STANDARD.encode(&credential.salt);
        let first = format!("r={nonce},s={salt},i={}", credential.iterations);
        self.state = State::Salted(Box::new(Salted {
            login: LoggedIn { user, is_token, max_session: None },
            credential,
            nonces: (client_nonce, nonce),
            header: STANDARD.encode(header),
            firsts: format!("{bare},{first}"),
        }));
        Ok(ServerToken { token: first.into_bytes(), login: None })
    }

    fn verify(&self, text: &str, salted: Salted) -> Result<ServerToken, LoginRefused> {
        let Salted { login, credential, nonces: (client_nonce, nonce), header, firsts } = salted;
        let (unproved, proof) = text.rsplit_once(",p=").ok_or_else(|| self.bad("no proof"))?;
        // The header and the whole nonce must be those of the first messages. Extensions may follow.
        let rest = unproved.strip_prefix(&*format!("c={header},r="));
        if rest.is_some_and(|rest| rest.starts_with(&format!("{client_nonce}{nonce}"))) {
            return Err(self
                .bad("the client repeats its nonce, as librdkafka before 2.6.1 does: update it"));
        }
        let rest = rest.and_then(|rest| rest.strip_prefix(&*nonce));
        if !rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(',')) {
            return Err(self.bad("the nonce or the header differs from the first message"));
        }
        let proof = STANDARD.decode(proof).map_err(|_| self.bad("the proof is not Base64"))?;
        let signed = format!("{firsts},{unproved}");
        let signature = self.hash.hmac(&credential.stored_key, signed.as_bytes());
        let client_key: Vec<u8> = proof.iter().zip(&signature).map(|(a, b)| a ^ b).collect();
        let shown = self.hash.digest(&client_key);
        let is_proved = bool::from(shown.as_slice().ct_eq(&credential.stored_key));
        if proof.len() != signature.len() || !is_proved {
            return Err(LoginRefused::WrongPassword);
        }
        let signature = self.hash.hmac(&credential.server_key, signed.as_bytes());
        let token = format!("v={}", STANDARD.encode(signature)).into_bytes();
        Ok(ServerToken { token, login: Some(login) })
    }
}

/// Reads a user name, in which `=2C` is a comma and `=3D` an equals sign.
pub(super) fn unescape(name: &str) -> Option<String> {
    let mut parts = name.split('=');
    let mut user = parts.next()?.to_owned();
    for part in parts {
        let (escaped, rest) = part.split_at_checked(2)?;
        user.push(match escaped {
            "2C" => ',',
            "3D" => '=',
            _ => return None,
        });
        user.push_str(rest);
    }
    Some(user)
}

#[cfg(test)]
#[path = "scram_server_tests.rs"]
mod tests;
