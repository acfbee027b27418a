//! Scrapes, and the questions of the operator's tools. No answer may harm a node.

use klog_client::{ConfigResource, TransactionFilter};

use super::Setup;
use crate::cluster::health::page;
use crate::cluster::state::Connected;
use crate::machine::{between, pause, pick, reached};

const WORK: &str = "scrapes";

pub(super) async fn run(setup: Setup) {
    let cluster = setup.finish(&[WORK]);
    while !cluster.is_draining() {
        let node = pick(&cluster.members());
        if page(&node, "/metrics").await.is_ok() {
            reached(WORK);
            cluster.succeeded(WORK);
        }
        ask(&cluster.client().await).await;
        pause(500, 4000).await;
    }
}

/// The answers depend on the faults, so only their arrival counts.
async fn ask(client: &Connected) -> Option<()> {
    let admin = client.admin();
    match between(0, 5) {
        0 => {
            let groups = admin.list_groups(&[], &[]).await.ok()?;
            let names = Vec::from_iter(groups.into_iter().map(|group| group.group));
            admin.describe_groups(&names).await;
            admin.list_group_offsets(&names, false).await;
            admin.list_share_offsets(names.last()?).await.ok()?;
        }
        1 => {
            let listed = admin.list_transactions(&TransactionFilter::default()).await.ok()?;
            let ids = Vec::from_iter(listed.into_iter().map(|it| it.transactional_id));
            admin.describe_transactions(&ids).await;
        }
        2 => {
            let topics = admin.list_topics().await.ok()?.into_iter();
            let partitions = Vec::from_iter(topics.map(|topic| (topic.name, 0)));
            admin.describe_producers(&partitions).await.ok()?;
        }
        3 => {
            admin.describe_log_dirs().await.ok()?;
            admin.list_reassignments().await.ok()?;
            admin.describe_trash().await.ok()?;
        }
        4 => {
            admin.describe_features().await.ok()?;
            admin.describe_quorum().await.ok()?;
        }
        _ => {
            let broker = admin.describe_brokers().await.ok()?.first()?.info.id;
            admin.describe_configs(&[ConfigResource::Broker(Some(broker))], false).await.ok()?;
        }
    }
    Some(())
}
