//! `klog export` and `klog apply`

use harness::broker::Broker;
use harness::server::{fresh, refusing};
use harness::toolkit::User;
use harness::toolkit::secured::SecuredNode;

use super::terminal::Terminal;

const FILE: &str = "\
topics:
  orders:
    partitions: 2
    configs:
      cleanup.policy: \"compact,delete\"
quotas:
  - user: \"rené\"
    producer_byte_rate: 1MiB
";

#[test]
fn applied_export_gives_the_same_export() {
    SecuredNode::start(|settings| Broker::klog(None, settings)).apply_and_export_agree();
}

#[test]
fn all_mistakes_are_reported_without_a_cluster() {
    let ((dead, _socket), folder) = (refusing(), tempfile::tempdir().expect("a folder"));
    let files = [
        ("a.yaml", "topics:\n  t:\n    partitons: 3\n  u:\n    partitions: 0\nacl: []\n"),
        ("b.yaml", "topics:\n  t:\nacls:\n  - allow: bob\n    operations: [reed]\n    resource: t"),
        ("c.yaml", "topics:\n  x:\n  x:\n"),
        ("d.yaml", "quotas:\n  - user: a\n    connection_creation_rate: 1\n"),
        ("e.yaml", "topics:\n\tt:\n"),
        ("f.yaml", "# nothing\n"),
    ];
    let mut line = "apply".to_owned();
    for (name, text) in files {
        std::fs::write(folder.path().join(name), text).expect("it can be written");
        line += &format!(" {}", folder.path().join(name).display());
    }
    let problems = [
        "a.yaml:3: unknown key partitons: did you mean partitions?",
        "a.yaml:5: partitions cannot be \"0\"",
        "a.yaml:6: unknown key acl: did you mean acls?",
        "b.yaml:2: t is already set in ",
        "b.yaml:4: allow cannot be \"bob\": write User:bob",
        "b.yaml:5: operations cannot be \"reed\"",
        "b.yaml:6: resource cannot be \"t\"",
        "c.yaml:3: x is already set in line 2",
        "d.yaml:3: connection_creation_rate cannot be",
        "e.yaml:2: the line is indented with a tab",
        "f.yaml:1: the file is empty",
    ];
    let user = User::at(&dead);
    user.run(&line).has(1, &problems);
    user.feed("apply", "- ".repeat(100_000)).has(1, &["stdin:1: "]);
}

#[test]
fn cluster_refuses_what_it_could_not_compare_or_enforce() {
    let (server, _data) = fresh();
    let file = "configs:\n  log.retention.mss: 1\n  ssl.key.password: x\n\
                acls:\n  - {allow: 'User:a', operations: read, resource: cluster}\n";
    let problems = [
        "stdin:2: unknown config log.retention.mss: did you mean log.retention.ms?",
        "stdin:3: ssl.key.password is a secret",
        "stdin:5: the cluster checks no ACLs",
    ];
    User::at(&server.address).feed("apply --yes", file).has(1, &problems);
}

#[test]
fn files_from_windows_and_web_pages_read_like_clean_ones() {
    let (server, _data) = fresh();
    let user = User::at(&server.address);
    let plan = |bytes: &[u8]| user.feed("apply --dry-run --format json", bytes).json();
    let clean = plan(FILE.as_bytes());
    assert_eq!(clean.len(), 2);
    let windows = format!("\u{feff}{}", FILE.replace('\n', "\r\n"));
    let utf16 = Vec::from_iter(windows.encode_utf16().flat_map(u16::to_le_bytes));
    assert_eq!(plan(&utf16), clean);
    for variant in [
        windows,
        FILE.replace('"', "'"),
        FILE.replace(" \"", " “").replace('"', "”"),
        FILE.replace(' ', "\u{a0}"),
        FILE.replace('\n', " \t\n\n"),
        FILE.replace("quotas:", "---\nquotas:"),
        FILE.replace("partitions: 2", "<<: &usual {partitions: 2}"),
    ] {
        assert_eq!(plan(variant.as_bytes()), clean, "{variant}");
    }
}

#[test]
fn prune_keeps_what_the_files_do_not_cover() {
    let (server, _data) = fresh();
    let user = User::at(&server.address);
    user.feed("apply --yes", FILE).ok();
    user.run("topics create other").ok();
    let part = user.run("export --topics ord.*").ok();
    user.run("topics create orders-old").ok();
    let plan = user.feed("apply --prune --dry-run --format plain", &part).stdout;
    assert_eq!(plan, "delete\ttopic\torders-old\t-\t-\t-\tdeletes all its records\n");
    user.feed("apply --prune", "configs: {}").has(0, &["nothing to change"]);
    user.feed("apply --prune", &part).has(2, &["--yes confirms"]);
}

#[test]
fn question_on_a_terminal_names_the_loss_of_records() {
    let ((server, data), mut terminal) = (fresh(), Terminal::open());
    server.output_of(["topics", "create", "t"]);
    let file = data.path().join("wanted.yaml");
    std::fs::write(&file, "topics: {t: {configs: {retention.ms: 1h}}}").expect("it is written");
    let child = terminal.spawn(server.process(["apply", file.to_str().expect("UTF-8")]));
    let asked = terminal.read_until("[y/N] ");
    assert!(asked.contains("apply 1 change, of which 1 can delete records?"), "{asked}");
    terminal.type_text("y\n");
    assert!(terminal.read_to_end(child).contains("1 change applied"));
}

#[test]
fn scope_keeps_the_acls_and_configs_of_other_topics() {
    let authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let settings = [("authorizer.class.name", authorizer), ("super.users", "User:ANONYMOUS")];
    let broker = Broker::klog(None, &settings);
    let user = User::at(broker.address());
    user.run("topics create orders orders-eu pay").ok();
    let [narrow, open] =
        ["orders(-eu)?", "orders.*"].map(|it| user.run(&format!("export --topics {it}")).ok());
    for resource in ["topic:orders*", "topic:pay", "topic:*", "group:orders"] {
        user.run(&format!("acls create --deny User:x --do read --on {resource}")).ok();
    }
    user.feed("apply --prune --dry-run", narrow).has(0, &["nothing to change"]);
    user.feed("apply --prune --dry-run", open).has(1, &["topic:orders*", "by 1 change"]);
    for scope in ["only_topics: orders", "except_topics: pay"] {
        let file = format!("{scope}\ntopics:\n  pay: {{configs: {{retention.ms: 1}}}}\n");
        user.feed("apply --yes", file).has(1, &["stdin:3", "leaves it out", "nothing was changed"]);
    }
}

#[test]
fn shorter_retention_needs_consent_in_other_commands_too() {
    let (server, _data) = fresh();
    server.output_of(["topics", "create", "t"]);
    for line in ["topics alter t -c retention.ms=1h", "cluster configs -c log.retention.ms=1h"] {
        let mut terminal = Terminal::open();
        let child = terminal.spawn(server.process(line.split(' ')));
        assert!(terminal.read_until("[y/N] ").contains(" records"));
        terminal.type_text("y\n");
        assert!(terminal.read_to_end(child).contains("retention.ms=3600000"));
    }
}
