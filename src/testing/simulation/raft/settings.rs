//! The settings of a run, and the protections that it may lack.

use crate::Quality;
use klog_os::sim::Rng;
use klog_raft::NodeId;

use super::ambushes::Ambush;

/// A protection that a negative control removes. Only tests do that.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Sabotage {
    /// Nodes do not save their votes.
    ForgetVotes,
    /// Nodes answer a candidate before they save the vote.
    AnswerBeforeSave,
    /// Nodes vote for each candidate with a complete log.
    VoteTwice,
    /// Candidates name the end of their log, whether or not the records are on disk.
    ClaimUnflushed,
    /// Followers report records that are not on disk.
    FetchBeforeFlush,
    /// Nodes do not sync again up to an offset that they have synced, although other records have
    /// replaced those before it.
    ForgetTruncation,
    /// Leaders commit what a majority has, also if that has no record of their epoch.
    CommitOldEpochs,
    /// Leaders commit what is on their own disk.
    CommitAlone,
    /// Voters remain in office after the truncation of their record.
    KeepRemovedVoters,
    /// A voter with an empty disk votes at once.
    TrustEmptyDisks,
    /// A voter with a restored disk votes at once.
    TrustCopies,
    /// The network does not heal.
    StayBroken,
}

#[derive(Clone, Debug)]
pub struct Settings {
    /// The nodes 1 to `nodes` run, and the first `voters` of them are voters at first.
    pub nodes: NodeId,
    pub voters: NodeId,
    /// With kraft.version 0 the voters cannot change.
    pub kraft_version: i16,
    /// Nodes make themselves voters.
    pub auto_join: bool,
    /// Voters repeat a vote without another look at the candidate's log, as Kafka's do.
    pub repeats_votes: bool,
    /// Voters know pre-votes, as Kafka's do since 4.1.
    pub has_pre_votes: bool,
    /// The bootstrap servers are other addresses of the nodes.
    pub has_aliases: bool,
    /// Nodes notice when the process at the other end of a connection ends.
    pub notices_crashes: bool,
    pub snapshots: bool,
    pub election_timeout_ms: i64,
    /// See [`klog_raft::Settings::unreachable_wait_ms`].
    pub unreachable_wait_ms: i64,
    /// The number of batches in a response.
    pub fetch_max_batches: i32,
    /// In permille of the requests.
    pub broken_connections: u32,
    /// In permille of the flushes.
    pub slow_flushes: u32,
    pub ambushes: Vec<Ambush>,
    pub quality: Quality,
    pub sabotage: Option<Sabotage>,
}

impl Settings {
    /// Draws the settings of a run with all protections.
    pub fn random(seed: u64) -> Settings {
        let mut rng = Rng::new(seed);
        let nodes = rng.pick(&[3, 3, 3, 5]);
        let kraft_version = rng.pick(&[0, 1, 1]);
        Settings {
            nodes,
            voters: if kraft_version == 0 {
                nodes
            } else {
                rng.pick(&[1, nodes - 1, nodes, nodes])
            },
            kraft_version,
            auto_join: rng.chance(300),
            repeats_votes: rng.chance(500),
            has_pre_votes: rng.chance(700),
            has_aliases: rng.chance(500),
            notices_crashes: rng.chance(700),
            snapshots: rng.chance(600),
            election_timeout_ms: rng.pick(&[20, 20, 50, 100]),
            unreachable_wait_ms: rng.pick(&[1, 10]),
            fetch_max_batches: rng.pick(&[1, 2, 8]),
            broken_connections: rng.pick(&[0, 10, 100]),
            slow_flushes: rng.pick(&[0, 100, 500]),
            ambushes: (0..rng.below(5)).map(|_| Ambush::random(&mut rng)).collect(),
            quality: Quality {
                lost: rng.pick(&[0, 5, 50, 200]),
                doubled: rng.pick(&[0, 20]),
                late: rng.pick(&[0, 50, 200]),
                delay_ms: rng.pick(&[2, 10]),
                late_ms: rng.pick(&[20, 200]),
            },
            sabotage: None,
        }
    }
}
