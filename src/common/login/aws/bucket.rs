//! The access keys of a bucket in S3 that change: those of a file, a profile or the machine's role.

use std::path::{Path, PathBuf};
use std::time::Duration;

use futures_util::future::BoxFuture;
use parking_lot::Mutex;

use super::keys::{KEY_PARTS, KeyChain, chosen_profile, stored};
use super::profiles::AwsProfiles;
use super::roles::Sts;
use crate::source::{Fetched, unusable, variable};
use klog_net::{Dialer, Tls};
use klog_oauth::{Credential, CredentialSource};

/// Policies may name it.
const SESSION_NAME: &str = "WebIdentitySession";
/// With this lifetime, a file is read again for the requests of each second.
const FILE_LIFETIME: Duration = Duration::from_secs(2);

/// A key from the chain that MSK's login uses.
pub struct ChainedKey {
    /// `None` for the machine's role.
    profile: Option<String>,
    region: Option<String>,
}

impl ChainedKey {
    /// Asks the cloud's metadata address, which needs the operator's consent.
    pub fn of_machine(region: Option<String>) -> ChainedKey {
        ChainedKey { profile: None, region }
    }

    /// `None` if `~/.aws` and the environment choose no profile. Blocks.
    ///
    /// # Errors
    /// A file in `~/.aws` cannot be read.
    pub fn of_profile(region: Option<String>) -> Fetched<Option<ChainedKey>> {
        let profile = chosen_profile(&AwsProfiles::read_now()?);
        Ok(profile.is_some().then_some(ChainedKey { profile, region }))
    }
}

impl CredentialSource for ChainedKey {
    fn fetch<'a>(&'a self, dialer: &'a Dialer) -> BoxFuture<'a, Fetched> {
        Box::pin(async move {
            let sts = Sts {
                region: self.region.as_deref(),
                uses_fips: false,
                // AWS_ENDPOINT_URL is the address of the store.
                other_url: None,
                session_name: SESSION_NAME,
                tls: &Tls::default(),
                dialer,
            };
            let Some(profile) = &self.profile else {
                let profiles = AwsProfiles::default();
                return KeyChain { profiles, sts, may_ask_machine: true }.of_own_role().await;
            };
            let profiles = AwsProfiles::read().await?;
            KeyChain { profiles, sts, may_ask_machine: false }.of_profile(profile, 0).await
        })
    }
}

/// The key of the profile `AWS_PROFILE` or `default` in a file that the operator names.
pub struct KeyFile {
    path: PathBuf,
    /// Stays in use while the file is being replaced.
    last: Mutex<Credential>,
}

impl KeyFile {
    /// # Errors
    /// The file cannot be read, or has no key for the profile.
    pub fn open(path: PathBuf) -> Fetched<KeyFile> {
        Ok(KeyFile { last: Mutex::new(key_in(&path)?), path })
    }
}

impl CredentialSource for KeyFile {
    fn fetch<'a>(&'a self, _: &'a Dialer) -> BoxFuture<'a, Fetched> {
        let mut last = self.last.lock();
        match key_in(&self.path) {
            Ok(key) => *last = key,
            Err(error) => tracing::warn!("{error}; using the last keys"),
        }
        Box::pin(std::future::ready(Ok(last.clone())))
    }
}

fn key_in(path: &Path) -> Fetched {
    let mut profiles = AwsProfiles::default();
    profiles.add_file(path)?;
    let profile = variable("AWS_PROFILE").unwrap_or_else(|| "default".to_owned());
    let lack = format!("[{profile}] lacks aws_access_key_id or aws_secret_access_key");
    let key = stored(KEY_PARTS.map(|part| profiles.get(&profile, part)));
    let key = key.ok_or_else(|| unusable(path.display(), lack))?;
    Ok(Credential { lifetime: Some(FILE_LIFETIME), ..key })
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[test]
    fn changed_keys_take_effect_and_a_broken_file_keeps_the_last() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("credentials");
        let profile = variable("AWS_PROFILE").unwrap_or_else(|| "default".to_owned());
        let write = |id: &str| {
            let own = format!("aws_access_key_id = {id}\r\naws_secret_access_key=s=\r\n");
            let text = format!("\u{feff}[other]\r\naws_session_token=t\r\n[{profile}]\r\n{own}");
            std::fs::write(&path, text).unwrap();
        };
        write("");
        assert!(KeyFile::open(path.clone()).is_err());
        write("old");
        let file = KeyFile::open(path.clone()).unwrap();
        for written in ["new", ""] {
            write(written);
            let key = file.fetch(&Dialer::default()).now_or_never().unwrap().unwrap();
            assert_eq!((&*key.name, key.secret.expose()), ("new", "s="));
            assert!(key.session_token.is_none());
        }
    }
}
