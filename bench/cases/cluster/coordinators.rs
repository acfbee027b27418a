//! The speed of the coordinators of transactions and of groups when their partitions have three replicas.

use super::Cluster;
use crate::broker::Subject;
use crate::cases::members::{self, EACH};
use crate::cases::transactions::committed;
use crate::options::Options;
use crate::report::figure::{Figure, Of, at_least, at_most};
use crate::usage::measure;

/// Of one record each.
const RECORDS: usize = 1;

pub fn run(options: &Options, subject: &Subject) -> anyhow::Result<Vec<Figure>> {
    let cluster = Cluster::start(subject, &options.dir, &["group.initial.rebalance.delay.ms=0"])?;
    cluster.create("many", 3)?;
    let most = options.transactors.iter().copied().max().unwrap_or(1);
    committed(&cluster, "many", options.time() / 2, [most, RECORDS])?;
    let mut figures = Vec::new();
    for producers in &options.transactors {
        let load = || committed(&cluster, "many", options.time() / 2, [*producers, RECORDS]);
        let (rate, used) = measure(&cluster, load)?;
        let name = |what: &str| format!("{producers} producers, {what}");
        let each = used.broker_seconds * 1e6 / (rate * used.seconds);
        figures.extend([
            Figure::new(name("transactions/s"), rate).aim(at_least(2.0, Of::Kafka)),
            Figure::new(name("CPU ms of the nodes for 1000"), each).aim(at_most(0.3, Of::Kafka)),
        ]);
    }
    cluster.create("t", options.cluster_members * EACH)?;
    figures
        .extend(cluster.runtime.block_on(members::rebalance(&cluster, options.cluster_members))?);
    let peak = Figure::new("peak RSS of the nodes, MB", cluster.peak_mb()?);
    figures.push(peak.aim(at_most(0.1, Of::Kafka)));
    Ok(figures)
}
