//! doctor, export and mirror exit with 1 if they cannot see a part of their subject.

use harness::broker::Broker;
use harness::mirror::{QUICK, assert_fails, klog};
use harness::toolkit::User;
use harness::wait::until;

use super::mirror::cluster;

/// A broker that hides the resources which an ACL names.
fn guarded() -> (User, Broker) {
    let own = [
        ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
        ("allow.everyone.if.no.acl.found", "true"),
    ];
    let broker = Broker::klog(None, &[&QUICK[..], &own].concat());
    (User::at(broker.address()), broker)
}

#[test]
fn hidden_topics_fail_doctor_and_export() {
    let (user, _broker) = guarded();
    user.run("export --topics ordrs").has(1, &["no topic matches ordrs"]);
    user.run("acls create --allow User:other --do read --on topic:*").ok();
    user.until_found(&["not-checked"]);
    let said = user.run("doctor --timeout 60s");
    said.has(1, &["klog: cannot check all topics"]);
    assert!(!said.stderr.contains("no problem"), "{said:?}");
    user.run("export").has(1, &["left out any topic that this user may not describe"]);
}

#[test]
fn strict_doctor_fails_on_a_warning() {
    let (user, _broker) = guarded();
    user.run("acls create --allow User:ali* --do read --on topic:t").ok();
    user.until_found(&["unmatched-acl"]);
    user.run("doctor --timeout 60s").has(0, &["warning"]);
    user.run("doctor --timeout 60s --strict").has(1, &["klog: found 0 errors and"]);
}

#[test]
fn hidden_or_lost_compaction_fails_a_mirror() {
    let (source, broker) = guarded();
    let (target, _broker) = cluster();
    let line = format!("mirror --from {} --to {target} prices", broker.address());
    let mirror = |options: &str| klog(&format!("{line} {options}"));
    source.run("topics create prices -c cleanup.policy=compact").ok();
    source.feed("produce prices -k tea", "3\n").ok();
    source.run("acls create --allow User:* --do read --on topic:prices").ok();
    until("the configs are hidden", || (!mirror("--dry-run").ok).then_some(()));
    for options in ["", "--verify"] {
        assert_fails(mirror(options), &["configs of topic prices", "--do describe-configs"]);
    }
    assert_eq!(target.run("consume prices -e", ""), "3\n");
    mirror("--accept-loss").output();

    source.run("acls create --allow User:* --do describe-configs --on topic:prices").ok();
    let remedy = "klog topics alter prices -c cleanup.policy=compact";
    until("the configs are visible", || mirror("").stderr.contains(remedy).then_some(()));
    assert_fails(mirror(""), &[remedy]);
    assert_fails(mirror("--verify"), &["the sides differ"]);
    target.run("topics alter prices -c cleanup.policy=compact --yes", "");
    mirror("--verify").output();
}

#[test]
fn hidden_groups_fail_a_mirror() {
    let (source, broker) = guarded();
    let folder = tempfile::tempdir().expect("a folder");
    source.feed("produce orders", "a\n").ok();
    source.run("groups reset billing --topic orders --to 1").ok();
    source.run("acls create --allow User:other --do read --on group:*").ok();
    source.run("acls create --allow User:other --do describe --on cluster").ok();
    let sides = format!("--from {} --to {}", broker.address(), folder.path().display());
    let mirror = || klog(&format!("mirror {sides} --groups"));
    until("the group is hidden", || mirror().stderr.contains("shows no group").then_some(()));
    assert_fails(mirror(), &["--do describe --on 'group:*'"]);
}
