//! Tokens of Microsoft Entra for a workload in Kubernetes, and for a machine.

use std::sync::Arc;

use futures_util::future::BoxFuture;

use crate::assertion::Assertion;
use crate::grant::{CLIENT_CREDENTIALS, Grant};
use crate::properties::{Chosen, LoginFault, LoginProperties, URL};
use crate::source::{Fetched, StoredToken, machine_token, variable};
use klog_http_client::HttpUrl;
use klog_net::{Dialer, OAuthUrl};
use klog_oauth::CredentialSource;

const AUTHORITY: &str = "https://login.microsoftonline.com";
const METADATA: &str = "http://169.254.169.254/metadata/identity/oauth2/token";

/// Workload identity, by the variables that Azure sets in a pod. `file` has the assertion.
pub(crate) fn workload_identity(properties: &LoginProperties, file: String) -> Chosen {
    let wanted = "set, unless AZURE_CLIENT_ID, AZURE_TENANT_ID and AZURE_AUTHORITY_HOST describe a workload identity";
    let fault = LoginFault { name: URL, wanted };
    let authority = variable("AZURE_AUTHORITY_HOST").unwrap_or_else(|| AUTHORITY.to_owned());
    let tenant = variable("AZURE_TENANT_ID").ok_or(fault)?;
    let url = format!("{}/{tenant}/oauth2/v2.0/token", authority.trim_end_matches('/'));
    let mut settings = properties.issuer(OAuthUrl::parse(&url).map_err(|_| fault)?)?;
    if settings.client_id.is_empty() {
        settings.client_id = variable("AZURE_CLIENT_ID").ok_or(fault)?;
    }
    if settings.scope.is_empty() {
        settings.scope = format!("https://{}/.default", properties.bootstrap_host());
    }
    let assertion = Assertion::Stored(StoredToken::File(file.into()));
    Ok(Arc::new(Grant::new(settings, CLIENT_CREDENTIALS).with_client_assertion(assertion, None)))
}

/// A managed identity, by the properties of librdkafka.
pub(crate) fn managed_identity(properties: &LoginProperties) -> Chosen {
    let name = "sasl.oauthbearer.config";
    let mut options = properties.get(&[name]).unwrap_or_default().split(',');
    let default =
        format!("api-version=2018-02-01&resource=https://{}", properties.bootstrap_host());
    let query = options.find_map(|it| it.trim().strip_prefix("query=")).unwrap_or(&default);
    let url = match properties.get(&[URL]).unwrap_or(METADATA) {
        url if url.contains('?') => url.to_owned(),
        url => format!("{url}?{query}"),
    };
    match crate::parse_token_url(&url) {
        Ok(OAuthUrl::Http(url)) => Ok(Arc::new(ManagedIdentity(url))),
        _ => Err(LoginFault { name, wanted: "query=api-version=…&resource=…&client_id=…" }),
    }
}

struct ManagedIdentity(HttpUrl);

impl CredentialSource for ManagedIdentity {
    fn fetch<'a>(&'a self, _: &'a Dialer) -> BoxFuture<'a, Fetched> {
        Box::pin(machine_token(&self.0, ("metadata", "true"), "the managed identity"))
    }
}
