//! `klog topics restore`

use std::fs;

use harness::nodes::Nodes;
use harness::tiered::*;
use harness::wait::until;

use super::{assert_refused, bucket, start, until_uploaded, url, with_records};

pub fn until_copied(nodes: &Nodes, text: &str) {
    let has_text = |path: &std::path::PathBuf| {
        path.extension().is_some_and(|it| it == "json")
            && fs::read_to_string(path).is_ok_and(|it| it.contains(text))
    };
    until(text, || files_below(&bucket(nodes)).iter().any(has_text).then_some(()));
}

fn until_manifests(nodes: &Nodes, count: usize) -> Vec<std::path::PathBuf> {
    until("each partition has a manifest", || {
        let mut all = files_below(&bucket(nodes));
        all.retain(|it| it.ends_with("partition.json"));
        Some(all).filter(|all| all.len() == count)
    })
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
    until_manifests(&nodes, 3);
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
    until_uploaded(&mut raw, 250);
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

#[test]
fn restored_topic_keeps_the_retention_of_the_old_brokers() {
    let mut nodes = Nodes::new();
    let mut raw = start(&mut nodes, 1, "--set log.retention.ms=-1");
    nodes
        .klog(&format!("topics create t {}", SMALL_TOPIC.replace("-c retention.ms=-1", "")))
        .text();
    raw.fill(0..100);
    until_uploaded(&mut raw, 90);
    until_copied(&nodes, "\"name\":\"t\"");
    nodes.wipe(1);
    let mut raw = start(&mut nodes, 2, "");
    nodes.klog(&format!("topics restore t --from {}", url(&nodes))).text();
    raw.fill(90..130);
    raw.until_local_start(110);
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..130));
}

#[test]
fn restore_fails_if_uploaded_segments_are_gone() {
    let (mut nodes, _) = with_records(100);
    until_copied(&nodes, "\"name\":\"t\"");
    nodes.wipe(1);
    for block in &logs_below(&bucket(&nodes))[2..4] {
        fs::remove_dir_all(block.parent().unwrap()).unwrap();
    }
    start(&mut nodes, 2, "");
    let restore = format!("topics restore t --from {}", url(&nodes));
    assert_refused(&nodes, &restore, "lacks the objects of t-0 for the offsets 20..40");
    assert_eq!(nodes.klog("consume t -e -o 40").text(), lines(40..90));
}

#[test]
fn expired_description_is_written_again() {
    let (nodes, _) = with_records(30);
    let documents = || {
        let mut all = files_below(&bucket(&nodes));
        all.retain(|it| it.ends_with("cluster.json") || it.ends_with("topic.json"));
        Some(all).filter(|all| all.len() == 2)
    };
    until("the cluster is described", documents).iter().for_each(|it| fs::remove_file(it).unwrap());
    until("the cluster is described again", documents);
}

#[test]
fn restore_needs_neither_a_new_id_nor_a_current_catalog() {
    let (mut nodes, _) = with_records(100);
    until_copied(&nodes, "\"name\":\"t\"");
    let find = |nodes: &Nodes, name: &str| {
        files_below(&bucket(nodes)).into_iter().find(|it| it.ends_with(name))
    };
    let document = find(&nodes, "topic.json").unwrap();
    let outdated = fs::read(&document).unwrap();
    nodes.klog("topics alter t --partitions 2").text();
    until("the new partition has a manifest", || find(&nodes, "1/partition.json"));
    nodes.kill(1);
    fs::write(&document, outdated).unwrap();
    fs::remove_file(find(&nodes, "cluster.json").unwrap()).unwrap();

    let properties = fs::read_to_string(nodes.dir(1).join("meta.properties")).unwrap();
    let properties = properties.split_inclusive('\n').filter(|it| !it.starts_with("directory.id"));
    fs::create_dir_all(nodes.dir(2)).unwrap();
    fs::write(nodes.dir(2).join("meta.properties"), String::from_iter(properties)).unwrap();
    start(&mut nodes, 2, "");
    let said = nodes.klog(&format!("topics restore --all --from {}", url(&nodes))).text();
    assert!(said.contains("90 offsets in 2 partitions"), "{said}");
}

#[test]
fn restored_records_follow_a_moved_bucket() {
    let (mut nodes, _) = with_records(100);
    until_copied(&nodes, "\"name\":\"t\"");
    nodes.wipe(1);
    let elsewhere = nodes.path("elsewhere");
    fs::rename(bucket(&nodes), &elsewhere).unwrap();
    start(&mut nodes, 2, "");
    nodes.klog(&format!("topics restore t --from file://{}", elsewhere.display())).text();
    nodes.stop(2);
    let old = fs::read_dir(&elsewhere).unwrap().next().unwrap().unwrap();
    fs::rename(old.path(), bucket(&nodes).join(old.file_name())).unwrap();
    fs::remove_dir(elsewhere).unwrap();
    start(&mut nodes, 2, "");
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..90));
}

#[test]
fn partition_added_after_a_restore_is_empty() {
    let (mut nodes, _) = with_records(100);
    until_copied(&nodes, "\"name\":\"t\"");
    nodes.wipe(1);
    start(&mut nodes, 2, "");
    let old = logs_below(&bucket(&nodes))[0].ancestors().nth(2).unwrap().to_owned();
    nodes.klog(&format!("topics restore t --from {}", url(&nodes))).text();
    // As if the old cluster had added a partition too.
    let mut copy = std::process::Command::new("cp");
    assert!(copy.arg("-a").arg(&old).arg(old.with_file_name("1")).status().unwrap().success());
    nodes.klog("topics alter t --partitions 2").text();
    nodes.klog_with("produce t -p 1", b"first\n").text();
    assert_eq!(nodes.klog("consume t -p 1 -e").text(), "first\n");
}

#[test]
fn copied_topic_needs_no_old_folder() {
    let (mut nodes, _) = with_records(100);
    nodes.wipe(1);
    let old = nodes.path("old");
    fs::rename(bucket(&nodes), &old).unwrap();
    start(&mut nodes, 2, "");
    let restore = format!("topics restore t --copy --from file://{}", old.display());
    let end = nodes.json(&restore)[0]["partitions"][0]["end"].as_i64().unwrap();
    fs::remove_dir_all(old).unwrap();
    nodes.stop(2);
    start(&mut nodes, 2, "");
    assert!(end >= 80);
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..end));

    // The copy is not in the way of the next restore.
    until_copied(&nodes, "\"folders\":[\"t-");
    nodes.wipe(2);
    start(&mut nodes, 3, "");
    nodes.klog(&format!("topics restore --all --from {}", url(&nodes))).text();
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..end));
}

#[test]
fn restore_reports_lost_folders_and_an_older_manifest() {
    let (mut nodes, mut raw) = with_records(50);
    nodes.klog("topics create u -p 2 -c remote.storage.enable=true").text();
    nodes.klog("topics create v -c remote.storage.enable=true").text();
    let manifests = until_manifests(&nodes, 4);
    let older = fs::read(&manifests[0]).unwrap();
    raw.fill(50..100);
    raw.until_local_start(80);
    until_copied(&nodes, "\"v-");
    nodes.wipe(1);
    fs::write(&manifests[0], older).unwrap();
    fs::remove_dir_all(manifests[2].parent().unwrap()).unwrap();
    fs::remove_dir_all(manifests[3].ancestors().nth(2).unwrap()).unwrap();

    let verified = nodes.klog_alone(&format!("dump-segment --verify {}", url(&nodes)));
    assert!(!verified.ok && verified.stderr.contains("3 problems"), "{}", verified.stderr);
    start(&mut nodes, 2, "");
    let restored = nodes.klog(&format!("topics restore --all --copy --from {}", url(&nodes)));
    for part in ["t-0 may lack uploaded", "u-1 may lack uploaded", "topic.json is missing"] {
        assert!(!restored.ok && restored.stderr.contains(part), "{}", restored.stderr);
    }
}

#[test]
fn restore_without_any_record_fails() {
    let mut nodes = Nodes::new();
    start(&mut nodes, 1, "");
    nodes.klog("topics create t -c remote.storage.enable=true").text();
    nodes.klog_with("produce t", b"unsealed\n").text();
    until_copied(&nodes, "\"name\":\"t\"");
    until_manifests(&nodes, 1);
    nodes.wipe(1);
    start(&mut nodes, 2, "");
    assert_refused(
        &nodes,
        &format!("topics restore --all --from {}", url(&nodes)),
        "has no record",
    );
}

#[test]
fn path_of_a_bucket_gets_its_address_as_a_hint() {
    let (nodes, _) = with_records(50);
    let line = format!("dump-segment --verify {}", bucket(&nodes).display());
    harness::mirror::assert_fails(harness::mirror::klog(&line), &["give its address: file://"]);
}
