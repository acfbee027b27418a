//! The options of a JAAS line with `OAuthBearerLoginModule`, as Java's clients and brokers have them.

use super::{OAuthSettings, OAuthUrl};
use klog_auth::JaasLogin;
use klog_tls::{Tls, TlsSettings, TlsSource};

/// The options that add a name and a value to the login.
const EXTENSION: &str = "extension_";

impl OAuthSettings {
    /// The settings of a JAAS line, if there is one: `clientId`, `clientSecret`, `scope`, extensions, and
    /// TLS for the token endpoint.
    ///
    /// # Errors
    /// The fault of an option, without its value.
    pub fn from_jaas(
        url: OAuthUrl,
        login: Option<&JaasLogin>,
    ) -> Result<OAuthSettings, &'static str> {
        let Some(login) = login else { return Ok(OAuthSettings::new(url, "", "")) };
        let text = |name| login.option(name).map_or("", |value| value.expose());
        let mut settings = OAuthSettings::new(url, text("clientId"), text("clientSecret"));
        settings.scope = text("scope").to_owned();
        settings.extensions = extensions_of(login, EXTENSION);
        settings.tls = tls_of_issuer(login)?;
        Ok(settings)
    }
}

/// The options whose names begin with `prefix`, without it.
pub fn extensions_of(login: &JaasLogin, prefix: &str) -> Vec<(String, String)> {
    let extension = |(name, _): (&str, _)| {
        Some((name.strip_prefix(prefix)?.to_owned(), login.option(name)?.expose().to_owned()))
    };
    let mut extensions = Vec::from_iter(login.options().filter_map(extension));
    extensions.dedup();
    extensions
}

/// TLS for the servers of an issuer. Java reads it only from the JAAS line; without `ssl.truststore.`
/// options there, the system's CAs are trusted.
///
/// # Errors
/// The fault of an option, without its value.
pub fn tls_of_issuer(login: &JaasLogin) -> Result<Tls, &'static str> {
    let mut settings = TlsSettings::default();
    for (name, value) in login.options() {
        let path = || vec![TlsSource::Path(value.expose().into())];
        match name {
            "ssl.truststore.location" => settings.trusted = path(),
            "ssl.truststore.certificates" => {
                settings.trusted = vec![TlsSource::Pem(value.clone())];
            }
            "ssl.truststore.password" => settings.trusted_password = Some(value.clone()),
            "ssl.keystore.location" => settings.identity = path(),
            "ssl.keystore.password" => settings.identity_password = Some(value.clone()),
            "ssl.key.password" => settings.key_password = Some(value.clone()),
            "ssl.endpoint.identification.algorithm" => {
                settings.verify_hostname = !value.expose().is_empty();
            }
            // The content decides.
            "ssl.truststore.type" | "ssl.keystore.type" => {}
            name if name.starts_with("ssl.") => {
                return Err(
                    "a login module without other ssl. options than truststore, keystore, key.password and endpoint.identification.algorithm",
                );
            }
            name if name.starts_with("unsecuredLogin") => {
                return Err(
                    "a login module without unsecuredLogin options: tokens need a signature",
                );
            }
            _ => {}
        }
    }
    Ok(Tls::new(settings))
}

#[cfg(test)]
mod tests {
    use super::*;
    use klog_auth::parse_jaas;

    fn settings(options: &str) -> Result<OAuthSettings, &'static str> {
        let class = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule";
        let login = parse_jaas(&format!("{class} required {options};")).unwrap();
        OAuthSettings::from_jaas(OAuthUrl::parse("https://issuer").unwrap(), Some(&login))
    }

    #[test]
    fn jaas_line_has_credentials_extensions_and_cas() {
        let settings = settings(
            "clientId=me clientSecret=\"hunter2\" scope=\"a b\" extension_pool=\"p\" \
             ssl.truststore.location=\"/ca.p12\" ssl.truststore.password=\"hunter2\"",
        );
        let settings = settings.unwrap();
        assert_eq!((&*settings.client_id, settings.client_secret.expose()), ("me", "hunter2"));
        assert_eq!(settings.scope, "a b");
        assert_eq!(settings.extensions, [("pool".to_owned(), "p".to_owned())]);
        let trusted = &settings.tls.settings().trusted;
        assert!(matches!(&trusted[..], [TlsSource::Path(path)] if path.ends_with("ca.p12")));
        assert!(!format!("{settings:?}").contains("hunter2"));
    }

    #[test]
    fn options_that_klog_would_drop_are_refused() {
        for (options, named) in [
            ("unsecuredLoginStringClaim_sub=\"alice\"", "signature"),
            ("ssl.cipher.suites=\"x\"", "ssl. options"),
        ] {
            let refused = settings(options).unwrap_err();
            assert!(refused.contains(named), "{refused}");
        }
    }
}
