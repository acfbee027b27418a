//! A broker for tests of transactions, and requests about its transactions.

use std::time::Duration;

use klog::wire::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use klog::wire::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics,
};

use crate::broker::Broker;
use crate::clients::transactor::Isolation;
use crate::peers::kafka_tool;
use crate::raw::Raw;
use crate::wait::{ensure, within};

const DEADLINE: Duration = Duration::from_secs(60);

/// UNSTABLE_OFFSET_COMMIT: an open transaction may change the offset.
pub const UNSTABLE: i16 = 88;

/// Checks for overdue transactions often, and starts rebalances at once.
pub const SETTINGS: [(&str, &str); 6] = [
    ("transaction.abort.timed.out.transaction.cleanup.interval.ms", "100"),
    ("transaction.state.log.num.partitions", "4"),
    ("offsets.topic.num.partitions", "4"),
    ("group.initial.rebalance.delay.ms", "0"),
    ("group.min.session.timeout.ms", "100"),
    ("auto.create.topics.enable", "false"),
];

/// A broker with the newest `transaction.version`.
pub fn broker() -> Broker {
    Broker::with(&SETTINGS)
}

/// A broker with `transaction.version` 1, like a cluster that was upgraded from Kafka 3.
pub fn broker_of_version_1() -> Broker {
    let broker = broker();
    downgrade_transactions(&broker);
    broker
}

/// Sets the cluster's `transaction.version` to 1.
pub fn downgrade_transactions(broker: &Broker) {
    let feature = ["--bootstrap-server", broker.address(), "downgrade"];
    let feature = [&feature[..], &["--feature", "transaction.version=1"]].concat();
    kafka_tool("org.apache.kafka.tools.FeatureCommand", &feature, b"").ok();
}

/// Waits until all markers are written: the last stable offset of each partition is its end.
pub fn until_stable(broker: &Broker, topic: &str, partitions: i32) {
    let wait = within(DEADLINE);
    let mut raw = Raw::connect(broker.address());
    for partition in 0..partitions {
        wait.until(&format!("{topic}-{partition} is stable"), || {
            let [stable, last] = [Isolation::Committed, Isolation::Uncommitted]
                .map(|isolation| raw.end(topic, partition, isolation));
            ensure(stable == last, [stable, last])
        });
    }
}

impl Raw {
    /// The end of a partition, or its last stable offset. Waits for the leader: Kafka's broker
    /// leads a new partition only a moment after the topic's creation.
    pub fn end(&mut self, topic: &str, partition: i32, isolation: Isolation) -> i64 {
        within(DEADLINE).until(&format!("{topic}-{partition} has an end"), || {
            self.end_now(topic, partition, isolation)
        })
    }

    fn end_now(&mut self, topic: &str, partition: i32, isolation: Isolation) -> Result<i64, i16> {
        let partition = ListOffsetsPartition {
            partition_index: partition,
            timestamp: -1,
            ..Default::default()
        };
        let partitions = vec![partition];
        let topic = ListOffsetsTopic { name: topic.into(), partitions, ..Default::default() };
        let request = ListOffsetsRequest {
            replica_id: -1,
            isolation_level: i8::from(isolation == Isolation::Committed),
            topics: vec![topic],
            ..Default::default()
        };
        let found = self.call(8, &request).topics.remove(0).partitions.remove(0);
        match found.error_code {
            0 => Ok(found.offset),
            error => Err(error),
        }
    }

    /// The group's committed offset for partition 0 of a topic, −1 if there is none. With
    /// `require_stable`, the error is [`UNSTABLE`] while an open transaction may change the offset.
    pub fn committed_in(
        &mut self,
        group: &str,
        topic: &str,
        require_stable: bool,
    ) -> Result<i64, i16> {
        let topics = OffsetFetchRequestTopics {
            name: topic.into(),
            partition_indexes: vec![0],
            ..Default::default()
        };
        let group = OffsetFetchRequestGroup {
            group_id: group.into(),
            topics: Some(vec![topics]),
            member_epoch: -1,
            ..Default::default()
        };
        let request =
            OffsetFetchRequest { groups: vec![group], require_stable, ..Default::default() };
        let mut found = self.call(9, &request).groups.remove(0);
        assert_eq!(found.error_code, 0);
        let partition = found.topics.remove(0).partitions.remove(0);
        match partition.error_code {
            0 => Ok(partition.committed_offset),
            error => Err(error),
        }
    }
}
