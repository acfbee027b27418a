//! Members of a share group. Each record is delivered, and none is accepted twice.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use futures_util::future::join3;
use klog_client::{Acknowledgement, ShareConfig, ShareConsumer};

use super::ledger::RecordId;
use super::records::keep_writing;
use super::{Ledger, Setup, Topic, keep_running, start_client};
use crate::cluster::Invariant;
use crate::cluster::health::PATIENCE;
use crate::cluster::state::{Cluster, Connected, text, until};
use crate::machine::{chance, note, now_ms, pause, pick, reached};

const GROUP: &str = "workers";
const WORK: &str = "acknowledgements of the share group";

struct Queue {
    ledger: Rc<Ledger>,
    delivered: RefCell<BTreeSet<RecordId>>,
    /// When a broker first confirmed that a record is accepted or rejected. As in Kafka, it also
    /// confirms a late acknowledgement of a record that the group has left behind.
    finished_ms: RefCell<BTreeMap<RecordId, i64>>,
}

async fn work(cluster: Rc<Cluster>, client: Connected, queue: Rc<Queue>, is_last: bool) {
    use Acknowledgement::{Accept, Reject, Release};
    let mut config = ShareConfig::default();
    config.max_records = pick(&[3, 500]);
    config.is_limit_exact = chance(500);
    let mut member =
        ShareConsumer::subscribe(&client, GROUP, &[queue.ledger.name().clone()], config);
    while is_last || !cluster.is_draining() && !chance(10) {
        let asked_ms = now_ms();
        let records = match member.poll(Duration::from_secs(1)).await {
            Ok(records) => records,
            Err(error) => return note(format_args!("a worker ends: {}", text(error))),
        };
        let mut finished = Vec::new();
        for record in &records {
            let id = queue.ledger.seen(&record.record);
            let was_finished = queue.finished_ms.borrow().get(&id).is_some_and(|at| *at < asked_ms);
            let detail = || format!("the share group has got its finished record {id} again");
            Invariant::NeverBack.check(!was_finished, detail);
            if !queue.delivered.borrow_mut().insert(id) {
                reached("redeliveries");
            }
            let outcome = if chance(850) { Accept } else { pick(&[Release, Reject]) };
            member.acknowledge(record, outcome);
            finished.extend((outcome != Release).then_some(id));
        }
        pause(0, 300).await;
        if member.commit().await.is_ok() {
            for id in finished {
                reached("accepted records");
                cluster.succeeded(WORK);
                queue.finished_ms.borrow_mut().entry(id).or_insert_with(now_ms);
            }
        }
    }
    let _ = member.close().await; // its records are delivered again
}

pub(super) async fn run(setup: Setup) {
    let ledger = setup.ledger(Topic::new("jobs", 2)).await;
    let starts = BTreeMap::from([0, 1].map(|partition| ((ledger.name().clone(), partition), 0)));
    let begin = async || {
        let client = setup.cluster.client().await;
        client.admin().alter_share_offsets(GROUP, &starts).await.map_err(text)
    };
    until("the share group begins at offset 0", PATIENCE, begin).await;
    let queue =
        Rc::new(Queue { ledger, delivered: RefCell::default(), finished_ms: RefCell::default() });
    let cluster = &setup.finish(&[WORK]);
    let worker = |is_last| {
        let queue = queue.clone();
        move |cluster, client| work(cluster, client, queue.clone(), is_last)
    };
    let writer = keep_writing(cluster, &queue.ledger);
    join3(writer, keep_running(cluster, worker(false)), keep_running(cluster, worker(false))).await;
    let present = queue.ledger.verify(cluster).await;
    let mut process = start_client(cluster, worker(true));
    let has_all = async || {
        if process.has_ended() {
            process = start_client(cluster, worker(true));
        }
        let missing = present.difference(&queue.delivered.borrow()).next().copied();
        missing.map_or(Ok(()), |id| Err(format!("record {id} is missing")))
    };
    until("the share group has got all records", PATIENCE, has_all).await;
    process.kill();
}
