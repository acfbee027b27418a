//! Reads `~/.aws/config` and `~/.aws/credentials`.

use std::path::Path;

use crate::source::{Fetched, MAX_BYTES, configured_path, unavailable, unusable};
use klog_base::decode_properties;
use klog_os::read_whole_file;

/// Profile, key and value of each line; later ones win.
#[derive(Default)]
pub(crate) struct AwsProfiles(Vec<[String; 3]>);

impl AwsProfiles {
    pub(crate) async fn read() -> Fetched<AwsProfiles> {
        klog_os::blocking(AwsProfiles::read_now).await.map_err(|it| unavailable("AWS", it))?
    }

    pub(crate) fn read_now() -> Fetched<AwsProfiles> {
        let mut profiles = AwsProfiles::default();
        for (variable, default) in [
            ("AWS_CONFIG_FILE", ".aws/config"),
            ("AWS_SHARED_CREDENTIALS_FILE", ".aws/credentials"),
        ] {
            if let Some(path) = configured_path(variable, default).filter(|path| path.exists()) {
                profiles.add_file(&path)?;
            }
        }
        Ok(profiles)
    }

    /// The profile that the environment selects.
    pub(crate) fn selected() -> Option<String> {
        let set = |name| std::env::var(name).ok().filter(|value| !value.is_empty());
        set("AWS_PROFILE").or(set("AWS_DEFAULT_PROFILE"))
    }

    pub(crate) fn add_file(&mut self, path: &Path) -> Fetched<()> {
        let bytes =
            read_whole_file(path, MAX_BYTES).map_err(|it| unavailable(path.display(), it))?;
        self.add(&decode_properties(&bytes).map_err(|it| unusable(path.display(), it))?);
        Ok(())
    }

    fn add(&mut self, text: &str) {
        // The lines of a nested setting, such as `s3`, are indented more than its key.
        let (mut profile, mut nested_below) = ("", usize::MAX);
        for line in
            text.split(['\r', '\n']).filter(|line| !line.trim_start().starts_with(['#', ';']))
        {
            let indent = line.len() - line.trim_start().len();
            if let Some((name, _)) = line.trim().strip_prefix('[').and_then(|it| it.split_once(']'))
            {
                profile = name.trim().trim_start_matches("profile ").trim().trim_matches('"');
                nested_below = usize::MAX;
            } else if let Some((key, value)) =
                line.split_once(['=', ':']).filter(|_| indent <= nested_below)
            {
                let comment =
                    [" #", "\t#", " ;", "\t;"].iter().filter_map(|it| value.find(it)).min();
                let value = value[..comment.unwrap_or(value.len())].trim();
                nested_below = if value.is_empty() { indent } else { usize::MAX };
                self.0.push([profile.to_owned(), key.trim().to_lowercase(), value.to_owned()]);
            }
        }
    }

    pub(crate) fn get(&self, profile: &str, key: &str) -> Option<String> {
        let [.., value] = self.0.iter().rfind(|line| line[0] == profile && line[1] == key)?;
        (!value.is_empty()).then(|| value.clone())
    }
}

#[test]
fn profiles_skip_comments_and_nested_settings() {
    let mut profiles = AwsProfiles::default();
    profiles.add(
        "[profile a] # x\r\nRegion = one # y\r\n;region=no\r\ns3 =\r\n  region = no\r\nk=old\r\n",
    );
    profiles.add("[sso-session a]\nregion=no\n[a]\n  k: new=\t; z\r");
    assert_eq!(profiles.get("a", "region").as_deref(), Some("one"));
    assert_eq!(profiles.get("a", "k").as_deref(), Some("new="));
    assert_eq!(profiles.get("default", "k"), None);
}
