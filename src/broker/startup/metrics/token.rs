//! The token that clients need for the metrics.

use std::path::{Path, PathBuf};

use sha2::{Digest as _, Sha256};
use subtle::ConstantTimeEq as _;

use klog_base::Secret;
use klog_config::{BrokerConfig, MetricsSecurity};
use klog_os::sync::Mutex;

/// A longer file holds something else.
const MAX_BYTES: u64 = 16 << 10;

/// A token that cannot be used. The message never has it.
#[derive(Debug, thiserror::Error)]
pub enum TokenError {
    #[error("cannot read the token in {}", path.display())]
    Unreadable { path: PathBuf, source: std::io::Error },
    #[error("{place} has no token: one line of text")]
    Invalid { place: String },
}

/// The token that a request for the metrics must have. A file is read again for each request, as
/// Prometheus does, so that a changed token takes effect on both sides at once.
#[derive(Debug)]
pub(crate) struct RequiredToken {
    file: Option<PathBuf>,
    current: Mutex<Current>,
}

#[derive(Debug)]
struct Current {
    token: Secret,
    /// Whether the file could be read the last time.
    is_readable: bool,
}

/// Checks that the token for the metrics can be read.
///
/// # Errors
/// See [`TokenError`].
pub fn check(config: &BrokerConfig) -> Result<(), TokenError> {
    RequiredToken::load(&config.metrics_security).map(drop)
}

impl RequiredToken {
    /// Reads the token. `None` if the metrics need none.
    ///
    /// # Errors
    /// See [`TokenError`].
    pub(crate) fn load(security: &MetricsSecurity) -> Result<Option<RequiredToken>, TokenError> {
        let token = match (&security.token_file, &security.token) {
            (Some(path), _) => read(path)?,
            (None, Some(token)) => parse(token.expose(), || "klog.metrics.token".to_owned())?,
            (None, None) => return Ok(None),
        };
        let current = Mutex::new(Current { token, is_readable: true });
        Ok(Some(RequiredToken { file: security.token_file.clone(), current }))
    }

    /// Compares a client's token with the required one. Blocks.
    ///
    /// # Errors
    /// The client's next step.
    pub(crate) fn check(&self, token: Option<&Secret>) -> Result<(), &'static str> {
        let Some(token) = token else {
            return Err(
                "the metrics need a token: send the header `Authorization: Bearer TOKEN`, with the \
                        token of klog.metrics.token.file or klog.metrics.token",
            );
        };
        // Digests have the same length, so the time does not depend on that of the token either.
        let digest = |token: &Secret| Sha256::digest(token.expose());
        match bool::from(digest(token).ct_eq(&digest(&self.current()))) {
            true => Ok(()),
            false => {
                Err("the token is not the one of klog.metrics.token.file or klog.metrics.token")
            }
        }
    }

    fn current(&self) -> Secret {
        let mut current = self.current.lock();
        if let Some(path) = &self.file {
            match read(path) {
                Ok(token) => *current = Current { token, is_readable: true },
                Err(error) if current.is_readable => {
                    let error = klog_base::with_causes(&error);
                    tracing::warn!("{error}; the metrics still need the token from before");
                    current.is_readable = false;
                }
                Err(_) => {}
            }
        }
        current.token.clone()
    }
}

fn read(path: &Path) -> Result<Secret, TokenError> {
    let unreadable = |source| TokenError::Unreadable { path: path.to_owned(), source };
    let invalid = || path.display().to_string();
    if std::fs::metadata(path).map_err(unreadable)?.len() > MAX_BYTES {
        return Err(TokenError::Invalid { place: invalid() });
    }
    parse(&std::fs::read_to_string(path).map_err(unreadable)?, invalid)
}

/// Like Prometheus, ignores the space around the token.
fn parse(text: &str, place: impl Fn() -> String) -> Result<Secret, TokenError> {
    let token = text.trim();
    match token.is_empty() || token.contains(char::is_control) {
        true => Err(TokenError::Invalid { place: place() }),
        false => Ok(Secret::new(token)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(required: &RequiredToken, token: &str) -> bool {
        required.check(Some(&Secret::new(token))).is_ok()
    }

    #[test]
    fn changed_token_takes_effect_at_once_and_a_damaged_file_changes_nothing() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("token");
        std::fs::write(&path, "first\n").unwrap();
        let security = MetricsSecurity { token_file: Some(path.clone()), ..Default::default() };
        let required = RequiredToken::load(&security).unwrap().unwrap();
        assert!(check(&required, "first") && !check(&required, "firs") && !check(&required, ""));
        assert!(required.check(None).unwrap_err().contains("Authorization: Bearer TOKEN"));
        std::fs::write(&path, "  second \r\n").unwrap();
        assert!(check(&required, "second") && !check(&required, "first"));
        for damaged in ["", " \n", "-----BEGIN\nkey"] {
            std::fs::write(&path, damaged).unwrap();
            assert!(check(&required, "second") && !check(&required, damaged), "{damaged:?}");
            let refused = RequiredToken::load(&security).unwrap_err().to_string();
            assert!(refused.ends_with("has no token: one line of text"), "{refused}");
        }
        std::fs::remove_file(&path).unwrap();
        assert!(check(&required, "second"));
        assert!(matches!(RequiredToken::load(&security), Err(TokenError::Unreadable { .. })));
    }
}
