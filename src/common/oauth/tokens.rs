//! The tokens of a client: from the issuer's token endpoint by client credentials (RFC 6749), or from
//! a file that another program renews.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use futures_util::future::BoxFuture;

use super::OAuthUrl;
use super::endpoint::{TokenEndpoint, token_of};
use crate::{Credential, CredentialSource, RenewingLogin};
use klog_auth::{SaslCredentials, SaslMechanism};
use klog_base::Secret;
use klog_dial::Dialer;
use klog_http_client::{HttpRequest, form_encoded};
use klog_tls::{SecurityError, Tls};

/// A longer token fits into no message of a login.
const MAX_TOKEN_BYTES: u64 = 256 << 10;

/// Where a client gets its tokens for OAUTHBEARER.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct OAuthSettings {
    /// The token endpoint, or a file with a token.
    pub url: OAuthUrl,
    /// The name of the client at the token endpoint.
    pub client_id: String,
    pub client_secret: Secret,
    /// The scope of the token; the issuer decides if it is empty.
    pub scope: String,
    /// Whether id and secret are percent-encoded before they are sent, as RFC 6749 says. Many issuers
    /// expect them as they are.
    pub encodes_credentials: bool,
    /// More names and values for the broker.
    pub extensions: Vec<(String, String)>,
    /// TLS for the token endpoint.
    pub tls: Tls,
}

impl OAuthSettings {
    pub fn new(
        url: OAuthUrl,
        client_id: impl Into<String>,
        client_secret: impl Into<String>,
    ) -> OAuthSettings {
        OAuthSettings {
            url,
            client_id: client_id.into(),
            client_secret: Secret::new(client_secret),
            scope: String::new(),
            encodes_credentials: false,
            extensions: Vec::new(),
            tls: Tls::default(),
        }
    }

    /// Asks for a token with the fields of a grant.
    #[doc(hidden)]
    pub async fn request_token(
        &self,
        fields: &[(&str, &str)],
        secret_fields: &[(&str, &str)],
        dialer: &Dialer,
    ) -> Result<Credential, SecurityError> {
        let url = match &self.url {
            OAuthUrl::Http(url) => url,
            OAuthUrl::File(path) => return self.read_token(path).await,
        };
        let encode = |text: &str| match self.encodes_credentials {
            true => form_encoded(text),
            false => text.to_owned(),
        };
        let (id, secret) = (&*self.client_id, self.client_secret.expose());
        let basic = STANDARD.encode(format!("{}:{}", encode(id), encode(secret)));
        let own = [("client_id", if secret.is_empty() { id } else { "" }), ("scope", &self.scope)];
        let mut request = HttpRequest::form(&[fields, secret_fields, &own].concat(), dialer);
        request.authorization = (!secret.is_empty()).then(|| Secret::new(format!("Basic {basic}")));
        let mut secrets = vec![&*basic, secret];
        secrets.extend(secret_fields.iter().map(|(_, value)| *value));
        let endpoint = TokenEndpoint { url, tls: &self.tls, secrets: &secrets };
        endpoint.access_token(id, &endpoint.ask(request).await?)
    }

    async fn read_token(&self, path: &Path) -> Result<Credential, SecurityError> {
        let failed =
            |detail| SecurityError::Token { url: self.url.to_string(), detail, may_recover: false };
        let text = read_file(path, MAX_TOKEN_BYTES).await.map_err(|it| failed(it.to_string()))?;
        let secret = token_of(&text).ok_or_else(|| failed("it has no token".to_owned()))?;
        let (name, lifetime) = (self.client_id.clone(), Some(Duration::ZERO));
        Ok(Credential { name, secret, session_token: None, lifetime })
    }
}

impl CredentialSource for OAuthSettings {
    fn fetch<'a>(&'a self, dialer: &'a Dialer) -> BoxFuture<'a, Result<Credential, SecurityError>> {
        Box::pin(self.request_token(&[("grant_type", "client_credentials")], &[], dialer))
    }
}

/// The tokens of a client. Clones share the current token.
#[derive(Clone)]
pub struct OAuthTokens {
    settings: Arc<OAuthSettings>,
    #[doc(hidden)]
    pub login: RenewingLogin,
}

/// Without the token.
impl fmt::Debug for OAuthTokens {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("OAuthTokens").field(&self.settings).finish()
    }
}

impl OAuthTokens {
    pub fn new(settings: OAuthSettings) -> OAuthTokens {
        let settings = Arc::new(settings);
        let login = RenewingLogin::new(settings.clone(), settings.extensions.clone());
        OAuthTokens { settings, login }
    }

    pub fn settings(&self) -> &OAuthSettings {
        &self.settings
    }

    /// The credentials for a login, with a token that is still valid for a while.
    ///
    /// # Errors
    /// `Token`.
    pub async fn credentials(&self) -> Result<SaslCredentials, SecurityError> {
        let lease = self.login.lease(&Dialer::default()).await?;
        let (settings, token) = (&self.settings, &lease.credential.secret);
        let name = settings.client_id.as_str();
        let mut credentials =
            SaslCredentials::new(SaslMechanism::OAuthBearer, name, token.expose());
        credentials.extensions = settings.extensions.clone();
        Ok(credentials)
    }
}

/// Reads a file of at most `most` bytes.
///
/// # Errors
/// The file cannot be read, or is longer.
pub async fn read_file(path: &Path, most: u64) -> io::Result<Bytes> {
    let path = path.to_owned();
    Ok(klog_os::blocking(move || klog_os::read_whole_file(&path, most)).await??.into())
}

#[cfg(test)]
#[path = "tokens_tests.rs"]
mod tests;
