//! OAuth 2 over HTTP: tokens for logins with OAUTHBEARER, and the keys that verify them.

mod endpoint;
mod jaas;
mod keys;
mod tokens;
mod url;

pub(crate) use endpoint::without_secrets;
pub use endpoint::{TokenEndpoint, token_of, xml_text};
pub use jaas::{extensions_of, tls_of_issuer};
pub use keys::{KeysError, read_keys};
pub use tokens::{OAuthSettings, OAuthTokens, read_file};
pub use url::{HttpUrl, OAuthUrl};
