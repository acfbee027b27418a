//! `klog perf-test end-to-end`

use std::time::Duration;

use klog_client::Role;
use klog_console::client_args::ClientArgs;
use klog_console::connect::Properties;
use klog_console::signals::Signals;
use klog_console::values;
use klog_perf::{self as perf, EndToEndLoad, ProduceLoad, RunLength, SendRate};

use super::args::{OutArgs, RecordArgs, TargetArgs, named, rate};
use super::report::{carry_out, explained};
use super::watch::open_log;
use super::{clients, consume, topic};

/// Measure the time from when a record is due until a consumer has it
///
/// Producers and consumers run in this process and share one clock. A header of 25 bytes in each
/// record holds the time at which it was due; the results leave out these bytes. The default of
/// --linger is 0.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog perf-test end-to-end --topic load --partitions 1 --rate 10000 --duration 1m
  klog perf-test end-to-end --topic load --rate 1000 --duration 30s --warmup 5s --hdr load.hlog")]
pub struct Args {
    #[command(flatten)]
    target: TargetArgs,

    /// Send N records per second over all producers
    #[arg(long, value_name = "N", value_parser = rate)]
    rate: u64,

    /// Stop after this time
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    duration: Duration,

    /// Exclude this time at the start from the results
    ///
    /// It comes on top of --duration.
    #[arg(long, value_name = "DURATION", default_value = "0s", value_parser = values::duration)]
    warmup: Duration,

    #[command(flatten)]
    records: RecordArgs,

    /// The number of consumers; each has its own connections and reads some partitions
    #[arg(long, value_name = "N", default_value = "1", value_parser = clap::value_parser!(u16).range(1..))]
    consumers: u16,

    #[command(flatten)]
    out: OutArgs,

    #[command(flatten)]
    client: ClientArgs,
}

pub async fn run(args: Args, signals: &mut Signals, shown: bool) -> anyhow::Result<()> {
    let payload = args.records.payload()?;
    let of = |role| Properties::gather(&args.client, role).map(|found| found.of_role(role));
    let (mut of_producers, of_consumers) = (of(Role::Producer)?, of(Role::Consumer)?);
    of_producers.set_default("linger.ms", 0);
    let size = args.target.transaction_size;
    let (client, producer) = args.records.configs(of_producers, size, args.client.timeout())?;
    let producers = clients::connect(&client, args.records.producers, signals).await?;
    let (client, consumer) = consume::configs(&of_consumers, &args.client)?;
    let consumers = clients::connect(&client, args.consumers, signals).await?;
    let length = RunLength { warm_up: args.warmup, records: None, duration: Some(args.duration) };
    let produce = ProduceLoad {
        topic: args.target.topic.clone(),
        producer,
        rate: SendRate::PerSecond(args.rate),
        length,
        payload,
        transaction_size: size,
    };
    let prepared = async {
        let partitions =
            topic::ensure(&producers[0], &produce.topic, args.target.partitions).await?;
        let log = open_log(args.out.hdr.as_deref(), "klog perf-test end-to-end", length.warm_up)?;
        let load = EndToEndLoad { produce: produce.clone(), partitions, consumer };
        let run = perf::end_to_end(&producers, &consumers, &load).await.map_err(explained)?;
        Ok((run, log, partitions))
    };
    let (run, log, partitions) = clients::until_signal(signals, prepared).await?;
    let target = args.target.describe(&client.bootstrap, partitions);
    let consumers = vec![named("consumers", args.consumers)];
    let settings = [target, args.records.describe(&produce.producer), consumers];
    let test = args.out.test("end-to-end", produce.rate, length, &settings);
    carry_out(test, run, log, signals, shown).await
}
