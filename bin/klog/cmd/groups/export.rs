//! `klog groups export`

use klog_client::Admin;
use klog_console::admin_args::client;
use klog_console::client_args::ClientArgs;
use klog_console::connect::explain;
use klog_console::output::Stdout;

use super::offset_line::OffsetLine;
use super::{refusal, share};

/// Write the committed offsets of a group as JSON lines
#[derive(clap::Args, Debug)]
#[command(
    after_long_help = "Prints a line per partition: {\"group\",\"topic\",\"partition\",\"offset\",\"leader_epoch\",\"metadata\"}.
The lines of a share group also have \"type\":\"share\".
Waits for open transactions that may change the offsets.

Examples:
  klog groups export billing > billing.jsonl
  klog groups export billing | klog groups import billing-copy"
)]
pub struct Args {
    /// The group
    #[arg(value_name = "GROUP", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    group: String,
    #[command(flatten)]
    client: ClientArgs,
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let admin = Admin::new(&client(&args.client).await?);
    let names = [args.group];
    for (group, described) in admin.describe_groups(&names).await {
        if let Err(error) = described {
            return Err(refusal::refused(&admin, &group, error).await);
        }
    }
    let mut out = Stdout::json();
    for group in names {
        let kind = share::is_share_group(&admin, &group).await.then_some("share");
        for ((topic, partition), committed) in
            share::offsets(&admin, &group, true).await.map_err(explain)?
        {
            let line = OffsetLine {
                group: &group,
                topic: &topic,
                partition,
                offset: committed.offset,
                leader_epoch: committed.leader_epoch,
                metadata: &committed.metadata,
                kind,
            };
            serde_json::to_writer(out.buffer(), &line)?;
            out.buffer().push(b'\n');
            out.spill()?;
        }
    }
    out.flush()
}
