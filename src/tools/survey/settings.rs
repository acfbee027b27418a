//! Reads configs and ACLs. A missing right spoils one result, not the others.

use std::collections::BTreeMap;

use klog_auth::{Acl, AclFilter};
use klog_base::ErrorCode;
use klog_client::{Admin, ClientError, ConfigEntry, ConfigResource, Withheld};

use super::at_once;

/// Each resource needs a request. So many at a time hide the distance to the cluster.
const AT_ONCE: usize = 32;

pub type Configs = BTreeMap<ConfigResource, Result<Vec<ConfigEntry>, ClientError>>;

/// All configs of these resources.
pub async fn configs(admin: &Admin, resources: impl Iterator<Item = ConfigResource>) -> Configs {
    let mut found = Configs::new();
    for some in Vec::from_iter(resources).chunks(AT_ONCE) {
        let asked = some.iter().cloned().map(|resource| {
            let admin = admin.clone();
            async move {
                let described =
                    admin.describe_configs(std::slice::from_ref(&resource), false).await;
                described.unwrap_or_else(|error| vec![(resource, Err(error))])
            }
        });
        found.extend(at_once(asked).await.into_iter().flatten());
    }
    found
}

/// The value that applies, wherever it is set.
pub fn value<'a>(configs: &'a [ConfigEntry], key: &str) -> Option<&'a str> {
    configs.iter().find(|config| config.name == key)?.value.as_deref()
}

/// All ACLs; `None` if the cluster has no authorizer, or no API for ACLs.
///
/// # Errors
/// If no broker answers, or the broker refuses.
pub async fn acls(admin: &Admin) -> Result<Option<Vec<Acl>>, ClientError> {
    match admin.list_acls(&AclFilter::default()).await {
        Err(error) if error.code() == Some(ErrorCode::SecurityDisabled) => Ok(None),
        Err(error) if error.withheld() == Some(Withheld::Absent) => Ok(None),
        listed => listed.map(Some),
    }
}

/// Whether the error is a missing right.
pub fn is_denied(error: &ClientError) -> bool {
    error.withheld() == Some(Withheld::Denied)
}
