//! Chooses the access key of a bucket. The first that is configured counts: the machine's role, a
//! file, the key in the config, the key in the environment, a profile in `~/.aws`.

use std::sync::Arc;

use object_store::aws::{AwsCredential, AwsCredentialProvider};
use object_store::{CredentialProvider, Error, StaticCredentialProvider};

use klog_base::Secret;
use klog_config::RemoteConfig;
use klog_dial::Dialer;
use klog_login::{ChainedKey, KeyFile, variable};
use klog_oauth::{CredentialSource, RenewingLogin};

const NO_KEY: &str = "there are no credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, or \
    klog.remote.access.key.id and klog.remote.secret.access.key, or klog.remote.credentials.file, or \
    klog.remote.machine.role=true";

/// Sends no request.
pub(crate) fn choose(
    config: &RemoteConfig,
    region: Option<String>,
    dialer: &Dialer,
) -> Result<AwsCredentialProvider, String> {
    if config.machine_role {
        // A role belongs to this machine, not to the proxy's.
        return Ok(renewing(ChainedKey::of_machine(region), &Dialer::default()));
    }
    let id = config.access_key_id.clone().or_else(|| variable("AWS_ACCESS_KEY_ID"));
    let named = variable("AWS_SHARED_CREDENTIALS_FILE").filter(|_| id.is_none()).map(Into::into);
    if let Some(path) = config.credentials_file.clone().or(named) {
        return Ok(renewing(KeyFile::open(path).map_err(|it| it.to_string())?, dialer));
    }
    let Some(id) = id else {
        let key = ChainedKey::of_profile(region).map_err(|it| it.to_string())?;
        return Ok(renewing(key.ok_or(NO_KEY)?, dialer));
    };
    let key = match &config.secret_access_key {
        Some(secret) => checked(&id, secret.expose(), None),
        None => {
            let secret = variable("AWS_SECRET_ACCESS_KEY").ok_or(NO_KEY)?;
            checked(&id, &secret, variable("AWS_SESSION_TOKEN").as_deref())
        }
    };
    Ok(Arc::new(StaticCredentialProvider::new(key?)))
}

/// `object_store` panics on a value that no header can hold.
pub(crate) fn header_text(what: &str, text: &str) -> Result<String, String> {
    let is_valid = text.bytes().all(|byte| byte.is_ascii_graphic());
    is_valid
        .then(|| text.to_owned())
        .ok_or_else(|| format!("{what} has spaces or other invalid characters"))
}

fn checked(id: &str, secret: &str, token: Option<&str>) -> Result<AwsCredential, String> {
    Ok(AwsCredential {
        token: token.map(|token| header_text("AWS_SESSION_TOKEN", token)).transpose()?,
        key_id: header_text("the id of the access key", id)?,
        secret_key: secret.to_owned(),
    })
}

fn renewing(source: impl CredentialSource + 'static, dialer: &Dialer) -> AwsCredentialProvider {
    let login = RenewingLogin::new(Arc::new(source), Vec::new());
    Arc::new(RenewingKey { login, dialer: dialer.clone() })
}

#[derive(Debug)]
struct RenewingKey {
    login: RenewingLogin,
    dialer: Dialer,
}

#[async_trait::async_trait]
impl CredentialProvider for RenewingKey {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> Result<Arc<AwsCredential>, Error> {
        let failed = |why: String| Error::Generic { store: "S3", source: why.into() };
        let lease = self.login.lease(&self.dialer).await.map_err(|it| failed(it.to_string()))?;
        let key = lease.credential;
        let token = key.session_token.as_ref().map(Secret::expose);
        checked(&key.name, key.secret.expose(), token).map(Arc::new).map_err(failed)
    }
}
