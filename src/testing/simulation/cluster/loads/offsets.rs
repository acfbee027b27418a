//! A client that lists the offsets of a topic again and again, and may trim it. It never goes back
//! to the leader of an earlier epoch, so no answer may be lower than the one before.

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use klog_base::ErrorCode;
use klog_net::{ConnectionSettings, Link, RequestConnection};
use klog_wire::delete_records::{DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic};
use klog_wire::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};

use super::{Ledger, start_client};
use crate::cluster::node::Node;
use crate::cluster::settings::address;
use crate::cluster::state::{Cluster, Connected, Phase, text};
use crate::cluster::{Fault, Invariant};
use crate::machine::{between, chance, note, pause, reached};

pub(super) const TIMEOUT: Duration = Duration::from_secs(4);
pub(super) const EARLIEST: i64 = -2;
pub(super) const LATEST: i64 = -1;

/// The leader of a partition.
pub(super) struct Leader {
    pub connection: Arc<RequestConnection>,
    node: Rc<Node>,
    topic: String,
    partition: i32,
    epoch: i32,
    has_min_isr: bool,
}

impl Leader {
    pub(super) async fn find(
        cluster: &Cluster,
        client: &Connected,
        link: &Link,
        ledger: &Ledger,
        partition: i32,
    ) -> Result<Leader, String> {
        let described = client.admin().describe_topics(&[ledger.name().clone()]).await;
        let topic = described.map_err(text)?.remove(0).1.map_err(text)?;
        let state = topic.partitions.iter().find(|it| it.partition == partition);
        let (id, epoch) = state.and_then(|it| it.leader.zip(it.leader_epoch)).ok_or("no leader")?;
        let has_min_isr = state.is_some_and(|it| it.isr.len() >= cluster.plan.min_in_sync());
        let node = cluster.node_with_id(id).ok_or("the leader does not run")?;
        let connection = link.to(&address(node.index)).await.map_err(text)?;
        Ok(Leader {
            connection,
            node,
            topic: ledger.name().to_string(),
            partition,
            epoch,
            has_min_isr,
        })
    }

    pub(super) fn list_request(&self, timestamp: i64, isolation_level: i8) -> ListOffsetsRequest {
        let partitions = vec![ListOffsetsPartition {
            partition_index: self.partition,
            current_leader_epoch: self.epoch,
            timestamp,
            ..Default::default()
        }];
        let name = self.topic.as_str().into();
        let topics = vec![ListOffsetsTopic { name, partitions, ..Default::default() }];
        ListOffsetsRequest { replica_id: -1, isolation_level, topics, ..Default::default() }
    }

    pub(super) fn trim_request(&self, offset: i64) -> DeleteRecordsRequest {
        let partition_index = self.partition;
        let partitions =
            vec![DeleteRecordsPartition { partition_index, offset, ..Default::default() }];
        let name = self.topic.as_str().into();
        let topics = vec![DeleteRecordsTopic { name, partitions, ..Default::default() }];
        DeleteRecordsRequest { topics, timeout_ms: 3000, ..Default::default() }
    }

    pub(super) async fn list(&self, timestamp: i64, isolation_level: i8) -> Result<i64, String> {
        let request = self.list_request(timestamp, isolation_level);
        let response = self.connection.call(&request, TIMEOUT).await.map_err(text)?;
        let listed = &response.topics[0].partitions[0];
        succeeded(listed.error_code).map(|()| listed.offset)
    }
}

pub(super) fn succeeded(code: i16) -> Result<(), String> {
    ErrorCode::from_wire(code).ok().map_err(|code| code.to_string())
}

pub(super) fn link() -> Link {
    Link::new(ConnectionSettings { connect_timeout: TIMEOUT, ..ConnectionSettings::default() })
}

/// The highest answers about a partition.
#[derive(Clone, Copy, Default)]
struct Known {
    epoch: i32,
    start: i64,
    /// The offset of the last acknowledged trim. Retention is each replica's own matter.
    trimmed: i64,
    stable: i64,
    end: i64,
}

pub(super) async fn keep_watching(cluster: &Rc<Cluster>, ledger: &Rc<Ledger>, trims: bool) {
    let ledger = ledger.clone();
    let program = move |cluster: Rc<Cluster>, client: Connected| async move {
        let mut known = vec![Known::default(); ledger.topic.partitions as usize];
        let link = link();
        while !cluster.is_draining() {
            pause(20, 800).await;
            let partition = ledger.any_partition();
            let known = &mut known[partition as usize];
            let Ok(leader) = Leader::find(&cluster, &client, &link, &ledger, partition).await
            else {
                continue;
            };
            let trimmed = known.trimmed;
            if leader.epoch >= known.epoch && ask(&leader, &ledger, known, trims).await.is_err() {
                link.close().await;
            }
            let may_kill =
                cluster.phase() == Phase::Storm && cluster.plan.faults.contains(&Fault::Kill);
            if known.trimmed > trimmed && may_kill && chance(300) {
                note(format_args!("== kills {} right after its answer", leader.node.name()));
                leader.node.kill();
            }
            if known.trimmed > trimmed {
                // As in Kafka, a trim does not wait for eligible replicas that are away.
                let after = Leader::find(&cluster, &client, &link, &ledger, partition).await;
                if !leader.has_min_isr || after.is_ok_and(|after| !after.has_min_isr) {
                    known.trimmed = trimmed;
                }
            }
        }
    };
    start_client(cluster, program).ended().await;
}

async fn ask(
    leader: &Leader,
    ledger: &Ledger,
    known: &mut Known,
    trims: bool,
) -> Result<(), String> {
    known.epoch = leader.epoch;
    let raise = |what: &str, known: &mut i64, listed: i64| {
        Invariant::NeverBack.check(listed >= *known, || {
            let Leader { topic, partition, .. } = leader;
            format!("the {what} of {topic}-{partition} was {known}, and is {listed}")
        });
        *known = listed;
    };
    known.start = leader.list(EARLIEST, 0).await?;
    raise("start after a trim", &mut { known.trimmed }, known.start);
    raise("last stable offset", &mut known.stable, leader.list(LATEST, 1).await?);
    raise("high watermark", &mut known.end, leader.list(LATEST, 0).await?);
    if trims && known.start < known.end && chance(300) {
        let offset = between(known.start as u64, (known.start + known.end) as u64 / 2) as i64;
        let mut tried = ledger.trims.take();
        tried.entry(leader.partition).and_modify(|it| *it = offset.max(*it)).or_insert(offset);
        ledger.trims.replace(tried);
        let request = leader.trim_request(offset);
        let response = leader.connection.call(&request, TIMEOUT).await.map_err(text)?;
        succeeded(response.topics[0].partitions[0].error_code)?;
        // The answer may be from a later epoch.
        leader.list(EARLIEST, 0).await?;
        note(format_args!("has trimmed {}-{} to {offset}", leader.topic, leader.partition));
        reached("trims");
        known.trimmed = offset;
    }
    Ok(())
}
