//! `klog mirror` with Apache Kafka on either side.

mod random;
mod side;

use std::fs;

use harness::broker::Broker;
use harness::mirror::{Cluster, Guarded, QUICK, assert_fails, klog, klog_in};
use harness::shared_kafka;
use harness::wait::until;

#[test]
fn records_and_groups_travel_to_and_from_apache_kafka() {
    let (kafka, broker) = (Cluster(shared_kafka::address().to_owned()), Broker::klog(None, &QUICK));
    let own = Cluster(broker.address().to_owned());
    let folder = tempfile::tempdir().expect("a folder");
    for (topic, source, target) in [("mirror-in", &own, &kafka), ("mirror-out", &kafka, &own)] {
        let mirror = |from: &str, to: &str, more: &str| {
            klog(&format!("mirror --from {from} --to {to} {topic} --groups {more}"))
        };
        source.run(&format!("topics create {topic} -p 2 -c retention.ms=-1"), "");
        source.write(topic, 2, 0, 30);
        source.commit(topic, topic, &[30, 107]);
        // A copy that began from a backup continues from the cluster.
        let backup = folder.path().join(topic).display().to_string();
        mirror(&source.0, &backup, "").output();
        mirror(&backup, &target.0, "").output();
        source.assert_copied_to(target, topic, &[topic]);
        source.write(topic, 2, 1, 3);
        source.commit(topic, topic, &[321, 350]);
        mirror(&source.0, &target.0, "").output();
        mirror(&source.0, &target.0, "--verify").output();
        source.assert_copied_to(target, topic, &[topic]);
        target.run(&format!("produce {topic}"), "foreign\n");
        assert_fails(mirror(&source.0, &target.0, ""), &["that this mirror did not write"]);
    }
}

/// Apache Kafka also shows that Java accepts the certificates of `klog init`.
#[test]
#[ignore = "campaign kafka"]
fn few_rights_suffice_on_a_secured_apache_kafka() {
    let home = tempfile::tempdir().expect("a folder");
    klog_in(home.path(), "init --peers 127.0.0.1 --to admin", "").output();
    let file = |name: &str| home.path().join(name).display().to_string();
    let profile = fs::read_to_string(file("klog/profiles/admin.properties")).expect("a profile");
    let jaas = profile.lines().find_map(|line| line.strip_prefix("sasl.jaas.config="));
    let jaas = jaas.expect("a login").trim_end_matches(';');
    let password = jaas.split("password=").nth(1).expect("a password");
    let jaas = format!("{jaas} user_admin={password} user_eve=\"eve\";");
    let (keystore, truststore) = (file("admin/node1/node.pem"), file("admin/ca.pem"));
    let secured = [
        ("listener.security.protocol.map", "PLAINTEXT:SASL_SSL,CONTROLLER:PLAINTEXT"),
        ("inter.broker.listener.name", "PLAINTEXT"),
        ("sasl.enabled.mechanisms", "PLAIN"),
        ("sasl.mechanism.inter.broker.protocol", "PLAIN"),
        ("listener.name.plaintext.plain.sasl.jaas.config", &jaas),
        ("ssl.keystore.type", "PEM"),
        ("ssl.keystore.location", &keystore),
        ("ssl.truststore.type", "PEM"),
        ("ssl.truststore.location", &truststore),
        ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
        ("super.users", "User:admin;User:ANONYMOUS"),
    ];
    let kafka = Broker::kafka_with(&[&secured[..], &QUICK].concat());
    let profile = profile.replace("127.0.0.1:9092", kafka.address());
    fs::write(file("klog/profiles/admin.properties"), profile).expect("room");
    until("Apache Kafka has started", || {
        klog_in(home.path(), "topics create probe --dry-run --profile admin", "").ok.then_some(())
    });
    Guarded::new(home.path(), "PLAIN").assert_mirror_needs_few_rights();
}
