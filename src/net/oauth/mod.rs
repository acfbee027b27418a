//! OAuth 2 over HTTP: tokens for logins with OAUTHBEARER, and the keys that verify them.

mod jaas;
mod keys;
mod tokens;
mod url;

pub use jaas::tls_of_issuer;
pub use keys::{KeysError, read_keys};
pub use tokens::{OAuthSettings, OAuthTokens};
pub use url::{HttpUrl, OAuthUrl};
