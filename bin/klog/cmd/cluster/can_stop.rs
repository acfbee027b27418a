//! `klog cluster --can-stop`

use std::time::{Duration, Instant};

use anyhow::anyhow;
use klog_console::admin_args::{self, Common};
use klog_console::connect::explain;
use klog_console::exit::advise;
use klog_console::output::{Row, Rows, count, note};
use klog_survey::stopping::{Outage, outages};
use klog_survey::{Controllers, Survey, nodes};
use serde::Serialize;

const POLL: Duration = Duration::from_millis(500);

#[derive(Serialize)]
struct OutageRow {
    /// `quorum`, `offline` or `writes`.
    stops: &'static str,
    topic: Option<String>,
    partition: Option<i32>,
}

impl Row for OutageRow {
    const HEADER: &'static [&'static str] = &["stops", "topic", "partition"];
    const NUMBERS: &'static [&'static str] = &["partition"];
}

pub async fn run(common: &Common, node: i32, wait: Option<Duration>) -> anyhow::Result<()> {
    let (begun, mut said) = (Instant::now(), String::new());
    let found = loop {
        let found = look(common, node).await;
        let wrong = match &found {
            Ok(found) if found.is_empty() => break Vec::new(),
            Ok(found) => describe(node, found),
            Err(error) => error.to_string(),
        };
        if begun.elapsed() >= wait.unwrap_or_default() {
            break found?;
        }
        if wrong != said {
            note(format!("waiting: {wrong}"));
            said = wrong;
        }
        tokio::time::sleep(POLL).await;
    };
    if found.is_empty() {
        note(format!("node {node} can stop: the quorum and all partitions continue without it"));
        return Ok(());
    }
    let rows = found.iter().cloned().map(|outage| match outage {
        Outage::Quorum { .. } => OutageRow { stops: "quorum", topic: None, partition: None },
        Outage::Offline { topic, partition } => {
            OutageRow { stops: "offline", topic: Some(topic), partition: Some(partition) }
        }
        Outage::Writes { topic, partition } => {
            OutageRow { stops: "writes", topic: Some(topic), partition: Some(partition) }
        }
    });
    Rows::of(common.format, rows)?.finish()?;
    let hint = "`klog cluster` shows nodes that are down or behind; `klog topics alter TOPIC -r 3` adds replicas";
    Err(advise(anyhow!(describe(node, &found)), hint))
}

async fn look(common: &Common, node: i32) -> anyhow::Result<Vec<Outage>> {
    let client = admin_args::client(&common.client).await?;
    let patient = admin_args::client(&common.client).await?;
    let survey = Survey::make(&client, &patient, common.client.timeout()).await.map_err(explain)?;
    match survey.controllers {
        Controllers::Missing => {
            anyhow::bail!("no controller is active, so no partition gets another leader")
        }
        Controllers::Hidden => {
            anyhow::bail!("cannot check the quorum without the permission to describe the cluster")
        }
        Controllers::Absent => {
            anyhow::bail!("cannot check the quorum: {}", klog_client::Withheld::Absent)
        }
        Controllers::Quorum(_) | Controllers::Broker(_) => {}
    }
    if nodes::nodes(&survey).iter().all(|row| row.node != node) {
        let error = anyhow!("there is no node with the id {node}");
        return Err(advise(error, "`klog cluster` shows all nodes"));
    }
    let admin = klog_client::Admin::new(&client);
    if !admin.sees_all_topics().await.map_err(explain)? {
        anyhow::bail!("cannot check the partitions without the permission to describe all topics");
    }
    outages(&admin, &survey, node).await.map_err(explain)
}

fn describe(node: i32, found: &[Outage]) -> String {
    let mut parts = Vec::new();
    if let Some(Outage::Quorum { running, needed }) = found.first() {
        parts.push(format!(
            "the quorum has {} of the {needed} that it needs",
            count(*running, "voter")
        ));
    }
    let offline = found.iter().filter(|it| matches!(it, Outage::Offline { .. })).count();
    let writes = found.iter().filter(|it| matches!(it, Outage::Writes { .. })).count();
    for (partitions, fate) in [(offline, "would be offline"), (writes, "would refuse acks=all")] {
        parts
            .extend((partitions > 0).then(|| format!("{} {fate}", count(partitions, "partition"))));
    }
    format!("without node {node}, {}", parts.join("; "))
}
