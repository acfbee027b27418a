//! Pairs of requests on one connection, whose second one does not wait for the first one's response.

use futures_util::future::join;
use klog_base::ErrorCode;
use klog_wire::create_topics::{CreatableTopic, CreateTopicsRequest};
use klog_wire::delete_topics::DeleteTopicsRequest;

use super::offsets::{EARLIEST, LATEST, Leader, TIMEOUT, link, succeeded};
use super::records::keep_writing;
use super::{Ledger, Setup, Topic, start_client};
use crate::cluster::Invariant;
use crate::cluster::state::{Cluster, Connected, text};
use crate::machine::{chance, pause, reached};

pub(super) async fn run(setup: Setup) {
    let ledger = setup.ledger(Topic::new("pipelined", 1).with("retention.ms", 86_400_000)).await;
    let cluster = &setup.finish(&[]);
    let trimmed = ledger.clone();
    let program = |cluster: std::rc::Rc<Cluster>, client: Connected| async move {
        let link = link();
        for round in (0..).take_while(|_| !cluster.is_draining()) {
            pause(500, 4000).await;
            let Ok(leader) = Leader::find(&cluster, &client, &link, &trimmed, 0).await else {
                continue;
            };
            let overtaking = if chance(500) {
                trim_and_list(&leader, &trimmed).await
            } else {
                delete_and_create(&leader, &format!("again-{round}")).await
            };
            match overtaking {
                Ok(Some(detail)) if cluster.plan.checks(Invariant::RequestOrder) => {
                    Invariant::RequestOrder.broken(detail);
                }
                Ok(_) => reached("pipelined requests"),
                Err(_) => link.close().await,
            }
        }
    };
    let sender = start_client(cluster, program);
    join(keep_writing(cluster, &ledger), sender.ended()).await;
    ledger.verify(cluster).await;
}

/// Describes the overtaking, if there was one.
async fn trim_and_list(leader: &Leader, ledger: &Ledger) -> Result<Option<String>, String> {
    let end = leader.list(LATEST, 0).await?;
    ledger.trims.borrow_mut().insert(0, end);
    let trim = leader.connection.enqueue(&leader.trim_request(end), 2).map_err(text)?;
    let list = leader.connection.enqueue(&leader.list_request(EARLIEST, 0), 7).map_err(text)?;
    succeeded(trim.wait(TIMEOUT).await.map_err(text)?.topics[0].partitions[0].error_code)?;
    let listed = list.wait(TIMEOUT).await.map_err(text)?.topics.remove(0).partitions.remove(0);
    succeeded(listed.error_code)?;
    let start = listed.offset;
    Ok((start < end).then(|| format!("ListOffsets after a trim to {end} got the start {start}")))
}

async fn delete_and_create(leader: &Leader, name: &str) -> Result<Option<String>, String> {
    let topic = CreatableTopic {
        name: name.into(),
        num_partitions: 1,
        replication_factor: -1,
        ..Default::default()
    };
    let timeout_ms = 3000;
    let create = CreateTopicsRequest { topics: vec![topic], timeout_ms, ..Default::default() };
    let delete =
        DeleteTopicsRequest { topic_names: vec![name.into()], timeout_ms, ..Default::default() };
    let connection = &leader.connection;
    succeeded(connection.call(&create, TIMEOUT).await.map_err(text)?.topics[0].error_code)?;
    let deleted = connection.enqueue(&delete, 5).map_err(text)?;
    let created = connection.enqueue(&create, 7).map_err(text)?;
    succeeded(deleted.wait(TIMEOUT).await.map_err(text)?.responses[0].error_code)?;
    let code = created.wait(TIMEOUT).await.map_err(text)?.topics[0].error_code;
    connection.call_at(&delete, 5, TIMEOUT).await.map_err(text)?;
    let has_overtaken = code == ErrorCode::TopicAlreadyExists.to_wire();
    Ok(has_overtaken.then(|| format!("CreateTopics has overtaken the deletion of {name}")))
}
