//! The tokens with which this node logs in to other nodes.

use klog_auth::parse_jaas;
use klog_config::SecurityConfig;
use klog_net::{OAuthSettings, OAuthTokens, OAuthUrl};

const JAAS: &str = "sasl.jaas.config";
const URL: &str = "sasl.oauthbearer.token.endpoint.url";
const ID: &str = "sasl.oauthbearer.client.credentials.client.id";
const SECRET: &str = "sasl.oauthbearer.client.credentials.client.secret";

/// Reads the settings of a listener for the node's own login. Client id, secret and scope may also be in
/// the listener's JAAS line.
///
/// # Errors
/// A key with its problem.
pub(crate) fn node_tokens(
    config: &SecurityConfig,
    listener: &str,
) -> Result<OAuthTokens, (String, String)> {
    let of = |key| config.of_mechanism(listener, "OAUTHBEARER", key);
    let fault = |key: &str, message: String| (key.to_owned(), message);
    let jaas_key = format!("listener.name.{listener}.oauthbearer.").to_lowercase() + JAAS;
    let login = of(JAAS).map(|line| parse_jaas(line.expose())).transpose();
    let login = login.map_err(|cause| fault(&jaas_key, cause.to_string()))?;
    let url = of(URL).ok_or_else(|| {
        fault(URL, "is missing: the nodes log in to each other with tokens from there".into())
    })?;
    let url = OAuthUrl::parse(url.expose());
    let url = url.map_err(|wanted| fault(URL, format!("must be {wanted}")))?;
    let needs_secret = matches!(url, OAuthUrl::Http(_));
    let settings = OAuthSettings::from_jaas(url, login.as_ref());
    let mut settings = settings.map_err(|wanted| fault(&jaas_key, format!("must be {wanted}")))?;
    if let Some(id) = of(ID) {
        settings.client_id = id.expose().to_owned();
    }
    if let Some(secret) = of(SECRET) {
        settings.client_secret = secret.clone();
    }
    if let Some(scope) = of("sasl.oauthbearer.scope") {
        settings.scope = scope.expose().to_owned();
    }
    let is_complete = !settings.client_id.is_empty() && !settings.client_secret.expose().is_empty();
    match is_complete || !needs_secret {
        true => Ok(OAuthTokens::new(settings)),
        false => Err(fault(ID, format!("is missing, or {SECRET}"))),
    }
}
