//! Assumes roles at Amazon's Security Token Service.

use jiff::Timestamp;

use super::signature::Signer;
use super::{is_region, keys};
use crate::source::{Fetched, StoredToken, http_url, unusable, variable};
use klog_base::Secret;
use klog_http_client::{HttpRequest, HttpUrl};
use klog_net::{Dialer, Tls};
use klog_oauth::{Credential, TokenEndpoint, xml_text};

pub(crate) struct IamRole {
    pub arn: String,
    pub session_name: Option<String>,
    pub external_id: Option<String>,
}

pub(crate) struct Sts<'a> {
    pub region: Option<&'a str>,
    pub uses_fips: bool,
    /// Takes the place of Amazon's URL, unless `AWS_ENDPOINT_URL_STS` does.
    pub other_url: Option<String>,
    /// For roles without a session name of their own.
    pub session_name: &'static str,
    pub tls: &'a Tls,
    pub dialer: &'a Dialer,
}

impl Sts<'_> {
    pub(crate) async fn assume(&self, role: &IamRole, key: &Credential) -> Fetched {
        let external_id = ("ExternalId", role.external_id.as_deref().unwrap_or_default());
        let mut request = self.request("AssumeRole", role, external_id);
        let (url, region) = self.endpoint()?;
        let (content_type, body) = request.body.as_ref().expect("a form has a body");
        let signer = Signer { key, region, service: "sts", time: Timestamp::now() };
        request.headers.extend(signer.post_headers(url.authority(), content_type, body));
        self.ask(&url, request, key.session_token.as_ref().map_or("", Secret::expose)).await
    }

    pub(crate) async fn assume_with_web_identity(&self, role: &IamRole, file: String) -> Fetched {
        let token = StoredToken::File(file.into()).read().await?;
        let request =
            self.request("AssumeRoleWithWebIdentity", role, ("WebIdentityToken", token.expose()));
        self.ask(&self.endpoint()?.0, request, token.expose()).await
    }

    fn request(&self, action: &str, role: &IamRole, more: (&str, &str)) -> HttpRequest {
        let session =
            ("RoleSessionName", role.session_name.as_deref().unwrap_or(self.session_name));
        let fields =
            [("Action", action), ("Version", "2011-06-15"), ("RoleArn", &role.arn), session, more];
        let headers = vec![("accept", Secret::new("text/xml"))];
        HttpRequest { headers, ..HttpRequest::form(&fields, self.dialer) }
    }

    /// The URL, and the region for the signature.
    fn endpoint(&self) -> Fetched<(HttpUrl, &str)> {
        let region = self.region.filter(|it| *it != "aws-global").unwrap_or("us-east-1");
        // The region may be from a shared file, and becomes part of a host name.
        if !is_region(region) {
            return Err(unusable("AWS", format!("{region:?} is not a region")));
        }
        // GovCloud has only endpoints with FIPS, under the usual names.
        let fips = if self.uses_fips && !region.starts_with("us-gov-") { "-fips" } else { "" };
        let country = if region.starts_with("cn-") { ".cn" } else { "" };
        let url = variable("AWS_ENDPOINT_URL_STS").or_else(|| self.other_url.clone());
        let url =
            url.unwrap_or_else(|| format!("https://sts{fips}.{region}.amazonaws.com{country}"));
        Ok((http_url("AWS_ENDPOINT_URL_STS", &url)?, region))
    }

    async fn ask(&self, url: &HttpUrl, request: HttpRequest, secret: &str) -> Fetched {
        let answer = TokenEndpoint { url, tls: self.tls, secrets: &[secret] }.ask(request).await?;
        let answer = String::from_utf8_lossy(&answer);
        keys::issued(&url.to_string(), &|name| xml_text(&answer, name).map(str::to_owned))
    }
}
