//! Keys that rotate: AWS's file of credentials, which is read again for the requests of each second.

use std::io::Read as _;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use object_store::CredentialProvider;
use object_store::aws::AwsCredential;
use parking_lot::Mutex;

use klog_base::decode_properties;

const FRESH: Duration = Duration::from_secs(1);
const MAX_BYTES: u64 = 1 << 20;

pub struct CredentialsFile {
    path: PathBuf,
    profile: String,
    last: Mutex<(Instant, Arc<AwsCredential>)>,
}

impl std::fmt::Debug for CredentialsFile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.path.fmt(f)
    }
}

impl CredentialsFile {
    /// # Errors
    /// The file cannot be read, or has no keys for the profile.
    pub fn open(path: PathBuf, profile: String) -> Result<CredentialsFile, String> {
        let keys = read(&path, &profile)?;
        Ok(CredentialsFile { path, profile, last: Mutex::new((Instant::now(), Arc::new(keys))) })
    }
}

#[async_trait::async_trait]
impl CredentialProvider for CredentialsFile {
    type Credential = AwsCredential;

    /// A file that is just being replaced leaves the last keys in use.
    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        let mut last = self.last.lock();
        if last.0.elapsed() >= FRESH {
            last.0 = Instant::now();
            match read(&self.path, &self.profile) {
                Ok(keys) => last.1 = Arc::new(keys),
                Err(error) => tracing::warn!("{error}; using the last keys"),
            }
        }
        Ok(last.1.clone())
    }
}

fn read(path: &std::path::Path, profile: &str) -> Result<AwsCredential, String> {
    let failed = |why: &dyn std::fmt::Display| format!("cannot read {}: {why}", path.display());
    let (file, mut bytes) = (std::fs::File::open(path).map_err(|it| failed(&it))?, Vec::new());
    file.take(MAX_BYTES).read_to_end(&mut bytes).map_err(|error| failed(&error))?;
    let text = decode_properties(&bytes).map_err(|error| failed(&error))?;
    parse(&text, profile).ok_or_else(|| {
        failed(&format!("[{profile}] lacks a valid aws_access_key_id or aws_secret_access_key"))
    })
}

fn parse(text: &str, profile: &str) -> Option<AwsCredential> {
    let name = |line: &str| Some(line.strip_prefix('[')?.split_once(']')?.0.trim().to_owned());
    let lines = text.lines().map(str::trim).skip_while(|it| name(it).as_deref() != Some(profile));
    let section = lines.skip(1).take_while(|line| name(line).is_none());
    let pairs = Vec::from_iter(section.filter_map(|line| line.split_once('=')));
    let value = |wanted: &str| {
        let (_, value) = pairs.iter().find(|(key, _)| key.trim().eq_ignore_ascii_case(wanted))?;
        // `object_store` panics on a value that no header can hold.
        let word = value.split_whitespace().next()?;
        word.bytes().all(|byte| byte.is_ascii_graphic()).then(|| word.to_owned())
    };
    Some(AwsCredential {
        key_id: value("aws_access_key_id")?,
        secret_key: value("aws_secret_access_key")?,
        token: value("aws_session_token"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn changed_keys_take_effect_and_a_broken_file_keeps_the_last() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("credentials");
        let write = |id: &str| {
            let own = format!("aws_access_key_id = {id}\r\naws_secret_access_key=s=\r\n");
            let text = format!("\u{feff}[other]\r\naws_session_token=t\r\n[klog]\r\n{own}");
            std::fs::write(&path, text).unwrap();
        };
        write("old");
        assert!(CredentialsFile::open(path.clone(), "default".into()).is_err());
        let file = CredentialsFile::open(path.clone(), "klog".into()).unwrap();
        for (written, used) in [("new", "new"), ("", "new")] {
            write(written);
            file.last.lock().0 -= FRESH;
            let keys = file.get_credential().await.unwrap();
            assert_eq!((&*keys.key_id, &*keys.secret_key, &keys.token), (used, "s=", &None));
        }
    }
}
