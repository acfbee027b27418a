//! `klog dump-segment --repair s3://…`: rebuilds manifests from the segments in a bucket.

use anyhow::anyhow;
use klog_console::omissions;
use klog_console::output::{Outcome, count, note};
use klog_remote::Rebuild;
use klog_remote::catalog::FoundTopic;
use serde::Serialize;

use super::Args;

#[derive(Serialize)]
struct RebuiltManifest<'a> {
    topic: &'a str,
    partition: i32,
    change: &'static str,
    earliest: i64,
    end: i64,
    found_segments: usize,
}

pub async fn rebuild(args: &Args, partitions: &[(FoundTopic, i32)]) -> anyhow::Result<()> {
    let mut outcome = Outcome::new(args.repair.dry_run, args.list_format());
    for (found, partition) in partitions {
        let (topic, folder) = (&*found.document.name, found.partition(*partition));
        let repair = async {
            let plan = Rebuild::plan(&folder, args.os().clock.now()).await?;
            if let Some(plan) = plan.as_ref().filter(|_| !args.repair.dry_run) {
                plan.write().await?;
            }
            anyhow::Ok(plan)
        };
        let Rebuild { manifest, found_segments, cut_off, unreadable, .. } = match repair.await {
            Ok(Some(plan)) => plan,
            Ok(None) => {
                note(format!("{topic}-{partition} has no segment that its manifest lacks"));
                continue;
            }
            Err(error) => {
                omissions::add(error.context(format!("cannot repair {topic}-{partition}")));
                continue;
            }
        };
        let (earliest, end) = (manifest.start, manifest.end().get());
        let what = format!(
            "the manifest of {topic}-{partition} with the offsets {earliest}..{end}, from {} that it lacked",
            count(found_segments, "segment")
        );
        let (partition, change) = (*partition, "rebuild");
        let done = RebuiltManifest { topic, partition, change, earliest, end, found_segments };
        outcome.done(done, format!("rebuild {what}"), format!("rebuilt {what}"))?;
        for error in unreadable {
            omissions::add(anyhow!(error).context(format!("{topic}-{partition} lacks a segment")));
        }
        for offsets in cut_off {
            omissions::add(anyhow!(
                "{topic}-{partition} lacks the offsets {offsets:?}, because a later segment is gone; their objects stay until retention.ms is over"
            ));
        }
    }
    Ok(())
}
