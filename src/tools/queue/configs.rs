//! The configs of share groups, for the commands that create or change such a group.

use std::time::Duration;

use klog_base::quoted;
use klog_client::{Admin, ConfigChange, ConfigOp, ConfigOwner};
use klog_survey::queues::{ISOLATION, OFFSET_RESET, QueueConfigs};

/// A group with these runs no aborted job, and skips no job in a new topic or partition.
pub const DEFAULTS: [(&str, &str); 2] = [(ISOLATION, "read_committed"), (OFFSET_RESET, "earliest")];
/// The brokers learn of a config after the controller has stored it.
const VISIBLE_WITHIN: Duration = Duration::from_secs(2);

/// Gives a new group those of `defaults` that it does not set itself. Warns if that fails.
pub async fn set_defaults(admin: &Admin, group: &str, defaults: &[(&str, &str)]) {
    let set = async {
        let configs = QueueConfigs::read(admin, group).await?;
        let unset = defaults.iter().filter(|(key, _)| !configs.sets(key));
        let changes = Vec::from_iter(unset.map(|(key, value)| ConfigChange {
            name: (*key).to_owned(),
            op: ConfigOp::Set,
            value: Some((*value).to_owned()),
        }));
        let Some(last) = changes.last() else { return Ok(()) };
        admin.alter_configs_of((ConfigOwner::Group, group), &changes, false).await?;
        for _ in 0..100 {
            if QueueConfigs::read(admin, group).await?.sets(&last.name) {
                break;
            }
            tokio::time::sleep(VISIBLE_WITHIN / 100).await;
        }
        Ok::<_, klog_client::ClientError>(())
    };
    if let Err(error) = set.await {
        let options = String::from_iter(defaults.iter().map(|(key, it)| format!(" -c {key}={it}")));
        tracing::warn!(
            "cannot set the configs of the new group: {error}; without `klog groups configs {}{options}` it \
             gets aborted records, and skips the first records of new partitions",
            quoted(group)
        );
    }
}

/// Warns if the group would stop at its first rejected record.
pub async fn check_dead_letters(admin: &Admin, group: &str, configs: &QueueConfigs) {
    if let Some(fault) = configs.dead_letter_fault(admin).await {
        let remedy = fault.remedy();
        tracing::warn!(
            "{fault}, so group {group} stops at a rejected record; `klog {remedy}` corrects this"
        );
    }
}
