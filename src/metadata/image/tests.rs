use super::features::update_features;
use super::records::nodes::RegisterBrokerRecord;
use super::records::topics::PartitionChangeRecord;
use super::registrations::{self, BrokerChange, take_leadership};
use super::*;
use klog_base::{ErrorCode, TopicId};

const NO_TRASH: TrashTime = TrashTime { now: klog_base::Millis(0), ms: 0 };

fn id(byte: u8) -> TopicId {
    TopicId([byte; 16])
}

fn image() -> Image {
    let mut image = Image::default();
    let features = BROKER_FEATURES.map(Into::into).into();
    let broker =
        RegisterBrokerRecord { broker_id: 1, fenced: false, features, ..Default::default() };
    apply(&mut image, &[broker.into()]);
    image
}

fn dirs() -> Vec<DirLoad> {
    vec![DirLoad { id: id(9), is_full: false, is_cordoned: false, partitions: 0 }]
}

/// The records of a command with one topic.
fn decide_one(image: &Image, command: &Command) -> Result<Vec<MetadataRecord>, Refused> {
    let (answer, records) = command.decide(image)?;
    answer.topics().remove(0).map(|_| records)
}

fn create_topic(
    image: &Image,
    topic: &NewTopic,
    id: TopicId,
) -> Result<Vec<MetadataRecord>, Refused> {
    let topics = vec![(topic.clone(), id)];
    decide_one(image, &Command::CreateTopics { topics, dirs: dirs() })
}

fn delete_topic(image: &Image, id: TopicId) -> Result<Vec<MetadataRecord>, Refused> {
    decide_one(image, &Command::DeleteTopics { ids: vec![id], trash: NO_TRASH })
}

fn create_partitions(
    image: &Image,
    name: &str,
    count: i32,
) -> Result<Vec<MetadataRecord>, Refused> {
    let topics = vec![MorePartitions { topic: name.into(), count, assignments: None }];
    decide_one(image, &Command::CreatePartitions { topics, dirs: dirs() })
}

fn allocate_producer_ids(image: &Image, broker_epoch: i64) -> (i64, Vec<MetadataRecord>) {
    let command = Command::AllocateProducerIds { broker_id: 1, broker_epoch, count: 1000 };
    let (answer, records) = command.decide(image).unwrap();
    (answer.producer_ids().start, records)
}

/// Encodes, decodes and applies records.
fn apply(image: &mut Image, records: &[MetadataRecord]) {
    for record in records {
        let read = MetadataRecord::decode(record.encode().unwrap()).unwrap();
        assert_eq!(&read, record);
        image.replay(&read).unwrap();
    }
}

fn topic(name: &str, partitions: i32) -> NewTopic {
    NewTopic { name: name.into(), partitions, replication_factor: 1, ..NewTopic::default() }
}

#[test]
fn new_topic_has_its_partitions_on_the_only_broker() {
    let mut image = image();
    let records = create_topic(&image, &topic("events", 3), id(1)).unwrap();
    apply(&mut image, &records);
    let topic = image.topic_by_id(id(1)).unwrap();
    assert_eq!(topic.name.as_str(), "events");
    assert_eq!(topic.partitions.len(), 3);
    assert!(
        topic
            .partitions
            .iter()
            .all(|partition| partition.leader == 1 && partition.directories == [id(9)])
    );
}

#[test]
fn invalid_topics_are_refused_with_kafkas_error_codes() {
    let mut image = image();
    let records = create_topic(&image, &topic("a.b", 1), id(1)).unwrap();
    apply(&mut image, &records);
    let code = |topic: NewTopic| create_topic(&image, &topic, id(2)).unwrap_err().code;
    assert_eq!(code(topic("a.b", 1)), ErrorCode::TopicAlreadyExists);
    assert_eq!(code(topic("a_b", 1)), ErrorCode::InvalidTopicException);
    for name in ["", ".", "..", "../x", "a\0b", &"x".repeat(250)] {
        assert_eq!(code(topic(name, 1)), ErrorCode::InvalidTopicException, "{name:?}");
    }
    for partitions in [0, -1] {
        assert_eq!(code(topic("c", partitions)), ErrorCode::InvalidPartitions);
    }
    assert_eq!(code(topic("c", i32::MAX)), ErrorCode::PolicyViolation);
    assert_eq!(
        code(NewTopic { replication_factor: 2, ..topic("c", 1) }),
        ErrorCode::InvalidReplicationFactor
    );
    for assignments in
        [vec![(1, vec![1])], vec![(0, vec![1, 1])], vec![(0, vec![7])], vec![(0, vec![])]]
    {
        assert_eq!(
            code(NewTopic { assignments, ..topic("c", 1) }),
            ErrorCode::InvalidReplicaAssignment
        );
    }
}

#[test]
fn deleted_topic_loses_its_configs() {
    let mut image = image();
    let topic = NewTopic { configs: vec![("retention.ms".into(), "5".into())], ..topic("t", 1) };
    let records = create_topic(&image, &topic, id(1)).unwrap();
    apply(&mut image, &records);
    assert!(image.configs(&ConfigResource::topic("t")).is_some());
    let records = delete_topic(&image, id(1)).unwrap();
    apply(&mut image, &records);
    assert_eq!(image.configs(&ConfigResource::topic("t")), None);
    assert_eq!(delete_topic(&image, id(1)).unwrap_err().code, ErrorCode::UnknownTopicId);
}

#[test]
fn partition_count_only_grows() {
    let mut image = image();
    let records = create_topic(&image, &topic("t", 2), id(1)).unwrap();
    apply(&mut image, &records);
    let code = |count| create_partitions(&image, "t", count).unwrap_err().code;
    assert_eq!(code(2), ErrorCode::InvalidPartitions);
    assert_eq!(code(1), ErrorCode::InvalidPartitions);
    let records = create_partitions(&image, "t", 5).unwrap();
    apply(&mut image, &records);
    assert_eq!(image.topic("t").unwrap().partitions.len(), 5);
}

#[test]
fn producer_id_blocks_do_not_overlap() {
    let mut image = image();
    let mut firsts = Vec::new();
    for _ in 0..3 {
        let (first, records) = allocate_producer_ids(&image, 0);
        apply(&mut image, &records);
        firsts.push(first);
    }
    assert_eq!(firsts, [0, 1000, 2000]);
}

#[test]
fn aborted_metadata_transaction_changes_nothing() {
    let mut image = image();
    let before = image.clone();
    let mut records = vec![MetadataRecord::BeginTransaction(Default::default())];
    records.extend(create_topic(&image, &topic("t", 1), id(1)).unwrap());
    apply(&mut image, &records);
    assert!(image.topic("t").is_none());
    apply(&mut image, &[MetadataRecord::AbortTransaction(Default::default())]);
    assert_eq!(image, before);
    apply(&mut image, &records);
    apply(&mut image, &[MetadataRecord::EndTransaction(Default::default())]);
    assert!(image.topic("t").is_some());
}

#[test]
fn image_is_restored_from_its_own_records() {
    let mut image = image();
    let topic = NewTopic { configs: vec![("retention.ms".into(), "5".into())], ..topic("t", 4) };
    let mut records = create_topic(&image, &topic, id(1)).unwrap();
    records.extend(allocate_producer_ids(&image, 3).1);
    let raise = FeatureChange {
        name: METADATA_VERSION_FEATURE.into(),
        level: METADATA_VERSION,
        may_downgrade: false,
    };
    records.extend(update_features(&image, &[raise], 1).unwrap());
    records.push(MetadataRecord::ClientQuota(Default::default()));
    apply(&mut image, &records);
    let mut again = Image::default();
    apply(&mut again, &image.to_records());
    assert_eq!(again, image);
}

#[test]
fn unknown_metadata_version_is_refused() {
    let record = records::cluster::FeatureLevelRecord {
        name: METADATA_VERSION_FEATURE.into(),
        feature_level: METADATA_VERSION + 1,
        ..Default::default()
    };
    let error = Image::default().replay(&record.into()).unwrap_err();
    assert!(matches!(error, ReplayError::MetadataVersion(_)));
}

#[test]
fn feature_downgrade_needs_permission_and_loses_no_record() {
    let mut image = image();
    let to = |level: i16, may_downgrade: bool| {
        [FeatureChange { name: METADATA_VERSION_FEATURE.into(), level, may_downgrade }]
    };
    let level = |image: &Image| image.features()[METADATA_VERSION_FEATURE];
    let first = update_features(&image, &to(29, false), 1).unwrap();
    apply(&mut image, &first);
    assert!(update_features(&image, &to(25, false), 1).is_err(), "the downgrade was not allowed");
    assert!(update_features(&image, &to(22, true), 1).is_err(), "level 23 introduced new records");
    let down = update_features(&image, &to(25, true), 1).unwrap();
    apply(&mut image, &down);
    assert_eq!(level(&image), 25);
    let up = update_features(&image, &to(METADATA_VERSION, false), 1).unwrap();
    apply(&mut image, &up);
    assert_eq!(level(&image), METADATA_VERSION);
    assert!(update_features(&image, &to(METADATA_VERSION, false), 1).unwrap().is_empty());
    assert!(update_features(&image, &to(METADATA_VERSION + 1, false), 1).is_err());
}

#[test]
fn consumer_group_feature_can_be_disabled() {
    let mut image = image();
    let to = |level: i16, may_downgrade: bool| {
        [FeatureChange { name: GROUP_VERSION_FEATURE.into(), level, may_downgrade }]
    };
    let on = update_features(&image, &to(GROUP_VERSION, false), 1).unwrap();
    apply(&mut image, &on);
    assert_eq!(image.features().get(GROUP_VERSION_FEATURE), Some(&GROUP_VERSION));
    assert!(update_features(&image, &to(GROUP_VERSION + 1, false), 1).is_err());
    assert!(update_features(&image, &to(0, false), 1).is_err(), "the downgrade was not allowed");
    let off = update_features(&image, &to(0, true), 1).unwrap();
    apply(&mut image, &off);
    assert_eq!(image.features().get(GROUP_VERSION_FEATURE), None);
}

#[test]
fn partition_without_a_leader_gets_one_in_the_next_epoch() {
    let mut image = image();
    let records = create_topic(&image, &topic("events", 2), id(1)).unwrap();
    apply(&mut image, &records);
    assert_eq!(take_leadership(&image, 1), [], "the broker leads them already");
    let left = PartitionChangeRecord {
        partition_id: 1,
        topic_id: id(1),
        leader: -1,
        isr: Some(Vec::new()),
        eligible_leader_replicas: Some(vec![1]),
        ..Default::default()
    };
    apply(&mut image, &[left.into()]);
    let partition = |image: &Image| image.topic_by_id(id(1)).unwrap().partitions[1].clone();
    assert_eq!(partition(&image).eligible_leader_replicas, Some(vec![1]));
    let elected = take_leadership(&image, 1);
    assert_eq!(elected.len(), 1);
    apply(&mut image, &elected);
    let led = partition(&image);
    assert_eq!((led.leader, led.leader_epoch, led.isr), (1, 2, vec![1]));
    assert_eq!(led.eligible_leader_replicas, None);
    assert_eq!(take_leadership(&image, 2), [], "broker 2 has no replica");
}

#[test]
fn stopped_broker_is_fenced_once() {
    let mut image = image();
    let own = (1, image.broker(1).unwrap().broker_epoch);
    let stop =
        |image: &Image| registrations::change(image, own, &BrokerChange::StopAsLast).unwrap();
    let records = stop(&image);
    apply(&mut image, &records);
    let broker = image.brokers().next().unwrap();
    assert!(broker.fenced && broker.in_controlled_shutdown);
    assert_eq!(stop(&image), []);
}

/// The CPU time in µs to create topics one by one, each next to a published image.
fn cost_of_topics(image: &mut Image, names: std::ops::Range<u32>) -> u128 {
    let cpu = || {
        let now = rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
        now.tv_sec as u128 * 1_000_000 + now.tv_nsec as u128 / 1000
    };
    let begun = cpu();
    for at in names {
        let mut id = [1; 16];
        id[..4].copy_from_slice(&at.to_le_bytes());
        let configs = vec![("retention.ms".into(), "5".into())];
        let topic = NewTopic { configs, ..topic(&format!("t.{at}"), 1) };
        let published = image.clone();
        let records = create_topic(image, &topic, TopicId(id)).unwrap();
        records.iter().for_each(|record| image.replay(record).unwrap());
        assert_eq!(image.topic_changes(&published).changed.len(), 1);
    }
    cpu() - begun
}

#[test]
fn topic_creation_costs_the_same_with_many_topics() {
    let mut image = image();
    let few = cost_of_topics(&mut image, 0..200);
    cost_of_topics(&mut image, 200..6000);
    let many = cost_of_topics(&mut image, 6000..6200);
    // With 30 times as many topics, a copy of the maps per topic would show as a factor of 10 or
    // more.
    assert!(many < 5 * few, "{few} \u{b5}s for the first 200 topics, {many} \u{b5}s for 200 more");
}

#[test]
fn each_topic_of_a_request_is_created_or_refused_alone() {
    let mut image = image();
    let topics = [("a.b", 1), ("a_b", 2), ("c", 3), ("c", 4), ("d", 5)];
    let topics = topics.map(|(name, byte)| (topic(name, 1), id(byte)));
    let command = Command::CreateTopics { topics: topics.into(), dirs: dirs() };
    let (answer, records) = command.decide(&image).unwrap();
    let outcomes = answer.topics();
    let codes = outcomes.iter().map(|it| it.as_ref().err().map(|refused| refused.code));
    let codes: Vec<Option<ErrorCode>> = codes.collect();
    let (collides, exists) = (ErrorCode::InvalidTopicException, ErrorCode::TopicAlreadyExists);
    assert_eq!(codes, [None, Some(collides), None, Some(exists), None]);
    apply(&mut image, &records);
    assert_eq!(image.topics().len(), 3);
    let command = Command::DeleteTopics { ids: vec![id(1), id(4), id(5)], trash: NO_TRASH };
    let (answer, records) = command.decide(&image).unwrap();
    assert_eq!(answer.topics().iter().map(Result::is_ok).collect::<Vec<_>>(), [true, false, true]);
    apply(&mut image, &records);
    assert_eq!(image.topics().len(), 1);
}

#[test]
fn record_for_an_older_version_has_no_newer_fields() {
    let broker = RegisterBrokerRecord {
        broker_id: 1,
        log_dirs: vec![id(3)],
        cordoned_log_dirs: Some(vec![id(3)]),
        ..Default::default()
    };
    let mut image = image();
    let partition = create_topic(&image, &topic("t", 1), id(1)).unwrap().remove(1);
    let change = PartitionChangeRecord {
        directories: Some(vec![id(9)]),
        eligible_leader_replicas: Some(vec![1]),
        ..Default::default()
    };
    // The third byte is the record's version, after one byte each for frame version and type.
    let versions = |level: i16| {
        [broker.clone().into(), partition.clone(), change.clone().into()].map(|mut record| {
            remove_newer_fields(&mut record, level);
            record.encode_at(level).unwrap()[2]
        })
    };
    let expected =
        [(7, [1, 0, 0]), (8, [2, 0, 0]), (17, [3, 1, 1]), (23, [3, 2, 2]), (33, [4, 2, 2])];
    for (level, expected) in expected {
        assert_eq!(versions(level), expected, "metadata.version {level}");
    }
    assert!(partition.encode_at(7).is_err(), "version 0 has no directories");
    image.replay(&broker.into()).unwrap();
}

#[test]
fn unregistered_controller_is_removed() {
    use super::records::nodes::{RegisterControllerRecord, UnregisterControllerRecord};
    let mut image = image();
    let before = image.clone();
    let known = |controller_id| RegisterControllerRecord { controller_id, ..Default::default() };
    apply(&mut image, &[known(1).into()]);
    let one = image.clone();
    apply(&mut image, &[known(2).into()]);
    let gone = |controller_id| UnregisterControllerRecord { controller_id, ..Default::default() };
    apply(&mut image, &[gone(2).into()]);
    assert_eq!(image, one);
    apply(&mut image, &[gone(1).into()]);
    assert_eq!(image, before);
}

#[test]
fn feature_rises_only_to_what_all_nodes_support() {
    use klog_wire::controller_registration::{ControllerRegistrationRequest, Feature};
    let mut image = image();
    let name = METADATA_VERSION_FEATURE;
    let to = |level| [FeatureChange { name: name.into(), level, may_downgrade: true }];
    let lower = update_features(&image, &to(30), 1).unwrap();
    apply(&mut image, &lower);
    let register = |max_supported_version| {
        let name = name.into();
        let feature = Feature { name, max_supported_version, ..Default::default() };
        let features = vec![feature];
        let request =
            ControllerRegistrationRequest { controller_id: 9, features, ..Default::default() };
        ClusterCommand::RegisterController(request)
    };
    let (_, records) = register(32).decide(&image).unwrap();
    apply(&mut image, &records);
    assert!(update_features(&image, &to(33), 1).is_err(), "controller 9 supports 32");
    let (_, records) = register(33).decide(&image).unwrap();
    apply(&mut image, &records);
    assert_eq!(update_features(&image, &to(33), 1).unwrap().len(), 1);
}

/// Guards against replay that differs from Kafka's `PartitionRegistration`.
#[test]
fn cleared_elr_counts_as_a_change_of_its_partitions_only() {
    use super::records::topics::ClearElrRecord;
    let mut image = image();
    let records = create_topic(&image, &topic("t", 2), id(1)).unwrap();
    apply(&mut image, &records);
    let lost = PartitionChangeRecord {
        partition_id: 1,
        topic_id: id(1),
        eligible_leader_replicas: Some(vec![1]),
        ..Default::default()
    };
    apply(&mut image, &[lost.into(), ClearElrRecord::default().into()]);
    let partitions = &image.topic("t").unwrap().partitions;
    let epochs = partitions.iter().map(|partition| partition.partition_epoch);
    assert_eq!(epochs.collect::<Vec<_>>(), [0, 2]);
    assert_eq!(partitions[1].eligible_leader_replicas, None);
}

#[test]
fn removed_acl_and_replaced_quota_leave_no_record() {
    use super::records::security::{
        AccessControlEntryRecord, ClientQuotaRecord, EntityData, RemoveAccessControlEntryRecord,
    };
    let mut image = image();
    let before = image.clone();
    let acl = AccessControlEntryRecord { id: id(1), ..Default::default() };
    let gone = RemoveAccessControlEntryRecord { id: id(1), ..Default::default() };
    apply(&mut image, &[acl.into(), gone.into()]);
    assert_eq!(image, before);
    let entity = ["user", "client-id"].map(|entity_type| EntityData {
        entity_type: entity_type.into(),
        entity_name: None,
        ..Default::default()
    });
    let quota = |value, remove| ClientQuotaRecord {
        entity: entity.to_vec(),
        key: "producer_byte_rate".into(),
        value,
        remove,
        ..Default::default()
    };
    apply(&mut image, &[quota(1.0, false).into(), quota(2.0, false).into()]);
    assert_eq!(image.to_records().last(), Some(&quota(2.0, false).into()));
    let mut same = quota(0.0, true);
    same.entity.reverse();
    apply(&mut image, &[same.into()]);
    assert_eq!(image, before);
}

#[test]
fn level_of_kraft_version_is_no_metadata() {
    let record = records::cluster::FeatureLevelRecord {
        name: "kraft.version".into(),
        feature_level: 1,
        ..Default::default()
    };
    let mut image = image();
    apply(&mut image, &[record.into()]);
    assert!(image.features().is_empty());
}
