//! Disk space that klog reserves in each log directory. On a full disk, the reserve is released at
//! the start, so that klog can recover. Later klog takes it step by step to elect leaders, and to
//! delete topics and records.

use std::path::PathBuf;

use super::LogDir;
use crate::file_names::SPACE_RESERVE;
use klog_os::{OpenMode, Os};

pub const RESERVED_BYTES: u64 = 1 << 20;

/// Smallest reserve that is worth a file.
const LEAST_BYTES: u64 = 64 << 10;

/// A few blocks: enough for a small batch, or for the file `quorum-state`.
const STEP_BYTES: u64 = 16 << 10;

/// The reserved space of a log directory.
#[derive(Clone, Debug)]
pub struct SpaceReserve {
    os: Os,
    folder: PathBuf,
}

impl LogDir {
    pub fn reserve(&self) -> SpaceReserve {
        SpaceReserve { os: self.os().clone(), folder: self.folder().into() }
    }
}

impl SpaceReserve {
    fn usable_bytes(&self) -> std::io::Result<u64> {
        self.os.disk.space(&self.folder).map(|space| space.usable_bytes)
    }

    /// Releases the reserve if the disk is almost full. Returns whether there was one.
    pub fn release(&self) -> bool {
        let usable_bytes = self.usable_bytes().unwrap_or(u64::MAX);
        let file = self.folder.join(SPACE_RESERVE);
        if usable_bytes >= RESERVED_BYTES || self.os.disk.remove_file(&file).is_err() {
            return false;
        }
        tracing::warn!(folder = %self.folder.display(), usable_bytes, "the disk is full: klog released its reserved space; \
            free some space, or delete topics");
        true
    }

    /// Releases a step, unless at most `floor` bytes are left. Producers soon take all that the
    /// caller does not use. Returns whether there is more room.
    pub fn shrink(&self, floor: u64) -> bool {
        let shrink = || {
            let file = self.os.disk.open(&self.folder.join(SPACE_RESERVE), OpenMode::Write).ok()?;
            let held = file.len().ok().filter(|held| *held > floor)?;
            file.set_len(held.saturating_sub(STEP_BYTES)).ok()
        };
        shrink().is_some()
    }

    /// Releases a step for a write that precedes a deletion of records. The last quarter stays for the
    /// deletion of a topic.
    pub fn shrink_to_delete(&self) -> bool {
        self.shrink(RESERVED_BYTES / 4)
    }

    /// Fills the reserve up, as far as there is space.
    pub fn keep(&self) {
        let (disk, file) = (&*self.os.disk, self.folder.join(SPACE_RESERVE));
        let held = disk.open(&file, OpenMode::Read).and_then(|file| file.len()).unwrap_or(0);
        if held >= RESERVED_BYTES {
            return;
        }
        // Some of the last space must remain for other files.
        let usable_bytes = self.usable_bytes().unwrap_or(0);
        let wanted = RESERVED_BYTES.min(held + usable_bytes / 4 * 3);
        if wanted < held + LEAST_BYTES {
            return;
        }
        // Random bytes, because some file systems store zeros without using space.
        let mut bytes = vec![0; wanted as usize];
        self.os.entropy.fill(&mut bytes);
        if let Err(error) = disk.write(&file, &bytes) {
            tracing::debug!(file = %file.display(), %error, "cannot reserve disk space");
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::FileCache;
    use klog_base::Millis;
    use klog_os::sim::SimOs;

    #[test]
    fn reserve_is_released_only_when_the_disk_is_full() {
        let sim = SimOs::new(1, Millis(0));
        let os: Os = sim.os();
        let files = Arc::new(FileCache::new(os.disk.clone(), 16));
        let reserve = LogDir::open(&os, "/data".as_ref(), files).unwrap().reserve();
        let file = reserve.folder.join(SPACE_RESERVE);
        let held = || os.disk.read(&file).unwrap().map_or(0, |bytes| bytes.len());
        assert!(!reserve.release(), "nothing is reserved yet");
        reserve.keep();
        assert_eq!(held() as u64, RESERVED_BYTES);
        assert!(!reserve.release(), "the disk has free space");
        sim.disk.set_capacity(sim.disk.used_bytes());
        assert!(reserve.release());
        assert_eq!(held(), 0);
        // The simulated disk still counts removed files.
        sim.disk.set_capacity(sim.disk.used_bytes() + RESERVED_BYTES);
        reserve.keep();
        assert_eq!(held() as u64, RESERVED_BYTES / 4 * 3, "some free space remains");
    }
}
