//! Faults and delays of a simulated disk.

use std::io;

use super::content::LostPages;
use super::rng::Rng;
use super::tree::NameOrder;

/// The probability of each fault, in permille.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Faults {
    /// A read fails with EIO.
    pub read: u32,
    /// A read returns less than requested, as POSIX allows.
    pub short_read: u32,
    /// A write stops part-way with EIO.
    pub write: u32,
    /// An fsync of a file fails with EIO, and the unsynced pages are lost.
    pub sync: u32,
    /// Opening, renaming or removing a file, creating a folder, or an fsync of a folder fails with
    /// EIO and changes nothing.
    pub names: u32,
}

/// The time that disk operations take, in microseconds of the simulated clock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Latency {
    /// Each operation except fsyncs.
    pub operation_us: u64,
    pub sync_us: u64,
}

impl Default for Latency {
    fn default() -> Latency {
        Latency { operation_us: 5, sync_us: 2_000 }
    }
}

/// How much unsynced data a power cut keeps. Each power cut draws new values.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Cut {
    /// The share of sectors and names that survive.
    pub survive_permille: u32,
    pub order: NameOrder,
}

impl Cut {
    pub(crate) fn draw(rng: &mut Rng) -> Cut {
        Cut {
            survive_permille: rng.pick(&[0, 100, 500, 900, 1000]),
            order: rng.pick(&[NameOrder::Journal, NameOrder::Any]),
        }
    }
}

pub(super) fn draw_fate(rng: &mut Rng) -> LostPages {
    rng.pick(&[LostPages::Dropped, LostPages::Kept])
}

/// The error of a broken disk.
pub(super) fn eio() -> io::Error {
    rustix::io::Errno::IO.into()
}

/// The error of a full disk.
pub(super) fn enospc() -> io::Error {
    rustix::io::Errno::NOSPC.into()
}
