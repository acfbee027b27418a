//! Finds or creates the topic of a load.

use klog_base::TopicName;
use klog_client::{Admin, Client, ClientError, NewTopic, TopicDescription};

use crate::connect::explain;
use crate::exit::{Hint as _, advise};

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
    let existing = match describe(&admin, name).await? {
        Ok(topic) => topic.partitions.len() as i32,
        Err(ClientError::UnknownTopic { .. }) => return create(&admin, name, partitions).await,
        Err(error) => return Err(explain(error)),
    };
    match partitions {
        Some(wanted) if wanted != existing => {
            let error = anyhow::anyhow!("topic {name} has {existing} partitions, not {wanted}");
            Err(error).hint("leave out --partitions to use the topic as it is")
        }
        _ => Ok(existing),
    }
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

async fn describe(
    admin: &Admin,
    name: &TopicName,
) -> anyhow::Result<Result<TopicDescription, ClientError>> {
    let described = admin.describe_topics(std::slice::from_ref(name)).await.map_err(explain)?;
    let unknown = || Err(ClientError::UnknownTopic { topic: name.clone() });
    Ok(described.into_iter().next().map_or_else(unknown, |(_, topic)| topic))
}
