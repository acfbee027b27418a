//! The events that show how thorough a campaign was.

use super::{Disaster, Fault};
use crate::machine::RarePath;

/// Paths of the nodes, by the starts of their log lines.
pub(super) const LOG_LINES: &[RarePath] = &[
    ("recovered: the last stop was not clean", "recoveries"),
    ("fenced a broker", "fenced brokers"),
    ("in-sync replicas changed", "ISR changes"),
    ("truncated the replica", "truncated replicas"),
    ("fetch offset out of range", "reset replicas"),
    ("copied records from another replica before leading", "copies before leading"),
    ("the replica has lost its records", "lost replicas"),
    ("the replica was away for longer than delete.retention.ms", "outdated compacted replicas"),
    ("the follower begins after the records in the bucket", "followers from the bucket"),
    ("copied the cluster's metadata", "copied metadata logs"),
    ("removed an incomplete batch from the end of the metadata log", "torn metadata logs"),
    ("the metadata are recovered or from a copy", "generations"),
    ("aborting a transaction that exceeded", "expired transactions"),
    ("rebuilt a wrong index", "rebuilt indexes"),
    ("moved a partition to another log directory", "moves between drives"),
    ("deleted the replica: the partition was moved", "moved replicas"),
    ("log directory has free space again", "drives with room again"),
    ("the disk is full: another replica will lead", "full leaders"),
    ("controlled shutdown incomplete", "incomplete shutdowns"),
    ("connection refused", "refused connections"),
];

/// Events that the loads and the operator count.
const COUNTED: &[&str] = &[
    "acknowledged records",
    "uncertain records",
    "compared replicas",
    "committed transactions",
    "aborted transactions",
    "uncertain transactions",
    "fenced zombies",
    "copied records",
    "assignments",
    "lost partitions",
    "commits",
    "accepted records",
    "redeliveries",
    "trims",
    "cleaned records",
    "expired records",
    "tiered topics with uploads",
    "changes of topics",
    "changes of settings",
    "reassignments",
    "pipelined requests",
    "scrapes",
    "stops at once",
    "exits with an error",
    "refusals repaired",
    "restarts after a full drive",
    "calms with a broken node",
    "waits for the last leader",
];

/// A long campaign has each of these events.
pub fn all_events() -> Vec<&'static str> {
    let logged = LOG_LINES.iter().map(|(_, name)| *name);
    let caused = Fault::ALL.map(Fault::name).into_iter().chain(Disaster::ALL.map(Disaster::name));
    logged.chain(caused).chain(COUNTED.iter().copied()).collect()
}
