//! `klog transactions describe`

use klog_base::{ErrorCode, Millis};
use klog_client::TransactionDescription;
use klog_console::admin_args::{Common, admin};
use klog_console::connect::explain;
use klog_console::exit::advise;
use klog_console::output::{Partitions, Row, Rows, by_topic, in_short};
use klog_console::{omissions, values};
use serde::Serialize;

/// Show the state, age and partitions of transactions
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Prints a line per transactional id:
  coordinator     node id of the coordinator
  producer_epoch  the coordinator fences producers with a lower epoch
  duration_ms     age of the open transaction
  partitions      partitions without a marker yet; `__consumer_offsets` stands for committed offsets

Examples:
  klog transactions describe billing-1
  klog transactions describe billing-1 billing-2 --format json")]
pub struct Args {
    /// The transactional ids
    #[arg(required = true, value_name = "ID", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    ids: Vec<String>,
    #[command(flatten)]
    common: Common,
}

#[derive(Serialize)]
struct DescribedId {
    transactional_id: String,
    coordinator: i32,
    state: String,
    producer_id: i64,
    producer_epoch: i16,
    timeout_ms: u64,
    started_ms: Option<i64>,
    duration_ms: Option<i64>,
    partitions: Vec<Partitions>,
}

impl Row for DescribedId {
    const HEADER: &'static [&'static str] = &[
        "transactional_id",
        "coordinator",
        "state",
        "producer_id",
        "producer_epoch",
        "timeout_ms",
        "started_ms",
        "duration_ms",
        "partitions",
    ];
    const NUMBERS: &'static [&'static str] = &[
        "coordinator",
        "producer_id",
        "producer_epoch",
        "timeout_ms",
        "started_ms",
        "duration_ms",
    ];
    const TEXT: &'static [&'static str] = &["partitions"];
    const WIDE_ONLY: &'static [&'static str] =
        &["started_ms", "timeout_ms", "coordinator", "producer_epoch", "producer_id"];

    fn cells(&self) -> Vec<String> {
        let mut cells = self.fields();
        cells[8] = in_short(&self.partitions);
        cells
    }
}

fn row(described: TransactionDescription, now: Millis) -> DescribedId {
    let started_ms = described.started_at.map(|at| at.0);
    DescribedId {
        coordinator: described.coordinator,
        state: described.state.to_string(),
        producer_id: described.producer_id,
        producer_epoch: described.producer_epoch,
        timeout_ms: u64::try_from(described.timeout.as_millis()).unwrap_or(u64::MAX),
        started_ms,
        duration_ms: started_ms.map(|at| now.0.saturating_sub(at).max(0)),
        partitions: by_topic(&described.partitions),
        transactional_id: described.transactional_id,
    }
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    let mut rows = Rows::new(args.common.format);
    for (id, described) in admin.describe_transactions(&args.ids).await {
        match described {
            Ok(described) => rows.push(row(described, values::now()))?,
            Err(error) if error.code() == Some(ErrorCode::TransactionalIdNotFound) => {
                omissions::add(missing(&id));
            }
            Err(error) => omissions::add(explain(error)),
        }
    }
    rows.finish()
}

/// The error for an id that no coordinator knows.
pub fn missing(id: &str) -> anyhow::Error {
    let error = anyhow::anyhow!("transactional id {id} does not exist");
    advise(error, "`klog transactions list` shows all ids")
}
