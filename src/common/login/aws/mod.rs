//! Amazon MSK with IAM: each login is a request for `kafka-cluster:Connect`, signed with an access key.

pub(crate) mod bucket;
mod keys;
mod profiles;
mod roles;
mod signature;

use std::sync::OnceLock;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use futures_util::future::BoxFuture;
use jiff::Timestamp;
use serde_json::Value;

use crate::properties::{AWS_MSK_IAM, LoginFault, LoginProperties, MACHINE_ROLE};
use crate::source::{Fetched, unusable, variable};
use keys::KeyChain;
use klog_auth::SaslMechanism;
use klog_base::Secret;
use klog_net::{Dialer, Tls};
use klog_oauth::{Credential, CredentialSource};
use profiles::AwsProfiles;
use roles::{IamRole, Sts};
use signature::{Signer, query};

pub(crate) const HANDLER: &str = "software.amazon.msk.auth.iam.IAMClientCallbackHandler";
pub(crate) const TOKEN_HANDLER: &str =
    "software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler";
const AGENT: &str = concat!("klog/", env!("CARGO_PKG_VERSION"));
/// The default of Amazon's library, which policies may name. MSK refuses to renew a login whose
/// session name has changed.
const SESSION_NAME: &str = "aws-msk-iam-auth";
/// Any other option of Amazon's is refused: it might choose another identity.
const OPTIONS: &str = "awsProfileName awsRoleArn awsRoleSessionName awsRoleExternalId awsStsRegion \
    awsRoleAccessKeyId awsRoleSecretAccessKey awsRoleSessionToken awsShouldUseFips \
    awsAddDefaultProviders awsMaxRetries awsMaxBackOffTimeMs awsDebugCreds";

/// The form in which the broker gets the signed request.
pub(crate) enum Form {
    /// JSON, for the mechanism AWS_MSK_IAM.
    Message,
    /// A URL, as the token of OAUTHBEARER.
    Token,
}

pub(crate) struct IamLogin {
    form: Form,
    profile: Option<String>,
    role: Option<IamRole>,
    /// The key that assumes the role.
    role_key: Option<Credential>,
    sts_region: Option<String>,
    uses_fips: bool,
    may_ask_machine: bool,
    tls: Tls,
    bootstrap_region: Option<String>,
    /// For brokers whose name has no region. Set by the first fetch, which reads the profiles.
    region: OnceLock<Option<String>>,
}

impl IamLogin {
    pub(crate) fn new(properties: &LoginProperties, form: Form) -> Result<IamLogin, LoginFault> {
        let names =
            || properties.jaas.into_iter().flat_map(|it| it.options()).map(|(name, _)| name);
        let get = |name| Some(properties.jaas?.option(name)?.expose().to_owned());
        let is_unknown = |name: &str| {
            name.to_lowercase().starts_with("aws") && OPTIONS.split(' ').all(|it| it != name)
        };
        if names().any(is_unknown) {
            return Err(LoginFault::of_jaas(
                "a login module with known options, such as awsProfileName and awsRoleArn; AWS_REGION takes the place of awsMskRegionProvider",
            ));
        }
        let role = get("awsRoleArn").map(|arn| IamRole {
            arn,
            session_name: get("awsRoleSessionName"),
            external_id: get("awsRoleExternalId"),
        });
        let (id, secret) = (get("awsRoleAccessKeyId"), get("awsRoleSecretAccessKey"));
        if id.is_some() != secret.is_some()
            || (role.is_none() && names().any(|it| it.starts_with("awsRole")))
        {
            return Err(LoginFault::of_jaas(
                "a login module with awsRoleArn for its other awsRole options, and with both awsRoleAccessKeyId and awsRoleSecretAccessKey or neither",
            ));
        }
        Ok(IamLogin {
            form,
            profile: get("awsProfileName"),
            role,
            role_key: keys::stored([id, secret, get("awsRoleSessionToken")]),
            sts_region: get("awsStsRegion"),
            uses_fips: get("awsShouldUseFips").is_some_and(|it| it.eq_ignore_ascii_case("true")),
            may_ask_machine: properties.is_on(MACHINE_ROLE),
            tls: properties.tls()?,
            bootstrap_region: region_in(properties.bootstrap_host()).map(str::to_owned),
            region: OnceLock::new(),
        })
    }

    async fn key(&self, dialer: &Dialer) -> Fetched {
        let profiles = AwsProfiles::read().await?;
        let region = self.region.get_or_init(|| {
            let profile = self.profile.clone().or_else(AwsProfiles::selected);
            let of_profile = profiles.get(profile.as_deref().unwrap_or("default"), "region");
            let of_variables = variable("AWS_REGION").or_else(|| variable("AWS_DEFAULT_REGION"));
            self.bootstrap_region.clone().or(of_variables).or(of_profile)
        });
        let region = self.sts_region.as_deref().or(region.as_deref());
        let sts = Sts {
            region,
            uses_fips: self.uses_fips,
            other_url: variable("AWS_ENDPOINT_URL"),
            session_name: SESSION_NAME,
            tls: &self.tls,
            dialer,
        };
        let chain = KeyChain { profiles, sts, may_ask_machine: self.may_ask_machine };
        let key = match (&self.role_key, &self.profile) {
            (Some(key), _) => key.clone(),
            (None, Some(profile)) => chain.of_profile(profile, 0).await?,
            (None, None) => chain.first().await?,
        };
        match &self.role {
            Some(role) => chain.sts.assume(role, &key).await,
            None => Ok(key),
        }
    }
}

impl CredentialSource for IamLogin {
    fn fetch<'a>(&'a self, dialer: &'a Dialer) -> BoxFuture<'a, Fetched> {
        Box::pin(self.key(dialer))
    }

    fn mechanism(&self) -> &'static str {
        match self.form {
            Form::Message => AWS_MSK_IAM,
            Form::Token => SaslMechanism::OAuthBearer.name(),
        }
    }

    fn proof(&self, key: &Credential, host: &str) -> Fetched<Secret> {
        let unknown = || unusable("AWS", format!("the name {host} has no region; set AWS_REGION"));
        let region =
            region_in(host).or_else(|| self.region.get()?.as_deref()).ok_or_else(unknown)?;
        let signer = Signer { key, region, service: "kafka-cluster", time: Timestamp::now() };
        Ok(Secret::new(match self.form {
            Form::Message => {
                let mut fields = signer.connect_request(host);
                let more = [("version", "2020_10_22"), ("host", host), ("user-agent", AGENT)];
                fields.extend(more.map(|(name, value)| (name, value.to_owned())));
                let fields = fields.into_iter().map(|(name, value)| (name.to_lowercase(), value));
                Value::from_iter(fields).to_string()
            }
            Form::Token => {
                let host = format!("kafka.{region}.amazonaws.com");
                let mut fields = signer.connect_request(&host);
                fields.push(("User-Agent", AGENT.to_owned()));
                URL_SAFE_NO_PAD.encode(format!("https://{host}/?{}", query(&fields)))
            }
        }))
    }
}

/// The region in a name such as `b-1.orders.abc.c2.kafka.eu-west-1.amazonaws.com`.
fn region_in(host: &str) -> Option<&str> {
    let ends = [".amazonaws.com", ".amazonaws.com.cn", ".api.aws"];
    let name = ends.iter().find_map(|end| host.trim_end_matches('.').strip_suffix(end))?;
    name.rsplit('.').take(2).find(|label| is_region(label))
}

fn is_region(text: &str) -> bool {
    let Some((place, number)) = text.rsplit_once('-') else { return false };
    place.contains('-')
        && place.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'-')
        && number.parse::<u8>().is_ok()
}

#[test]
fn region_comes_only_from_names_of_amazon() {
    for (host, region) in [
        ("b-1.my-app-2.x.c2.kafka.eu-west-1.amazonaws.com", Some("eu-west-1")),
        ("boot-x.c1.kafka-serverless.us-gov-east-1.amazonaws.com.", Some("us-gov-east-1")),
        ("b-1.x.kafka.cn-north-1.amazonaws.com.cn", Some("cn-north-1")),
        ("ec2-1-2-3-4.compute-1.amazonaws.com", None),
        ("kafka.my-app-2.example.com", None),
    ] {
        assert_eq!(region_in(host), region, "{host}");
    }
}
