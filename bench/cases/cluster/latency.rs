//! From the moment a record was due to the moment a consumer has it, with one partition and with very many.

use std::time::Instant;

use super::{Cluster, produce};
use crate::broker::Subject;
use crate::cases::{latency, many};
use crate::options::Options;
use crate::report::figure::{Figure, Of, at_most};
use crate::usage::{Server, measure};

pub fn run(options: &Options, subject: &Subject) -> anyhow::Result<Vec<Figure>> {
    // As for many partitions on one broker: removed files would slow the next turn down.
    let kept = many::kept(options);
    std::fs::create_dir_all(&kept)?;
    let mut cluster = Cluster::start(subject, &kept, &[])?;
    cluster.keep_data();
    let (time, rate) = (options.time(), options.cluster_rate);
    cluster.create("warm-up", 1)?;
    latency::by_klog(cluster.address(), ("warm-up", 1), time, rate)?;
    let mut figures = Vec::new();
    for partitions in &options.cluster_partitions {
        let topic = format!("of-{partitions}");
        let clock = Instant::now();
        cluster.create(&topic, *partitions)?;
        let created = clock.elapsed().as_secs_f64();
        let topic = (topic.as_str(), i32::try_from(*partitions)?);
        produce::write_first(cluster.address(), topic.0, topic.1)?;
        let (seen, used) =
            measure(&cluster, || latency::by_klog(cluster.address(), topic, time, rate))?;
        let name = |what: &str| format!("{partitions} partitions, {what}");
        let figure = |what: &str, quantile| {
            Figure::new(name(what), seen.value_at_quantile(quantile) as f64 / 1e6)
        };
        let cpu = 100.0 * used.broker_seconds / used.seconds;
        figures.extend([
            Figure::new(name("until all replicas are in sync, s"), created),
            figure("p50 ms", 0.5),
            figure("p99 ms", 0.99).aim(at_most(0.5, Of::Kafka)),
            figure("p99.9 ms", 0.999),
            Figure::new(name("CPU of the nodes, % of a core"), cpu).aim(at_most(0.3, Of::Kafka)),
        ]);
    }
    let peak = Figure::new("peak RSS of the nodes, MB", cluster.peak_mb()?);
    figures.push(peak.aim(at_most(0.1, Of::Kafka)));
    Ok(figures)
}
