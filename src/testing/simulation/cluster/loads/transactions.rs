//! Transactional producers: some with zombies, and a group that copies a topic exactly once.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use futures_util::future::{join, join_all, join4};
use klog_client::{
    CommittedOffset, ErrorClass, GroupConsumer, GroupOffsets, ProducerConfig, Subscription,
    TransactionError, TransactionalProducer,
};

use super::ledger::{Ending, RecordId, Transaction};
use super::records::{keep_reading, keep_writing, producer_config};
use super::{Ledger, Setup, Topic, groups, keep_running, offsets, start_client};
use crate::cluster::Invariant;
use crate::cluster::health::PATIENCE;
use crate::cluster::state::{Cluster, Connected, Phase, text, until};
use crate::machine::{between, chance, note, pause, pick, reached, seed, spawn};

const COMMITS: &str = "transactions";
const COPIES: &str = "copies in transactions";
const COPIERS: &str = "copiers";

/// A producer with a transactional id.
struct Writer {
    cluster: Rc<Cluster>,
    ledger: Rc<Ledger>,
    producer: TransactionalProducer,
    instance: u64,
}

impl Writer {
    async fn init(
        cluster: &Rc<Cluster>,
        client: &Connected,
        ledger: &Rc<Ledger>,
        id: &str,
    ) -> Result<Writer, TransactionError> {
        let config = ProducerConfig {
            transactional_id: Some(id.to_owned()),
            transaction_timeout: Duration::from_secs(pick(&[4, 15])),
            ..producer_config(client)
        };
        let producer = TransactionalProducer::init(client, config).await?;
        Ok(Writer { cluster: cluster.clone(), ledger: ledger.clone(), producer, instance: seed() })
    }

    fn begin(&self) -> Result<Transaction, TransactionError> {
        self.producer.begin().map(|()| Rc::new(Cell::new(Ending::NotCommitted)))
    }

    /// Returns whether the producer has taken the record.
    async fn send(&self, transaction: &Transaction) -> bool {
        let partition = self.ledger.any_partition();
        let (id, record) = self.ledger.record(partition, self.instance, Some(transaction));
        let Ok(delivery) = self.producer.send(record).await else { return false };
        let cluster = self.cluster.clone();
        let ledger = self.ledger.clone();
        spawn(async move {
            ledger.delivered(&cluster, id, delivery.await);
        });
        true
    }

    /// Returns whether the transaction is committed.
    async fn end(
        &self,
        transaction: &Transaction,
        commits: bool,
    ) -> Result<bool, TransactionError> {
        if commits {
            transaction.set(Ending::Uncertain);
            match repeat(async || self.producer.commit().await).await {
                Ok(()) => {
                    transaction.set(Ending::Committed);
                    reached("committed transactions");
                    return Ok(true);
                }
                Err(error) if error.class() == ErrorClass::Abortable => {}
                Err(error) => {
                    reached("uncertain transactions");
                    return Err(error);
                }
            }
        }
        repeat(async || self.producer.abort().await).await?;
        let was_seen = transaction.replace(Ending::NotCommitted) == Ending::Committed;
        let detail = || "a consumer has seen a transaction whose abort has succeeded".into();
        Invariant::AbortedHidden.check(!was_seen, detail);
        reached("aborted transactions");
        Ok(false)
    }
}

async fn repeat(
    call: impl AsyncFn() -> Result<(), TransactionError>,
) -> Result<(), TransactionError> {
    loop {
        match call().await {
            Err(error) if error.class() == ErrorClass::Retriable => {}
            done => return done,
        }
    }
}

async fn transact(cluster: Rc<Cluster>, client: Connected, ledger: Rc<Ledger>, id: &'static str) {
    let work = async {
        let writer = Writer::init(&cluster, &client, &ledger, id).await?;
        let is_replaced = Rc::<Cell<bool>>::default();
        while !cluster.is_draining() {
            let transaction = writer.begin()?;
            let mut is_complete = true;
            for _ in 0..between(1, 5) {
                is_complete &= writer.send(&transaction).await;
                pause(0, 60).await;
            }
            if cluster.phase() == Phase::Storm && chance(40) {
                take_over(&cluster, &ledger, id, is_replaced.clone());
                pause(0, 500).await;
            }
            let is_fenced = is_replaced.get();
            let ended = writer.end(&transaction, is_complete && chance(750)).await;
            if is_fenced {
                reached("fenced zombies");
                let detail =
                    || format!("a producer has committed after another one took over {id}");
                Invariant::OneOwner.check(!matches!(ended, Ok(true)), detail);
            }
            if ended? {
                cluster.succeeded(COMMITS);
            }
            pause(0, 800).await;
        }
        Ok::<_, TransactionError>(())
    };
    if let Err(error) = work.await {
        note(format_args!("the producer {id} ends: {}", text(error)));
    }
}

/// Starts another producer with this id, which writes one transaction.
fn take_over(
    cluster: &Rc<Cluster>,
    ledger: &Rc<Ledger>,
    id: &'static str,
    has_begun: Rc<Cell<bool>>,
) {
    let ledger = ledger.clone();
    start_client(cluster, move |cluster, client| async move {
        let Ok(writer) = Writer::init(&cluster, &client, &ledger, id).await else { return };
        has_begun.set(true);
        if let Ok(transaction) = writer.begin()
            && !cluster.is_draining()
        {
            let is_sent = writer.send(&transaction).await;
            let _ = writer.end(&transaction, is_sent).await; // the ledger has the outcome
        }
    });
}

/// Ends the open transactions of these ids. Their timeouts may lie far ahead after a step of a clock.
async fn fence(cluster: &Cluster, ids: &[&str]) {
    let ids = Vec::from_iter(ids.iter().map(|id| (*id).to_owned()));
    let fence = async || {
        let fenced = cluster.client().await.admin().fence_producers(&ids).await;
        fenced.into_iter().try_for_each(|(_, result)| result.map(drop).map_err(text))
    };
    if cluster.has_stepped_clocks.get() {
        until("the producers are fenced", PATIENCE, fence).await;
    }
}

pub(super) async fn with_zombies(setup: Setup) {
    const IDS: [&str; 2] = ["writer-1", "writer-2"];
    let ledger = setup.ledger(Topic::new("transactions", 3)).await;
    let cluster = &setup.finish(&[COMMITS]);
    let writers = IDS.map(|id| {
        let ledger = ledger.clone();
        keep_running(cluster, move |cluster, client| transact(cluster, client, ledger.clone(), id))
    });
    let [first, second] = writers;
    let watcher = offsets::keep_watching(cluster, &ledger, false);
    join4(first, second, keep_reading(cluster, &ledger), watcher).await;
    fence(cluster, &IDS).await;
    ledger.verify(cluster).await;
}

/// The input and the output of the copiers, and the input record of each output record.
struct Copies {
    input: Rc<Ledger>,
    output: Rc<Ledger>,
    originals: RefCell<BTreeMap<RecordId, RecordId>>,
}

async fn copy(
    cluster: Rc<Cluster>,
    client: Connected,
    copies: Rc<Copies>,
    id: &'static str,
    goes_on: impl Fn(&Cluster) -> bool,
) {
    let work = async {
        let writer = Writer::init(&cluster, &client, &copies.output, id).await.map_err(text)?;
        let topics = Subscription::Topics(vec![copies.input.name().clone()]);
        let config = groups::member_config(COPIERS, chance(500));
        let member = GroupConsumer::new(&client, config, topics).map_err(text)?;
        while goes_on(&cluster) {
            let records = member.records(Duration::from_millis(500)).await.map_err(text)?;
            if records.is_empty() {
                continue;
            }
            let group = member.group_metadata();
            let transaction = writer.begin().map_err(text)?;
            let mut offsets = GroupOffsets::new();
            let mut is_complete = true;
            for record in records {
                let original = copies.input.seen(&record);
                copies.originals.borrow_mut().insert(copies.output.len(), original);
                is_complete &= writer.send(&transaction).await;
                let next = CommittedOffset::at(record.offset + 1);
                offsets.insert((record.topic, record.partition), next);
            }
            let send_offsets = async || writer.producer.send_offsets(offsets.clone(), &group).await;
            is_complete &= repeat(send_offsets).await.is_ok();
            if !writer.end(&transaction, is_complete && chance(970)).await.map_err(text)? {
                break;
            }
            cluster.succeeded(COPIES);
            pause(0, 500).await;
        }
        member.close().await.map_err(text)
    };
    if let Err(reason) = work.await {
        note(format_args!("the copier {id} ends: {reason}"));
    }
}

pub(super) async fn copies(setup: Setup) {
    const IDS: [&str; 2] = ["copier-1", "copier-2"];
    let input = setup.ledger(Topic::new("originals", 2)).await;
    let output = setup.ledger(Topic::new("copies", 2)).await;
    let copies = Rc::new(Copies { input, output, originals: RefCell::default() });
    let cluster = &setup.finish(&[COPIES]);
    let copiers = IDS.map(|id| {
        let copies = copies.clone();
        keep_running(cluster, move |cluster, client| {
            copy(cluster, client, copies.clone(), id, |cluster| !cluster.is_draining())
        })
    });
    join(keep_writing(cluster, &copies.input), join_all(copiers)).await;
    fence(cluster, &IDS).await;
    let originals = copies.input.verify(cluster).await;
    let shared = copies.clone();
    let last_copier =
        move |cluster, client| copy(cluster, client, shared.clone(), IDS[0], |_| true);
    groups::until_committed(cluster, COPIERS, &copies.input, last_copier).await;
    let mut counts = BTreeMap::from_iter(originals.into_iter().map(|id| (id, 0)));
    for copy in copies.output.verify(cluster).await {
        *counts.entry(copies.originals.borrow()[&copy]).or_default() += 1;
        reached("copied records");
    }
    if let Some((id, count)) = counts.into_iter().find(|(_, count)| *count != 1) {
        let detail = format!("record {id} of {} has {count} copies", copies.input.name());
        Invariant::TransactionsWhole.broken(detail);
    }
}
