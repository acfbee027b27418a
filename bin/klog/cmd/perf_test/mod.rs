//! `klog perf-test`: measures throughput and latency of a cluster.

mod args;
mod case;
mod ceiling;
mod clients;
mod compare;
mod consume;
mod end_to_end;
mod page;
mod produce;
mod report;
mod topic;
mod watch;

use clap::Subcommand;
use klog_console::logging::{self, LogArgs};
use klog_console::signals::Signals;

/// Measure throughput and latency of klog or any Kafka cluster
///
/// With --rate, each record is due at a fixed time, and its latency counts from then (an open
/// loop). If the broker stalls for a second, every record that was due in this second shows the
/// delay. Without --rate, each producer sends as fast as possible (a closed loop). That measures
/// throughput; the latencies are mostly the wait in the producer's own buffer.
///
/// 1 MB is 10⁶ bytes of keys and values. Ctrl-C ends a run early and prints the results so far. The
/// exit code is 1 if any record failed, if none was measured, or after --timeout without progress.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog perf-test produce --topic load --partitions 6 --duration 30s
  klog perf-test end-to-end --topic load --rate 10000 --duration 1m --warmup 5s --hdr load.hlog")]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    Produce(produce::Args),
    Consume(consume::Args),
    EndToEnd(end_to_end::Args),
    Ceiling(ceiling::Args),
    Compare(compare::Args),
}

pub fn run(args: Args, log: &LogArgs) -> anyhow::Result<()> {
    logging::start(log);
    let shown = logging::wants_progress(log);
    klog_client::runtime()?.block_on(async {
        let mut signals = Signals::install_for_command()?;
        match args.command {
            Command::Produce(args) => produce::run(args, &mut signals, shown).await,
            Command::Consume(args) => consume::run(args, &mut signals, shown).await,
            Command::EndToEnd(args) => end_to_end::run(args, &mut signals, shown).await,
            Command::Ceiling(args) => ceiling::run(args, &mut signals, shown).await,
            Command::Compare(args) => compare::run(args, &mut signals, shown).await,
        }
    })
}
