//! Actions on the bucket of a tiered load.

use std::fs;

use super::site::{BROKERS, Site};
use crate::tiered::{files_below, logs_below};
use crate::wait::until;

fn until_uploaded(site: &Site) {
    let before = logs_below(&site.bucket()).len();
    until("segments are uploaded", || {
        (logs_below(&site.bucket()).len() > before + 3).then_some(())
    });
}

fn is_reported(site: &Site) -> bool {
    site.klog("cluster").stderr.contains("tiered storage is stalled")
}

/// One broker runs for a while with the address of an empty bucket.
pub fn mistype(site: &mut Site) {
    until_uploaded(site);
    let (node, other) = (site.one_of(&BROKERS), site.path("typo"));
    fs::create_dir_all(&other).unwrap();
    site.down(node);
    site.run(
        node,
        &format!("{} --set klog.remote.url=file://{}", site.options(node), other.display()),
    );
    site.until_listening(node);
    until("the status names the bucket", || {
        assert_eq!(files_below(&other).len(), 0, "a node has written to the wrong bucket");
        is_reported(site).then_some(())
    });
    site.until_written();
    site.down(node);
    site.up(node);
}

/// The folder is not mounted for a while, and a broker restarts meanwhile.
pub fn unmount(site: &mut Site) {
    until_uploaded(site);
    let (node, away) = (site.one_of(&BROKERS), site.path("away"));
    fs::rename(site.bucket(), &away).unwrap();
    site.down(node);
    site.up(node);
    until("the status names the bucket", || is_reported(site).then_some(()));
    site.until_written();
    fs::rename(away, site.bucket()).unwrap();
}

/// The manifests return from an earlier version, and the hinted repair rebuilds them.
pub fn roll_back_manifests(site: &mut Site) {
    until_uploaded(site);
    let mut manifests = files_below(&site.bucket());
    manifests.retain(|file| file.ends_with("partition.json"));
    let earlier = Vec::from_iter(manifests.iter().map(|file| fs::read(file).unwrap()));
    (0..4).for_each(|_| until_uploaded(site));
    site.members().into_iter().for_each(|node| site.kill(node));
    manifests.iter().zip(earlier).for_each(|(file, bytes)| fs::write(file, bytes).unwrap());
    site.all_up();
    BROKERS.into_iter().for_each(|node| site.until_listening(node));
    site.until_written();
    site.members().into_iter().for_each(|node| site.stop(node));
    // The command also fails for an upload that a stop has interrupted.
    site.klog_alone(&format!(
        "dump-segment --repair --in-place file://{}",
        site.bucket().display()
    ));
    site.all_up();
}
