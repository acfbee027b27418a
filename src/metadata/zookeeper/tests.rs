use super::*;
use klog_auth::{Operation, PatternType, Permission, ResourceType};
use klog_image::records::cluster::ConfigRecord;
use klog_image::records::security::{
    AccessControlEntryRecord, ClientQuotaRecord, UserScramCredentialRecord,
};
use klog_image::records::topics::{PartitionRecord, TopicRecord};
use klog_image::{Image, MetadataRecord as Record};

const ID: &str = "AAAAAAAAAAAAAAAAAAAACQ";

/// The znodes of a small cluster, as Kafka 3.9 writes them.
const CLUSTER: &[(&str, &str)] = &[
    ("/cluster/id", r#"{"version":"1","id":"Y0OoFy3aQxi6Hf6nMZZrMA"}"#),
    ("/brokers/ids", "null"),
    ("/brokers/topics", "null"),
    (
        "/brokers/topics/t",
        r#"{"partitions":{"1":[2,1],"0":[1,2]},"topic_id":"AAAAAAAAAAAAAAAAAAAACQ","adding_replicas":{},"removing_replicas":{"1":[2]},"version":3}"#,
    ),
    ("/brokers/topics/t/partitions", ""),
    ("/brokers/topics/t/partitions/0", ""),
    (
        "/brokers/topics/t/partitions/0/state",
        r#"{"controller_epoch":1,"leader":2,"version":1,"leader_epoch":7,"isr":[2]}"#,
    ),
    // Before Kafka 2.8, without a state: the controller was stopped too early.
    ("/brokers/topics/old", r#"{"version":1,"partitions":{"0":[1]}}"#),
    ("/brokers/topics/gone", r#"{"version":1,"partitions":{"0":[1]}}"#),
    ("/admin/delete_topics/gone", ""),
    ("/config/topics/t", r#"{"version":1,"config":{"retention.ms":"-1"}}"#),
    ("/config/topics/gone", r#"{"version":1,"config":{"retention.ms":"-1"}}"#),
    ("/config/brokers/<default>", r#"{"version":1,"config":{"log.cleaner.threads":"2"}}"#),
    ("/config/brokers/1", r#"{"version":1,"config":{"ssl.keystore.password":"encrypted"}}"#),
    (
        "/config/users/CN%3Dann",
        r#"{"version":1,"config":{"SCRAM-SHA-256":"salt=YQ==,stored_key=Yg==,server_key=Yw==,iterations=4096","producer_byte_rate":"1024"}}"#,
    ),
    (
        "/config/users/CN%3Dann/clients/<default>",
        r#"{"version":1,"config":{"request_percentage":"50.5"}}"#,
    ),
    (
        "/latest_producer_id_block",
        r#"{"version":1,"broker":1,"block_start":"2000","block_end":"2999"}"#,
    ),
    ("/kafka-acl-extended/prefixed/Topic", ""),
    (
        "/kafka-acl-extended/prefixed/Topic/pay",
        r#"{"version":1,"acls":[{"principal":"User:ann","permissionType":"Allow","operation":"IdempotentWrite","host":"*"}]}"#,
    ),
];

fn znodes(more: &[(&str, &str)]) -> Znodes {
    let mut znodes = Znodes::default();
    for (path, text) in CLUSTER.iter().chain(more) {
        znodes.insert(path, Znode { data: text.as_bytes().to_vec(), version: 3 });
    }
    znodes
}

fn old(more: &[(&str, &str)]) -> Result<OldCluster, InvalidZnode> {
    let mut last = 0;
    OldCluster::new(&znodes(more), || {
        last += 1;
        TopicId([last; 16])
    })
}

#[test]
fn znodes_become_records() {
    let old = old(&[]).unwrap();
    let id = TopicId::parse(ID).unwrap();
    let topic = |name: &str, topic_id: TopicId| {
        Record::from(TopicRecord { name: name.into(), topic_id, ..Default::default() })
    };
    let partition = |topic_id: TopicId, partition_id, replicas: &[i32]| PartitionRecord {
        partition_id,
        topic_id,
        replicas: replicas.to_vec(),
        isr: replicas.to_vec(),
        leader: -1,
        leader_epoch: 0,
        partition_epoch: 0,
        directories: vec![TopicId::ZERO; replicas.len()],
        ..Default::default()
    };
    let config = |resource_type, resource: &str, name: &str, value: &str| {
        let (resource_name, name, value) = (resource.into(), name.into(), Some(value.into()));
        let record =
            ConfigRecord { resource_type, resource_name, name, value, ..Default::default() };
        Record::from(record)
    };
    let quota = |client: Option<Option<&str>>, key: &str, value| {
        let part = |entity_type: &'static str, name: Option<&str>| {
            klog_image::records::security::EntityData {
                entity_type: entity_type.into(),
                entity_name: name.map(Into::into),
                ..Default::default()
            }
        };
        let mut entity = vec![part("user", Some("CN=ann"))];
        entity.extend(client.map(|client| part("client-id", client)));
        Record::from(ClientQuotaRecord { entity, key: key.into(), value, ..Default::default() })
    };
    let expected = [
        topic("old", TopicId([1; 16])),
        partition(TopicId([1; 16]), 0, &[1]).into(),
        topic("t", id),
        PartitionRecord {
            isr: vec![2],
            leader_epoch: 7,
            partition_epoch: 3,
            ..partition(id, 0, &[1, 2])
        }
        .into(),
        PartitionRecord { removing_replicas: vec![2], ..partition(id, 1, &[2, 1]) }.into(),
        config(2, "t", "retention.ms", "-1"),
        config(4, "", "log.cleaner.threads", "2"),
        UserScramCredentialRecord {
            name: "CN=ann".into(),
            mechanism: 1,
            salt: "a".into(),
            stored_key: klog_wire::SecretBytes("b".into()),
            server_key: klog_wire::SecretBytes("c".into()),
            iterations: 4096,
            ..Default::default()
        }
        .into(),
        quota(None, "producer_byte_rate", 1024.0),
        quota(Some(None), "request_percentage", 50.5),
        AccessControlEntryRecord {
            id: TopicId([2; 16]),
            resource_type: ResourceType::Topic.to_wire(),
            resource_name: "pay".into(),
            pattern_type: PatternType::Prefixed.to_wire(),
            principal: "User:ann".into(),
            host: "*".into(),
            operation: Operation::IdempotentWrite.to_wire(),
            permission_type: Permission::Allow.to_wire(),
            ..Default::default()
        }
        .into(),
        ProducerIdsRecord { next_producer_id: 3000, ..Default::default() }.into(),
    ];
    assert_eq!(old.records, expected);
    assert_eq!(old.deleted_topics, ["gone".to_owned()].into());
    assert!(old.running.is_empty());
    assert_eq!(old.others(1), [2].into());
    assert!(old.left_out.iter().eq([
        "ssl.keystore.password of broker 1: Kafka encrypted it, so set it in the config file"
    ]));
    assert_eq!(old.to_string(), "2 topics, 3 partitions, 2 configs, 1 ACLs, 1 passwords, 2 quotas");
    let mut image = Image::default();
    old.records.iter().for_each(|record| image.replay(record).unwrap());
}

#[test]
fn damaged_znodes_are_named() {
    for (path, text, part) in [
        ("/cluster/id", "null", "it has no id"),
        ("/brokers/topics/t", "{", "EOF"),
        ("/brokers/topics/t", r#"{"partitions":{"1":[1]}}"#, "partition 0 has no replicas"),
        ("/brokers/topics/..", r#"{"partitions":{"0":[1]}}"#, "name"),
        ("/config/users/u", r#"{"config":{"SCRAM-SHA-256":"salt=YQ=="}}"#, "no salt or key"),
        ("/latest_producer_id_block", r#"{"block_end":"x"}"#, "invalid digit"),
    ] {
        let error = old(&[(path, text)]).unwrap_err();
        assert!(error.path == path && error.detail.contains(part), "{error}");
    }
}
