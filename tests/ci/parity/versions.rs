//! Features of the newest request versions.

use klog::base::TopicId;
use klog::wire::api_versions::ApiVersionsRequest;
use klog::wire::find_coordinator::FindCoordinatorRequest;
use klog::wire::init_producer_id::InitProducerIdRequest;
use klog::wire::metadata::MetadataRequest;
use klog::wire::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};

use harness::broker::Broker;
use harness::raw::Raw;

const INVALID_REQUEST: i16 = 42;
const UNKNOWN_TOPIC_ID: i16 = 100;
const REBOOTSTRAP_REQUIRED: i16 = 129;

#[test]
fn client_of_another_cluster_must_bootstrap_again() {
    let broker = Broker::start();
    let mut raw = Raw::connect(broker.address());
    let told = raw.call(12, &MetadataRequest { topics: Some(Vec::new()), ..Default::default() });
    let (cluster, node) = (told.cluster_id.expect("a cluster id"), told.brokers[0].node_id);
    let mut ask = |cluster_id: Option<&str>, node_id| {
        let request = ApiVersionsRequest {
            client_software_name: "parity".into(),
            client_software_version: "1".into(),
            cluster_id: cluster_id.map(Into::into),
            node_id,
            ..Default::default()
        };
        raw.call(5, &request).error_code
    };
    assert_eq!(ask(None, -1), 0);
    assert_eq!(ask(Some(&cluster), node), 0);
    assert_eq!(ask(Some("another"), node), REBOOTSTRAP_REQUIRED);
    assert_eq!(ask(Some(&cluster), node + 1), REBOOTSTRAP_REQUIRED);
    assert_eq!(ask(Some(&cluster), -1), INVALID_REQUEST);
    assert_eq!(ask(None, node), INVALID_REQUEST);
}

#[test]
fn transactional_offsets_name_topics_by_id() {
    let broker = Broker::start();
    let mut raw = Raw::connect(broker.address());
    let topic_id = raw.make_topic("t");
    for (key_type, key) in [(0, "g"), (1, "id")] {
        let coordinator_keys = vec![key.into()];
        let find = FindCoordinatorRequest { key_type, coordinator_keys, ..Default::default() };
        while raw.call(5, &find).coordinators[0].error_code != 0 {}
    }
    let init = InitProducerIdRequest {
        transactional_id: Some("id".into()),
        transaction_timeout_ms: 60_000,
        producer_id: -1,
        producer_epoch: -1,
        ..Default::default()
    };
    let producer = loop {
        let told = raw.call(5, &init);
        if told.error_code == 0 {
            break told;
        }
    };
    let mut commit = |topic_id: TopicId| {
        let partition = TxnOffsetCommitRequestPartition {
            committed_offset: 7,
            committed_metadata: Some("".into()),
            ..Default::default()
        };
        let partitions = vec![partition];
        let request = TxnOffsetCommitRequest {
            transactional_id: "id".into(),
            group_id: "g".into(),
            producer_id: producer.producer_id,
            producer_epoch: producer.producer_epoch,
            topics: vec![TxnOffsetCommitRequestTopic {
                topic_id,
                partitions,
                ..Default::default()
            }],
            ..Default::default()
        };
        let told = raw.call(6, &request).topics.remove(0);
        assert_eq!(told.topic_id, topic_id);
        told.partitions[0].error_code
    };
    assert_eq!(commit(topic_id), 0);
    assert_eq!(commit(TopicId([7; 16])), UNKNOWN_TOPIC_ID);
}
