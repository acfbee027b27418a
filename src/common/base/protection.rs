//! Protections that tests can switch off, to show that they would notice the harm.

use std::cell::Cell;

/// A rule that keeps records from being lost, repeated or mixed up. It always holds, except in a test's
/// simulation, and in a build with the feature `unprotected`, where `KLOG_UNPROTECTED` may name it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Protection {
    /// With `flush.messages`, records are on disk before they are acknowledged.
    Flush,
    /// The high watermark waits for the in-sync replicas.
    Replication,
    /// A follower whose records are of other epochs than its leader's truncates them.
    Divergence,
    /// A leader writes a repeated batch only once.
    Duplicates,
    /// A transaction is complete only once all of its markers are written.
    Markers,
    /// A late EndTxn of an older client does not end the next transaction.
    LateEnds,
    /// A producer whose transactional id another one has taken over writes and commits nothing more.
    Fencing,
    /// Data from before the start of a broker is checked before it is served.
    Checksums,
    /// Several controllers found a cluster only when all of them are empty.
    Founding,
    /// An empty controller listens for the calls of a quorum before it founds one.
    Listening,
    /// A voter with an empty disk does not vote.
    EmptyVoters,
    /// A file cannot name other voters than the data directory.
    KnownVoters,
    /// A replica without its log begins at offset 0.
    LostReplicas,
    /// A replica from before the start compares its log before it leads.
    Comparison,
    /// A follower keeps the committed records that its leader lacks.
    CommittedRecords,
    /// A share group's acknowledgement is stored before it is confirmed.
    ShareState,
    /// The later one of two branches of a cluster stops.
    Branches,
    /// A fork moves producer ids and leader epochs beyond those of the old branch.
    Counters,
    /// A removed, replaced or doubled directory stays out of its cluster.
    Retirement,
    /// A node writes only to the bucket whose id the metadata know.
    BucketId,
    /// A new cluster serves only once it survives the loss of a voter.
    FirstVoters,
    /// A restored controller waits until a leader that it may have helped to replace has given up.
    OutdatedLeaders,
    /// A fetch session reports a partition's offsets again in a new leader epoch.
    SessionEpochs,
    /// A trim in the bucket waits for the followers.
    TieredTrims,
    /// Only a replica with all committed records is elected.
    Elections,
    /// A broker that may have lost records leaves the ISR when it registers.
    Restarts,
    /// Nothing is committed while too few replicas are in sync.
    MinIsr,
    /// A replica begins with its stored high watermark, and not with the end of its log.
    StoredWatermarks,
    /// A fetch with `read_committed` names the aborted transactions.
    AbortedLists,
    /// A classic group refuses the commits of a member that it has replaced.
    Zombies,
}

thread_local! {
    static SWITCHED_OFF: Cell<Option<Protection>> = const { Cell::new(None) };
}

impl Protection {
    /// Switches one protection off for the simulation on this thread; `None` switches it on again.
    pub fn switch_off(protection: Option<Protection>) {
        SWITCHED_OFF.set(protection);
    }

    #[inline]
    pub fn is_off(self) -> bool {
        #[cfg(feature = "unprotected")]
        {
            static OFF: std::sync::LazyLock<Option<String>> =
                std::sync::LazyLock::new(|| std::env::var("KLOG_UNPROTECTED").ok());
            if OFF.as_ref().is_some_and(|name| *name == format!("{self:?}")) {
                return true;
            }
        }
        SWITCHED_OFF.get() == Some(self)
    }
}
