//! Text that must not be printed.

use std::fmt;

/// Stands for a secret in output.
pub const HIDDEN: &str = "(hidden)";

/// Whether the value of a config or client property must stay out of responses, messages and files.
pub fn is_secret(key: &str, value: &str) -> bool {
    const KEY_ENDS: &str = "password passwd passphrase secret jaas.config oauthbearer.config .key \
                            .pem .chain .certificates .token token.command user.info .credentials";
    const VALUE_PARTS: &str = "-----begin ,private key,password=,secret=,token=,signature=";
    let (key, value) = (key.trim().to_ascii_lowercase(), value.to_ascii_lowercase());
    KEY_ENDS.split(' ').any(|end| key.ends_with(end))
        || VALUE_PARTS.split(',').any(|part| value.contains(part))
        || (key.ends_with(".proxy") && value.contains('@'))
        || value.split("://").skip(1).any(has_login)
}

/// Whether a URL without its scheme begins with a login. A password may have an unescaped slash.
fn has_login(url: &str) -> bool {
    let Some((before, _)) = url.split_once('@') else { return false };
    before.split_once('/').is_none_or(|(authority, _)| authority.contains(':'))
}

/// The value of a config for a message.
pub fn unless_secret<'a>(key: &str, value: &'a str) -> &'a str {
    if !value.is_empty() && is_secret(key, value) { HIDDEN } else { value }
}

/// A password or a private key. `Debug` hides it, so it cannot reach a log, an error or a printed
/// configuration by accident.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Secret(String);

impl Secret {
    pub fn new(text: impl Into<String>) -> Secret {
        Secret(text.into())
    }

    /// The text itself, for the one place that needs it.
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(HIDDEN)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_show_in_names_and_values() {
        for (key, value, expected) in [
            ("listener.name.a.ssl.key.PASSWORD", "x", true),
            ("basic.auth.user.info", "a:b", true),
            ("plugin.url", "https://example.org/,https://alice:pw@example.org/keys", true),
            ("plugin.url", "https://alice:p/w@example.org", true),
            ("plugin.url", "https://example.org/token?client_secret=x", true),
            ("ssl.key.location", "-----BEGIN PRIVATE KEY-----", true),
            ("plugin.url", "https://example.org/@keys", false),
            ("ssl.keystore.location", "/etc/klog/node.p12", false),
            ("delegation.token.expiry.time.ms", "5", false),
        ] {
            assert_eq!(is_secret(key, value), expected, "{key}={value}");
        }
    }

    #[test]
    fn secret_is_hidden_in_every_debug_form() {
        let secret = Some(Secret::new("hunter2"));
        assert_eq!(format!("{secret:?}"), "Some((hidden))");
        assert!(!format!("{secret:#?}").contains("hunter2"));
    }
}
