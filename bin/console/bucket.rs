//! Opens the bucket of tiered storage for a command.

use klog_config::{BucketUrl, RemoteConfig};
use klog_remote::RemoteFolder;
use klog_remote::catalog::Catalog;

use crate::exit::{advise, usage};
use crate::{tunnel, values};

/// The settings of a bucket.
#[derive(clap::Args, Clone, Debug)]
pub struct BucketArgs {
    /// A setting for s3://, such as klog.remote.endpoint=URL; may be given more than once
    ///
    /// The keys are the broker's: klog.remote.endpoint, .region, .access.key.id,
    /// .secret.access.key, .credentials.file and .machine.role. The defaults come from AWS_ENDPOINT_URL,
    /// AWS_REGION, AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN. klog.proxy and
    /// klog.address.map reach the bucket through a tunnel.
    #[arg(long = "set", value_name = "KEY=VALUE", value_parser = values::key_value)]
    settings: Vec<(String, String)>,
}

impl BucketArgs {
    /// Uses the tunnel of these client properties, unless `--set` overrides it.
    pub fn inherit_tunnel(&mut self, mut properties: Vec<(String, String)>) {
        properties.retain(|(name, _)| tunnel::is_property(name));
        self.settings.splice(..0, properties);
    }

    /// # Errors
    /// If the settings are not valid.
    pub fn open(&self, url: &BucketUrl) -> anyhow::Result<RemoteFolder> {
        let mut settings = self.settings.clone();
        settings.retain(|(name, _)| !tunnel::is_property(name));
        let config = RemoteConfig::of(&settings).map_err(usage)?;
        Ok(RemoteFolder::open_through(url, &config, tunnel::dialer(&self.settings)?)?)
    }

    /// Reads the list of topics at `url`.
    ///
    /// # Errors
    /// If the store fails, or has nothing of klog there.
    pub async fn catalog(&self, url: &BucketUrl) -> anyhow::Result<Catalog> {
        let catalog = Catalog::read(&self.open(url)?).await?;
        if catalog.topics.is_empty() && catalog.damage.is_empty() {
            let error = anyhow::anyhow!("{url} has no tiered topics");
            let hint =
                "give the value of klog.remote.url, or the directory of a cluster or a topic in it";
            return Err(advise(error, hint));
        }
        Ok(catalog)
    }
}
