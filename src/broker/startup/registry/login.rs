//! Finds out who sends a request to the registry. On a listener with SASL, HTTP's Basic login is
//! checked against the accounts of PLAIN and SCRAM, and a bearer token against the OAuth issuer.
//! Without SASL, the client's certificate decides.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use sha2::{Digest as _, Sha256};
use subtle::ConstantTimeEq as _;
use tokio::sync::Semaphore;

use klog_auth::{
    Accounts as _, LoginRefused, Principal, SaslMechanism, SaslServer, ScramCredential, TokenFault,
    scram_salted_password,
};
use klog_base::{HashSet, Secret};
use klog_connections::BrokerAccounts;
use klog_dispatch::Node;
use klog_http_server::ApiRequest;
use klog_net::{ListenerName, ListenerTls};
use klog_os::sync::Mutex;
use klog_registry::api::ApiError;

const MAX_VERIFIED: usize = 10_000;

pub(crate) struct Logins {
    pub tls: Option<Arc<ListenerTls>>,
    accounts: BrokerAccounts,
    /// Digests of right passwords with their stored keys. HTTP repeats the password in each
    /// request, and SCRAM's hash takes milliseconds. A changed password has another stored key.
    verified: Mutex<HashSet<[u8; 32]>>,
    /// Wrong passwords occupy one core at most.
    hashing: Arc<Semaphore>,
}

impl Logins {
    pub(crate) fn new(node: &Node) -> Logins {
        let name = node.config.registry_model().map_or("", |listener| &listener.name);
        let secured = node.server.secured_listeners.iter().find(|it| it.name == name);
        Logins {
            tls: secured.map(|secured| secured.tls.clone()),
            accounts: BrokerAccounts::new(&node.server, &ListenerName::new(name)),
            verified: Mutex::default(),
            hashing: Arc::new(Semaphore::new(1)),
        }
    }

    /// Whether the registry has neither TLS nor logins.
    pub(crate) fn is_open(&self) -> bool {
        self.tls.is_none() && self.accounts.sasl.is_none()
    }

    pub(crate) async fn principal(
        &self,
        node: &Node,
        request: &ApiRequest,
    ) -> Result<Principal, ApiError> {
        let Some(sasl) = &self.accounts.sasl else {
            let Some(tls) = &self.tls else { return Ok(Principal::ANONYMOUS) };
            let owner = tls.owner(request.certificate.clone());
            return owner.map_err(|error| ApiError::Unauthorized(error.to_string()));
        };
        let login = request.header("authorization").and_then(|header| header.split_once(' '));
        let user = match login.map(|(scheme, proof)| (scheme.to_ascii_lowercase(), proof.trim())) {
            Some((scheme, proof)) if scheme == "basic" => self.basic(proof, &sasl.mechanisms).await,
            Some((scheme, token)) if scheme == "bearer" => self.bearer(token).await,
            _ => return Err(ApiError::Unauthorized("the registry requires a login".to_owned())),
        };
        let refused = match user {
            Ok(user) => return Ok(Principal::user(user)),
            Err(refused) => refused,
        };
        if let Some(suppressed) = node.server.log_limiter.allow() {
            tracing::info!(peer = %request.peer, suppressed, "schema registry: {refused}");
        }
        tokio::time::sleep(sasl.failure_delay).await;
        Err(ApiError::Unauthorized(refused.to_string()))
    }

    async fn bearer(&self, token: &str) -> Result<String, LoginRefused> {
        let mut owner = self.accounts.check_token(token);
        if matches!(owner, Err(TokenFault::KeysOutdated)) {
            self.accounts.refresh_keys().await;
            owner = self.accounts.check_token(token);
        }
        owner.map(|owner| owner.user).map_err(LoginRefused::Token)
    }

    async fn basic(&self, proof: &str, enabled: &[SaslMechanism]) -> Result<String, LoginRefused> {
        let text = STANDARD.decode(proof).ok().and_then(|bytes| String::from_utf8(bytes).ok());
        let login = text.as_deref().and_then(|text| text.split_once(':'));
        let (user, password) = login.ok_or(LoginRefused::WrongPassword)?;
        let scram = enabled.iter().filter(|it| it.scram_number().is_some());
        let scram: Vec<_> = scram.map(|it| (*it, self.accounts.scram(*it, user, false))).collect();
        let digest = |stored: &ScramCredential| -> [u8; 32] {
            Sha256::new_with_prefix(&stored.stored_key).chain_update(password).finalize().into()
        };
        let mut stored = scram.iter().filter_map(|(_, stored)| stored.as_ref());
        let plain = format!("\0{user}\0{password}");
        if stored.any(|stored| self.verified.lock().contains(&digest(stored)))
            || enabled.contains(&SaslMechanism::Plain)
                && SaslServer::Plain.respond(plain.as_bytes(), &self.accounts).is_ok()
        {
            return Ok(user.to_owned());
        }
        for (mechanism, stored) in scram {
            // An unknown user takes as long as a known one.
            let decoy = || (Default::default(), self.accounts.decoy_iterations(mechanism));
            let (salt, iterations) =
                stored.as_ref().map_or_else(decoy, |it| (it.salt.clone(), it.iterations));
            let password = Secret::new(password);
            let hashing = self.hashing.clone().acquire_owned().await;
            let derived = klog_os::blocking(move || {
                let _hashing = hashing;
                let salted = scram_salted_password(mechanism, &password, &salt, iterations)?;
                ScramCredential::from_salted(mechanism, &salted, salt, iterations)
            });
            if let (Some(stored), Ok(Some(derived))) = (stored, derived.await)
                && bool::from(stored.stored_key.ct_eq(&derived.stored_key))
            {
                let mut verified = self.verified.lock();
                if verified.len() >= MAX_VERIFIED {
                    verified.clear();
                }
                verified.insert(digest(&stored));
                return Ok(user.to_owned());
            }
        }
        Err(LoginRefused::WrongPassword)
    }
}
