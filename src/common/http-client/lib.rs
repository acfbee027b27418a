//! The HTTP/1 client. [`HttpRequest`] asks an issuer or a registry for one page, and [`HttpPool`] keeps
//! the connections to a bucket open.
//!
//! Answers are bounded in bytes and time. Redirects are not followed, because the operator's settings
//! name the only servers that klog asks.

mod connection;
mod pool;
mod request;
mod url;

pub use connection::HttpError;
pub use pool::{HttpPool, PoolError};
pub use request::{HttpAnswer, HttpRequest, form_encoded};
pub use url::{HttpUrl, OAuthUrl};
