//! `klog topics restore`

use std::fs;

use harness::nodes::Nodes;
use harness::tiered::*;
use harness::wait::until;

use super::{assert_refused, bucket, start, url, with_records};

fn until_copied(nodes: &Nodes, text: &str) {
    let has_text = |path: &std::path::PathBuf| {
        path.extension().is_some_and(|it| it == "json")
            && fs::read_to_string(path).is_ok_and(|it| it.contains(text))
    };
    until(text, || files_below(&bucket(nodes)).iter().any(has_text).then_some(()));
}

#[test]
fn wiped_cluster_returns_with_records_and_groups() {
    let (mut nodes, _) = with_records(200);
    nodes.klog("topics create empty -p 2 -c remote.storage.enable=true").text();
    nodes.klog("topics create local").text();
    nodes.klog("groups reset behind --topic t --to 60").text();
    nodes.klog("groups reset ahead --topic t --to 197").text();
    ["\"behind\"", "\"ahead\"", "\"local\"", "\"empty\""]
        .iter()
        .for_each(|it| until_copied(&nodes, it));
    nodes.wipe(1);
    let contents =
        |files: &[std::path::PathBuf]| Vec::from_iter(files.iter().map(|it| fs::read(it).unwrap()));
    let old_files = files_below(&bucket(&nodes));
    let old_contents = contents(&old_files);

    let mut raw = start(&mut nodes, 2, "");
    let restore = format!("topics restore --all --from {}", url(&nodes));
    assert!(
        nodes
            .klog(&format!("{restore} --dry-run"))
            .text()
            .contains("would restore topic t with 190 offsets")
    );
    assert!(nodes.json("topics list").is_empty());
    let restored = nodes.klog(&restore);
    for part in ["t-0 lacks any records from offset 190 on", "at least", "not in the bucket: local"]
    {
        assert!(restored.stderr.contains(part), "{}", restored.stderr);
    }
    assert!(
        restored.text().contains("restored topic t with 190 offsets in 1 partition, and 2 groups")
    );
    assert_refused(&nodes, &restore, "topic t already exists");
    assert!(nodes.klog("topics configs t").text().contains("1500"));
    raw.fill(190..260);
    raw.until_local_start(240);
    assert_eq!(raw.offset_at(FIRST_MS + 123), Ok(123));
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..260));
    assert_eq!(nodes.klog("consume t -g behind -e").text(), lines(60..260));
    assert_eq!(nodes.klog("consume t -g ahead -e").text(), lines(190..260));
    nodes.klog_with("produce empty", b"first\n").text();

    // The restored topic can be restored too.
    until_copied(&nodes, "\"offset\":260");
    nodes.wipe(2);
    start(&mut nodes, 3, "");
    assert_refused(&nodes, &format!("topics restore t --from {}", url(&nodes)), "several topics");
    assert_refused(&nodes, &format!("topics restore u --from {}", url(&nodes)), "has no topic u");
    let topics = files_below(&bucket(&nodes)).into_iter().filter(|it| it.ends_with("cluster.json"));
    let second = topics.into_iter().find(|it| !old_files.contains(it)).unwrap();
    nodes
        .klog(&format!("topics restore t --from file://{}", second.parent().unwrap().display()))
        .text();
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..250));
    nodes.klog("topics trim t --before 150 --yes").text();
    nodes.klog("topics delete t --yes --purge").text();
    nodes.until_logged(3, "deleted file://");
    assert!(old_contents == contents(&old_files), "the first cluster's objects have changed");
}

#[test]
fn restore_needs_the_right_to_alter_the_cluster() {
    let (mut nodes, _) = with_records(50);
    until_copied(&nodes, "\"name\":\"t\"");
    nodes.wipe(1);
    let acls = "--set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer \
         --set allow.everyone.if.no.acl.found=true";
    start(&mut nodes, 2, acls);
    nodes.klog("acls create --allow User:ANONYMOUS --do create --on cluster").text();
    assert_refused(
        &nodes,
        &format!("topics restore t --from {}", url(&nodes)),
        "alter the cluster",
    );
    nodes.klog("topics create t -c remote.storage.enable=true").text();
}
