//! `klog transactions list`

use std::time::Duration;

use klog_client::{TransactionFilter, TransactionListing, TransactionState};
use klog_console::admin_args::{Common, admin};
use klog_console::connect::explain;
use klog_console::output::{Row, Rows};
use klog_console::values;
use serde::Serialize;

/// List transactional ids
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog transactions list --state Ongoing --older-than 10m
  klog transactions list 'billing-.*' --format json")]
pub struct Args {
    /// Only ids that match this regular expression completely
    #[arg(value_name = "PATTERN", value_parser = values::no_glob)]
    pattern: Option<String>,
    /// Only ids in these states, separated by commas
    ///
    /// Empty, Ongoing, PrepareCommit and PrepareAbort (the coordinator writes markers),
    /// CompleteCommit, CompleteAbort, PrepareEpochFence, Dead.
    #[arg(long = "state", value_name = "S[,…]", value_delimiter = ',', value_parser = state)]
    states: Vec<TransactionState>,
    /// Only ids of these producers, separated by commas
    #[arg(long = "producer-id", value_name = "N[,…]", value_delimiter = ',')]
    producer_ids: Vec<i64>,
    /// Only ids whose last transaction began longer ago
    ///
    /// With --state Ongoing, only open transactions.
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    older_than: Option<Duration>,
    #[command(flatten)]
    common: Common,
}

fn state(text: &str) -> Result<TransactionState, String> {
    text.parse()
}

#[derive(Serialize)]
struct ListedId {
    transactional_id: String,
    coordinator: i32,
    producer_id: i64,
    state: String,
}

impl Row for ListedId {
    const HEADER: &'static [&'static str] =
        &["transactional_id", "coordinator", "producer_id", "state"];
    const NUMBERS: &'static [&'static str] = &["coordinator", "producer_id"];
    const WIDE_ONLY: &'static [&'static str] = &["coordinator"];
}

impl From<TransactionListing> for ListedId {
    fn from(listed: TransactionListing) -> ListedId {
        ListedId {
            transactional_id: listed.transactional_id,
            coordinator: listed.coordinator,
            producer_id: listed.producer_id,
            state: listed.state.to_string(),
        }
    }
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    let filter = TransactionFilter {
        states: args.states,
        producer_ids: args.producer_ids,
        older_than: args.older_than,
        pattern: args.pattern,
    };
    let mut rows = Rows::new(args.common.format);
    let filtered = filter != TransactionFilter::default();
    let all = admin.list_transactions(&filter).await.map_err(explain)?;
    let may_be_hidden = all.is_empty() && klog_console::cluster::is_restricted(&admin).await;
    rows.extend(all.into_iter().map(ListedId::from))?;
    rows.finish_or(|| match filtered {
        true => "no transactional id matches: `klog transactions list` shows all".to_owned(),
        false if may_be_hidden => "no transactional ids that this user may describe".to_owned(),
        false => {
            "no transactions yet: `klog produce TOPIC --transactional-id ID` writes one".to_owned()
        }
    })
}
