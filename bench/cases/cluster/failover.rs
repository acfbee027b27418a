//! The gaps of a producer when nodes die or are restarted, and how long one takes to have what it missed.

use std::time::{Duration, Instant};

use anyhow::Context;
use klog::base::TopicName;
use klog::client::ProducerConfig;
use klog::perf::{Payload, ProduceLoad, RunLength, SendRate, Summary};

use super::probe::Probe;
use super::{Cluster, NODES, produce};
use crate::broker::{Broker, Subject};
use crate::clients::own;
use crate::options::Options;
use crate::report::figure::{Figure, Of, at_most};
use crate::usage::Server;

const TOPICS: [&str; 2] = ["probed", "filled"];
const RECORD: usize = 1024;

pub fn run(options: &Options, subject: &Subject) -> anyhow::Result<Vec<Figure>> {
    let mut cluster = Cluster::start(subject, &options.dir, &[])?;
    for topic in TOPICS {
        cluster.create(topic, NODES)?;
    }
    produce::write(cluster.address(), "filled", RECORD, options.time() / 2)?;
    let probe = Probe::start(cluster.address(), "probed", NODES as i32)?;
    probe.settle()?;

    let follower = cluster.active_controller()? % NODES;
    let leader = kill(&mut cluster, &probe, follower)?;
    let mut figures = vec![Figure::new("a leader is killed: longest gap, ms", leader)];
    figures.extend(return_of(&mut cluster, follower, options)?);

    let active = cluster.active_controller()? - 1;
    let controller = kill(&mut cluster, &probe, active)?;
    figures.push(Figure::new("the active controller is killed: longest gap, ms", controller));
    cluster.launch(active)?;
    cluster.until_led()?;

    let begin = Instant::now();
    for node in 0..NODES {
        cluster.nodes[node].stop()?;
        cluster.until_without(node)?;
        cluster.launch(node)?;
        cluster.until_in_sync()?;
    }
    probe.settle()?;
    figures.extend([
        Figure::new("rolling restart: longest gap, ms", probe.longest_gap_ms(begin)),
        Figure::new("rolling restart, s", begin.elapsed().as_secs_f64()),
        Figure::new("records that the producer gave up", probe.failed() as f64)
            .aim(at_most(0.0, Of::One)),
    ]);
    Ok(figures)
}

/// Kills the node with the active controller, which also leads partitions.
pub fn of_controller(cluster: &mut Cluster) -> anyhow::Result<Figure> {
    TOPICS.iter().try_for_each(|topic| cluster.create(topic, NODES))?;
    let probe = Probe::start(cluster.address(), "probed", NODES as i32)?;
    probe.settle()?;
    let gap = kill(cluster, &probe, cluster.active_controller()? - 1)?;
    Ok(Figure::new("the active controller is killed: longest gap, ms", gap))
}

/// How long a producer then waits at most, in ms.
fn kill(cluster: &mut Cluster, probe: &Probe, node: usize) -> anyhow::Result<f64> {
    let begin = Instant::now();
    cluster.nodes[node].kill()?;
    // Until then, the partitions that others lead wait for it as well.
    cluster.until_without(node)?;
    probe.settle()?;
    Ok(probe.longest_gap_ms(begin))
}

/// A killed node misses some data, then returns while more is written.
fn return_of(cluster: &mut Cluster, node: usize, options: &Options) -> anyhow::Result<Vec<Figure>> {
    let missed = (options.missed_mib << 20) / RECORD as u64;
    let load = |rate, records| {
        anyhow::Ok(ProduceLoad {
            topic: TopicName::new("filled")?,
            producer: ProducerConfig::default(),
            rate,
            length: RunLength { warm_up: Duration::ZERO, records, duration: None },
            payload: Payload::Random(RECORD),
            transaction_size: None,
        })
    };
    let runtime = klog::client::runtime()?;
    let client = runtime.block_on(own::connect(cluster.address()))?;
    let clients = [client];
    let finish = async |mut run: klog::perf::Run| {
        let mut summary = Summary::default();
        while let Some(interval) = run.next().await {
            summary.add(interval);
        }
        own::latencies(run, summary)
    };
    runtime.block_on(async {
        let run = klog::perf::produce(&clients, &load(SendRate::Max, Some(missed))?).await?;
        finish(run).await
    })?;
    let live = load(SendRate::PerSecond(options.live_rate), None)?;
    let run = runtime.block_on(klog::perf::produce(&clients, &live))?;
    let begin = Instant::now();
    cluster.launch(node)?;
    cluster.until_in_sync()?;
    let returned = begin.elapsed().as_secs_f64();
    run.stop();
    let latencies = runtime.block_on(finish(run))?;
    cluster.until_led()?;
    let p99 = latencies.value_at_quantile(0.99) as f64 / 1e6;
    Ok(vec![
        Figure::new("a node returns: start until it has all, s", returned),
        Figure::new("a node returns: p99 ms of a producer beside it", p99)
            .aim(at_most(0.5, Of::Kafka)),
    ])
}

impl Cluster {
    /// The id of the node that is it.
    fn active_controller(&self) -> anyhow::Result<usize> {
        let quorum = self.runtime.block_on(self.admin.describe_quorum())?;
        usize::try_from(quorum.leader).context("a controller is active")
    }

    fn launch(&mut self, node: usize) -> anyhow::Result<()> {
        Broker::launch(&mut self.nodes[node])
    }

    /// Waits until the others go on without this one.
    fn until_without(&self, node: usize) -> anyhow::Result<()> {
        let id = node as i32 + 1;
        self.until_all(&TOPICS, "the others go on alone", |it| {
            it.leader.is_some() && !it.isr.contains(&id)
        })
    }

    fn until_in_sync(&self) -> anyhow::Result<()> {
        self.until_all(&TOPICS, "all replicas are in sync", |it| it.isr.len() == NODES)
    }

    /// Waits until all replicas are in sync, and gives each node its partitions back.
    fn until_led(&self) -> anyhow::Result<()> {
        self.until_in_sync()?;
        self.runtime.block_on(self.admin.elect_leaders(None, false))?;
        self.until_whole(&TOPICS)
    }
}
