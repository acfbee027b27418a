//! Filters for batches and records.

use klog_console::values::{self, Span};
use klog_forensics::ScannedBatch;
use klog_text::RecordView;
use regex::bytes::Regex;

use super::Args;

#[derive(Clone, Debug)]
pub struct Filter {
    offsets: Option<Span<i64>>,
    times: Option<Span<i64>>,
    producer: Option<i64>,
    key: Option<Regex>,
    /// The offset after the last batch.
    next: i64,
    past: bool,
}

impl Filter {
    pub fn new(args: &Args) -> Filter {
        let now = values::now();
        Filter {
            offsets: args.filters.offsets,
            times: args.filters.times.map(|span| span.map(|when| when.at(now).0)),
            producer: args.filters.producer_id,
            key: args.records.key_regex.clone(),
            next: 0,
            past: false,
        }
    }

    /// Starts with the first batch of another log.
    pub fn begin(&mut self) {
        (self.next, self.past) = (0, false);
    }

    /// The requested offsets: first, and end (exclusive).
    pub fn offsets(&self) -> (i64, i64) {
        let span = self.offsets;
        let from = span.and_then(|span| span.from).unwrap_or(0);
        (from, span.and_then(|span| span.to).unwrap_or(i64::MAX))
    }

    /// True if all later batches have higher offsets than requested.
    pub fn is_past(&self) -> bool {
        self.past
    }

    /// True if the batch matches all filters. Batches must be passed in offset order.
    pub fn matches_batch(&mut self, scanned: &ScannedBatch) -> bool {
        let (latest, base) =
            (scanned.max_timestamp(), scanned.found.header.map(|it| it.base_timestamp));
        let earliest = base.filter(|base| *base >= 0).or(latest);
        let in_time = self.times.is_none_or(|span| {
            latest.is_some_and(|last| span.meets(earliest.unwrap_or(last).min(last), last))
        });
        self.may_match(scanned) && in_time
    }

    /// True if the batch may contain matching records.
    pub fn may_match(&mut self, scanned: &ScannedBatch) -> bool {
        // Formats 0 and 1 store only the last offset.
        let first = scanned.found.header.map_or(self.next, |header| header.base_offset);
        let last = scanned.found.last_offset;
        if scanned.crc.is_ok() {
            self.next = last.saturating_add(1);
            self.past = self.next >= self.offsets().1;
        }
        let producer = scanned.found.header.map(|header| header.producer_id);
        let young = self.times.and_then(|span| span.from);
        self.offsets.is_none_or(|span| span.meets(first.min(last), last))
            && self.producer.is_none_or(|wanted| producer == Some(wanted))
            && young.is_none_or(|from| scanned.max_timestamp().is_some_and(|last| last >= from))
    }

    /// True if the record matches all filters. Its batch must have passed [`Filter::may_match`].
    pub fn matches_record(&self, record: &RecordView<'_>) -> bool {
        let in_time = |span: Span<i64>| record.timestamp.is_some_and(|at| span.contains(at));
        let fits = |key: &Regex| record.key.is_some_and(|bytes| key.is_match(bytes));
        self.offsets.is_none_or(|span| span.contains(record.offset))
            && self.times.is_none_or(in_time)
            && self.key.as_ref().is_none_or(fits)
    }
}
