//! A node with TLS, logins and ACLs, and what the commands must do with it. `admin` is a super
//! user; `eve` only has the rights that a spec gives her.

use std::fs;
use std::time::{SystemTime, UNIX_EPOCH};

use klog::client::{ClientConfig, Role, parse_properties};
use klog::net::{ConnectionSettings, RequestConnection};
use klog::record::{BatchOptions, BatchProducer};
use klog::wire::produce::ProduceRequest;
use serde_json::json;
use tempfile::TempDir;

use super::{User, field};
use crate::broker::Broker;
use crate::certificates;
use crate::raw::{batch_at, produce_request};
use crate::wait::{PATIENCE, until};

const PASSWORD: &str = "store-password";

pub struct SecuredNode {
    broker: Broker,
    files: TempDir,
    admin: User,
}

impl SecuredNode {
    /// `start` launches klog or Kafka with settings.
    pub fn start(start: impl FnOnce(&[(&str, &str)]) -> Broker) -> SecuredNode {
        let files = TempDir::new().expect("a folder");
        certificates::make(files.path());
        let path = |name: &str| files.path().join(name).display().to_string();
        let jaas = format!(
            r#"org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="{PASSWORD}" user_admin="{PASSWORD}" user_eve="{PASSWORD}";"#
        );
        // The harness names the listener; the map gives it its protocol.
        let broker = start(&[
            ("listener.security.protocol.map", "PLAINTEXT:SASL_SSL,CONTROLLER:PLAINTEXT"),
            ("inter.broker.listener.name", "PLAINTEXT"),
            ("sasl.enabled.mechanisms", "PLAIN"),
            ("sasl.mechanism.inter.broker.protocol", "PLAIN"),
            ("listener.name.plaintext.plain.sasl.jaas.config", &jaas),
            ("ssl.keystore.location", &path("server.p12")),
            ("ssl.keystore.password", PASSWORD),
            ("ssl.truststore.location", &path("ca.pem")),
            ("ssl.truststore.type", "PEM"),
            ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
            ("super.users", "User:admin;User:ANONYMOUS"),
            ("offsets.topic.num.partitions", "1"),
            // These let a test plant a hanging transaction, and keep records that are too old.
            ("transaction.partition.verification.enable", "false"),
            ("log.retention.check.interval.ms", "3600000"),
        ]);
        for user in ["admin", "eve"] {
            let text = format!(
                "security.protocol=SASL_SSL\nssl.ca.location={}\nsasl.mechanism=PLAIN\n\
                 sasl.username={user}\nsasl.password={PASSWORD}\n",
                path("ca.pem")
            );
            fs::write(path(user), text).expect("it can be written");
        }
        let admin = User::at(broker.address()).with(&format!("--command-config {}", path("admin")));
        admin.run("cluster --wait 2m").ok();
        SecuredNode { broker, files, admin }
    }

    fn path(&self, name: &str) -> String {
        self.files.path().join(name).display().to_string()
    }

    /// Applies a file to the empty node, changes it, and empties the node again.
    pub fn apply_and_export_agree(&self) {
        let admin = &self.admin;
        let empty = admin.run("export").ok();
        admin.feed("apply --dry-run", FILE).has(1, &["+ topic orders: 3 partitions", "differs"]);
        assert_eq!(admin.run("export").ok(), empty);
        admin.feed("apply --yes", FILE).has(0, &["changes applied"]);
        admin.feed("apply --prune", FILE).has(0, &["nothing to change"]);
        let exported = admin.run("export").ok();
        assert_eq!(exported, EXPORTED);
        admin.feed("apply --prune", &exported).has(0, &["nothing to change"]);
        admin.feed("apply --prune", admin.run("export --format json").ok()).has(0, &["nothing"]);

        // The broker's refusal has a line too, and stops the valid changes beside it.
        let wrong = "topics:\n  new:\n  orders:\n    configs:\n      retention.mss: 1\n  \
                     \"007\":\n    configs:\n      segment.ms: soon\n";
        let lines =
            ["stdin:5: unknown config retention.mss: did you mean retention.ms?", "stdin:8:"];
        admin.feed("apply --yes", wrong).has(1, &lines);
        let fewer = "topics:\n  orders:\n    partitions: 2\n";
        admin.feed("apply --yes", fewer).has(1, &["stdin:3: topic orders has 3 partitions"]);
        assert_eq!(admin.run("export").ok(), exported);

        let changed = exported.replace("604800000", "1d").replace("partitions: 3", "partitions: 4");
        let plan = ["~ topic orders: partitions 3 -> 4", "! deletes records: the retention"];
        admin.feed("apply --yes", changed).has(0, &plan);
        admin.feed("apply", &empty).has(0, &["nothing to change", "--prune deletes them"]);
        admin.feed("apply --prune --yes", &empty).has(0, &["- topic orders", "- ACL allow"]);
        assert_eq!(admin.run("export").ok(), empty);
        admin.feed("apply --yes", &exported).ok();
        assert_eq!(admin.run("export").ok(), exported);
        admin.feed("apply --prune --yes", &empty).ok();
    }

    pub fn doctor_explains_failed_connections(&self) {
        let (bare, admin) = (User::at(self.broker.address()), &self.admin);
        let tls = format!("-X security.protocol=SSL -X ssl.ca.location={}", self.path("ca.pem"));
        for (user, protocol) in [(bare.clone(), "=SSL"), (bare.with(&tls), "=SASL_SSL")] {
            let findings = user.until_found(&["wrong-protocol"]);
            assert!(field(&findings, "wrong-protocol", "command").ends_with(protocol));
        }
        let findings = admin.with(&format!("-X ssl.ca.location={}", self.path("client.pem")));
        let findings = findings.until_found(&["certificate"]);
        assert!(field(&findings, "certificate", "cause").contains("CN=Test CA"));
        admin.with("-X sasl.password=wrong").until_found(&["login"]);
    }

    pub fn doctor_finds_planted_faults(&self) {
        let admin = &self.admin;
        let topics =
            "topics:\n  fine:\n  trimmed:\n  hangs:\n  old: {configs: {retention.ms: 65m}}";
        admin.feed("apply --yes", topics).ok();
        for topic in ["fine", "trimmed"] {
            admin.feed(&format!("produce {topic}"), "a\nb\nc\n").ok();
            admin.run(&format!("groups reset reads-{topic} --topic {topic} --to 1")).ok();
        }
        admin.run("acls create --allow User:eve --do read --on topic:fine").ok();
        admin.until_found(&[]);

        admin.run("topics trim trimmed --before latest --yes").ok();
        admin.run("topics alter fine -c min.insync.replicas=2").ok();
        admin.run("acls create --allow user:eve --do read --on topic:fine").ok();
        self.write_an_hour_ago("old", BatchOptions::default());
        admin.run("groups reset late --topic old --to 0").ok();
        let producer = BatchProducer { id: 4007, epoch: 0, base_sequence: 0 };
        self.write_an_hour_ago(
            "hangs",
            BatchOptions { transactional: true, producer, ..BatchOptions::default() },
        );
        let planted = [
            ("records-lost", "group reads-trimmed has lost 2 records of trimmed"),
            ("records-expiring", "group late is about to lose 1 record of old"),
            ("min-insync-replicas", "topic fine has 1 replica and min.insync.replicas=2"),
            ("hanging-transaction", "a transaction of producer 4007 hangs in hangs[0]"),
            ("unmatched-acl", "allow user:eve to read topic:fine"),
        ];
        let findings = admin.until_found(&planted.map(|(check, _)| check));
        for (check, problem) in planted {
            assert!(field(&findings, check, "problem").contains(problem), "{findings:?}");
        }
        User::paste(&findings);
        admin.until_found(&planted.map(|(check, _)| check));

        admin
            .run(&format!("doctor --timeout 60s --bundle {}", self.path("bundle")))
            .has(1, &["found 1 error"]);
        let bundle = fs::read_to_string(self.path("bundle")).expect("it is saved");
        assert!(bundle.contains("reads-trimmed") && bundle.contains("ssl.keystore.password"));
        assert!(!bundle.contains(PASSWORD));
    }

    /// After [`Self::doctor_finds_planted_faults`], eve may read the topic `fine`.
    pub fn missing_rights_are_notes(&self) {
        let eve =
            User::at(self.broker.address()).with(&format!("--command-config {}", self.path("eve")));
        let findings = eve.until_found(&["not-checked"]);
        assert!(
            findings.iter().all(|it| it["cause"].to_string().contains("lacks the permission")),
            "{findings:?}"
        );
        User::paste(&findings);

        eve.run("topics describe fine").has(0, &["fine", "cannot show sizes"]);
        eve.run("cluster")
            .has(1, &["online", "cannot show the controllers", "cannot check topics"]);
        eve.run("groups list").has(0, &["no groups that this user may describe"]);
        let exported = eve.run("export");
        exported.has(1, &["left out the ACLs", "left out the quotas", "configs: unmanaged"]);
        eve.feed("apply --prune", &exported.stdout).has(0, &["nothing to change"]);
        // Her partial file deletes nothing that she could not see.
        self.admin.feed("apply --prune", &exported.stdout).has(0, &["nothing to change"]);
        let more = "topics:\n  hers:\nacls: []\n";
        eve.feed("apply --yes", more).has(1, &["skipped the ACLs", "create topic hers"]);

        let topics = eve.run("top --once --timeout 60s --interval 100ms --format json");
        topics.has(0, &["need the permission describe on cluster"]);
        let last = topics.json()[0]["last_timestamp"].as_i64().expect("the topic has records");
        let wanted = json!({
            "topic": "fine", "partitions": 1, "records_per_second": 0, "bytes_per_second": null,
            "size_bytes": null, "under_replicated": 0, "offline": 0,
            "last_timestamp": last, "groups": [],
        });
        assert_eq!(topics.json(), [wanted]);
        let groups =
            self.admin.run("top groups --timeout 60s --interval 100ms --format json").json();
        let group = groups.iter().find(|it| it["group"] == "reads-fine").expect("it is listed");
        assert_eq!(group["lag"], 2);
    }

    fn write_an_hour_ago(&self, topic: &str, options: BatchOptions) {
        let text = fs::read_to_string(self.path("admin")).expect("it is written");
        let properties = parse_properties(&text).expect("they are valid");
        let config =
            ClientConfig::from_properties(Role::Admin, &properties).expect("they are valid");
        let settings = ConnectionSettings { security: config.security, ..Default::default() };
        let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("it is later").as_millis();
        let transactional_id = options.transactional.then(|| "unknown".into());
        let batch = batch_at(now as i64 - 3_600_000, &[b"old"], options);
        let request = ProduceRequest { transactional_id, ..produce_request(topic, 1, &batch) };
        let runtime = klog::client::runtime().expect("a runtime");
        until("the broker accepts the record", || {
            let response = runtime.block_on(async {
                let connection = RequestConnection::open(self.broker.address(), &settings).await;
                // From version 12 on, brokers add the partition to the transaction themselves.
                connection.expect("it answers").call_at(&request, 11, PATIENCE).await
            });
            (response.ok()?.responses[0].partition_responses[0].error_code == 0).then_some(())
        });
    }
}

/// With values that brokers spell differently, and names that YAML would read as something else.
const FILE: &str = r#"
configs:
  log.cleaner.threads: 2
topics:
  orders:
    partitions: 3
    configs:
      retention.ms: 7d
      segment.bytes: 64MiB
  007:
    configs:
      cleanup.policy: [compact, delete]
      min.cleanable.dirty.ratio: 0.25
      preallocate: false
acls:
  - allow: User:CN=alice,O=Example Ltd
    operations: [write, read]
    resource: topic:ord*
  - {deny: "User:*", operations: all, resource: "group:\e[2J*", pattern: literal, host: 10.0.0.7}
quotas:
  - user: alice
    client_id: <default>
    producer_byte_rate: 1MiB
    request_percentage: 12.5
  - ip: 10.0.0.7
    connection_creation_rate: 10
"#;

const EXPORTED: &str = r#"configs:
  log.cleaner.threads: 2
  min.insync.replicas: 1
topics:
  "007":
    partitions: 1
    replication_factor: 1
    configs:
      cleanup.policy: compact,delete
      min.cleanable.dirty.ratio: 0.25
      preallocate: false
  orders:
    partitions: 3
    replication_factor: 1
    configs:
      retention.ms: 604800000
      segment.bytes: 67108864
acls:
  - deny: User:*
    operations: [all]
    resource: "group:\u001b[2J*"
    pattern: literal
    host: "10.0.0.7"
  - allow: "User:CN=alice,O=Example Ltd"
    operations: [read, write]
    resource: topic:ord*
quotas:
  - user: alice
    client_id: "<default>"
    producer_byte_rate: 1048576
    request_percentage: 12.5
  - ip: "10.0.0.7"
    connection_creation_rate: 10
"#;
