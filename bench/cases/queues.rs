//! Share groups: Java's members drain a partition, and what many groups and many members cost.

use std::time::Duration;

use anyhow::{Context, ensure};
use klog::base::TopicName;
use klog::client::{Acknowledgement, Admin, Client, OffsetSpec, ShareConfig, ShareConsumer};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::task::JoinSet;

use crate::broker::{Broker, Subject, java};
use crate::checkout;
use crate::clients::fetch::Uniform;
use crate::clients::own::connect;
use crate::options::Options;
use crate::report::figure::{Figure, Of, at_least, at_most};
use crate::usage::measure;

const RECORD: usize = 1024;
const SETTINGS: [(&str, &str); 2] = [
    ("share.coordinator.state.topic.replication.factor", "1"),
    ("share.coordinator.state.topic.min.isr", "1"),
];
const STALL: Duration = Duration::from_secs(120);
/// What each of many members takes.
const EACH: usize = 500;

pub fn run(options: &Options, subject: &Subject) -> anyhow::Result<Vec<Figure>> {
    let limit = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: limit, maximum: limit })?;
    let mut broker = Broker::start_with(subject, &options.dir, &SETTINGS)?;
    let data = Uniform::create(&mut broker, "jobs", RECORD, options.mib)?;
    data.write(broker.address(), 5)?;
    let (runtime, topic) = (klog::client::runtime()?, TopicName::new("jobs")?);
    let client = runtime.block_on(connect(broker.address()))?;
    let begin = |group: &str| {
        let first = vec![(topic.clone(), 0, OffsetSpec::Earliest)];
        runtime.block_on(Admin::new(&client).begin_share_topics(group, first))
    };
    let (mut figures, records) = (Vec::new(), data.records());
    for (group, members) in [("warm-up", 8), ("warm-up-2", 8), ("one", 1), ("eight", 8)] {
        if group.starts_with("warm-up") && options.smoke {
            continue;
        }
        begin(group)?;
        let (seconds, used) = measure(&broker, || by_java(&broker, group, members, records))?;
        if !group.starts_with("warm-up") {
            let name = |what| format!("{members} of Java's members, {what}");
            let rate = Figure::new(name("records/s"), records as f64 / seconds);
            let cpu = 1e6 * used.broker_seconds / records as f64;
            let cpu = Figure::new(name("broker CPU µs/record"), cpu);
            figures.extend([rate.aim(at_least(1.0, Of::Kafka)), cpu.aim(at_most(0.3, Of::Kafka))]);
        }
    }
    let sizes: &[_] =
        if options.smoke { &[(2, 2)] } else { &[(100, 1), (1000, 1), (1, 20), (1, 200)] };
    for (groups, members) in sizes.iter().copied() {
        let names = Vec::from_iter((0..groups).map(|at| format!("{at}-of-{groups}x{members}")));
        names.iter().try_for_each(|group| begin(group))?;
        let work = || runtime.block_on(crowd(&client, &topic, &names, members));
        let each = 1e3 * measure(&broker, work)?.1.broker_seconds / (groups * members) as f64;
        let name = format!("{groups} groups of {members}, broker CPU ms/member");
        figures.push(Figure::new(name, each));
    }
    figures.push(Figure::new("broker peak RSS, MB", broker.peak_mb()?));
    Ok(figures)
}

/// Returns the seconds from the first record to the last.
fn by_java(broker: &Broker, group: &str, members: usize, records: u64) -> anyhow::Result<f64> {
    let mut command = java()?;
    command.arg(checkout::root().join("bench/clients/ShareDrain.java"));
    command.args([broker.address(), "jobs", group, &members.to_string(), &records.to_string()]);
    let output = command.output()?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8_lossy(&output.stdout);
    Ok(text.lines().last().context("ShareDrain printed nothing")?.parse()?)
}

/// Each member joins and accepts some records, and stays until all have done so.
async fn crowd(
    client: &Client,
    topic: &TopicName,
    groups: &[String],
    members: usize,
) -> anyhow::Result<()> {
    let mut all = JoinSet::new();
    for group in groups.iter().flat_map(|group| std::iter::repeat_n(group, members)) {
        let topics = std::slice::from_ref(topic);
        let mut member = ShareConsumer::subscribe(client, group, topics, ShareConfig::default());
        all.spawn(async move {
            let mut taken = 0;
            while taken < EACH {
                let held = member.poll(STALL).await?;
                ensure!(!held.is_empty(), "a member gets no records");
                held.iter().for_each(|record| member.acknowledge(record, Acknowledgement::Accept));
                member.commit().await?;
                taken += held.len();
            }
            Ok(member)
        });
    }
    for member in all.join_all().await {
        member?.close().await?;
    }
    Ok(())
}
