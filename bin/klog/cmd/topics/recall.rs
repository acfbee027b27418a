//! `klog topics recall`

use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context as _, anyhow};
use klog_base::{TopicName, quoted};
use klog_config::BucketUrl;
use klog_console::admin_args::Change;
use klog_console::bucket::BucketArgs;
use klog_console::exit::advise;
use klog_console::output::{message, note, size};
use klog_console::{omissions, values};
use klog_log::{
    FileCache, LogDir, LogDirError, MetaPropertiesFile, PartitionFolder, read_meta_properties,
};
use klog_os::Os;
use klog_remote::Recall;
use klog_remote::catalog::{cluster_folder, topic_folder};

/// Copy a tiered topic's older records from the bucket back to the disk of a stopped node
///
/// Run it for each log directory of each node before you turn tiered storage off, or go back to
/// Apache Kafka. The records keep their offsets, and the bucket stays as it is. After an
/// interruption, the same command continues.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog topics recall orders --from s3://backups/klog --data-dir /var/lib/klog --dry-run
  klog topics recall --all --from s3://backups/klog --data-dir /var/lib/klog")]
pub struct Args {
    /// The topics
    #[arg(value_name = "NAME", value_parser = values::topic, required_unless_present = "all")]
    names: Vec<TopicName>,
    /// All tiered topics
    #[arg(long, conflicts_with = "names")]
    all: bool,
    /// The cluster's klog.remote.url
    #[arg(long, value_name = "URL", value_parser = BucketUrl::parse)]
    from: BucketUrl,
    /// A log directory of the stopped node
    #[arg(long, value_name = "DIR")]
    data_dir: PathBuf,
    #[command(flatten)]
    bucket: BucketArgs,
    #[command(flatten)]
    change: Change,
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let (os, folder) = (Os::real(), &args.data_dir);
    let MetaPropertiesFile::Read(node) = read_meta_properties(&*os.disk, folder)? else {
        anyhow::bail!("{} is no log directory", quoted(folder));
    };
    let files = Arc::new(FileCache::new(os.disk.clone(), 64));
    let dir = LogDir::open_stopped(&os, folder, files).map_err(|error| match error {
        LogDirError::InUse { .. } => advise(error, "stop the node first"),
        error => error.into(),
    })?;
    if !dir.had_clean_shutdown() {
        let error = anyhow!("the node of {} has not stopped cleanly", quoted(folder));
        return Err(advise(error, "start it, and stop it again"));
    }
    let owner = klog_quorum::copy_of(&*os.disk, folder).unwrap_or(node.cluster_id);
    let cluster = cluster_folder(&args.bucket.open(&args.from)?, &owner);
    let mut found = dir.partitions()?;
    for name in args.names.iter().filter(|name| found.iter().all(|it| it.partition.topic != **name))
    {
        omissions::add(anyhow!("{} has no replica of {name}", quoted(folder)));
    }
    found.retain(|it| {
        !it.partition.topic.is_internal() && (args.all || args.names.contains(&it.partition.topic))
    });
    found.retain(|it| it.partition != klog_quorum::metadata_partition());
    let mut is_complete = true;
    for PartitionFolder { partition, topic_id } in &found {
        let recall = async {
            let id = topic_id.context("its partition.metadata is missing or damaged")?;
            let remote = topic_folder(&cluster, partition.topic.as_str(), id);
            let remote = remote.join(&partition.partition.to_string());
            let Some(recall) = Recall::plan(&dir, (partition, id), remote).await? else {
                return Ok(());
            };
            is_complete = false;
            let (offsets, topic) = (recall.offsets(), &partition.topic);
            let what = format!("{partition}: offsets {}..{}", offsets.start, offsets.end);
            if recall.has_local_retention() {
                message(format!(
                    "klog deletes these records again at its start, unless `klog topics alter {topic} -c local.retention.ms=-2 -c local.retention.bytes=-2` came first"
                ));
            }
            match args.change.dry_run {
                true => message(format!("{what} would be copied")),
                false => message(format!("{what} copied, {}", size(recall.run(&os, &dir).await?))),
            }
            anyhow::Ok(())
        };
        if let Err(error) = recall.await {
            is_complete = false;
            omissions::add(error.context(format!("cannot recall {partition}")));
        }
    }
    if is_complete && !found.is_empty() {
        note(format!("{} has all records already", quoted(folder)));
    }
    Ok(())
}
