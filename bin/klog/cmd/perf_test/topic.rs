//! Finds or creates the topic of a load.

use klog_base::TopicName;
use klog_client::{Admin, Client, ClientError, NewTopic};
use klog_console::connect::explain;
use klog_console::exit::{Hint as _, advise};

/// Creates the topic if it is missing and `partitions` is set. Returns its number of partitions.
///
/// # Errors
/// If the topic is missing, or has another number of partitions.
pub async fn ensure(
    client: &Client,
    name: &TopicName,
    partitions: Option<i32>,
) -> anyhow::Result<i32> {
    let admin = Admin::new(client);
    let Some(existing) = count_partitions(&admin, name).await? else {
        return create(&admin, name, partitions).await;
    };
    match partitions {
        Some(wanted) if wanted != existing => {
            let error = anyhow::anyhow!("topic {name} has {existing} partitions, not {wanted}");
            Err(error).hint("leave out --partitions to use the topic as it is")
        }
        _ => Ok(existing),
    }
}

/// The number of partitions of a topic to read.
///
/// # Errors
/// If the topic is missing.
pub async fn require(client: &Client, name: &TopicName) -> anyhow::Result<i32> {
    count_partitions(&Admin::new(client), name).await?.ok_or_else(|| {
        let hint = format!(
            "`klog topics list` shows the topics; `klog perf-test produce --topic {name} --partitions 1` creates and fills this one"
        );
        advise(ClientError::UnknownTopic { topic: name.clone() }, hint)
    })
}

async fn create(admin: &Admin, name: &TopicName, partitions: Option<i32>) -> anyhow::Result<i32> {
    let Some(count) = partitions else {
        let error = ClientError::UnknownTopic { topic: name.clone() };
        return Err(advise(error, "--partitions N creates it"));
    };
    let topic = NewTopic { partitions, ..NewTopic::new(name.clone()) };
    for (name, created) in admin.create_topics(&[topic], false).await.map_err(explain)? {
        created.map_err(|error| explain(error).context(format!("cannot create topic {name}")))?;
    }
    tracing::info!("created topic {name} with {count} partitions");
    Ok(count)
}

/// `None` if the topic does not exist.
async fn count_partitions(admin: &Admin, name: &TopicName) -> anyhow::Result<Option<i32>> {
    let described = admin.describe_topics(std::slice::from_ref(name)).await.map_err(explain)?;
    match described.into_iter().next().map(|(_, topic)| topic) {
        Some(Ok(topic)) => Ok(Some(topic.partitions.len() as i32)),
        None | Some(Err(ClientError::UnknownTopic { .. })) => Ok(None),
        Some(Err(error)) => Err(explain(error)),
    }
}
