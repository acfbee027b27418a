//! Requests to a token endpoint with more than a client's id and secret.

use futures_util::future::BoxFuture;

use crate::assertion::Assertion;
use crate::source::{Fetched, StoredToken};
use klog_base::Secret;
use klog_net::{Dialer, OAuthSettings};
use klog_oauth::CredentialSource;

pub(crate) const CLIENT_CREDENTIALS: &str = "client_credentials";
pub(crate) const JWT_BEARER: &str = "urn:ietf:params:oauth:grant-type:jwt-bearer";
const JWT_ASSERTION: &str = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer";

pub(crate) struct Grant {
    settings: OAuthSettings,
    fields: Vec<(&'static str, String)>,
    /// Read or signed for each request.
    secret_fields: Vec<(&'static str, Assertion)>,
}

impl Grant {
    pub(crate) fn new(settings: OAuthSettings, grant_type: &str) -> Grant {
        Grant { settings, fields: Vec::new(), secret_fields: Vec::new() }
            .with("grant_type", grant_type)
    }

    pub(crate) fn with(mut self, name: &'static str, value: &str) -> Grant {
        self.fields.push((name, value.to_owned()));
        self
    }

    pub(crate) fn with_secret(self, name: &'static str, value: StoredToken) -> Grant {
        self.with_assertion(name, Assertion::Stored(value))
    }

    pub(crate) fn with_assertion(mut self, name: &'static str, value: Assertion) -> Grant {
        self.secret_fields.push((name, value));
        self
    }

    /// The assertion takes the place of the client's secret (KIP-1258).
    pub(crate) fn with_client_assertion(
        mut self,
        assertion: Assertion,
        kind: Option<&str>,
    ) -> Grant {
        self.settings.client_secret = Secret::default();
        let grant = self.with("client_assertion_type", kind.unwrap_or(JWT_ASSERTION));
        grant.with_assertion("client_assertion", assertion)
    }
}

impl CredentialSource for Grant {
    fn fetch<'a>(&'a self, dialer: &'a Dialer) -> BoxFuture<'a, Fetched> {
        Box::pin(async move {
            let mut texts = Vec::new();
            for (name, value) in &self.secret_fields {
                texts.push((*name, value.text().await?));
            }
            let secrets = Vec::from_iter(texts.iter().map(|(name, text)| (*name, text.expose())));
            let fields = Vec::from_iter(self.fields.iter().map(|(name, text)| (*name, &**text)));
            self.settings.request_token(&fields, &secrets, dialer).await
        })
    }
}
