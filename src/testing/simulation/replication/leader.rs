//! A leader's side. The checks of Produce and Fetch are those of [`Replica`], which the broker uses.

use super::checker::Invariant;
use super::context::{Context, TxnDecision};
use super::messages::{Content, Fetch, Fetched, Produce, Produced, Response};
use super::process::{Process, Wait};
use super::settings::Sabotage;
use klog_base::{ErrorCode, Offset};
use klog_log::Verification;
use klog_replica::{AppendError, Reader, Replica, ReplicaFetch};

impl Process {
    pub fn produce(&mut self, produce: Produce, cx: &mut Context) {
        let Produce { client, request, by_all, content } = produce;
        let leader_epoch = self.replica.as_ref().map_or(-1, |it| it.leader_epoch().get());
        let placed = self.append(&content, by_all, cx);
        cx.trace(|| {
            let what = match &content {
                Content::Records(batch, _) => format!("records of {}", batch.header().producer_id),
                Content::Marker(end) => format!("{end:?}"),
            };
            let log = self
                .replica
                .as_ref()
                .map(|it| (it.log.high_watermark(), it.log.last_stable_offset()));
            format!("broker {}: request {request}: {placed:?}, {log:?}: {what}", self.id)
        });
        let answer = |cx: &mut Context, result| {
            cx.answer_client(self.id, client, Produced { request, leader_epoch, result });
        };
        let (base, end) = match placed {
            Ok(placed) => placed,
            Err(error) => return answer(cx, Err(error.code())),
        };
        if !by_all || cx.has(Sabotage::AcknowledgeEarly) {
            if by_all {
                cx.checker.acknowledged(leader_epoch, base.get(), None);
            }
            answer(cx, Ok(()));
        } else {
            let sent = match content {
                Content::Records(batch, _) => Some(batch),
                Content::Marker(_) => None,
            };
            self.waits.push(Wait { client, request, base, up_to: end, sent });
        }
        self.advance(cx);
        self.committed(cx);
    }

    /// Returns the offsets of the records and of their end.
    fn append(
        &mut self,
        content: &Content,
        by_all: bool,
        cx: &mut Context,
    ) -> Result<(Offset, Offset), AppendError> {
        let now = self.os.clock.now();
        let replica = self.replica.as_mut().ok_or(AppendError::NotLeader)?;
        if by_all {
            replica.require_min_isr()?;
        }
        let placed = replica.append(|log, epoch| {
            let (batch, checked) = match content {
                Content::Marker(end) => return log.append_marker(*end, epoch, now),
                Content::Records(batch, checked) => (batch, checked),
            };
            let header = batch.header();
            match log.begin_verification(header, true)? {
                Verification::Open => log.append(batch, checked, epoch, now),
                Verification::Needed(guard) => {
                    let txn = (header.producer_id, header.producer_epoch);
                    match cx.transactions.get(&txn) {
                        Some(TxnDecision::Open) => {
                            log.append_verified(batch, checked, epoch, now, guard)
                        }
                        _ => log.append(batch, checked, epoch, now),
                    }
                }
            }
        })?;
        if placed.duplicate {
            cx.count("duplicates");
        }
        let promises = replica.log.config().flush_messages == 1;
        if promises && !self.flush() {
            return Err(AppendError::TimedOut);
        }
        Ok((placed.base_offset, placed.last_offset.plus(1)))
    }

    /// Raises the high watermark as far as the followers allow.
    pub fn advance(&mut self, cx: &mut Context) {
        let (limits, metadata) = (cx.limits(), &self.metadata);
        let Some(replica) = &mut self.replica else { return };
        if !replica.advance(&limits, &|id| metadata.eligible(id)) {
            return;
        }
        let isr = replica.leader().map_or(0, |leader| leader.isr().len());
        let replicas = replica.leader().map_or(0, |leader| leader.replicas().len());
        let min = usize::try_from(cx.settings.min_isr).unwrap_or(0).min(replicas);
        let id = self.id;
        cx.checker.check(isr >= min, Invariant::MinIsr, || {
            format!("broker {id} committed records with {isr} in-sync replicas of {min}")
        });
        self.committed(cx);
    }

    /// Answers producers whose records are committed.
    pub fn committed(&mut self, cx: &mut Context) {
        let Some(replica) = &self.replica else { return };
        if !cx.checker.observe(self.id, &mut self.observed, replica) {
            return;
        }
        let (high_watermark, epoch) = (replica.log.high_watermark(), replica.leader_epoch().get());
        let result = replica.acknowledgement().map_err(|error| error.code());
        for wait in self.waits.extract_if(.., |wait| wait.up_to <= high_watermark) {
            if result.is_ok() && wait.base >= replica.log.start() {
                cx.checker.acknowledged(epoch, wait.base.get(), wait.sent.as_ref());
                cx.count("acknowledged batches");
            }
            let produced = Produced { request: wait.request, leader_epoch: epoch, result };
            cx.answer_client(self.id, wait.client, produced);
        }
    }

    pub fn serve_fetch(&mut self, fetch: &Fetch, cx: &mut Context) {
        let fetched = self.read_for(fetch, cx);
        if fetched.is_ok() {
            self.advance(cx);
            self.ask_for_isr(cx);
        }
        let high_watermark = self.replica.as_ref().map_or(-1, |it| it.log.high_watermark().get());
        let fetched = fetched.map(|fetched| match fetched.diverging {
            None => Fetched { high_watermark, ..fetched },
            Some(_) => fetched,
        });
        let response = Response::Fetched(fetch.position, fetched);
        cx.respond(self.id, (fetch.from, fetch.run), response);
    }

    fn read_for(&mut self, fetch: &Fetch, cx: &mut Context) -> Result<Fetched, ErrorCode> {
        let position = &fetch.position;
        let replica = self.led_for(fetch)?;
        let mut fetched = Fetched {
            high_watermark: replica.log.high_watermark().get(),
            log_start: replica.log.start().get(),
            diverging: None,
            slice: Default::default(),
        };
        if let Some(last) = position.last_epoch
            && let Some(diverging) = replica.divergence(last, position.offset)?
            && !cx.has(Sabotage::IgnoreDivergence)
        {
            cx.count("diverging responses");
            return Ok(Fetched { diverging: Some(diverging), ..fetched });
        }
        let end = replica.log.end();
        let slice = replica.log.slice(position.offset, end, fetch.max_bytes, true);
        fetched.slice = slice.map_err(|error| error.code())?.data().expect("all data is checked");
        let knows_epochs = !cx.has(Sabotage::IgnoreRestarts);
        let noted = ReplicaFetch {
            replica: fetch.from,
            broker_epoch: if knows_epochs { fetch.broker_epoch } else { -1 },
            offset: if cx.has(Sabotage::CountSentRecords) { end } else { position.offset },
            log_start: Some(position.log_start),
            at_ms: cx.cluster.now_ms(),
        };
        replica.fetched(&noted)?;
        Ok(fetched)
    }

    pub fn serve_bounds(&mut self, fetch: &Fetch, cx: &mut Context) {
        let Ok(replica) = self.led_for(fetch) else { return };
        let bounds = (replica.log.start(), replica.log.end());
        let response = Response::Bounds(fetch.position, bounds);
        cx.respond(self.id, (fetch.from, fetch.run), response);
    }

    /// The replica, if it leads in the epoch that the follower knows.
    fn led_for(&mut self, fetch: &Fetch) -> Result<&mut Replica, ErrorCode> {
        let replica = self.replica.as_mut().ok_or(ErrorCode::NotLeaderOrFollower)?;
        replica.check_reader(Reader::Follower(fetch.from), fetch.position.leader_epoch.get())?;
        Ok(replica)
    }
}
