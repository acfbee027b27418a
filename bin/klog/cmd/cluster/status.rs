//! `klog cluster` without a command: nodes, controllers, and what is wrong.

use std::time::{Duration, Instant};

use klog_client::{Admin, Client, ConfigResource, QuorumDescription, Withheld};
use klog_console::admin_args::{self, Common};
use klog_console::cluster::note_withheld;
use klog_console::connect::explain;
use klog_console::exit::advise;
use klog_console::hidden;
use klog_console::output::{ListFormat, Row, Rows, Stdout, count, items, note};
use klog_console::survey::advised;
use klog_survey::nodes::{self, NodeRow};
use klog_survey::partitions::{self, PartitionRow};
use klog_survey::{Controllers, Survey, findings, settings, voters};
use serde::Serialize;

pub const HELP: &str =
    "JSON and plain output have a line for the cluster, for each node and for each partition with a
problem. The field `kind` tells them apart.

Examples:
  klog cluster
  klog cluster --format json
  klog cluster --wait 2m
  klog cluster --can-stop 2 --wait && ssh node2 systemctl restart klog
  klog cluster -b node1:9092 -q > /dev/null || echo something is wrong";

/// A table shows so many partitions. More would move the nodes off the screen.
const SHOWN: usize = 20;

#[derive(Serialize)]
struct ClusterRow {
    kind: &'static str,
    cluster_id: Option<String>,
    /// The active controller.
    controller: Option<i32>,
    controller_epoch: Option<i32>,
    partitions: usize,
    offline: usize,
    under_replicated: usize,
    /// Partitions whose replicas are being moved.
    moving: usize,
}

impl Row for ClusterRow {
    const HEADER: &'static [&'static str] = &[
        "kind",
        "cluster_id",
        "controller",
        "controller_epoch",
        "partitions",
        "offline",
        "under_replicated",
        "moving",
    ];
}

/// The pause between two looks at a cluster that is not healthy yet.
const POLL: Duration = Duration::from_millis(250);

/// The cluster at one moment.
struct Look {
    client: Client,
    survey: Survey,
    nodes: Vec<NodeRow>,
    partitions: Vec<PartitionRow>,
}

impl Look {
    async fn take(common: &Common) -> anyhow::Result<Look> {
        let client = admin_args::client(&common.client).await?;
        let patient = admin_args::client(&common.client).await?;
        let survey =
            Survey::make(&client, &patient, common.client.timeout()).await.map_err(explain)?;
        let nodes = nodes::nodes(&survey);
        let partitions = survey.lacking();
        Ok(Look { client, survey, nodes, partitions })
    }

    fn error(&self) -> Option<anyhow::Error> {
        let unhealthy = findings::error(&self.survey.controllers, &self.nodes, &self.partitions);
        unhealthy.map(advised).or_else(|| {
            let found = voters::finding(&self.survey, self.quorum()?)?;
            Some(advise(anyhow::anyhow!(found.problem), found.hint))
        })
    }

    fn quorum(&self) -> Option<&QuorumDescription> {
        self.survey.quorum()
    }

    /// Whether each voter has caught up since the first look. A controller that has just stopped counts as
    /// online for some seconds.
    fn has_heard_all(&self, first: &mut Option<i64>) -> bool {
        let Some((quorum, now)) = self.quorum().and_then(|it| Some((it, voters::time(it)?))) else {
            return true;
        };
        // Another leader has another clock.
        let since = first.map_or(now, |first| first.min(now));
        voters::silent_since(quorum, *first.insert(since)).next().is_none()
    }

    /// Looks until nothing is wrong, or the time is over. Says what it waits for.
    async fn when_healthy(common: &Common, wait: Duration) -> anyhow::Result<Look> {
        let (begun, mut said, mut first) = (Instant::now(), String::new(), None);
        loop {
            let look = Look::take(common).await;
            let wrong = match &look {
                Ok(look) => look.error().map(|error| error.to_string()),
                Err(error) => Some(error.to_string()),
            };
            let is_fresh = look.as_ref().is_ok_and(|look| look.has_heard_all(&mut first));
            if wrong.is_none() && is_fresh || begun.elapsed() >= wait {
                return look;
            }
            if let Some(wrong) = wrong.filter(|wrong| *wrong != said) {
                note(format!("waiting: {wrong}"));
                said = wrong;
            }
            tokio::time::sleep(POLL).await;
        }
    }
}

pub async fn run(common: &Common, wait: Option<Duration>) -> anyhow::Result<()> {
    let look = Look::when_healthy(common, wait.unwrap_or_default()).await?;
    let error = look.error();
    let voters = look.quorum().map_or(1, |quorum| quorum.voters.len());
    let Look { client, survey, nodes, partitions } = look;
    summary(&client, &survey, &partitions, common.format)?;
    Rows::of(common.format, nodes)?.finish()?;
    print_partitions(&partitions, common.format)?;
    if let Some(reason) = survey.disks_withheld() {
        note_withheld("sizes and disks", reason);
    }
    match survey.controllers {
        Controllers::Hidden => note_withheld("the controllers", Withheld::Denied),
        Controllers::Absent => note_withheld("the controllers", Withheld::Absent),
        Controllers::Quorum(_) | Controllers::Broker(_) | Controllers::Missing => {}
    }
    note_cordons(&client, &survey).await;
    if voters % 2 == 0 {
        note(format!("{voters} voters survive no more losses than {}", voters - 1));
    }
    error.map_or(Ok(()), Err)?;
    hidden::omit_topics(&Admin::new(&client), "check").await
}

/// An interrupted `klog cluster remove` leaves its node cordoned.
async fn note_cordons(client: &Client, survey: &Survey) {
    const KEY: &str = "cordoned.log.dirs";
    // Apache Kafka logs each refusal as an error.
    let allowed = survey.answering().filter(|(_, told)| told.dirs.is_some());
    let brokers = allowed.map(|(id, _)| ConfigResource::Broker(Some(id)));
    for (broker, configs) in settings::configs(&Admin::new(client), brokers).await {
        if let (ConfigResource::Broker(Some(id)), Ok(configs)) = (broker, configs)
            && settings::value(&configs, KEY) == Some("*")
        {
            note(format!(
                "node {id} is cordoned, and gets no new replicas: `klog cluster configs --node {id} --unset {KEY}` ends that"
            ));
        }
    }
}

/// The cluster as a whole.
fn summary(
    client: &Client,
    survey: &Survey,
    lacking: &[PartitionRow],
    format: ListFormat,
) -> anyhow::Result<()> {
    let (controller, controller_epoch) = match &survey.controllers {
        Controllers::Quorum(quorum) => (Some(quorum.leader), Some(quorum.leader_epoch)),
        Controllers::Broker(id) => (Some(*id), None),
        Controllers::Missing | Controllers::Hidden | Controllers::Absent => (None, None),
    };
    let offline = lacking.iter().filter(|row| row.state == partitions::Lack::Offline).count();
    let row = ClusterRow {
        kind: "cluster",
        cluster_id: client.cluster_id(),
        controller,
        controller_epoch,
        partitions: survey.topics.iter().map(|topic| topic.partitions.len()).sum(),
        offline,
        under_replicated: lacking.len() - offline,
        moving: survey.moving.len(),
    };
    if format != ListFormat::Table {
        return Rows::of(format, [row])?.finish();
    }
    let controller = match (&survey.controllers, row.controller) {
        (Controllers::Missing, _) => "none".to_owned(),
        (_, controller) => controller.map_or("unknown".to_owned(), |id| id.to_string()),
    };
    let mut line = vec![
        format!("cluster: {}", row.cluster_id.as_deref().unwrap_or("unknown")),
        format!("active controller: {controller}"),
        count(row.partitions, "partition"),
        format!("{} offline", row.offline),
        format!("{} under-replicated", row.under_replicated),
    ];
    if row.moving > 0 {
        line.push(format!("{} moving", row.moving));
    }
    Stdout::new().print(items(&line))
}

fn print_partitions(partitions: &[PartitionRow], format: ListFormat) -> anyhow::Result<()> {
    let shown = if format == ListFormat::Table { SHOWN } else { usize::MAX };
    let mut rows = Rows::new(format);
    if format == ListFormat::Table && !partitions.is_empty() {
        rows.title("\npartitions with a problem")?;
    }
    rows.extend(partitions.iter().take(shown).cloned())?;
    rows.finish()?;
    if partitions.len() > shown {
        let more = count(partitions.len() - shown, "more partition");
        note(format!("and {more}: `klog cluster --format json` shows all"));
    }
    Ok(())
}
