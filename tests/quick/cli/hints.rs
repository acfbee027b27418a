//! The commands in hints: they name the cluster and the least permission.

use std::fmt::Write as _;

use harness::mirror::{assert_fails, command, klog, klog_in};
use harness::server::{Server, fresh};

use super::terminal::Terminal;

#[test]
fn hints_notes_and_warnings_name_the_typed_cluster() {
    let (server, home) = fresh();
    let at = &server.address;
    server.produce("orders", "first\n");
    klog_in(home.path(), &format!("profiles create lab -b {at}"), "").output();
    for (typed, named) in [
        (format!("-b {at}"), format!("-b {at}")),
        (format!("-X bootstrap.servers={at} -X client.id=me"), format!("-b {at}")),
        ("--profile lab".to_owned(), "--profile lab".to_owned()),
    ] {
        for (line, hinted) in [
            ("consume ordrs -e", "topics create ordrs"),
            ("produce orders -p 3", "topics alter orders --partitions N"),
            ("produce orders --timestamp 2020-01-01", "topics alter orders -c retention.ms=-1"),
            ("groups list", "consume TOPIC -g GROUP"),
        ] {
            let said = klog_in(home.path(), &format!("{line} {typed}"), "x\n").stderr;
            assert!(said.contains(&format!("`klog {hinted} {named}`")), "{line} {typed}: {said}");
        }
    }
    assert_fails(klog(&format!("consume ordrs -eb {at}")), &[&format!("topics list -b {at}`")]);
}

#[test]
fn change_on_a_terminal_names_the_default_profile() {
    let (server, home) = fresh();
    klog_in(home.path(), &format!("profiles create lab -b {}", server.address), "").output();
    klog_in(home.path(), "profiles use lab", "").output();
    for (line, is_named) in [("topics create t", true), ("topics list", false)] {
        let mut terminal = Terminal::open();
        let mut klog = command(line);
        klog.env("XDG_CONFIG_HOME", home.path());
        let child = terminal.spawn(klog);
        assert_eq!(terminal.read_to_end(child).contains("default profile lab"), is_named, "{line}");
    }
}

/// A command, and the ACLs that its hints name one after the other.
const LEAST: [(&str, &[&str]); 12] = [
    ("consume t -e", &["read --on topic:t"]),
    ("consume t -e -g g", &["read --on topic:t", "read --on group:g"]),
    ("produce t", &["write --on topic:t"]),
    ("produce t --transactional-id x", &["write --on transactional-id:x", "write --on topic:t"]),
    ("topics offsets t", &["describe --on topic:t"]),
    ("topics clone t u", &["describe,describe-configs --on topic:t", "create --on topic:u"]),
    ("topics alter u --partitions 2", &["alter --on topic:u"]),
    ("topics alter u -c segment.ms=1h", &["alter-configs --on topic:u"]),
    ("topics trim u --before latest --yes", &["delete --on topic:u"]),
    ("groups reset g --topic t --to 0", &["read --on group:g", "read --on topic:t"]),
    ("acls list", &["describe --on cluster"]),
    ("cluster configs -c log.cleaner.threads=2", &["alter-configs --on cluster"]),
];

#[test]
fn hinted_acls_are_the_least_that_let_a_command_work() {
    let users = (0..LEAST.len()).map(|at| format!("user{at}")).chain(["admin".to_owned()]);
    let mut jaas = "org.apache.kafka.common.security.plain.PlainLoginModule required".to_owned();
    users.for_each(|user| write!(jaas, " user_{user}=\"secret\"").expect("room"));
    let settings = [
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms=PLAIN",
        &format!("listener.name.plaintext.plain.sasl.jaas.config={jaas};"),
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:admin",
        "group.initial.rebalance.delay.ms=0",
        "offsets.topic.num.partitions=1",
        "transaction.state.log.num.partitions=1",
    ];
    let home = tempfile::tempdir().expect("a folder");
    let options = settings.map(|setting| ["--set", setting]).concat();
    let server = Server::start_with(&home.path().join("data"), &options);
    let run_as = |user: &str, line: &str| {
        let login = format!(
            "-X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=PLAIN -X sasl.username={user} \
             -X sasl.password=secret"
        );
        klog_in(home.path(), &format!("{line} -b {} {login}", server.address), "a\n")
    };
    run_as("admin", "produce t").output();
    for (at, (line, acls)) in LEAST.iter().enumerate() {
        let user = format!("user{at}");
        for acl in *acls {
            let create = format!("acls create --allow User:{user} --do {acl}");
            let hinted = format!("`klog {create} -b {}`", server.address);
            assert_fails(run_as(&user, line), &[&hinted]);
            run_as("admin", &create).output();
        }
        run_as(&user, line).output();
    }

    let at = &server.address;
    run_as("user0", "profiles create own").output();
    for (line, acl) in [
        ("consume u -e --profile own", "read --on topic:u"),
        ("mirror --from own --to ./backup t", "describe-configs --on topic:t"),
    ] {
        let hinted = format!("`klog acls create --allow User:user0 --do {acl} -b {at}`");
        assert_fails(klog_in(home.path(), line, ""), &[&hinted]);
    }
    let create = "acls create --allow User:user0 --do read --on topic:u";
    assert_fails(run_as("user0", create), &["an administrator must run this command"]);
}
