//! A follower's side: it fetches, and applies the responses.

use bytes::Bytes;
use klog_base::{ErrorCode, Offset};
use klog_log::LogSlice;
use klog_replica::{Applied, FetchPosition, LeaderData, Role};

use super::checker::{Invariant, Observed};
use super::context::Context;
use super::messages::{Event, Fetch, Fetched, Request};
use super::process::Process;

impl Process {
    /// Fetches from the leader, if this replica follows one.
    pub fn fetch(&mut self, cx: &mut Context) {
        let Some((leader, fetch)) = self.next_fetch(cx) else { return };
        self.fetch_sent_ms = Some(cx.cluster.now_ms());
        cx.cluster.send(self.id, leader, Event::ToBroker(leader, Request::Fetch(fetch)));
    }

    fn next_fetch(&self, cx: &mut Context) -> Option<(i32, Fetch)> {
        let replica = self.replica.as_ref().filter(|it| it.compares().is_none())?;
        let Role::Follower { leader, .. } = replica.role() else { return None };
        let fetch = Fetch {
            from: self.id,
            run: self.run,
            broker_epoch: self.epoch?,
            position: replica.fetch_position()?,
            max_bytes: cx.rng.pick(&[1, 500, 2000, 100_000]),
        };
        Some((*leader, fetch))
    }

    pub fn apply_fetched(
        &mut self,
        position: &FetchPosition,
        fetched: Result<Fetched, ErrorCode>,
        cx: &mut Context,
    ) {
        self.fetch_sent_ms = None;
        let data = match fetched {
            Ok(fetched) => fetched,
            Err(ErrorCode::OffsetOutOfRange) => return self.ask_for_bounds(cx),
            // The metadata will tell more.
            Err(_) => return,
        };
        // A leader that was killed, or has truncated its log, cannot send the rest.
        let Some(records) = read(&data.slice) else { return };
        let now = self.os.clock.now();
        let Some(replica) = &mut self.replica else { return };
        let high_watermark = replica.log.high_watermark();
        let data = LeaderData {
            high_watermark: data.high_watermark,
            log_start: data.log_start,
            diverging: data.diverging,
            records,
        };
        let applied = replica.apply(position, data, now);
        let (id, end) = (self.id, replica.log.end());
        cx.trace(|| {
            let now = replica.log.high_watermark();
            format!("broker {id}: {position:?}: {applied:?}, ends at {end}, committed {now}")
        });
        let Ok(applied) = applied else {
            cx.count("refused responses");
            return;
        };
        match applied {
            Applied::Outdated => cx.count("outdated responses"),
            Applied::Truncated => {
                cx.count("truncations");
                if cx.settings.topic.compact && end < high_watermark {
                    // A leader that has lost its epoch checkpoint cannot rebuild the epochs whose
                    // records are compacted away. A replica that lags so far begins again.
                    self.observed = Observed::default();
                } else if cx.checker.is_valid(replica.leader_epoch().get(), &self.observed) {
                    cx.checker.check(end >= high_watermark, Invariant::NeverBack, || {
                        format!("broker {id} truncated to {end}, below {high_watermark}")
                    });
                }
            }
            Applied::Appended { flush_due, batches, .. } => {
                cx.checker.follows(&mut self.observed, replica);
                cx.checker.observe(id, &mut self.observed, replica);
                if flush_due && !self.flush() {
                    return;
                }
                if batches == 0 {
                    return; // the next regular work fetches again
                }
            }
        }
        self.fetch(cx);
    }

    fn ask_for_bounds(&self, cx: &mut Context) {
        let Some((leader, fetch)) = self.next_fetch(cx) else { return };
        cx.cluster.send(self.id, leader, Event::ToBroker(leader, Request::Bounds(fetch)));
    }

    pub fn apply_bounds(
        &mut self,
        position: &FetchPosition,
        bounds: (Offset, Offset),
        cx: &mut Context,
    ) {
        let now = self.os.clock.now();
        let Some(replica) = &mut self.replica else { return };
        let end = replica.log.end();
        drop(replica.reset_to(position, bounds, now));
        cx.trace(|| format!("broker {}: reset {end} to {bounds:?}", self.id));
        if replica.log.end() != end {
            cx.count("resets");
        }
    }
}

/// The records of a response, as they are in the leader's files by now.
pub(crate) fn read(slice: &LogSlice) -> Option<Bytes> {
    let mut all = Vec::new();
    for part in &slice.slices {
        all.extend_from_slice(&part.read().ok()?);
    }
    Some(all.into())
}
