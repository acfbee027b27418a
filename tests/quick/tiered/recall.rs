//! A topic comes back from the bucket to the disks, as docs/tiered-storage.md describes.

use harness::service_user::run_nodes_as_root;
use harness::tiered::{lines, logs_below};
use harness::wait::until;

use super::{bucket, start, url, with_records};

#[test]
fn recalled_topic_keeps_all_records_without_its_bucket() {
    run_nodes_as_root("`topics recall` leaves segments of root");
    let (mut nodes, _) = with_records(300);
    nodes.klog("topics trim t --before 15 --yes").text();
    let off = "topics alter t -c remote.storage.enable=false -c remote.log.delete.on.disable=true";
    let at_once = nodes.klog(&format!("{off} -c local.retention.bytes=-2"));
    assert!(!at_once.ok && at_once.stderr.contains("node 1 lacks"), "{at_once:?}");
    nodes.klog("topics alter t -c local.retention.bytes=-2").text();
    let early = nodes.klog(off);
    assert!(!early.ok && early.stderr.contains("node 1 lacks the offsets 15.."), "{early:?}");
    let recall = format!("topics recall t --data-dir {}", nodes.dir(1).display());
    let command = format!("{recall} --from {}", url(&nodes));
    assert!(nodes.klog_alone(&command).stderr.contains("stop the node first"));
    nodes.stop(1);
    let wrong = nodes.klog_alone(&format!("{recall} --from file://{}", nodes.dir(1).display()));
    assert!(!wrong.ok && wrong.stderr.contains("partition.json is missing"), "{wrong:?}");
    let copied = nodes.klog_alone(&command);
    assert!(copied.ok && copied.stderr.contains("t-0: offsets 15.."), "{copied:?}");
    assert!(nodes.klog_alone(&command).stderr.contains("has all records already"));
    nodes.klog_alone(&format!("dump-segment --verify {}", nodes.dir(1).display())).text();

    start(&mut nodes, 1, "");
    nodes.klog(off).text();
    until("the bucket is empty", || logs_below(&bucket(&nodes)).is_empty().then_some(()));
    assert_eq!(nodes.klog("consume t -e").text(), lines(15..300));
    assert!(!nodes.log(1).contains(" WARN "), "{}", nodes.log(1));
}
