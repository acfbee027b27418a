//! Metrics of a node that has others beside it. A node that is alone has none of them.

use std::fmt::Result;

use super::writer::MetricsWriter;
use klog_config::Topology;
use klog_dispatch::Node;

/// Totals of the partitions that this broker leads.
#[derive(Default)]
struct Led {
    partitions: u64,
    under_replicated: u64,
    below_min_isr: u64,
    lag: i64,
}

fn led(node: &Node) -> Led {
    let mut sum = Led::default();
    for partition in node.partitions.online() {
        let replica = partition.replica();
        let Some(leader) = replica.leader() else { continue };
        let end = replica.log.end().get();
        let others = leader.isr().iter().filter(|id| **id != replica.id());
        let lags = others.filter_map(|id| Some(end - leader.follower_end(*id)?.get()));
        sum.lag = sum.lag.max(lags.max().unwrap_or(0));
        sum.partitions += 1;
        sum.under_replicated += u64::from(leader.isr().len() < leader.replicas().len());
        let min_isr = replica.log.config().min_insync_replicas;
        sum.below_min_isr += u64::from(!leader.has_min_isr(min_isr));
    }
    sum
}

pub(crate) fn write(writer: &mut MetricsWriter<'_>, node: &Node) -> Result {
    if node.config.topology() == Topology::Standalone {
        return Ok(());
    }
    let (image, status) = (node.image(), node.store.status());
    let fenced = image.brokers().filter(|broker| broker.fenced).count();
    let partitions = image.topics().flat_map(|topic| &topic.partitions);
    let leaderless = partitions.filter(|partition| partition.leader < 0).count();
    let is_active = u64::from(node.active_controller().is_some());
    writer.gauge("klog_active_controller", "1 if this node decides for the cluster", is_active)?;
    writer.gauge(
        "klog_controller_epoch",
        "Epoch of the quorum: rises with each election of an active controller",
        i64::from(status.leader_epoch),
    )?;
    writer.gauge(
        "klog_metadata_lag_records",
        "Committed records of the metadata log that this node has not applied",
        (status.high_watermark - node.store.applied().get()).max(0),
    )?;
    writer.gauge("klog_brokers", "Registered brokers", image.brokers().count())?;
    writer.gauge(
        "klog_fenced_brokers",
        "Registered brokers that may lead no partitions",
        fenced,
    )?;
    writer.gauge(
        "klog_leaderless_partitions",
        "Partitions of the cluster without a leader",
        leaderless,
    )?;
    let Some(cluster) = &node.cluster else { return Ok(()) };
    let led = led(node);
    writer.gauge("klog_led_partitions", "Partitions that this broker leads", led.partitions)?;
    writer.gauge(
        "klog_under_replicated_partitions",
        "Partitions led by this broker that lack in-sync replicas",
        led.under_replicated,
    )?;
    writer.gauge(
        "klog_under_min_isr_partitions",
        "Partitions led by this broker that refuse records with acks=all",
        led.below_min_isr,
    )?;
    writer.gauge(
        "klog_replica_lag_records",
        "Records that the slowest in-sync replica of a partition led by this broker lacks",
        led.lag,
    )?;
    let (shrunk, grown) = cluster.isr_changes();
    writer.counter("klog_isr_shrinks", "Replicas that fell out of sync", shrunk)?;
    writer.counter("klog_isr_expands", "Replicas that came back in sync", grown)
}
