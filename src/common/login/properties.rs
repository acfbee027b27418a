//! Chooses the source of credentials that a client's properties describe.

use std::sync::Arc;

use crate::assertion::Assertion;
use crate::aws::{self, IamLogin};
use crate::google::{self, GoogleLogin};
use crate::grant::{CLIENT_CREDENTIALS, Grant, JWT_BEARER};
use crate::program::TokenCommand;
use crate::source::variable;
use crate::{azure, strimzi};
use klog_auth::JaasLogin;
use klog_base::Secret;
use klog_net::{
    OAuthSettings, OAuthTokens, OAuthUrl, RenewingLogin, Security, Tls, TlsSettings, TlsSource,
};
use klog_oauth::{CredentialSource, extensions_of, tls_of_issuer};

/// Amazon's own SASL mechanism.
pub const AWS_MSK_IAM: &str = "AWS_MSK_IAM";
/// The only property that names a program.
pub const TOKEN_COMMAND: &str = "klog.token.command";
pub(crate) const URL: &str = "sasl.oauthbearer.token.endpoint.url";
pub(crate) const MACHINE_ROLE: &str = "klog.machine.role";
const CLIENT_ID: &str = "sasl.oauthbearer.client.id";
const KAFKA_HANDLERS: [&str; 2] = [
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler",
    "org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerLoginCallbackHandler",
];

/// A property that is missing, or does not fit the others.
#[derive(Clone, Copy, Debug)]
pub struct LoginFault {
    pub name: &'static str,
    /// A description of valid values.
    pub wanted: &'static str,
}

impl LoginFault {
    pub(crate) fn of_jaas(wanted: &'static str) -> LoginFault {
        LoginFault { name: "sasl.jaas.config", wanted }
    }
}

pub(crate) type Chosen = Result<Arc<dyn CredentialSource>, LoginFault>;

/// The properties of a login. They override the options of the JAAS line.
pub struct LoginProperties<'a> {
    /// The caller has checked each value by itself.
    pub entries: &'a [(String, String)],
    pub jaas: Option<&'a JaasLogin>,
    pub bootstrap: &'a [String],
}

impl LoginProperties<'_> {
    /// Sets up a login with AWS_MSK_IAM.
    ///
    /// # Errors
    /// The first fault.
    pub fn set_iam(&self, security: &mut Security) -> Result<(), LoginFault> {
        let source = Arc::new(IamLogin::new(self, aws::Form::Message)?);
        security.cloud = Some(RenewingLogin::new(source, Vec::new()));
        Ok(())
    }

    /// Sets up a login with OAUTHBEARER.
    ///
    /// # Errors
    /// The first fault.
    pub fn set_tokens(&self, security: &mut Security) -> Result<(), LoginFault> {
        if let Some(source) = self.special_source()? {
            security.cloud = Some(RenewingLogin::new(source, self.extensions()));
            return Ok(());
        }
        let settings = self.issuer(self.url()?)?;
        let lacks_login =
            settings.client_id.is_empty() || settings.client_secret.expose().is_empty();
        if lacks_login && matches!(settings.url, OAuthUrl::Http(_)) {
            let wanted = "set with sasl.oauthbearer.client.secret or sasl.oauthbearer.assertion.file, or clientId and clientSecret in sasl.jaas.config";
            return Err(LoginFault { name: CLIENT_ID, wanted });
        }
        security.oauth = Some(OAuthTokens::new(settings));
        Ok(())
    }

    /// `None` for a client's id and secret, and for a file with a token.
    fn special_source(&self) -> Result<Option<Arc<dyn CredentialSource>>, LoginFault> {
        let command = self.get(&[TOKEN_COMMAND]).map(|line| TokenCommand(Secret::new(line)));
        let handler = self.get(&["sasl.login.callback.handler.class"]);
        let handler = handler.or(self.get(&["sasl.client.callback.handler.class"]));
        let is = |name, value| self.get(&[name]).is_some_and(|it| it.eq_ignore_ascii_case(value));
        let retriever = self.get(&["sasl.oauthbearer.jwt.retriever.class"]).unwrap_or_default();
        let is_bearer_grant = is("sasl.oauthbearer.grant.type", JWT_BEARER)
            || retriever.ends_with(".JwtBearerJwtRetriever");
        let grant = |grant_type| Ok(Grant::new(self.issuer(self.url()?)?, grant_type));
        Ok(Some(match (handler.unwrap_or_default(), command, Assertion::of(self)) {
            (google::HANDLER, command, _) => {
                let may_ask_machine = self.is_on(MACHINE_ROLE);
                Arc::new(GoogleLogin { command, may_ask_machine, tls: self.tls()? })
            }
            (_, Some(command), _) => Arc::new(command),
            (aws::HANDLER | aws::TOKEN_HANDLER, ..) => {
                Arc::new(IamLogin::new(self, aws::Form::Token)?)
            }
            (strimzi::HANDLER, ..) => strimzi::source(self)?,
            _ if is("sasl.oauthbearer.metadata.authentication.type", "azure_imds") => {
                azure::managed_identity(self)?
            }
            (.., assertion) if is_bearer_grant => {
                let name = "sasl.oauthbearer.assertion.file";
                let wanted = "set for the grant jwt-bearer, unless sasl.oauthbearer.assertion.private.key.file is";
                let assertion = assertion.ok_or(LoginFault { name, wanted })?;
                Arc::new(grant(JWT_BEARER)?.with_assertion("assertion", assertion))
            }
            (.., Some(it)) => Arc::new(grant(CLIENT_CREDENTIALS)?.with_client_assertion(it, None)),
            _ => match variable("AZURE_FEDERATED_TOKEN_FILE") {
                Some(file) if self.get(&[URL]).is_none() => azure::workload_identity(self, file)?,
                _ => return Ok(None),
            },
        }))
    }

    fn last(&self, names: &[&str]) -> Option<&str> {
        self.entries.iter().rfind(|(name, _)| names.contains(&&**name)).map(|(_, it)| &**it)
    }

    /// The last value of a property with these names, unless that is empty.
    pub(crate) fn get(&self, names: &[&str]) -> Option<&str> {
        self.last(names).filter(|value| !value.is_empty())
    }

    pub(crate) fn is_on(&self, name: &str) -> bool {
        self.get(&[name]).is_some_and(|value| value.starts_with(['t', 'T', '1']))
    }

    pub(crate) fn bootstrap_host(&self) -> &str {
        self.bootstrap.first().map_or("", |address| klog_base::host_of(address))
    }

    fn url(&self) -> Result<OAuthUrl, LoginFault> {
        let wanted = "the URL of the issuer's token endpoint, or file:///PATH for a file with a token, unless klog.token.command is set";
        let url = self.get(&[URL]).and_then(|url| parse_token_url(url).ok());
        url.ok_or(LoginFault { name: URL, wanted })
    }

    /// The client's settings for the token endpoint at `url`.
    pub(crate) fn issuer(&self, url: OAuthUrl) -> Result<OAuthSettings, LoginFault> {
        if let OAuthUrl::Http(url) = &url
            && !url.is_secure()
            && !url.is_local()
        {
            tracing::warn!("the client secret is sent to {url} in clear text; use https");
        }
        let mut settings = OAuthSettings::from_jaas(url, self.jaas).map_err(LoginFault::of_jaas)?;
        let id = self.last(&["sasl.oauthbearer.client.credentials.client.id", CLIENT_ID]);
        let secret = self.last(&[
            "sasl.oauthbearer.client.credentials.client.secret",
            "sasl.oauthbearer.client.secret",
        ]);
        settings.client_id = id.map_or(settings.client_id, str::to_owned);
        settings.client_secret = secret.map_or(settings.client_secret, Secret::new);
        settings.scope =
            self.last(&["sasl.oauthbearer.scope"]).map_or(settings.scope, str::to_owned);
        settings.encodes_credentials = self.is_on("sasl.oauthbearer.header.urlencode");
        (settings.extensions, settings.tls) = (self.extensions(), self.tls()?);
        Ok(settings)
    }

    /// TLS for the servers that hand out credentials.
    pub(crate) fn tls(&self) -> Result<Tls, LoginFault> {
        let mut tls = TlsSettings::default();
        tls.trusted = match self.get(&["https.ca.location", "https.ca.pem"]) {
            // librdkafka's word for the system's CAs.
            None | Some("probe") => {
                return self
                    .jaas
                    .map_or(Ok(Tls::default()), tls_of_issuer)
                    .map_err(LoginFault::of_jaas);
            }
            Some(pem) if pem.contains("-----BEGIN ") => vec![TlsSource::Pem(Secret::new(pem))],
            Some(path) => vec![TlsSource::Path(path.into())],
        };
        Ok(Tls::new(tls))
    }

    fn extensions(&self) -> Vec<(String, String)> {
        match (self.last(&["sasl.oauthbearer.extensions"]), self.jaas) {
            (Some(list), _) => parse_extensions(list).unwrap_or_default(),
            (None, Some(jaas)) => {
                ["extension_", strimzi::EXTENSION].map(|it| extensions_of(jaas, it)).concat()
            }
            (None, None) => Vec::new(),
        }
    }
}

/// Whether klog has the work of this Java class built in.
pub fn is_handler(class: &str) -> bool {
    KAFKA_HANDLERS.contains(&class)
        || [aws::HANDLER, aws::TOKEN_HANDLER, google::HANDLER, strimzi::HANDLER].contains(&class)
}

/// Reads the URL of a token endpoint. Google documents its local one without a scheme.
///
/// # Errors
/// A description of valid URLs.
pub fn parse_token_url(text: &str) -> Result<OAuthUrl, &'static str> {
    OAuthUrl::parse(text).or_else(|wanted| match OAuthUrl::parse(&format!("http://{text}")) {
        Ok(OAuthUrl::Http(url)) if url.is_local() => Ok(OAuthUrl::Http(url)),
        _ => Err(wanted),
    })
}

/// Reads librdkafka's list of `name=value`, separated by commas.
///
/// # Errors
/// A description of valid lists.
pub fn parse_extensions(text: &str) -> Result<Vec<(String, String)>, &'static str> {
    let pair = |pair: &str| {
        let (name, value) = pair.trim().split_once('=')?;
        Some((name.to_owned(), value.to_owned()))
    };
    let pairs = text.split(',').filter(|pair| !pair.trim().is_empty());
    pairs.map(pair).collect::<Option<_>>().ok_or("a list of name=value, separated by commas")
}
