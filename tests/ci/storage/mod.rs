//! The files of a broker: through crashes, damage and full disks, and as Kafka reads them.

mod compaction;
mod crash;
mod damage;
mod disks;
mod dump_agree;
mod dump_segment;
mod dump_stored;
mod files;
mod forensics;
mod full_disk;
mod in_flight;
mod log_dir_moves;
pub mod power_cut;
