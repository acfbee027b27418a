//! Requests that must not cost more than their size explains, and rights at the edges.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use klog::wire::create_delegation_token::{CreatableRenewers, CreateDelegationTokenRequest};
use klog::wire::create_topics::CreateTopicsRequest;
use klog::wire::describe_acls::DescribeAclsRequest;
use klog::wire::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use klog::wire::find_coordinator::FindCoordinatorRequest;
use klog::wire::list_offsets::ListOffsetsRequest;

use super::guarded_node::GuardedNode;
use harness::raw::Raw;
use harness::wait::until;

#[test]
fn refused_request_is_named_in_the_log() {
    let node = GuardedNode::start("");
    let refuses = |send: &dyn Fn(&mut Raw), text: &str| {
        let mut raw = node.client("admin");
        send(&mut raw);
        assert!(raw.is_closed());
        node.nodes.until_logged(1, text);
    };
    let resource = DescribeConfigsResource {
        resource_type: 4,
        resource_name: "1".into(),
        ..Default::default()
    };
    let repeated = DescribeConfigsRequest { resources: vec![resource; 1000], ..Default::default() };
    refuses(&|raw| _ = raw.send(4, &repeated), "DescribeConfigs repeats its resources 999 times");
    let long = [&[0xc1, 0xb8, 0x02][..], &[b'g'; 40_000], &[0, 0]].concat();
    refuses(&|raw| raw.send_body::<FindCoordinatorRequest>(3, &long), "a string of 40000 bytes");
    refuses(
        &|raw| raw.send_body::<CreateTopicsRequest>(2, &vec![0; 9 << 20]),
        "CreateTopics (API 19) has",
    );
    refuses(&|raw| raw.send_body::<ListOffsetsRequest>(0, &[0; 8]), "version 0 of ListOffsets");
}

#[test]
fn change_that_cannot_be_stored_fails_alone() {
    let node = GuardedNode::start("delegation.token.secret.key=secret");
    // The record has `User:` before the name.
    let renewer = CreatableRenewers {
        principal_type: "User".into(),
        principal_name: "x".repeat(32_767).into(),
        ..Default::default()
    };
    let request = CreateDelegationTokenRequest { renewers: vec![renewer], ..Default::default() };
    assert_eq!(node.client("eve").call(2, &request).error_code, 42);
    node.klog("admin", "topics create afterwards").text();
}

#[test]
fn automatic_creation_counts_for_the_mutation_quota() {
    let node = GuardedNode::start("");
    node.klog("admin", "acls create --allow User:eve --do all --on topic:*").text();
    node.klog("admin", "quotas set --user eve controller_mutation_rate=0.01").text();
    let created =
        (0..10).filter(|at| node.client("eve").describe(&format!("t{at}")).error_code == 0);
    assert!((1..=3).contains(&created.count()));
}

#[test]
fn ban_of_an_address_range_applies_and_is_explained() {
    let node = GuardedNode::start("");
    node.klog("admin", "topics create salaries").text();
    node.klog("admin", "acls create --allow User:eve --do describe --on topic:salaries").text();
    let ban = "acls create --deny User:eve --do all --on topic:salaries --host";
    node.klog("admin", &format!("{ban} 10.0.0.0/8")).text();
    assert_eq!(node.client("eve").describe("salaries").error_code, 0);
    node.klog("admin", &format!("{ban} 127.0.0.0/8")).text();
    assert_eq!(node.client("eve").describe("salaries").error_code, 29);
    let explained =
        node.klog("admin", "acls explain User:eve describe topic:salaries --host 10.1.2.3");
    assert!(String::from_utf8_lossy(&explained.stdout).contains("10.0.0.0/8"));
    assert!(!node.klog("admin", &format!("{ban} 10.0.0.0/33")).ok);
    let slip = node.klog("admin", "acls create --deny user:eve --do all --on topic:salaries");
    assert!(slip.stderr.contains("as in User:eve"), "{}", slip.stderr);
}

#[test]
fn controller_without_a_quorum_serves_only_super_users() {
    let mut node = GuardedNode { nodes: harness::nodes::Nodes::new() };
    let voters = format!(
        "controller.quorum.voters=1@{},2@{}",
        node.nodes.controller_at(1),
        node.nodes.controller_at(2)
    );
    [1, 2].into_iter().for_each(|id| node.start_node(id, &voters));
    [1, 2].into_iter().for_each(|id| node.nodes.until_listening(id));
    node.klog("admin", "acls create --allow User:eve --do describe --on cluster").text();
    let request = DescribeAclsRequest {
        resource_type_filter: 1,
        pattern_type_filter: 1,
        operation: 1,
        permission_type: 1,
        ..Default::default()
    };
    let address = node.nodes.controller_at(1).to_owned();
    let code = |user| Raw::log_in(&address, user).call(3, &request).error_code;
    until("the ACL counts", || (code("eve") == 0).then_some(()));
    [1, 2].into_iter().for_each(|id| node.nodes.kill(id));
    node.start_node(1, &voters);
    node.nodes.until_logged(1, "waiting for the active controller");
    assert_eq!((code("eve"), code("admin")), (31, 0));
    node.start_node(2, &voters);
    until("the ACL counts again", || (code("eve") == 0).then_some(()));
}

#[test]
fn secrets_stay_private_on_disk_and_in_dumps() {
    let node = GuardedNode::start("");
    assert_eq!(fs::metadata(node.nodes.dir(1)).unwrap().permissions().mode() & 0o777, 0o700);
    node.klog("admin", "cluster configs --set plugin.password=hunter2").text();
    let dump = format!(
        "dump-segment {}/__cluster_metadata-0 --records --format plain",
        node.nodes.dir(1).display()
    );
    let hidden = node.nodes.klog_alone(&dump).text();
    assert!(hidden.contains(r#""plugin.password","value":"(hidden)""#), "{hidden}");
    assert!(node.nodes.klog_alone(&format!("{dump} --secrets")).text().contains("hunter2"));
}

#[test]
fn check_tries_the_login_of_the_node_itself() {
    let node = GuardedNode { nodes: harness::nodes::Nodes::new() };
    let check = |more| node.nodes.klog_alone(&format!("serve --check {}", node.configure(1, more)));
    check("broker.id=-1\nlogs.dir=/var/log/kafka").text();
    for (line, cause) in [
        ("super.users=User:root", "super.users lacks User:admin"),
        (
            r#"listener.name.clients.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="a" user_admin="b";"#,
            "no user_admin with their password",
        ),
        ("listener.name.controller.principal.builder.class=a.B", "runs no Java plug-ins"),
        ("sasl.oauthbearer.jwt.validator.class=a.B", "runs no Java plug-ins"),
    ] {
        let refused = check(line);
        assert!(!refused.ok && refused.stderr.contains(cause), "{line}: {}", refused.stderr);
    }
}

#[test]
fn token_from_the_command_line_logs_in_until_it_expires() {
    let node = GuardedNode::start(
        "delegation.token.secret.key=secret\nlistener.name.clients.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256",
    );
    let file = node.nodes.path("job.properties");
    fs::write(&file, node.klog("admin", "tokens create --max-life 1h").text()).unwrap();
    let job = format!(
        "topics list -b {} -Xsecurity.protocol=SASL_PLAINTEXT --command-config {}",
        node.nodes.at(1),
        file.display()
    );
    node.nodes.klog_alone(&job).text();
    let listed = node.klog("admin", "tokens list --format plain").text();
    let (id, rest) = listed.split_once('\t').unwrap();
    assert!(rest.starts_with("User:admin\t"), "{listed}");
    assert!(node.klog("eve", &format!("tokens renew {id}")).stderr.contains("you may not see it"));
    assert!(
        node.klog("admin", &format!("tokens renew {id} --for 10m"))
            .text()
            .starts_with("renewed token")
    );
    node.klog("admin", &format!("tokens expire {id} --yes")).text();
    assert!(!node.nodes.klog_alone(&job).ok);
}
