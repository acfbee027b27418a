//! Logins with delegation tokens (KIP-48).

use std::collections::BTreeMap;

use bytestring::ByteString;

use klog_auth::{
    DelegationOwner, Principal, SaslMechanism, ScramCredential, token_credential, token_hmac,
};
use klog_base::{Millis, Secret, millis};
use klog_image::{Image, is_token_expired};
use klog_os::sync::Mutex;

/// With fewer credentials, none is removed.
const MIN_KEPT: usize = 1000;

/// The credentials of tokens. Each takes milliseconds to compute, and many processes log in with one
/// token.
#[derive(Debug, Default)]
pub struct TokenLogins {
    /// `delegation.token.secret.key`. Without it, no token is valid.
    secret: Option<Secret>,
    known: Mutex<BTreeMap<(ByteString, SaslMechanism), ScramCredential>>,
}

impl TokenLogins {
    pub fn new(secret: Option<Secret>) -> TokenLogins {
        TokenLogins { secret, known: Mutex::default() }
    }

    /// The credential of a valid token.
    pub fn credential(
        &self,
        image: &Image,
        mechanism: SaslMechanism,
        id: &str,
        now: Millis,
    ) -> Option<ScramCredential> {
        let secret = self.secret.as_ref()?;
        let token = image.token(id).filter(|token| !is_token_expired(token, now))?;
        let key = (token.token_id.clone(), mechanism);
        if let Some(known) = self.known.lock().get(&key) {
            return Some(known.clone());
        }
        let credential = token_credential(mechanism, &token_hmac(secret, id))?;
        let mut known = self.known.lock();
        // Rarely, as this looks at all of them.
        if known.len() >= MIN_KEPT && known.len().is_power_of_two() {
            known.retain(|(id, _), _| image.token(id).is_some());
        }
        known.insert(key, credential.clone());
        Some(credential)
    }

    /// The owner of a valid token, and how long it is still valid.
    pub fn owner(&self, image: &Image, id: &str, now: Millis) -> Option<DelegationOwner> {
        let token = image.token(id).filter(|token| !is_token_expired(token, now))?;
        let left = token.expiration_timestamp.min(token.max_timestamp).saturating_sub(now.0);
        let left = millis(left);
        Some(DelegationOwner { principal: Principal::parse(&token.owner)?, left })
    }
}
