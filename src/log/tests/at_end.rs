//! The end of a log, where most fetches wait.

use super::roll::{flushed, machine};
use super::*;
use klog_os::sim::Faults;

#[test]
fn reader_at_the_end_needs_no_file() {
    let sim = machine(1);
    let log = flushed(&sim, &config(1 << 20));
    sim.disk.set_faults(Faults { read: 1000, ..Faults::default() });
    assert!(log.slice(Offset::new(1), log.end(), 1, true).is_err(), "reads fail");
    assert_eq!(data(log.slice(log.end(), log.end(), 1, true)).bytes, 0);
}
