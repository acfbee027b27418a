//! `klog perf-test ceiling`

use std::time::Duration;

use klog_base::TopicName;
use klog_client::Role;
use klog_console::client_args::ClientArgs;
use klog_console::connect::Properties;
use klog_console::signals::Signals;
use klog_console::values;
use klog_perf::{self as perf, AckServer, ProduceLoad, SendRate};

use super::args::{LengthArgs, OutArgs, RecordArgs, named};
use super::clients;
use super::report::{carry_out, explained};
use super::watch::open_log;

/// For the connection to the own process.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Measure the limit of this tool: write to a broker that only acknowledges
///
/// A result of `perf-test produce` describes the broker only if it is far below this limit. Here
/// the broker is a thread of this process on 127.0.0.1 that acknowledges each request and stores
/// nothing.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog perf-test ceiling --record-size 100
  klog perf-test ceiling --record-size 1KiB --batch-size 64KiB --producers 2 --duration 5s")]
pub struct Args {
    #[command(flatten)]
    length: LengthArgs,

    #[command(flatten)]
    records: RecordArgs,

    /// The number of partitions to write to
    #[arg(long, value_name = "N", default_value = "1", value_parser = clap::value_parser!(i32).range(1..))]
    partitions: i32,

    #[command(flatten)]
    out: OutArgs,

    /// Set a producer property, with librdkafka's or Java's name
    #[arg(short = 'X', long = "property", value_name = "KEY=VALUE", value_parser = values::key_value, allow_hyphen_values = true, display_order = 801)]
    properties: Vec<(String, String)>,
}

pub async fn run(args: Args, signals: &mut Signals, shown: bool) -> anyhow::Result<()> {
    let payload = args.records.payload()?;
    let server = AckServer::start(args.partitions)?;
    let client = ClientArgs {
        bootstrap_server: vec![server.address().to_owned()],
        properties: args.properties,
        command_config: None,
        profile: None,
        timeout: Some(TIMEOUT),
    };
    let (client, producer) =
        args.records.configs(Properties::gather(&client, Role::Producer)?, None, TIMEOUT)?;
    let clients = clients::connect(&client, args.records.producers, signals).await?;
    let length = args.length.length();
    let load = ProduceLoad {
        topic: TopicName::new("ceiling")?,
        producer,
        rate: SendRate::Max,
        length,
        payload,
        transaction_size: None,
    };
    let log = open_log(args.out.hdr.as_deref(), "klog perf-test ceiling", length.warm_up)?;
    let run = perf::produce(&clients, &load).await.map_err(explained)?;
    let target = vec![
        named("servers", "none, a thread of klog acknowledges the records"),
        named("partitions", args.partitions),
    ];
    let settings = [target, args.records.describe(&load.producer)];
    let test = args.out.test("ceiling", load.rate, length, &settings);
    carry_out(test, run, log, signals, shown).await
}
