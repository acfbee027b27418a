//! The properties of OAUTHBEARER: where the client gets its tokens.

use super::PropertyError;
use super::properties::{HIDDEN, bad_value};
use super::security::{SecurityProperties, is_one_of, path, pem, sasl};
use super::supported::Setter;
use super::value::{self, Expected};
use klog_auth::JaasLogin;
use klog_base::Secret;
use klog_net::{OAuthSettings, OAuthTokens, OAuthUrl, Tls, TlsSettings, TlsSource};

const URL: &str = "sasl.oauthbearer.token.endpoint.url";
const CLASSES: &str = "org.apache.kafka.common.security.oauthbearer";

/// The properties given so far. They override the options of the JAAS line.
#[derive(Default)]
pub(super) struct OAuthProperties {
    url: Option<OAuthUrl>,
    client_id: Option<String>,
    client_secret: Option<Secret>,
    scope: Option<String>,
    extensions: Option<Vec<(String, String)>>,
    encodes_credentials: bool,
    trusted: Option<Vec<TlsSource>>,
}

impl OAuthProperties {
    /// The source of tokens that all properties and the JAAS line describe.
    pub(super) fn tokens(&self, jaas: Option<&JaasLogin>) -> Result<OAuthTokens, PropertyError> {
        let url = self.url.clone().ok_or_else(|| {
            let wanted =
                "the URL of the issuer's token endpoint, or file:///PATH for a file with a token";
            bad_value(URL, "", wanted)
        })?;
        let settings = OAuthSettings::from_jaas(url, jaas);
        let mut settings =
            settings.map_err(|wanted| bad_value("sasl.jaas.config", HIDDEN, wanted))?;
        let set = |field: &mut String, value: &Option<String>| {
            if let Some(value) = value {
                field.clone_from(value);
            }
        };
        set(&mut settings.client_id, &self.client_id);
        set(&mut settings.scope, &self.scope);
        settings.client_secret = self.client_secret.clone().unwrap_or(settings.client_secret);
        settings.extensions = self.extensions.clone().unwrap_or(settings.extensions);
        settings.encodes_credentials = self.encodes_credentials;
        if let Some(trusted) = &self.trusted {
            let mut tls = TlsSettings::default();
            tls.trusted.clone_from(trusted);
            settings.tls = Tls::new(tls);
        }
        if let OAuthUrl::Http(url) = &settings.url {
            if settings.client_id.is_empty() || settings.client_secret.expose().is_empty() {
                let wanted = "set with sasl.oauthbearer.client.secret, or clientId and clientSecret in sasl.jaas.config";
                return Err(bad_value("sasl.oauthbearer.client.id", &settings.client_id, wanted));
            }
            if !url.is_secure() && !url.is_local() {
                tracing::warn!("the client secret is sent to {url} in clear text; use https");
            }
        }
        Ok(OAuthTokens::new(settings))
    }
}

/// librdkafka's list of `name=value`, separated by commas.
fn extensions(text: &str) -> Result<Vec<(String, String)>, Expected> {
    let pair = |pair: &str| {
        let (name, value) = pair.trim().split_once('=')?;
        Some((name.to_owned(), value.to_owned()))
    };
    let pairs = text.split(',').filter(|pair| !pair.trim().is_empty());
    pairs.map(pair).collect::<Option<_>>().ok_or("a list of name=value, separated by commas")
}

fn certificate_authority(all: &mut SecurityProperties, text: &str) -> Result<(), Expected> {
    // librdkafka's word for the system's CAs.
    all.oauth.trusted = if text == "probe" { None } else { Some(vec![path(text)?]) };
    Ok(())
}

/// Accepts a class of Kafka that klog has built in.
fn class(text: &str, names: &[&str], wanted: Expected) -> Result<(), Expected> {
    let name = text.strip_prefix(CLASSES).unwrap_or_default();
    if names.contains(&name) { Ok(()) } else { Err(wanted) }
}

/// `set!(field = value)` sets one field from `text`.
macro_rules! set {
    ($field:ident = |$text:ident| $value:expr) => {
        sasl(|all, $text| {
            all.oauth.$field = $value;
            Ok(())
        })
    };
}

/// The supported properties, each with all its names.
#[rustfmt::skip]
pub(super) const OAUTH: &[(&[&str], Setter)] = &[
    (&[URL], set!(url = |text| Some(OAuthUrl::parse(text)?))),
    (&["sasl.oauthbearer.client.credentials.client.id", "sasl.oauthbearer.client.id"], set!(client_id = |text| Some(text.to_owned()))),
    (&["sasl.oauthbearer.client.credentials.client.secret", "sasl.oauthbearer.client.secret"], set!(client_secret = |text| Some(Secret::new(text)))),
    (&["sasl.oauthbearer.scope"], set!(scope = |text| Some(text.to_owned()))),
    (&["sasl.oauthbearer.extensions"], set!(extensions = |text| Some(extensions(text)?))),
    (&["sasl.oauthbearer.header.urlencode"], set!(encodes_credentials = |text| value::boolean(text)?)),
    (&["https.ca.location"], sasl(certificate_authority)),
    (&["https.ca.pem"], set!(trusted = |text| Some(vec![pem(text)?]))),
    (&["sasl.oauthbearer.method"], sasl(|_, text| is_one_of(text, &["oidc", "default"], "oidc"))),
    (&["sasl.oauthbearer.grant.type"], sasl(|_, text| is_one_of(text, &["client_credentials"], "client_credentials: klog's client has no other grant"))),
    (&["sasl.oauthbearer.metadata.authentication.type"], sasl(|_, text| is_one_of(text, &["none"], "none: klog's client asks only the token endpoint"))),
    (&["sasl.login.callback.handler.class"], sasl(|_, text| class(text, &[".OAuthBearerLoginCallbackHandler", ".secured.OAuthBearerLoginCallbackHandler"], "Kafka's own OAuthBearerLoginCallbackHandler: klog runs no Java classes"))),
    (&["sasl.oauthbearer.jwt.retriever.class"], sasl(|_, text| class(text, &[".DefaultJwtRetriever", ".ClientCredentialsJwtRetriever", ".FileJwtRetriever"], "Kafka's DefaultJwtRetriever, ClientCredentialsJwtRetriever or FileJwtRetriever: klog runs no Java classes"))),
    (&["sasl.oauthbearer.jwt.validator.class"], sasl(|_, text| class(text, &[".DefaultJwtValidator", ".ClientJwtValidator"], "Kafka's DefaultJwtValidator or ClientJwtValidator: klog runs no Java classes"))),
];

#[cfg(test)]
#[path = "oauth_tests.rs"]
mod tests;
