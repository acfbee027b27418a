//! Consumers, which read committed records from the leader that they know.

use std::collections::BTreeSet;

use klog_base::Offset;
use klog_log::AbortedTxn;
use klog_record::control::ControlRecord;
use klog_record::{Batch, records, split_batches};

use super::checker::Invariant;
use super::context::{Context, TxnDecision};
use super::process::Process;
use super::settings::Sabotage;

#[derive(Debug)]
pub(crate) struct Consumer {
    /// `isolation.level=read_committed`
    committed_only: bool,
    pub position: i64,
    /// The newest leader epoch that the consumer knows. Older leaders refuse its requests.
    epoch: i32,
    /// The newest answer of ListOffsets.
    latest: i64,
    unclean_elections: usize,
}

impl Consumer {
    pub(crate) fn new(committed_only: bool) -> Consumer {
        Consumer { committed_only, position: 0, epoch: 0, latest: 0, unclean_elections: 0 }
    }

    /// Asks a broker for the latest offset and for records.
    pub(crate) fn poll(&mut self, process: &Process, unclean: &[i32], cx: &mut Context) {
        let Some(replica) = &process.replica else { return };
        let (Some(leader), log) = (replica.leader(), &replica.log) else { return };
        let epoch = replica.leader_epoch().get();
        if epoch < self.epoch || unclean.last().is_some_and(|last| epoch < *last) {
            return;
        }
        self.epoch = epoch;
        if unclean.len() > self.unclean_elections {
            self.unclean_elections = unclean.len();
            (self.latest, self.position) = (0, self.position.min(cx.checker.end()));
        }
        let (high_watermark, stable) = (log.high_watermark(), log.last_stable_offset());
        let end = if self.committed_only { stable } else { high_watermark };
        if high_watermark >= leader.epoch_start() {
            let (was, now) = (self.latest, end.get());
            cx.checker.check(now >= was, Invariant::NeverBack, || {
                format!("ListOffsets returns {now} in epoch {epoch} after {was}")
            });
            // Where records were deleted, the last stable offset is the log start. The next leader
            // may not have deleted them yet.
            if end > log.start() {
                self.latest = now;
            }
        }
        self.position = self.position.max(log.start().get());
        if self.position > log.end().get() {
            let detail = format!("offset {} is out of range in epoch {epoch}", self.position);
            return cx.checker.fail(Invariant::NeverBack, detail);
        }
        let from = Offset::new(self.position);
        let Ok(slice) = log.slice(from, end, cx.rng.pick(&[1, 1000, 5000]), true) else { return };
        let slice = slice.data().expect("all data is checked");
        let Ok(aborted) = log.aborted(from, &slice) else { return };
        let mut aborted = aborted.data().expect("all data is checked");
        if cx.has(Sabotage::ShowAborted) {
            aborted.clear();
        }
        let parts: Result<Vec<_>, _> = slice.slices.iter().map(|part| part.read()).collect();
        let Ok(parts) = parts else { return };
        let batches = parts.into_iter().flat_map(split_batches).map(|it| it.expect("whole"));
        let batches: Vec<Batch> = batches.collect();
        if let Some(last) = batches.last() {
            self.position = self.position.max(last.header().last_offset() + 1);
        }
        if self.committed_only && !cx.checker.lossy {
            check_transactions(&batches, &aborted, cx);
        }
    }
}

/// Filters batches as Kafka's consumer does, and compares the result with the coordinator.
fn check_transactions(batches: &[Batch], aborted: &[AbortedTxn], cx: &mut Context) {
    let mut dropped = BTreeSet::new();
    for batch in batches {
        let header = batch.header();
        let begun = aborted.iter().filter(|it| it.first_offset <= header.last_offset());
        let ended = |it: &&AbortedTxn| it.last_offset >= header.base_offset;
        dropped.extend(begun.filter(ended).map(|it| it.producer_id));
        if !header.is_transactional() {
            continue;
        }
        if header.is_control() {
            if is_abort(batch) {
                dropped.remove(&header.producer_id);
            }
            continue;
        }
        let key = (header.producer_id, header.producer_epoch);
        let wanted = match dropped.contains(&header.producer_id) {
            true => TxnDecision::Abort,
            false => TxnDecision::Commit,
        };
        let decision = cx.transactions.get(&key).copied();
        cx.count(if wanted == TxnDecision::Abort {
            "aborted batches read"
        } else {
            "committed batches read"
        });
        cx.checker.check(decision == Some(wanted), Invariant::Transactions, || {
            format!(
                "a consumer takes the batch at {} for {wanted:?}, but the coordinator has \
                 {decision:?} for {key:?}",
                header.base_offset
            )
        });
    }
}

fn is_abort(batch: &Batch) -> bool {
    let record = records(batch, 1 << 10).ok().and_then(|mut all| all.next()?.ok());
    let control = record.map(|it| ControlRecord::parse(it.key.as_ref(), it.value.as_ref()));
    matches!(control, Some(Ok(ControlRecord::Abort { .. })))
}
