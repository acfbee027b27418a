//! The properties that say where a client gets its credentials. This table checks each value, and
//! `klog_login` reads them together.

use super::security::{is_one_of, path, pem, sasl};
use super::supported::Setter;
use super::value::{self, Expected};
use klog_login::{TOKEN_COMMAND, is_handler, parse_extensions, parse_token_url};

const CLASSES: &str = "org.apache.kafka.common.security.oauthbearer";

const TEXT: Setter = sasl(|_, _| Ok(()));
const PATH: Setter = sasl(|_, text| path(text).map(drop));
const OPTIONAL_PATH: Setter =
    sasl(|_, text| if text.is_empty() { Ok(()) } else { path(text).map(drop) });
const PEM: Setter = sasl(|_, text| pem(text).map(drop));
const SWITCH: Setter = sasl(|_, text| value::boolean(text).map(drop));
const SECONDS: Setter = sasl(|_, text| value::count_or_zero(text).map(drop));

/// Accepts a class of Kafka that klog has built in.
fn class(text: &str, names: &[&str], wanted: Expected) -> Result<(), Expected> {
    let name = text.strip_prefix(CLASSES).unwrap_or_default();
    if names.contains(&name) { Ok(()) } else { Err(wanted) }
}

/// The supported properties, each with all its names.
#[rustfmt::skip]
pub(super) const OAUTH: &[(&[&str], Setter)] = &[
    (&["sasl.oauthbearer.token.endpoint.url"], sasl(|_, text| parse_token_url(text).map(drop))),
    (&["sasl.oauthbearer.client.credentials.client.id", "sasl.oauthbearer.client.id"], TEXT),
    (&["sasl.oauthbearer.client.credentials.client.secret", "sasl.oauthbearer.client.secret"], TEXT),
    (&["sasl.oauthbearer.scope"], TEXT),
    (&["sasl.oauthbearer.config"], TEXT),
    (&["sasl.oauthbearer.extensions"], sasl(|_, text| parse_extensions(text).map(drop))),
    (&["sasl.oauthbearer.header.urlencode"], SWITCH),
    (&["sasl.oauthbearer.assertion.file"], OPTIONAL_PATH),
    (&["sasl.oauthbearer.assertion.private.key.file"], OPTIONAL_PATH),
    (&["sasl.oauthbearer.assertion.private.key.pem"], PEM),
    (&["sasl.oauthbearer.assertion.private.key.passphrase"], TEXT),
    (&["sasl.oauthbearer.assertion.algorithm"], sasl(|_, text| is_one_of(text, &["RS256", "ES256"], "RS256 or ES256"))),
    (&["sasl.oauthbearer.assertion.claim.iss", "sasl.oauthbearer.assertion.claim.sub", "sasl.oauthbearer.assertion.claim.aud"], TEXT),
    (&["sasl.oauthbearer.assertion.claim.exp.seconds", "sasl.oauthbearer.assertion.claim.nbf.seconds"], SECONDS),
    (&["sasl.oauthbearer.assertion.claim.jti.include"], SWITCH),
    (&["sasl.oauthbearer.assertion.template.file", "sasl.oauthbearer.assertion.jwt.template.file"], OPTIONAL_PATH),
    (&[TOKEN_COMMAND], sasl(|all, text| { all.has_command = !text.is_empty(); Ok(()) })),
    (&["klog.machine.role"], SWITCH),
    (&["https.ca.location"], PATH),
    (&["https.ca.pem"], PEM),
    (&["sasl.oauthbearer.method"], sasl(|_, text| is_one_of(text, &["oidc", "default"], "oidc"))),
    (&["sasl.oauthbearer.grant.type"], sasl(|_, text| is_one_of(text, &["client_credentials", "urn:ietf:params:oauth:grant-type:jwt-bearer"], "client_credentials or urn:ietf:params:oauth:grant-type:jwt-bearer: klog's client has no other grant"))),
    (&["sasl.oauthbearer.metadata.authentication.type"], sasl(|_, text| is_one_of(text, &["none", "azure_imds"], "none or azure_imds"))),
    (&["sasl.login.callback.handler.class", "sasl.client.callback.handler.class"], sasl(|_, text| is_handler(text).then_some(()).ok_or("the handler of Kafka, Amazon, Google or Strimzi: klog runs no Java classes, but klog.token.command can take their place"))),
    (&["sasl.oauthbearer.jwt.retriever.class"], sasl(|_, text| class(text, &[".DefaultJwtRetriever", ".ClientCredentialsJwtRetriever", ".JwtBearerJwtRetriever", ".FileJwtRetriever"], "Kafka's DefaultJwtRetriever, ClientCredentialsJwtRetriever, JwtBearerJwtRetriever or FileJwtRetriever: klog runs no Java classes"))),
    (&["sasl.oauthbearer.jwt.validator.class"], sasl(|_, text| class(text, &[".DefaultJwtValidator", ".ClientJwtValidator"], "Kafka's DefaultJwtValidator or ClientJwtValidator: klog runs no Java classes"))),
];

#[cfg(test)]
#[path = "oauth_tests.rs"]
mod tests;
