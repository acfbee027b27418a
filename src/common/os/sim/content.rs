//! The content of a simulated file: in the page cache, on disk, and the writes that are pending
//! between them.

use std::collections::BTreeMap;

use super::rng::Rng;
use klog_base::Millis;

/// Size in bytes that a disk writes completely or not at all.
const SECTOR: usize = 512;
/// Size in bytes that the page cache writes at once.
const PAGE: usize = 4096;

/// A change since the last sync.
#[derive(Debug)]
enum Pending {
    Write { at: usize, bytes: Vec<u8> },
    SetLen(usize),
}

/// The pages of a file after a failed fsync. Linux marks them clean; the rest depends on the file
/// system.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LostPages {
    /// The next read gets the content on disk.
    Dropped,
    /// Reads still get the pages, but nothing writes them to disk any more.
    Kept,
}

#[derive(Debug, Default)]
pub(crate) struct Content {
    cache: Vec<u8>,
    durable: Vec<u8>,
    pending: Vec<Pending>,
    /// The cache has clean pages that differ from the disk.
    stale: bool,
    /// A crash does not change it, because file systems write it together with the length.
    pub modified: Millis,
    pub created: Millis,
}

impl Content {
    pub(crate) fn made_at(time: Millis) -> Content {
        Content { modified: time, created: time, ..Content::default() }
    }

    /// The content as readers see it.
    pub(crate) fn bytes(&self) -> &[u8] {
        &self.cache
    }

    /// Writes to the page cache.
    pub(crate) fn write(&mut self, at: usize, bytes: &[u8]) {
        let end = at + bytes.len();
        if self.cache.len() < end {
            self.cache.resize(end, 0);
        }
        self.cache[at..end].copy_from_slice(bytes);
        self.pending.push(Pending::Write { at, bytes: bytes.to_vec() });
    }

    /// Truncates or extends the file in the page cache.
    pub(crate) fn set_len(&mut self, length: usize) {
        self.cache.resize(length, 0);
        self.pending.push(Pending::SetLen(length));
    }

    /// Writes all pending changes to disk.
    pub(crate) fn sync(&mut self) {
        if self.stale {
            self.write_dirty_pages();
        } else if !self.pending.is_empty() {
            self.durable.clone_from(&self.cache);
        }
        self.pending.clear();
    }

    /// Writes the pages that were changed since the last sync. All others count as clean, even if
    /// the disk differs.
    fn write_dirty_pages(&mut self) {
        for operation in &self.pending {
            if let Pending::SetLen(length) = operation {
                self.durable.resize(*length, 0);
            }
        }
        self.durable.resize(self.cache.len(), 0);
        for operation in &self.pending {
            if let Pending::Write { at, bytes } = operation {
                let end = (at + bytes.len()).next_multiple_of(PAGE).min(self.cache.len());
                let start = (at / PAGE * PAGE).min(end);
                self.durable[start..end].copy_from_slice(&self.cache[start..end]);
            }
        }
    }

    /// A failed fsync: some pending changes are on disk, and the rest never gets there.
    pub(crate) fn fail_sync(&mut self, rng: &mut Rng, survive_permille: u32, fate: LostPages) {
        let length = self.cache.len();
        self.durable = self.torn(rng, survive_permille);
        self.pending.clear();
        match fate {
            LostPages::Dropped => {
                self.cache.clone_from(&self.durable);
                self.cache.resize(length, 0);
            }
            LostPages::Kept => self.stale = true,
        }
        if self.durable.len() != length {
            self.pending.push(Pending::SetLen(length));
        }
    }

    /// A power cut.
    pub(crate) fn crash(&mut self, rng: &mut Rng, survive_permille: u32) {
        self.durable = self.torn(rng, survive_permille);
        self.cache.clone_from(&self.durable);
        self.pending.clear();
        self.stale = false;
    }

    /// A possible content of the disk: the length of one moment since the last sync, and each
    /// sector of another moment.
    fn torn(&self, rng: &mut Rng, survive_permille: u32) -> Vec<u8> {
        let count = self.pending.len();
        let lengths_known = match rng.below(3) {
            0 => 0,
            1 => count,
            _ => rng.below(count + 1),
        };
        let mut out = self.durable.clone();
        let mut sectors = Sectors { moments: BTreeMap::new(), count, survive_permille };
        for (number, operation) in self.pending.iter().enumerate() {
            let known = number < lengths_known;
            match operation {
                Pending::SetLen(length) if known => out.resize(*length, 0),
                Pending::SetLen(_) => {}
                Pending::Write { at, bytes } => {
                    if known && out.len() < at + bytes.len() {
                        out.resize(at + bytes.len(), 0);
                    }
                    sectors.copy_some(&mut out, *at, bytes, number, rng);
                }
            }
        }
        out
    }
}

/// The pending change up to which each sector was written.
struct Sectors {
    moments: BTreeMap<usize, usize>,
    count: usize,
    survive_permille: u32,
}

impl Sectors {
    /// Copies `bytes`, which belong to change `number`, except for sectors that were written
    /// earlier or not at all. Stops at the end of `out`.
    fn copy_some(&mut self, out: &mut [u8], at: usize, bytes: &[u8], number: usize, rng: &mut Rng) {
        let mut from = 0;
        while from < bytes.len() {
            let to = (SECTOR - (at + from) % SECTOR + from).min(bytes.len());
            let end = (at + to).min(out.len());
            let moment = self.moments.entry((at + from) / SECTOR).or_insert_with(|| {
                match rng.chance(self.survive_permille) {
                    true if rng.chance(500) => self.count,
                    true => rng.below(self.count + 1),
                    false => 0,
                }
            });
            if number < *moment && at + from < end {
                out[at + from..end].copy_from_slice(&bytes[from..end - at]);
            }
            from = to;
        }
    }
}
