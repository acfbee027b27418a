//! A damaged segment, on its way from the read that found the damage to the task that fetches the
//! segment again from another replica (`interbroker/repairs.rs`).

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;

use super::local::Partition;
use klog_log::{ReadError, SegmentCheck};

/// The longest wait of a read for the repair. Afterwards the partition is offline until the repair
/// succeeds.
const WAIT: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub struct DamagedSegment {
    pub partition: Arc<Partition>,
    pub file: PathBuf,
    /// The number of times that the segment was replaced before.
    pub version: u32,
    /// Tells the waiting read that the segment is repaired. Dropped if it cannot be.
    pub repaired: mpsc::Sender<()>,
}

pub(crate) type DamagedSegments = mpsc::UnboundedSender<DamagedSegment>;

impl Partition {
    /// Waits until the segment, which failed a check with `error`, is replaced by the copy of another
    /// replica. Takes the partition offline if this takes too long. Blocking, without the log's lock.
    /// Returns whether the segment was replaced.
    pub(super) fn until_repaired(
        self: &Arc<Partition>,
        check: &SegmentCheck,
        error: &ReadError,
    ) -> bool {
        let (file, version) = check.segment();
        let is_replaced = || self.log().has_replaced(file, version);
        if is_replaced() {
            return true;
        }
        let (repaired, mut done) = mpsc::channel(1);
        let damaged =
            DamagedSegment { partition: self.clone(), file: file.into(), version, repaired };
        let is_sent = self.damaged_segments().is_some_and(|to| to.send(damaged).is_ok());
        if is_sent && klog_os::thread::wait(WAIT, done.recv()) == Some(Some(())) {
            return true;
        }
        self.read_failed(error);
        // The repair may have ended between the two lines above.
        let is_repaired = is_replaced();
        if is_repaired {
            self.repaired();
        }
        is_repaired
    }
}
