//! The options of Strimzi's login handler: `oauth.client.id` in the JAAS line, or the variable
//! `OAUTH_CLIENT_ID`.

use std::sync::Arc;

use crate::assertion::Assertion;
use crate::grant::{CLIENT_CREDENTIALS, Grant};
use crate::properties::{Chosen, LoginFault, LoginProperties};
use crate::source::StoredToken;
use klog_base::Secret;
use klog_net::{OAuthUrl, Tls, TlsSource};

pub(crate) const HANDLER: &str =
    "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler";
pub(crate) const EXTENSION: &str = "oauth.sasl.extension.";

pub(crate) fn source(properties: &LoginProperties) -> Chosen {
    let given = |name: &str| {
        let name = format!("oauth.{name}");
        let option = properties.jaas.and_then(|jaas| jaas.option(&name));
        let variable = || std::env::var(name.to_uppercase().replace('.', "_")).ok();
        option.map(|it| it.expose().to_owned()).or_else(variable)
    };
    let get = |name: &str| given(name).filter(|it| !it.is_empty());
    let stored = |name: &str| {
        let file = get(&format!("{name}.location")).map(|path| StoredToken::File(path.into()));
        file.or_else(|| Some(StoredToken::Text(Secret::new(get(name)?))))
    };
    if let Some(token) = stored("access.token") {
        return Ok(Arc::new(token));
    }
    let url = get("token.endpoint.uri").and_then(|url| OAuthUrl::parse(&url).ok());
    let wanted =
        "a login module with a URL in oauth.token.endpoint.uri, or with oauth.access.token";
    let mut settings = properties.issuer(url.ok_or(LoginFault::of_jaas(wanted))?)?;
    settings.client_id = get("client.id").unwrap_or(settings.client_id);
    settings.client_secret = get("client.secret").map_or(settings.client_secret, Secret::new);
    settings.scope = get("scope").unwrap_or(settings.scope);

    let mut tls = settings.tls.settings().clone();
    let pem = get("ssl.truststore.certificates").map(|pem| TlsSource::Pem(Secret::new(pem)));
    let file = get("ssl.truststore.location").map(|path| TlsSource::Path(path.into()));
    if let Some(trusted) = pem.or(file) {
        tls.trusted = vec![trusted];
        tls.trusted_password = get("ssl.truststore.password").map(Secret::new);
    }
    tls.verify_hostname &= given("ssl.endpoint.identification.algorithm").as_deref() != Some("");
    settings.tls = Tls::new(tls);

    let assertion = stored("client.assertion").map(Assertion::Stored);
    let has_proof = assertion.is_some() || !settings.client_secret.expose().is_empty();
    let user = (get("password.grant.username"), stored("password.grant.password"));
    let grant = match (stored("refresh.token"), user) {
        (Some(token), _) => {
            Grant::new(settings, "refresh_token").with_secret("refresh_token", token)
        }
        (None, (Some(user), Some(password))) => Grant::new(settings, "password")
            .with("username", &user)
            .with_secret("password", password),
        (None, (None, _)) if has_proof => {
            let grant_type = get("client.credentials.grant.type");
            Grant::new(settings, grant_type.as_deref().unwrap_or(CLIENT_CREDENTIALS))
        }
        (None, _) => {
            return Err(LoginFault::of_jaas(
                "a login module with oauth.client.secret, oauth.client.assertion, oauth.refresh.token, or both oauth.password.grant options",
            ));
        }
    };
    let grant = grant.with("audience", &get("audience").unwrap_or_default());
    Ok(Arc::new(match assertion {
        Some(it) => grant.with_client_assertion(it, get("client.assertion.type").as_deref()),
        None => grant,
    }))
}
