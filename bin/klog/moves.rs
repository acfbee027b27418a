//! Changes the number of a topic's replicas: `klog topics alter -r`.

use klog_base::TopicName;
use klog_client::Admin;

use super::inventory::Inventory;
use super::plan::Plan;
use super::{MoveOptions, carry_out};
use crate::admin_args::{Change, Common};
use crate::cluster;
use crate::cmd::cluster::placement::{self, Replicas};
use crate::exit::advise;
use crate::output::{count, note};

/// Gives each partition `replicas` replicas, and waits until they are in sync.
///
/// # Errors
/// If too few brokers run, or the cluster refuses.
pub async fn resize(
    admin: &Admin,
    topic: &TopicName,
    replicas: usize,
    (change, common): (&Change, &Common),
) -> anyhow::Result<()> {
    // Refuses a topic that does not exist.
    cluster::partitions_of(admin, topic, &[]).await?;
    let inventory = Inventory::with(admin, Some(topic)).await?;
    let brokers = inventory.open_brokers(None);
    let is_stopped = |id: &i32| !brokers.iter().any(|broker| broker.id == *id && broker.is_open);
    let own = Vec::from_iter(inventory.partitions.iter().filter(|((name, _), _)| name == topic));
    let mut wanted: Vec<Replicas> = own.iter().map(|(_, placed)| placed.replicas.clone()).collect();
    for Replicas { brokers, .. } in &mut wanted {
        if brokers.len() > replicas {
            brokers.sort_by_key(is_stopped);
        }
        // A replica on a broker that does not exist is moved to the best one.
        *brokers = brokers.iter().copied().chain((1..).map(|id| -id)).take(replicas).collect();
    }
    let placed = placement::drain(&wanted, &brokers).map_err(|error| {
        let (replicas, running) = (count(replicas, "replica"), count(error.brokers, "broker"));
        let error = anyhow::anyhow!("{topic} cannot have {replicas} on {running}");
        advise(error, "`klog cluster` shows all nodes")
    })?;
    let mut plan = Plan::default();
    own.into_iter().zip(placed).for_each(|((partition, now), to)| plan.add(partition, now, to));
    if plan.moves.is_empty() {
        note(format!("{topic} already has {}", count(replicas, "replica")));
        return Ok(());
    }
    let options = MoveOptions { throttle: None, change: change.clone(), common: common.clone() };
    carry_out(admin, plan, &options, false, format!("klog topics alter {topic} -r {replicas}"))
        .await
}
