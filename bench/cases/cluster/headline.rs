//! The figures that docs/performance.md opens with: three nodes that are warmed up until their CPU
//! time per record stops falling, through three clients, beside the bare chain.

use anyhow::{Context, ensure};
use klog::perf::Histogram;

use super::{Cluster, failover, produce};
use crate::broker::{Subject, java};
use crate::cases::latency;
use crate::cases::transactions::committed;
use crate::cases::warm_up::{Load, SHORT_RETENTION, warm_up};
use crate::clients::{BATCH, LINGER_MS, librdkafka};
use crate::floors::chain::Chain;
use crate::options::Options;
use crate::report::figure::{Figure, Of, at_least, at_most};
use crate::usage::{Server, Used, measure};

const RECORD: usize = 1024;
const SHORT_RECORD: usize = 100;

pub fn run(options: &Options, subject: &Subject) -> anyhow::Result<Vec<Figure>> {
    let mut cluster = Cluster::start(subject, &options.dir, &SHORT_RETENTION)?;
    for (topic, partitions) in [("bulk", 6), ("steady", 1), ("fresh", 1), ("committed", 3)] {
        cluster.create(topic, partitions)?;
    }
    let mut figures = vec![warm_all(&cluster, subject, options)?];
    figures.extend(steady(&cluster, options)?);
    let time = options.time() / 2;
    figures.extend([
        Figure::new(
            "klog's client, transactions/s",
            committed(&cluster, "committed", time, [1, 1])?,
        ),
        Figure::new(
            "librdkafka, transactions/s",
            librdkafka::commit(cluster.address(), "committed", time)?,
        ),
    ]);
    figures.extend(bulk(&cluster, options)?);
    figures.push(Figure::new("peak RSS of the nodes, MB", cluster.peak_mb()?));
    figures.push(failover::of_controller(&mut cluster)?);
    Ok(figures)
}

fn warm_all(cluster: &Cluster, subject: &Subject, options: &Options) -> anyhow::Result<Figure> {
    let (address, time) = (cluster.address(), options.time());
    let loads: [Load<'_>; 4] = [
        &|| Ok(produce::write(address, "bulk", RECORD, time / 2)? as f64),
        &|| Ok(produce::write(address, "bulk", SHORT_RECORD, time / 2)? as f64),
        &|| Ok(latency::by_klog(address, ("steady", 1), time, options.cluster_rate)?.len() as f64),
        &|| committed(cluster, "committed", time / 2, [4, 1]),
    ];
    warm_up(cluster, &loads, subject, options)
}

fn steady(cluster: &Cluster, options: &Options) -> anyhow::Result<Vec<Figure>> {
    let (address, time, rate) = (cluster.address(), options.time(), options.cluster_rate);
    let own = measure(cluster, || latency::by_klog(address, ("steady", 1), time, rate))?;
    let other = measure(cluster, || latency::by_librdkafka(address, "fresh", time, rate))?;
    let chain = Chain::start(&options.dir)?;
    let bare = measure(&chain, || chain.steady(time, rate))?;
    let values = |(seen, used): &(Histogram<u64>, Used)| {
        let ms = |quantile| seen.value_at_quantile(quantile) as f64 / 1e6;
        [ms(0.5), ms(0.99), 100.0 * used.broker_seconds / used.seconds]
    };
    let rows = [
        ("p50 ms", at_most(2.0, Of::Bare)),
        ("p99 ms", at_most(0.1, Of::Kafka)),
        ("CPU of the nodes, % of a core", at_most(0.35, Of::Kafka)),
    ];
    let mut figures = Vec::new();
    for (client, measured) in [("klog's client", own), ("librdkafka", other)] {
        for (at, (what, aim)) in rows.iter().enumerate() {
            let name = format!("steady, {client}, {what}");
            figures.push(
                Figure::beside(name, values(&measured)[at], values(&bare)[at]).aim(aim.clone()),
            );
        }
    }
    Ok(figures)
}

fn bulk(cluster: &Cluster, options: &Options) -> anyhow::Result<Vec<Figure>> {
    let (address, time) = (cluster.address(), options.time());
    let chain = Chain::start(&options.dir)?;
    let (bytes, bare) = measure(&chain, || chain.bulk(time))?;
    drop(chain);
    let bare_mb = bytes as f64 / 1e6;
    let own = measure(cluster, || produce::write(address, "bulk", RECORD, time))?;
    let short = measure(cluster, || produce::write(address, "bulk", SHORT_RECORD, time))?;
    let other = measure(cluster, || librdkafka::write_replicated(address, "bulk", RECORD, time))?;
    let (rate, mut used) = measure(cluster, || by_java(address, own.0))?;
    // Without the start of its virtual machine.
    used.seconds = own.0 as f64 / rate;
    let clients = [
        ("klog's client", RECORD, own),
        ("librdkafka", RECORD, other),
        ("Java's client", RECORD, (own.0, used)),
        ("klog's client, 100 B", SHORT_RECORD, short),
    ];
    let figures = |(client, size, (records, used)): (&str, usize, (u64, Used))| {
        let (mb, name) =
            ((records * size as u64) as f64 / 1e6, |what| format!("bulk, {client}, {what}"));
        let rate = Figure::beside(name("MB/s"), mb / used.seconds, bare_mb / bare.seconds);
        let cpu = [1e3 * used.broker_seconds / mb, 1e3 * bare.broker_seconds / bare_mb];
        [
            rate.aim(at_least(0.7, Of::Bare)).aim(at_least(4.0, Of::Kafka)),
            Figure::beside(name("CPU s/GB of the nodes"), cpu[0], cpu[1]),
        ]
    };
    Ok(clients.into_iter().flat_map(figures).collect())
}

/// Writes with Kafka's own load generator. Returns its records per second.
fn by_java(address: &str, records: u64) -> anyhow::Result<f64> {
    let words = format!(
        "org.apache.kafka.tools.ProducerPerformance --topic bulk --num-records {records} --record-size {RECORD} \
         --throughput -1 --bootstrap-server {address} --command-property acks=all batch.size={BATCH} linger.ms={LINGER_MS}"
    );
    let output = java()?.args(words.split_whitespace()).output()?;
    let (text, errors) =
        (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    ensure!(output.status.success(), "ProducerPerformance failed: {text}{errors}");
    let total =
        text.lines().rev().find_map(|line| line.strip_prefix(&format!("{records} records sent, ")));
    let rate = total.and_then(|line| line.split(' ').next()?.parse().ok());
    rate.with_context(|| format!("ProducerPerformance printed no total: {text}"))
}
