//! Finds an access key in the places that Amazon's tools use. A place that is configured but fails
//! is an error: the next one would log in as someone else.

use std::time::Duration;

use futures_util::future::BoxFuture;
use hyper::Method;
use serde_json::Value;
use tokio::process::Command;

use super::profiles::AwsProfiles;
use super::roles::{IamRole, Sts};
use crate::program::{output, shell};
use crate::source::{Fetched, StoredToken, ask_machine, http_url, time_until, unusable, variable};
use klog_base::Secret;
use klog_oauth::Credential;

pub(crate) const KEY_PARTS: [&str; 3] =
    ["aws_access_key_id", "aws_secret_access_key", "aws_session_token"];
/// The settings of profiles whose sessions only Amazon's command line can read.
const SIGN_ON: [&str; 4] = ["sso_session", "sso_start_url", "login_session", "mfa_serial"];
const WEB_IDENTITY: &str = "AWS_WEB_IDENTITY_TOKEN_FILE";
const MAX_CHAINED_ROLES: usize = 8;
const NO_KEY: &str = "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE; klog.machine.role=true uses the role of this machine or container";

pub(crate) struct KeyChain<'a> {
    pub profiles: AwsProfiles,
    pub sts: Sts<'a>,
    pub may_ask_machine: bool,
}

impl KeyChain<'_> {
    /// The key of the first place that is configured, in the order of Amazon's library for Java.
    pub(crate) async fn first(&self) -> Fetched {
        if variable("AWS_ACCESS_KEY_ID").is_some() {
            return of_variables();
        }
        let has_web_identity = variable(WEB_IDENTITY).is_some();
        match chosen_profile(&self.profiles).filter(|_| !has_web_identity) {
            Some(name) => self.of_profile(&name, 0).await,
            None => self.of_own_role().await,
        }
    }

    /// The role of the pod, or else of the container or the instance.
    pub(crate) async fn of_own_role(&self) -> Fetched {
        let Some(file) = variable(WEB_IDENTITY) else { return self.of_machine().await };
        let lacking = || unusable(WEB_IDENTITY, "AWS_ROLE_ARN is not set");
        let arn = variable("AWS_ROLE_ARN").ok_or_else(lacking)?;
        let role =
            IamRole { arn, session_name: variable("AWS_ROLE_SESSION_NAME"), external_id: None };
        self.sts.assume_with_web_identity(&role, file).await
    }

    /// `depth` counts the profiles whose `source_profile` has led here.
    pub(crate) fn of_profile<'a>(&'a self, name: &'a str, depth: usize) -> BoxFuture<'a, Fetched> {
        Box::pin(async move {
            let get = |key: &str| self.profiles.get(name, key);
            let origin = &format!("the AWS profile {name}");
            let needs_sign_on = SIGN_ON.into_iter().any(|key| get(key).is_some());
            match (stored(KEY_PARTS.map(get)), get("role_arn"), get("credential_process")) {
                // A profile may be its own source.
                (Some(key), role, _) if role.is_none() || depth > 0 => Ok(key),
                (_, None, Some(line)) => of_json(origin, &output(origin, shell(&line)).await?),
                _ if needs_sign_on => {
                    let mut aws = Command::new("aws");
                    aws.args(["configure", "export-credentials", "--profile", name]);
                    aws.envs(
                        (!self.may_ask_machine).then_some(("AWS_EC2_METADATA_DISABLED", "true")),
                    );
                    let origin = &format!("`aws configure export-credentials` for {origin}");
                    of_json(origin, &output(origin, aws).await?)
                }
                _ if depth > MAX_CHAINED_ROLES => {
                    Err(unusable(origin, "source_profile forms a cycle"))
                }
                (_, Some(arn), _) => {
                    let (session_name, external_id) =
                        (get("role_session_name"), get("external_id"));
                    let role = &IamRole { arn, session_name, external_id };
                    if let Some(file) = get("web_identity_token_file") {
                        return self.sts.assume_with_web_identity(role, file).await;
                    }
                    let key = match (get("source_profile"), get("credential_source").as_deref()) {
                        (Some(source), _) => self.of_profile(&source, depth + 1).await?,
                        (None, Some("Environment")) => of_variables()?,
                        (None, Some("EcsContainer")) => self.of_machine().await?,
                        (None, Some("Ec2InstanceMetadata")) => self.of_instance().await?,
                        _ => return Err(unusable(origin, "role_arn needs a source_profile")),
                    };
                    self.sts.assume(role, &key).await
                }
                _ => Err(unusable(origin, "the profile does not exist, or has no access key")),
            }
        })
    }

    /// The role of the container, or else of the instance.
    async fn of_machine(&self) -> Fetched {
        const FULL: &str = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
        let relative = variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
        let url =
            relative.map(|path| format!("http://169.254.170.2{path}")).or_else(|| variable(FULL));
        let Some(url) = url else { return self.of_instance().await };
        let url = http_url(FULL, &url)?;
        if !self.may_ask_machine && !url.is_local() {
            return Err(unusable("AWS", NO_KEY));
        }
        let token = match variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE") {
            Some(file) => Some(StoredToken::File(file.into()).read().await?),
            None => variable("AWS_CONTAINER_AUTHORIZATION_TOKEN").map(Secret::new),
        };
        let header = token.as_ref().map(|token| ("authorization", token.expose()));
        of_json(&url.to_string(), ask_machine(Method::GET, &url, header).await?.as_bytes())
    }

    /// Asks version 2 of EC2's metadata service.
    async fn of_instance(&self) -> Fetched {
        const ENDPOINT: &str = "AWS_EC2_METADATA_SERVICE_ENDPOINT";
        const ROLES: &str = "meta-data/iam/security-credentials/";
        if !self.may_ask_machine {
            return Err(unusable("AWS", NO_KEY));
        }
        if variable("AWS_EC2_METADATA_DISABLED").is_some_and(|it| it.eq_ignore_ascii_case("true")) {
            return Err(unusable("this machine", "AWS_EC2_METADATA_DISABLED is true"));
        }
        let base = variable(ENDPOINT).unwrap_or_else(|| "http://169.254.169.254".to_owned());
        let url = |page: &str| {
            http_url(ENDPOINT, &format!("{}/latest/{page}", base.trim_end_matches('/')))
        };
        let lifetime = Some(("x-aws-ec2-metadata-token-ttl-seconds", "600"));
        let token = ask_machine(Method::PUT, &url("api/token")?, lifetime).await?;
        let header = Some(("x-aws-ec2-metadata-token", &*token));
        let role = ask_machine(Method::GET, &url(ROLES)?, header).await?;
        let answer = ask_machine(Method::GET, &url(&format!("{ROLES}{role}"))?, header).await?;
        of_json("this machine", answer.as_bytes())
    }
}

/// The selected profile, or `default` if it leads to a key.
pub(crate) fn chosen_profile(profiles: &AwsProfiles) -> Option<String> {
    let mut signs = [KEY_PARTS[0], "role_arn", "credential_process"].into_iter().chain(SIGN_ON);
    let has_default = signs.any(|key| profiles.get("default", key).is_some());
    AwsProfiles::selected().or_else(|| has_default.then(|| "default".to_owned()))
}

fn of_variables() -> Fetched {
    let key = stored(KEY_PARTS.map(|name| variable(&name.to_uppercase())));
    key.ok_or_else(|| unusable("AWS", "set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"))
}

fn of_json(origin: &str, text: &[u8]) -> Fetched {
    let answer: Value = serde_json::from_slice(text).unwrap_or_default();
    issued(origin, &|name| answer[name].as_str().map(str::to_owned))
}

/// A key that each login reads again, because other programs may replace it.
pub(crate) fn stored([id, secret, token]: [Option<String>; 3]) -> Option<Credential> {
    let session_token = token.filter(|it| !it.is_empty()).map(Secret::new);
    let lifetime = Some(Duration::ZERO);
    Some(Credential { name: id?, secret: Secret::new(secret?), session_token, lifetime })
}

/// The key in the fields of an answer.
pub(crate) fn issued(origin: &str, field: &dyn Fn(&str) -> Option<String>) -> Fetched {
    let token = field("SessionToken").or_else(|| field("Token"));
    let key = stored([field("AccessKeyId"), field("SecretAccessKey"), token]);
    let key =
        key.ok_or_else(|| unusable(origin, "the answer lacks AccessKeyId or SecretAccessKey"))?;
    let lifetime = field("Expiration").and_then(|it| it.parse().ok()).map(time_until);
    Ok(Credential { lifetime, ..key })
}
