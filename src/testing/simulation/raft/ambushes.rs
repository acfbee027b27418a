//! Faults at the moments when a node has just promised something, or has not finished a change. Each
//! seed has a few combinations of a moment and a fault, so that these meet often.

use klog_os::sim::Rng;
use klog_raft::{Body, Effect, Read, Request, Response};
use klog_record::control::ControlRecord;

use super::context::{Event, Shared};
use super::node::Node;

/// A moment right after an effect.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Moment {
    SavedElection,
    GrantedVote,
    AskedForVote,
    BecameLeader,
    AppendedVoters,
    /// A follower gets records, and others perhaps do not.
    SentRecords,
    AppendedFetched,
    Truncated,
    BeganFlush,
    Committed,
}

const MOMENTS: [Moment; 10] = [
    Moment::SavedElection,
    Moment::GrantedVote,
    Moment::AskedForVote,
    Moment::BecameLeader,
    Moment::AppendedVoters,
    Moment::SentRecords,
    Moment::AppendedFetched,
    Moment::Truncated,
    Moment::BeganFlush,
    Moment::Committed,
];

impl Moment {
    pub fn after(effect: &Effect) -> Option<Moment> {
        let is_voters = |record: &ControlRecord| matches!(record, ControlRecord::Voters(_));
        Some(match effect {
            Effect::Save(_) => Moment::SavedElection,
            Effect::Reply {
                response: Response { body: Body::Vote { granted: true }, .. }, ..
            } => Moment::GrantedVote,
            Effect::Send { request: Request::Vote(vote), .. } if !vote.pre_vote => {
                Moment::AskedForVote
            }
            Effect::RoleChanged(status) if status.role == "leader" => Moment::BecameLeader,
            Effect::AppendControl(records) if records.iter().any(is_voters) => {
                Moment::AppendedVoters
            }
            Effect::Reply { read: Some(Read::Log { .. }), .. } => Moment::SentRecords,
            Effect::AppendFetched { .. } => Moment::AppendedFetched,
            Effect::Truncate(_) => Moment::Truncated,
            Effect::Flush => Moment::BeganFlush,
            Effect::HighWatermark(_) => Moment::Committed,
            _ => return None,
        })
    }

    /// Whether it comes with each batch, not only with elections and changes of the voters.
    fn is_frequent(self) -> bool {
        use Moment::*;
        matches!(self, SentRecords | AppendedFetched | BeganFlush | Committed)
    }
}

#[derive(Clone, Copy, Debug)]
pub enum Strike {
    /// Prevents all further effects of the step.
    PowerCut,
    /// Comes while requests and responses are on their way.
    LaterPowerCut,
    Isolation,
    Pause,
}

#[derive(Clone, Copy, Debug)]
pub struct Ambush {
    pub moment: Moment,
    pub strike: Strike,
    pub permille: u32,
}

impl Ambush {
    pub fn random(rng: &mut Rng) -> Ambush {
        let moment = rng.pick(&MOMENTS);
        let strikes = [Strike::PowerCut, Strike::LaterPowerCut, Strike::Isolation, Strike::Pause];
        let permille = rng.pick(&[100, 300, 700]) / if moment.is_frequent() { 10 } else { 1 };
        Ambush { moment, strike: rng.pick(&strikes), permille }
    }
}

impl Node {
    pub(crate) fn ambush(&mut self, moment: Option<Moment>, shared: &mut Shared) {
        let Some(moment) = moment else { return };
        for at in 0..shared.settings.ambushes.len() {
            let ambush = shared.settings.ambushes[at];
            if ambush.moment == moment && shared.rng.chance(ambush.permille) {
                shared.count("ambushes");
                self.suffer(ambush.strike, shared);
            }
        }
    }

    fn suffer(&mut self, strike: Strike, shared: &mut Shared) {
        let Some(run) = self.process.as_ref().map(|process| process.run) else { return };
        let duration_ms = shared.rng.pick(&[1, 10, 50, 200]);
        match strike {
            Strike::PowerCut => self.restart(shared),
            Strike::LaterPowerCut => {
                let delay_ms = 1 + shared.rng.below(8) as i64;
                shared.simulation.after(delay_ms, Event::PowerCut { node: self.id, run });
            }
            Strike::Isolation => {
                shared.isolate(self.id);
                shared.simulation.after(duration_ms, Event::Reconnect);
            }
            Strike::Pause => self.paused_until = shared.simulation.now_ms() + duration_ms,
        }
    }

    /// Cuts the power for a short time.
    pub(crate) fn restart(&mut self, shared: &mut Shared) {
        self.stop(true, shared);
        let down_ms = shared.rng.pick(&[0, 0, 5, 100]);
        shared.simulation.after(down_ms, Event::Start(self.id));
    }
}
