//! `klog topics restore`

use anyhow::anyhow;
use klog_base::{TopicName, quoted};
use klog_client::{Admin, Role};
use klog_config::BucketUrl;
use klog_console::admin_args::{Change, Common};
use klog_console::bucket::BucketArgs;
use klog_console::connect::{Properties, connect, explain};
use klog_console::exit::advise;
use klog_console::output::{Outcome, count, local_time, note};
use klog_console::{cluster, omissions, values};
use klog_restore::{
    Restore, RestoreError, RestoreNote, RestoreOptions, RestoredPartition, RestoredTopic,
    ServeFault,
};

/// Bring tiered topics from a bucket into this cluster
///
/// A topic returns with its partitions, its configs, each uploaded record at its offset, and the
/// offsets of its groups as of their last copy. Records that were only on the old cluster's disks
/// are missing. The brokers need klog.remote.url. They read the old records where they are, and
/// never write or delete there. With ACLs, a restore needs permission to alter the cluster.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog topics restore orders --from s3://backups/klog --dry-run
  klog topics restore --all --from s3://backups/klog")]
pub struct Args {
    /// The topics
    #[arg(value_name = "NAME", value_parser = values::topic, required_unless_present = "all")]
    names: Vec<TopicName>,
    /// All topics of other clusters, except deleted ones
    #[arg(long, conflicts_with = "names")]
    all: bool,
    /// The old cluster's klog.remote.url, or the directory of a cluster or a topic in it
    #[arg(long, value_name = "URL", value_parser = BucketUrl::parse)]
    from: BucketUrl,
    /// Replicas per partition [default: as before, as far as there are brokers]
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(i16).range(1..))]
    replication_factor: Option<i16>,
    /// First copy the objects into this cluster's bucket, so that the old directory can go
    ///
    /// The command needs keys that can write there.
    #[arg(long)]
    copy: bool,
    #[command(flatten)]
    bucket: BucketArgs,
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    common: Common,
}

pub async fn run(mut args: Args) -> anyhow::Result<()> {
    let client = &args.common.client;
    let properties = Properties::gather(client, Role::Admin)?;
    let (config, ()) = properties.configs(Role::Admin, client.timeout(), |_| Ok(()))?;
    args.bucket.inherit_tunnel(properties.entries);
    let catalog = args.bucket.catalog(&args.from).await?;
    let admin = Admin::new(&connect(config).await?);
    let options = RestoreOptions {
        from: args.from,
        names: args.names,
        replication_factor: args.replication_factor,
        dry_run: args.change.dry_run,
        on_note: print_note,
        on_omission: |error| omissions::add(explain_restore(error)),
    };
    let mut restore = Restore::new(admin, options).await.map_err(explain)?;
    let topics = restore.choose(&catalog).map_err(explain_restore)?;
    let mut outcome = Outcome::new(args.change.dry_run, args.common.format);
    for error in catalog.damage.iter().filter(|_| args.all) {
        omissions::add(error.clone().into());
    }
    restore.read_group_offsets(&topics).await?;
    if args.copy {
        let url = restore.own_bucket().await.map_err(explain_restore)?;
        restore.copy_into(&args.bucket.open(&url)?);
    }
    let mut partitions = Vec::new();
    for topic in &topics {
        match restore.topic(topic).await {
            Ok(restored) => {
                report(&restored, &mut outcome)?;
                partitions.extend(restored.partitions);
            }
            Err(error) => omissions::add(explain_restore(error)),
        }
    }
    // The bucket cannot tell an empty topic from one without a sealed segment.
    if !partitions.is_empty() && partitions.iter().all(|it| it.earliest == it.end) {
        let hint = "brokers upload only sealed segments; `klog mirror` copies all records of a running cluster";
        omissions::add(advise(anyhow!("the bucket has no record of these topics"), hint));
    }
    for (folder, cluster) in catalog.clusters.iter().filter(|_| args.all) {
        let is_source = topics.iter().any(|topic| topic.cluster.url() == folder.url());
        if is_source && !cluster.local_topics.is_empty() {
            let names = cluster.local_topics.join(", ");
            tracing::warn!("these topics were not tiered, and are not in the bucket: {names}");
        }
    }
    Ok(())
}

fn print_note(event: RestoreNote) {
    note(match event {
        RestoreNote::Copying { topic, to } => format!("copying topic {topic} to {to}"),
        RestoreNote::ReadsOldRecords { topic, from } => format!(
            "topic {topic} reads its old records in {from}; they are lost if the old cluster deletes them"
        ),
        RestoreNote::Grown { topic, partition, end } => format!(
            "{topic}-{partition} has grown to offset {end}: a producer or the old cluster is running"
        ),
    });
}

fn explain_restore(error: RestoreError) -> anyhow::Error {
    let failed = error.to_string();
    let hint = match &error {
        RestoreError::Client(source) => return explain(source.clone()),
        RestoreError::Refused { source, .. } => return explain(source.clone()).context(failed),
        RestoreError::Unserved { source, .. } if let ServeFault::Offsets(source) = &**source => {
            return cluster::explain_offsets(source.clone()).context(failed);
        }
        RestoreError::Group { source, .. } => {
            let hint = "stop its members; `klog groups reset` then sets the offsets";
            return advise(explain(source.as_ref().clone()).context(failed), hint);
        }
        RestoreError::NotFound { from, .. } => format!(
            "`klog dump-segment {}` lists the topics; `klog topics undelete` brings back those of this cluster",
            quoted(from)
        ),
        RestoreError::Ambiguous { .. } => {
            "--from with the directory of a cluster or of a topic selects one".to_owned()
        }
        RestoreError::Exists(_) | RestoreError::ExistsWithoutGroups { .. } => {
            "an earlier restore or a client has created it. `klog topics describe` shows its offsets; a new restore needs the name free".to_owned()
        }
        RestoreError::OutdatedManifest { url, partition, .. } => format!(
            "`klog dump-segment --repair --in-place {} -p {partition}` adds intact segments for the next restore",
            quoted(url)
        ),
        RestoreError::MissingObjects { url, .. } => {
            format!("`klog dump-segment --verify {}` lists the objects to bring back", quoted(url))
        }
        _ => return error.into(),
    };
    advise(error, hint)
}

fn report(restored: &RestoredTopic, outcome: &mut Outcome) -> anyhow::Result<()> {
    let RestoredTopic { topic, partitions, groups, .. } = restored;
    let offsets: i64 =
        partitions.iter().fold(0, |sum, it| sum.saturating_add(it.end - it.earliest));
    let (of, groups) = (count(partitions.len(), "partition"), count(groups.len(), "group"));
    let what = format!("topic {topic} with {} in {of}, and {groups}", count(offsets, "offset"));
    outcome.done(restored, format!("restore {what}"), format!("restored {what}"))?;
    for RestoredPartition { partition, end, newest_at, missing, .. } in partitions {
        let newest =
            newest_at.map_or(String::new(), |at| format!(", after {}", local_time(Some(at))));
        let known = match missing {
            0 => String::new(),
            _ => format!(": at least {}", count(*missing, "offset")),
        };
        note(format!("{topic}-{partition} lacks any records from offset {end} on{newest}{known}"));
    }
    Ok(())
}
