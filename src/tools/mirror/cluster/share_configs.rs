//! Copies the configs of share groups, which decide about aborted records and dead letters.

use std::collections::BTreeMap;

use klog_base::TopicName;
use klog_client::{Admin, ClientError, ConfigChange, ConfigOp, ConfigOwner, ConfigSource};

use crate::error::is_denied;
use crate::job::{MirrorJob, MirrorNote};
use crate::topic::{DEAD_LETTER_TOPIC, Group};

/// The protocol's DYNAMIC_GROUP_CONFIG.
const SET_ON_GROUP: ConfigSource = ConfigSource::Other(8);

/// The configs that are set on the group itself; `None` without the right to read them.
pub(crate) async fn read(
    admin: &Admin,
    id: &str,
) -> Result<Option<BTreeMap<String, String>>, ClientError> {
    let entries = match admin.describe_configs_of(ConfigOwner::Group, id).await {
        Err(error) if is_denied(&error) => return Ok(None),
        entries => entries?,
    };
    let own = entries.into_iter().filter(|it| it.source == SET_ON_GROUP);
    Ok(Some(own.filter_map(|it| Some((it.name, it.value?))).collect()))
}

/// Sets the configs that the target's group lacks. As with topics, the target's own values stay.
pub(crate) async fn copy(
    admin: &Admin,
    id: &str,
    wanted: &Group,
    current: &Group,
    job: &MirrorJob,
) -> Result<(), ClientError> {
    let note =
        |configs| (job.on_note)(MirrorNote::ShareConfigsLeftOut { group: id.to_owned(), configs });
    let Some(configs) = &wanted.configs else { return Ok(()) };
    let mut changes = Vec::new();
    for (key, value) in configs {
        match current.configs.as_ref().and_then(|own| own.get(key)) {
            Some(own) if own == value => {}
            Some(_) => note(vec![format!("{key}={value}")]),
            None => changes.push(ConfigChange {
                name: key.clone(),
                op: ConfigOp::Set,
                value: Some(value.clone()),
            }),
        }
    }
    let (portable, own): (Vec<_>, Vec<_>) =
        changes.into_iter().partition(|it| Group::is_portable(&it.name));
    if !portable.is_empty() {
        admin.alter_configs_of((ConfigOwner::Group, id), &portable, false).await?;
    }
    if !own.is_empty()
        && admin.alter_configs_of((ConfigOwner::Group, id), &own, false).await.is_err()
    {
        note(own.into_iter().map(|it| it.name).collect());
    }
    if let Some(topic) = configs.get(DEAD_LETTER_TOPIC).and_then(|it| TopicName::new(it).ok())
        && let Some((topic, Err(_))) = admin.describe_topics(&[topic]).await?.pop()
    {
        (job.on_note)(MirrorNote::NoDeadLetterTopic { group: id.to_owned(), topic });
    }
    Ok(())
}
