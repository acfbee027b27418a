use hyper::StatusCode;

use super::OAuthUrl;
use super::tokens::read_file;
use klog_auth::{IssuerKeys, IssuerKeysFault};
use klog_http_client::{HttpError, HttpRequest};
use klog_tls::Tls;

/// The longest file with keys.
const MAX_BYTES: u64 = 1 << 20;

/// Why an issuer's keys cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeysError {
    #[error(transparent)]
    Http(#[from] HttpError),
    #[error("the answer has the status {0}")]
    Status(StatusCode),
    #[error("{0}")]
    File(String),
    #[error(transparent)]
    Content(#[from] IssuerKeysFault),
}

/// Reads the public keys of an issuer.
///
/// # Errors
/// Any [`KeysError`], without the URL.
pub async fn read_keys(url: &OAuthUrl, tls: &Tls) -> Result<IssuerKeys, KeysError> {
    let text = match url {
        OAuthUrl::File(path) => {
            read_file(path, MAX_BYTES).await.map_err(|cause| KeysError::File(cause.to_string()))?
        }
        OAuthUrl::Http(url) => {
            let answer = HttpRequest::default().send(url, tls).await?;
            if answer.status != StatusCode::OK {
                return Err(KeysError::Status(answer.status));
            }
            answer.body
        }
    };
    Ok(IssuerKeys::parse(&text)?)
}
