//! Maps the records that the reader of stdout has taken to the offsets that a group may commit.
//! Pure.

use std::collections::VecDeque;

use klog_client::CommittedOffset;
use klog_console::cluster::Partition;

/// Records of one partition that are in the outlet.
pub struct Entry {
    pub partition: Partition,
    /// The outlet's number of the first record.
    pub first: u64,
    /// The offset and the leader epoch of each record.
    pub records: Vec<(i64, Option<i32>)>,
}

impl Entry {
    /// The outlet's number of the record after the entry.
    pub fn end(&self) -> u64 {
        self.first + self.records.len() as u64
    }
}

#[derive(Default)]
pub struct Ledger {
    /// In the order of the outlet.
    entries: VecDeque<Entry>,
    /// All records with a lower number are settled.
    taken: u64,
}

impl Ledger {
    pub fn add(&mut self, entry: Entry) {
        self.entries.push_back(entry);
    }

    /// The offsets to store, oldest first, now that the reader has taken the records before `taken`.
    pub fn settle(&mut self, taken: u64) -> Vec<(Partition, CommittedOffset)> {
        let mut offsets = Vec::new();
        if std::mem::replace(&mut self.taken, taken) == taken {
            return offsets;
        }
        while let Some(entry) = self.entries.front().filter(|entry| entry.first < taken) {
            let last = (taken.min(entry.end()) - entry.first - 1) as usize;
            let (offset, leader_epoch) = entry.records[last];
            let next = CommittedOffset { leader_epoch, ..CommittedOffset::at(offset + 1) };
            offsets.push((entry.partition.clone(), next));
            if taken < entry.end() {
                break;
            }
            self.entries.pop_front();
        }
        offsets
    }

    /// Whether the reader has yet to take records of the partition.
    pub fn has(&self, partition: &Partition) -> bool {
        self.entries.iter().any(|entry| entry.partition == *partition)
    }

    /// Removes and returns the entries of a partition.
    pub fn remove(&mut self, partition: &Partition) -> VecDeque<Entry> {
        let entries = std::mem::take(&mut self.entries).into_iter();
        let (removed, kept) = entries.partition(|entry| entry.partition == *partition);
        self.entries = kept;
        removed
    }

    /// The offset of the first record of the partition that the reader has yet to take.
    pub fn first_untaken(&self, partition: &Partition) -> Option<i64> {
        let entry = self.entries.iter().find(|entry| entry.partition == *partition)?;
        Some(entry.records.get(self.taken.saturating_sub(entry.first) as usize)?.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn partition(number: i32) -> Partition {
        (klog_base::TopicName::new("t").expect("a name"), number)
    }

    fn ledger() -> Ledger {
        let mut ledger = Ledger::default();
        for (number, first, offsets) in [(0, 0, [5, 7]), (1, 2, [20, 21]), (0, 4, [8, 9])] {
            let records = offsets.map(|offset| (offset, None)).to_vec();
            ledger.add(Entry { partition: partition(number), first, records });
        }
        ledger
    }

    fn settled(ledger: &mut Ledger, taken: u64) -> Vec<(i32, i64)> {
        ledger.settle(taken).into_iter().map(|((_, number), at)| (number, at.offset)).collect()
    }

    #[test]
    fn offsets_follow_the_last_taken_record_of_each_partition() {
        let mut ledger = ledger();
        assert_eq!(settled(&mut ledger, 0), []);
        assert_eq!(settled(&mut ledger, 1), [(0, 6)]);
        assert_eq!(ledger.first_untaken(&partition(0)), Some(7));
        assert_eq!(settled(&mut ledger, 3), [(0, 8), (1, 21)]);
        assert_eq!(settled(&mut ledger, 6), [(1, 22), (0, 10)]);
        assert!(!ledger.has(&partition(0)));
    }

    #[test]
    fn removed_partition_gets_no_offsets() {
        let mut ledger = ledger();
        assert_eq!(ledger.remove(&partition(0)).len(), 2);
        assert_eq!(settled(&mut ledger, 6), [(1, 22)]);
    }
}
