//! `klog cluster disks`

use klog_client::LogDir;
use klog_console::admin_args::{Common, admin};
use klog_console::connect::explain;
use klog_console::omissions;
use klog_console::output::{Row, Rows, or_dash, size};
use serde::Serialize;

/// Show the log directories of all running brokers, and how full they are
#[derive(clap::Args, Debug)]
#[command(
    after_long_help = "The exit code is 1 if a directory has failed, or a broker does not answer.

Examples:
  klog cluster disks
  klog cluster disks --format json"
)]
pub struct Args {
    #[command(flatten)]
    common: Common,
}

#[derive(Serialize)]
struct Disk {
    node: i32,
    path: String,
    /// `online` or `failed`.
    state: &'static str,
    replicas: usize,
    size_bytes: i64,
    free_bytes: Option<i64>,
    total_bytes: Option<i64>,
}

impl Disk {
    fn of(dir: LogDir) -> Disk {
        Disk {
            node: dir.broker,
            state: if dir.error.is_some() { "failed" } else { "online" },
            replicas: dir.partitions.len(),
            size_bytes: dir.partitions.iter().map(|it| it.size_bytes).fold(0, i64::saturating_add),
            free_bytes: dir.usable_bytes,
            total_bytes: dir.total_bytes,
            path: dir.path,
        }
    }

    fn with(&self, bytes: impl Fn(i64) -> String) -> Vec<String> {
        let mut cells = self.fields();
        cells[4] = bytes(self.size_bytes);
        cells[5] = or_dash(&self.free_bytes.map(&bytes));
        cells[6] = or_dash(&self.total_bytes.map(&bytes));
        cells
    }
}

impl Row for Disk {
    const HEADER: &'static [&'static str] =
        &["node", "path", "state", "replicas", "size", "free", "total"];
    const NUMBERS: &'static [&'static str] = &["node", "replicas", "size", "free", "total"];
    const TEXT: &'static [&'static str] = &["path"];

    fn cells(&self) -> Vec<String> {
        self.with(|bytes| size(u64::try_from(bytes).unwrap_or(0)))
    }

    fn plain(&self) -> Vec<String> {
        self.with(|bytes| bytes.to_string())
    }

    fn is_bad(&self) -> bool {
        self.state != "online"
    }
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    let mut rows = Rows::new(args.common.format);
    for node in admin.describe_cluster().await.map_err(explain)?.brokers.iter().map(|it| it.id) {
        match admin.describe_log_dirs_of(node).await {
            Err(error) => omissions::add(explain(error).context(format!("cannot ask node {node}"))),
            Ok(dirs) => {
                for disk in dirs.into_iter().map(Disk::of) {
                    if disk.is_bad() {
                        omissions::add(anyhow::anyhow!("{} of node {node} has failed", disk.path));
                    }
                    rows.push(disk)?;
                }
            }
        }
    }
    rows.finish()
}
