//! The records of one partition on their way to the members of one share group.

use bytestring::ByteString;

use super::acknowledgements::{AckRange, AckType};
use super::runs::Runs;
use super::state::{ShareState, StateRange, StateUpdate};
use klog_base::ErrorCode;

/// The configs of a group that concern its records.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DeliveryRules {
    pub lock_ms: i64,
    pub max_deliveries: i16,
    /// The most records between the start offset and the last acquired one.
    pub window: i64,
    /// The wait of a released record after its first delivery. It doubles with each further one.
    pub backoff_ms: i64,
    pub max_backoff_ms: i64,
    pub has_dead_letters: bool,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Status {
    /// From this time on.
    Available(i64),
    Acquired {
        member: ByteString,
        until: i64,
    },
    Acknowledged,
    /// Waits for its dead letter.
    Archiving {
        is_rejected: bool,
    },
    Archived,
    /// Released after its last delivery. [`Delivery::change`] notes this, and keeps another status.
    GivenUp,
}

const READY: Status = Status::Available(i64::MIN);

#[derive(Clone, PartialEq, Eq, Debug)]
struct Run {
    status: Status,
    deliveries: i16,
}

impl Run {
    fn is_finished(&self) -> bool {
        matches!(self.status, Status::Acknowledged | Status::Archived)
    }

    fn is_ready(&self, now: i64) -> bool {
        matches!(self.status, Status::Available(from) if from <= now)
    }

    fn is_held_by(&self, holder: &str) -> bool {
        matches!(&self.status, Status::Acquired { member, .. } if **member == *holder)
    }
}

/// A batch of the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LogBatch {
    pub first: i64,
    pub last: i64,
    /// False for a transaction's marker, and for aborted records that the group skips.
    pub is_visible: bool,
}

/// A member's request.
#[derive(Clone, Debug)]
pub struct Demand {
    pub member: ByteString,
    pub records: i64,
    /// Otherwise limits are rounded up to the end of a batch.
    pub is_exact: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Acquired {
    pub first: i64,
    pub last: i64,
    pub deliveries: i16,
}

/// Records that wait for their dead letters.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DeadLetters {
    pub first: i64,
    pub last: i64,
    pub deliveries: i16,
    /// Otherwise they have reached the limit of deliveries.
    pub is_rejected: bool,
}

/// Times are in ms of a steady clock.
#[derive(Clone, Debug)]
pub struct Delivery {
    pub rules: DeliveryRules,
    /// All records below are finished.
    start: i64,
    /// No record from here on was delivered.
    end: i64,
    /// Covers all offsets from `start` to `end`.
    runs: Runs<Run>,
    /// The changes that the share coordinator lacks.
    unstored: Vec<StateRange>,
    /// The first and last offsets of records that were given up, and are not reported yet.
    given_up: Vec<(i64, i64)>,
}

impl Delivery {
    /// Continues from a stored state, which has a start offset.
    pub fn new(state: &ShareState, rules: DeliveryRules) -> Delivery {
        let (start, runs, unstored) = (state.start, Runs::default(), Vec::new());
        let mut delivery =
            Delivery { rules, start, end: start, runs, unstored, given_up: Vec::new() };
        for range in state.ranges.iter().filter(|it| start <= it.last && it.last < i64::MAX) {
            let StateRange { first, last, deliveries, .. } = *range;
            let status = match range.state {
                2 => Status::Acknowledged,
                3 => Status::Archiving { is_rejected: deliveries < rules.max_deliveries },
                4 => Status::Archived,
                _ => READY,
            };
            delivery.extend_to(last);
            delivery
                .runs
                .update(first.max(start), last, |_| Run { status: status.clone(), deliveries });
        }
        delivery.advance();
        delivery
    }

    pub fn start(&self) -> i64 {
        self.start
    }

    /// The number of records that members hold.
    pub fn held(&self) -> i64 {
        self.count(|run| matches!(run.status, Status::Acquired { .. }))
    }

    fn count(&self, matches: impl Fn(&Run) -> bool) -> i64 {
        let runs = self.runs.iter().filter(|(.., run)| matches(run));
        runs.map(|(first, last, _)| last - first + 1).sum()
    }

    /// The first offset that a member can acquire; `None` while the window is full.
    pub fn next_offset(&self, now: i64) -> Option<i64> {
        let again = self.runs.iter().find(|(.., run)| run.is_ready(now));
        again.map(|(first, ..)| first).or((self.room() > 0).then_some(self.end))
    }

    fn room(&self) -> i64 {
        self.rules.window - (self.end - self.start)
    }

    /// The next end of a lock or of a backoff.
    pub fn next_deadline(&self, now: i64) -> Option<i64> {
        let deadline = |(.., run): (i64, i64, &Run)| match run.status {
            Status::Available(at) if at > now => Some(at),
            Status::Acquired { until, .. } => Some(until),
            _ => None,
        };
        self.runs.iter().filter_map(deadline).min()
    }

    /// Acquires records of the batches that follow the offset `from` in the log.
    pub fn acquire(
        &mut self,
        demand: &Demand,
        (mut from, batches): (i64, &[LogBatch]),
        now: i64,
    ) -> Vec<Acquired> {
        let (mut acquired, mut left) = (Vec::new(), demand.records);
        for batch in batches {
            // Compaction has removed the records before the batch.
            self.skip(from, if batch.is_visible { batch.first - 1 } else { batch.last });
            from = from.max(batch.first);
            if batch.is_visible {
                left = self.acquire_in(demand, (from, batch.last), left, now, &mut acquired);
            }
            from = batch.last + 1;
            if left <= 0 || from > self.end {
                break;
            }
        }
        acquired
    }

    /// Acquires records of one batch. Returns how many more the member may get.
    fn acquire_in(
        &mut self,
        demand: &Demand,
        (first, last): (i64, i64),
        mut left: i64,
        now: i64,
        acquired: &mut Vec<Acquired>,
    ) -> i64 {
        let again = self.runs.within(first, last).filter(|(.., run)| run.is_ready(now));
        let mut ready =
            Vec::from_iter(again.map(|(first, last, run)| (first, last, run.deliveries)));
        if self.end <= last && self.room() > 0 {
            let last = if demand.is_exact { last.min(self.end + self.room() - 1) } else { last };
            ready.push((self.end, last, 0));
        }
        for (first, last, before) in ready {
            let mut count = last - first + 1;
            if let Some(most) = self.isolated(before, count) {
                if !acquired.is_empty() {
                    return 0;
                }
                (count, left) = (most.min(left), 0);
            } else if demand.is_exact {
                count = count.min(left);
            }
            let (last, deliveries) = (first + count - 1, before.saturating_add(1));
            let until = now + self.rules.lock_ms;
            let status = Status::Acquired { member: demand.member.clone(), until };
            self.runs.set(first, last, Run { status, deliveries });
            self.end = self.end.max(last + 1);
            match acquired
                .last_mut()
                .filter(|it| it.last + 1 == first && it.deliveries == deliveries)
            {
                Some(previous) => previous.last = last,
                None => acquired.push(Acquired { first, last, deliveries }),
            }
            left -= count;
            if left <= 0 {
                break;
            }
        }
        left
    }

    /// How many of these records a member gets, and no others, if they have failed often. So a record
    /// that kills its consumer does not take its neighbours to the limit.
    fn isolated(&self, deliveries: i16, count: i64) -> Option<i64> {
        let limit = self.rules.max_deliveries;
        let is_suspect = limit > 2 && deliveries >= ((limit + 1) / 2).max(2);
        is_suspect.then(|| if deliveries >= limit - 1 { 1 } else { (count / 2).max(1) })
    }

    /// Applies all acknowledgements, or none.
    ///
    /// # Errors
    /// INVALID_RECORD_STATE if the member does not hold a record; INVALID_REQUEST for a range that
    /// reaches beyond the delivered records.
    pub fn acknowledge(
        &mut self,
        member: &str,
        acks: &[AckRange],
        now: i64,
    ) -> Result<(), ErrorCode> {
        for ack in acks {
            let is_valid = |(.., run): (i64, i64, &Run)| {
                run.is_held_by(member) || ack.kind == AckType::Gap && run.is_finished()
            };
            if ack.first >= self.end && self.start == self.end
                || !self.runs.within(ack.first, ack.last).all(is_valid)
            {
                return Err(ErrorCode::InvalidRecordState);
            }
            if ack.last >= self.end {
                return Err(ErrorCode::InvalidRequest);
            }
        }
        for ack in acks {
            self.change((ack.first, ack.last), |run, rules| {
                run.is_held_by(member).then(|| match ack.kind {
                    AckType::Gap => Status::Archived,
                    AckType::Accept => Status::Acknowledged,
                    AckType::Release => released(run, rules, now + backoff(run, rules)),
                    AckType::Reject => failed(rules, true),
                    AckType::Renew => {
                        Status::Acquired { member: member.into(), until: now + rules.lock_ms }
                    }
                })
            });
        }
        Ok(())
    }

    /// Releases all records of a member whose session has ended.
    pub fn release(&mut self, member: &str) {
        self.change((self.start, self.end), |run, rules| {
            run.is_held_by(member).then(|| released(run, rules, i64::MIN))
        });
    }

    /// Releases all records of a member that has not judged them, as if it had never got them.
    pub fn take_back(&mut self, member: &str) {
        let held = self.runs.iter().filter(|(.., run)| run.is_held_by(member));
        for (first, last, run) in Vec::from_iter(held.map(|(a, b, run)| (a, b, run.clone()))) {
            self.runs.set(first, last, Run { deliveries: run.deliveries - 1, ..run });
        }
        self.release(member);
    }

    /// The ranges of records that have reached the limit of deliveries since the last call.
    pub fn take_given_up(&mut self) -> Vec<(i64, i64)> {
        std::mem::take(&mut self.given_up)
    }

    /// Releases the records whose locks have run out. Returns their number.
    pub fn expire_locks(&mut self, now: i64) -> i64 {
        let is_over =
            |run: &Run| matches!(run.status, Status::Acquired { until, .. } if until <= now);
        let count = self.count(is_over);
        if count > 0 {
            self.change((self.start, self.end), |run, rules| {
                is_over(run).then(|| released(run, rules, i64::MIN))
            });
        }
        count
    }

    /// Gives up the records below the start of the log, except those that members hold. Returns
    /// their number, which includes markers and gaps.
    pub fn skip_to(&mut self, log_start: i64) -> i64 {
        self.extend_to(log_start - 1);
        let waiting = self.runs.iter().filter(|(.., run)| run.is_ready(i64::MAX));
        let lost = waiting.map(|(first, last, _)| (log_start.min(last + 1) - first).max(0)).sum();
        self.skip(self.start, log_start - 1);
        lost
    }

    fn skip(&mut self, first: i64, last: i64) {
        if first <= last {
            self.extend_to(last);
            self.change((first, last), |run, _| {
                matches!(run.status, Status::Available(_)).then_some(Status::Archived)
            });
        }
    }

    fn extend_to(&mut self, last: i64) {
        if self.end <= last {
            self.runs.set(self.end, last, Run { status: READY, deliveries: 0 });
            self.end = last + 1;
        }
    }

    /// The first records that wait for their dead letters.
    pub fn dead_letters(&self) -> Option<DeadLetters> {
        self.runs.iter().find_map(|(first, last, run)| match run.status {
            Status::Archiving { is_rejected } => {
                Some(DeadLetters { first, last, deliveries: run.deliveries, is_rejected })
            }
            _ => None,
        })
    }

    /// Finishes records whose dead letters are stored.
    pub fn archive(&mut self, first: i64, last: i64) {
        self.change((first, last), |run, _| {
            matches!(run.status, Status::Archiving { .. }).then_some(Status::Archived)
        });
    }

    fn change(
        &mut self,
        (first, last): (i64, i64),
        new: impl Fn(&Run, &DeliveryRules) -> Option<Status>,
    ) {
        let changed = self.runs.within(first, last).filter_map(|(first, last, run)| {
            Some((first, last, Run { status: new(run, &self.rules)?, deliveries: run.deliveries }))
        });
        for (first, last, mut run) in Vec::from_iter(changed) {
            if run.status == Status::GivenUp {
                self.given_up.push((first, last));
                run.status = failed(&self.rules, false);
            }
            let state = match run.status {
                Status::Available(_) => Some(0),
                Status::Acquired { .. } => None,
                Status::Acknowledged => Some(2),
                Status::Archiving { .. } => Some(3),
                Status::Archived | Status::GivenUp => Some(4),
            };
            let deliveries = run.deliveries;
            self.unstored.extend(state.map(|state| StateRange { first, last, state, deliveries }));
            self.runs.set(first, last, run);
        }
        self.advance();
    }

    fn advance(&mut self) {
        loop {
            let first = self.runs.iter().next().filter(|(.., run)| run.is_finished());
            let Some((_, last, _)) = first else { return };
            self.start = last + 1;
            self.runs.remove_first();
        }
    }

    pub fn has_update(&self) -> bool {
        !self.unstored.is_empty()
    }

    /// The changes since the last call, for the share coordinator.
    pub fn take_update(&mut self) -> StateUpdate {
        let mut ranges = std::mem::take(&mut self.unstored);
        ranges.retain(|range| range.last >= self.start);
        let complete = i32::try_from(self.count(Run::is_finished)).unwrap_or(i32::MAX);
        StateUpdate { start: self.start, complete, ranges }
    }
}

fn released(run: &Run, rules: &DeliveryRules, from: i64) -> Status {
    if run.deliveries >= rules.max_deliveries { Status::GivenUp } else { Status::Available(from) }
}

fn failed(rules: &DeliveryRules, is_rejected: bool) -> Status {
    if rules.has_dead_letters { Status::Archiving { is_rejected } } else { Status::Archived }
}

fn backoff(run: &Run, rules: &DeliveryRules) -> i64 {
    let factor = 1 << (run.deliveries - 1).clamp(0, 30);
    rules.backoff_ms.saturating_mul(factor).min(rules.max_backoff_ms)
}
