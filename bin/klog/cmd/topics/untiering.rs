//! Guards the end of tiered storage for a topic, which deletes all records that only the bucket has.

use anyhow::{Context as _, anyhow};
use klog_base::TopicName;
use klog_client::{Admin, ConfigResource, Isolation, OffsetSpec};
use klog_console::cluster;
use klog_console::connect::explain;
use klog_console::exit::advise;

const ENABLE: &str = "remote.storage.enable";

fn is_true(value: Option<&str>) -> bool {
    value.is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
}

pub fn is_asked_for(changes: &[(String, Option<String>)]) -> bool {
    changes.iter().any(|(key, value)| key == ENABLE && !is_true(value.as_deref()))
}

/// Warns if a replica lacks records of its partition. Any replica may lead, and its start then becomes
/// that of all replicas.
///
/// # Errors
/// The topic has no local retention after the changes, so its owner expects all records on the disks.
pub async fn check(
    admin: &Admin,
    name: &TopicName,
    changes: &[(String, Option<String>)],
    is_confirmed: bool,
) -> anyhow::Result<()> {
    let topic = [ConfigResource::Topic(name.to_string())];
    let mut configs = Vec::new();
    for (_, found) in admin.describe_configs(&topic, false).await.map_err(explain)? {
        configs = found.map_err(explain)?;
    }
    let value = |key: &str| configs.iter().find(|it| it.name == key)?.value.as_deref();
    if !is_true(value(ENABLE)) {
        return Ok(());
    }
    let Err(gap) = first_gap(admin, name).await else { return Ok(()) };
    let gap = gap.context(format!("without tiered storage, {name} loses its older records"));
    let is_lifted = |key: &str| match changes.iter().rfind(|(changed, _)| changed == key) {
        Some((_, new)) => new.as_deref().is_none_or(|new| new.trim() == "-2"),
        None => value(key) == Some("-2"),
    };
    let keeps_all = is_lifted("local.retention.ms") && is_lifted("local.retention.bytes");
    // Kafka's way to turn tiering off stops the uploads first, which needs the same values.
    if keeps_all && !is_true(value("remote.log.copy.disable")) && !is_confirmed {
        let hint = "`klog topics recall` on each node copies them to its disk; --yes deletes them";
        return Err(advise(gap, hint));
    }
    tracing::warn!("{gap:#}");
    Ok(())
}

async fn first_gap(admin: &Admin, name: &TopicName) -> anyhow::Result<()> {
    let partitions = cluster::partitions_of(admin, name, &[]).await?;
    let starts =
        cluster::offsets(admin, &partitions, OffsetSpec::Earliest, Isolation::ReadUncommitted)
            .await?;
    for (_, topic) in admin.describe_topics(std::slice::from_ref(name)).await.map_err(explain)? {
        for described in topic.map_err(explain)?.partitions {
            let number = described.partition;
            let start = starts.get(&(name.clone(), number)).and_then(|found| found.offset);
            let start =
                start.with_context(|| format!("the start of {name}[{number}] is unknown"))?;
            for node in described.replicas {
                let local = admin.start_of_replica(node, name, number).await;
                let local = local.with_context(|| format!("cannot check node {node}"))?;
                if local > start {
                    return Err(anyhow!(
                        "node {node} lacks the offsets {start}..{local} of {name}[{number}]"
                    ));
                }
            }
        }
    }
    Ok(())
}
