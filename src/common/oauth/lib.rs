//! OAuth 2 over HTTP: tokens for logins with OAUTHBEARER, and the keys that verify them.
//!
//! [`RenewingLogin`] keeps any credential that expires, and fetches the next one in time.

mod endpoint;
mod jaas;
mod keys;
mod renewing_login;
mod tokens;

pub use endpoint::{TokenEndpoint, token_of, without_secrets, xml_text};
pub use jaas::{extensions_of, tls_of_issuer};
pub use keys::{KeysError, read_keys};
pub use klog_http_client::OAuthUrl;
pub use renewing_login::{Credential, CredentialSource, Lease, RenewingLogin};
pub use tokens::{OAuthSettings, OAuthTokens, read_file};
