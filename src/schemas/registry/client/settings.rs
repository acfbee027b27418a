//! Reads the address of a registry and the login for it from client properties.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use percent_encoding::percent_decode_str;

use klog_auth::{SaslCredentials, SaslMechanism};
use klog_base::Secret;
use klog_dial::Dialer;
use klog_http_client::HttpUrl;
use klog_tls::Tls;

const PREFIX: &str = "schema.registry.";

/// Where a registry is, and how to log in.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Without a slash at the end. The client uses the next one after a failure.
    pub(super) urls: Vec<String>,
    /// The value of the header `Authorization`.
    pub(super) authorization: Option<Secret>,
    pub(super) tls: Tls,
    pub dialer: Dialer,
}

/// Why the properties are refused. No message has a password.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum SettingsError {
    #[error(
        "the address of the schema registry must begin with http:// or https:// and name a host"
    )]
    Url,
    #[error("`{name}` must be {wanted}")]
    Value { name: &'static str, wanted: &'static str },
}

/// Whether a client property concerns the registry and not the brokers.
pub fn is_property(name: &str) -> bool {
    [PREFIX, "basic.auth.", "bearer.auth."].iter().any(|prefix| name.starts_with(prefix))
}

/// Whether [`Settings::new`] reads the property, or it is one of TLS.
pub fn is_supported(name: &str) -> bool {
    let short = name.strip_prefix(PREFIX).unwrap_or(name);
    tls_property(name).is_some()
        || matches!(
            short,
            "url"
                | "basic.auth.user.info"
                | "basic.auth.credentials.source"
                | "bearer.auth.token"
                | "bearer.auth.credentials.source"
        )
}

/// The name that a property for the registry's TLS has among those for brokers.
pub fn tls_property(name: &str) -> Option<&str> {
    name.strip_prefix(PREFIX).filter(|short| short.starts_with("ssl."))
}

impl Settings {
    /// `None` without `schema.registry.url`. The last entry of a name wins. `sasl` is the login for
    /// the brokers.
    ///
    /// # Errors
    /// See [`SettingsError`].
    pub fn new(
        entries: &[(String, String)],
        tls: Tls,
        sasl: Option<&SaslCredentials>,
    ) -> Result<Option<Settings>, SettingsError> {
        let get = |short: &str| {
            let is_it = |name: &str| name.strip_prefix(PREFIX).unwrap_or(name) == short;
            let value =
                entries.iter().rfind(|(name, _)| is_it(name)).map(|(_, value)| value.trim());
            value.filter(|value| !value.is_empty())
        };
        let Some(listed) = get("url") else { return Ok(None) };
        let (mut urls, mut in_url) = (Vec::new(), None);
        for url in listed.split(',').map(str::trim) {
            let (scheme, rest) = url.split_once("://").ok_or(SettingsError::Url)?;
            let (user, place) = rest.rsplit_once('@').map_or((None, rest), |(a, b)| (Some(a), b));
            in_url =
                in_url.or(user.map(|it| percent_decode_str(it).decode_utf8_lossy().into_owned()));
            let url = format!("{scheme}://{}", place.trim_end_matches('/'));
            HttpUrl::parse(&url).filter(|_| !url.contains(['?', '#'])).ok_or(SettingsError::Url)?;
            urls.push(url);
        }
        let invalid = |name, wanted| Err(SettingsError::Value { name, wanted });
        let source = "basic.auth.credentials.source";
        let basic = match (get(source).map(str::to_ascii_uppercase).as_deref(), sasl) {
            (None | Some("USER_INFO"), _) => {
                get("basic.auth.user.info").map(str::to_owned).or(in_url)
            }
            (Some("URL"), _) => in_url,
            (Some("SASL_INHERIT"), Some(it)) if it.mechanism != SaslMechanism::OAuthBearer => {
                Some(format!("{}:{}", it.username, it.password.expose()))
            }
            _ => return invalid(source, "USER_INFO, URL, or SASL_INHERIT with a SASL password"),
        };
        let source = "bearer.auth.credentials.source";
        if get(source).is_some_and(|it| !it.eq_ignore_ascii_case("STATIC_TOKEN")) {
            return invalid(source, "STATIC_TOKEN");
        }
        let authorization = match (basic, get("bearer.auth.token")) {
            (Some(_), Some(_)) => return invalid("bearer.auth.token", "absent beside a password"),
            (Some(it), None) if !it.contains(':') => {
                return invalid("basic.auth.user.info", "USER:PASSWORD");
            }
            (Some(it), None) => Some(format!("Basic {}", STANDARD.encode(it))),
            (None, token) => token.map(|token| format!("Bearer {token}")),
        };
        Ok(Some(Settings {
            urls,
            authorization: authorization.map(Secret::new),
            tls,
            dialer: Dialer::default(),
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(entries: &[(&str, &str)]) -> Result<Option<Settings>, SettingsError> {
        let entries: Vec<_> = entries.iter().map(|(a, b)| (a.to_string(), b.to_string())).collect();
        Settings::new(&entries, Tls::default(), None)
    }

    #[test]
    fn login_leaves_the_url() {
        let found =
            settings(&[("schema.registry.url", "https://a:p%40ss@one/sr/, http://two:8081")]);
        let found = found.expect("valid").expect("it has a URL");
        assert_eq!(found.urls, ["https://one/sr", "http://two:8081"]);
        assert_eq!(found.authorization.as_ref().map(Secret::expose), Some("Basic YTpwQHNz"));
    }

    #[test]
    fn invalid_properties_are_refused() {
        let url = ("schema.registry.url", "http://one");
        assert_eq!(settings(&[(url.0, "one:8081")]).err(), Some(SettingsError::Url));
        assert_eq!(settings(&[(url.0, "file:///etc")]).err(), Some(SettingsError::Url));
        assert!(settings(&[url, ("basic.auth.user.info", "alice")]).is_err());
        assert!(settings(&[url, ("basic.auth.credentials.source", "SASL_INHERIT")]).is_err());
    }
}
