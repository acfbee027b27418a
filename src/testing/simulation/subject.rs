//! The simulations by name. A name and a seed identify a run.

use super::cluster::Plan;
use super::report::{Report, observe};
use super::{Trace, cluster, log, raft, remote};

/// The part of klog that a simulation runs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Subject {
    /// The metadata quorum: elections, replication, snapshots and changes of the voters.
    Raft,
    /// A cluster with several brokers, whose loads only write and read partitions.
    Replication,
    /// A log that recovers from power cuts, kills and a failing disk.
    Log,
    /// The same log as a replica, which loses elections and truncates its end.
    LogReplica,
    /// The replicas of a tiered partition with their bucket.
    Remote,
    /// Whole nodes with their clients.
    Cluster,
}

impl Subject {
    pub const ALL: [Subject; 6] = [
        Subject::Raft,
        Subject::Replication,
        Subject::Log,
        Subject::LogReplica,
        Subject::Remote,
        Subject::Cluster,
    ];

    pub fn name(self) -> &'static str {
        match self {
            Subject::Raft => "raft",
            Subject::Replication => "replication",
            Subject::Log => "log",
            Subject::LogReplica => "log-replica",
            Subject::Remote => "remote",
            Subject::Cluster => "cluster",
        }
    }

    /// Runs the simulation with all protections. The same seed gives the same run.
    pub fn run(self, seed: u64, trace: Trace) -> Report {
        match self {
            Subject::Raft => {
                observe(raft::World::new(seed, raft::Settings::random(seed)).traced(trace))
            }
            Subject::Replication => cluster::run(seed, Plan::of_replication(seed), trace),
            Subject::Cluster => cluster::run(seed, Plan::random(seed), trace),
            Subject::Log => observe(log::World::new(seed).traced(trace)),
            Subject::LogReplica => observe(log::World::with_replicas(seed).traced(trace)),
            Subject::Remote => remote::World::new(seed, None).traced(trace).run(),
        }
    }
}
