//! The accounts that may log in at a listener.

use std::sync::Arc;

use super::{SaslListeners, SaslSettings, TokenLogins};
use crate::Server;
use klog_auth::{
    Accounts, DEFAULT_ITERATIONS, DelegationOwner, SaslMechanism, ScramCredential, TokenFault,
    TokenOwner,
};
use klog_base::Secret;
use klog_image::Image;
use klog_net::ListenerName;
use klog_os::Os;
use klog_quorum::MetadataStore;

/// The accounts of a listener for PLAIN, and those in the metadata for SCRAM.
pub struct BrokerAccounts {
    /// `None` for a listener without SASL.
    pub sasl: Option<Arc<SaslSettings>>,
    /// `None` for a node that has no metadata yet.
    store: Option<Arc<dyn MetadataStore>>,
    tokens: Arc<TokenLogins>,
    os: Os,
}

impl BrokerAccounts {
    pub fn new(server: &Server, listener: &ListenerName) -> BrokerAccounts {
        let (store, tokens) = (Some(server.store.clone()), server.token_logins.clone());
        BrokerAccounts {
            sasl: of_listener(&server.sasl, listener),
            store,
            tokens,
            os: server.os.clone(),
        }
    }

    /// Only the accounts in the configuration.
    pub fn without_metadata(
        sasl: &SaslListeners,
        listener: &ListenerName,
        os: &Os,
    ) -> BrokerAccounts {
        let tokens = Arc::new(TokenLogins::new(None));
        BrokerAccounts { sasl: of_listener(sasl, listener), store: None, tokens, os: os.clone() }
    }

    fn image(&self) -> Arc<Image> {
        self.store.as_ref().map(|store| store.image()).unwrap_or_default()
    }

    /// Reads the keys for tokens again, unless this has just happened.
    pub async fn refresh_keys(&self) {
        if let Some(issuer) = self.sasl.as_ref().and_then(|sasl| sasl.issuer.as_ref()) {
            issuer.refresh().await;
        }
    }
}

impl Accounts for BrokerAccounts {
    fn password(&self, user: &str) -> Option<Secret> {
        self.sasl.as_ref()?.plain_users.get(user).cloned()
    }

    fn scram(
        &self,
        mechanism: SaslMechanism,
        user: &str,
        is_token: bool,
    ) -> Option<ScramCredential> {
        let image = self.image();
        match is_token {
            true => self.tokens.credential(&image, mechanism, user, self.os.clock.now()),
            false => image.scram_credential(user, mechanism),
        }
    }

    fn token_owner(&self, id: &str) -> Option<DelegationOwner> {
        self.tokens.owner(&self.image(), id, self.os.clock.now())
    }

    fn check_token(&self, token: &str) -> Result<TokenOwner, TokenFault> {
        let issuer = self.sasl.as_ref().and_then(|sasl| sasl.issuer.as_ref());
        issuer.ok_or(TokenFault::UnknownKey)?.check(token, self.os.clock.now())
    }

    /// The id of a broker's first log directory. Every node knows this id and it stays the same, but
    /// no client can ask for it without the permission to list users.
    fn decoy_seed(&self) -> Vec<u8> {
        seed(&self.image())
    }

    /// Those of the first user.
    fn decoy_iterations(&self, mechanism: SaslMechanism) -> i32 {
        let (image, number) = (self.image(), mechanism.scram_number());
        let first = image.scram_records().find(|record| Some(record.mechanism) == number);
        first.map_or(DEFAULT_ITERATIONS, |record| record.iterations)
    }
}

fn of_listener(sasl: &SaslListeners, listener: &ListenerName) -> Option<Arc<SaslSettings>> {
    sasl.iter().find(|(name, _)| listener.is(name)).map(|(_, sasl)| sasl.clone())
}

fn seed(image: &Image) -> Vec<u8> {
    let mut ids = image.brokers().filter_map(|broker| broker.log_dirs.first());
    ids.next().map(|id| id.0.to_vec()).unwrap_or_default()
}
