//! `klog quotas`

mod entity;
mod list;
mod set;
mod unset;

use clap::Subcommand;
use klog_console::output::{Row, or_dash};
use klog_quota::{Part, QuotaEntity};
use serde::{Serialize, Serializer};

/// List, set and remove the quotas that limit the rates of clients
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Quotas, each per broker and second:
  producer_byte_rate        bytes that clients produce
  consumer_byte_rate        bytes that clients fetch
  request_percentage        time that the broker spends on requests; 100 is one thread
  controller_mutation_rate  partitions created or deleted
  connection_creation_rate  new connections, only with --ip or --ip-defaults

Examples:
  klog quotas set producer_byte_rate=1MiB consumer_byte_rate=2MiB --user alice
  klog quotas list")]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    List(list::Args),
    Set(set::Args),
    Unset(unset::Args),
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    match args.command {
        Command::List(args) => list::run(args).await,
        Command::Set(args) => set::run(args).await,
        Command::Unset(args) => unset::run(args).await,
    }
}

/// The name of the default in lists, as Kafka's tools print it.
const DEFAULT: &str = "<default>";

/// A quota in lists, or a change of one.
#[derive(Serialize)]
struct Quota {
    user: Option<String>,
    client_id: Option<String>,
    ip: Option<String>,
    quota: String,
    /// `None`: removed.
    #[serde(serialize_with = "number")]
    value: Option<f64>,
}

impl Quota {
    fn new(entity: &QuotaEntity, quota: &str, value: Option<f64>) -> Quota {
        let name = |part: &Part| match part {
            Part::Any => None,
            Part::Default => Some(DEFAULT.to_owned()),
            Part::Named(name) => Some(name.to_string()),
        };
        let (user, client_id, ip) = match entity {
            QuotaEntity::Client { user, client_id } => (name(user), name(client_id), None),
            QuotaEntity::Ip(None) => (None, None, Some(DEFAULT.to_owned())),
            QuotaEntity::Ip(Some(address)) => (None, None, Some(address.to_string())),
        };
        Quota { user, client_id, ip, quota: quota.to_owned(), value }
    }
}

impl Row for Quota {
    const HEADER: &'static [&'static str] = &["user", "client_id", "ip", "quota", "value"];
    const NUMBERS: &'static [&'static str] = &["value"];

    fn cells(&self) -> Vec<String> {
        let mut cells = self.fields();
        cells[4] = or_dash(&self.value);
        cells
    }
}

/// Writes whole numbers without a fraction.
fn number<S: Serializer>(value: &Option<f64>, serializer: S) -> Result<S::Ok, S::Error> {
    match value {
        None => serializer.serialize_none(),
        Some(value) if value.fract() == 0.0 && value.abs() < i64::MAX as f64 => {
            serializer.serialize_i64(*value as i64)
        }
        Some(value) => serializer.serialize_f64(*value),
    }
}
