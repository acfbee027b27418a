//! A folder as the source or the target of a mirror.
//!
//! `TOPIC-PARTITION/OFFSET.log` are segments in Kafka's format, with the committed batches and the
//! offsets of the source. The manifest says how many of their bytes count.

mod error;
mod manifest;
mod reader;
mod subjects;
mod writer;

pub use error::{FolderError, ManifestFault, SegmentFault};
pub use manifest::incomplete_partitions;
pub(crate) use reader::Reader;
pub(crate) use subjects::{Subjects, Versions, read_subjects, write_subjects};
pub(crate) use writer::Writer;

/// Options that create a file for its owner alone, and follow no link.
fn private_file() -> std::fs::OpenOptions {
    let mut options = klog_os::own_file();
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options
}
