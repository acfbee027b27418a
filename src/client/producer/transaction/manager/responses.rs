//! Handles the responses to a transactional producer's requests.

use super::super::super::super::error::ClientError;
use super::super::super::window::ProducerIdAndEpoch;
use super::super::AbortCause;
use super::super::error_action::{ErrorAction, most_severe};
use super::{ManagerState, NextAction, Step, StepResult, TransactionManager, TransactionVersion};
use klog_base::ErrorCode;

impl TransactionManager {
    /// Handles the result of a step.
    pub(in super::super) fn on_result(&mut self, step: &Step, result: StepResult) -> NextAction {
        let (codes, identity) = match result {
            StepResult::Response { codes, identity } => (codes, identity),
            StepResult::NoResponse => {
                self.lost_response |=
                    matches!(step, Step::AddPartitions { .. } | Step::AddOffsets { .. });
                return NextAction::FindCoordinator;
            }
            StepResult::Failed(cause) => {
                self.fail(AbortCause::Refused(cause));
                return NextAction::Continue;
            }
        };
        let Some((meaning, code)) = most_severe(step.api(), codes) else {
            self.on_done(step, identity);
            return NextAction::Continue;
        };
        let cause = || {
            let what = format!("{} of {}", step.what(), self.id);
            AbortCause::Refused(ClientError::Refused { what, code, message: None })
        };
        let nothing_began =
            code == ErrorCode::InvalidTxnState && self.lost_response && !self.started;
        if nothing_began && let Step::End { .. } = step {
            self.complete();
            return NextAction::Continue;
        }
        match meaning {
            ErrorAction::Retry => return NextAction::Retry,
            ErrorAction::FindCoordinator => return NextAction::FindCoordinator,
            ErrorAction::Abort => {
                let unknown = code == ErrorCode::UnknownProducerId;
                let aborts = matches!(self.state, ManagerState::Ending { commit: false, .. });
                match (step, aborts) {
                    // The coordinator does not know the transaction, so it cannot abort it. A new
                    // epoch invalidates the batches.
                    (Step::End { .. }, true) if unknown && self.latest.can_bump_epoch => {
                        self.needs_new_epoch = true;
                        self.complete();
                    }
                    (Step::End { .. }, true) => self.fail(cause()),
                    _ => self.must_abort(cause(), unknown),
                }
            }
            ErrorAction::Fatal => self.fail(cause()),
        }
        NextAction::Continue
    }

    fn on_done(&mut self, step: &Step, identity: Option<ProducerIdAndEpoch>) {
        match step {
            Step::Init { current } => {
                self.identity = identity.or(*current);
                if matches!(
                    self.state,
                    ManagerState::Unready | ManagerState::Ending { ended: true, .. }
                ) {
                    self.needs_new_epoch = false;
                    self.become_ready();
                }
            }
            Step::AddPartitions { partitions, .. } => {
                self.started = true;
                for key in partitions {
                    self.wanted.remove(key);
                    self.added.insert(key.clone());
                }
            }
            Step::AddOffsets { .. } => {
                self.started = true;
                if let Some(next) = self.offsets.front_mut() {
                    next.added = true;
                }
            }
            Step::CommitOffsets { .. } => drop(self.offsets.pop_front()),
            Step::End { .. } => {
                self.identity = identity.or(self.identity);
                self.complete();
            }
        }
    }

    /// Completes the transaction, or requests a new epoch first.
    pub(super) fn complete(&mut self) {
        let ManagerState::Ending { commit, .. } = self.state else { return };
        // After an upgrade to version 2, a new epoch separates the batches of the two protocols.
        let upgraded = (self.txn_version, self.latest.txn_version)
            == (TransactionVersion::V1, TransactionVersion::V2);
        self.needs_new_epoch |= upgraded && self.started;
        self.state = ManagerState::Ending { commit, ended: true };
        if !self.needs_new_epoch {
            self.become_ready();
        }
    }

    pub(super) fn needs_epoch_request(&self) -> bool {
        matches!(self.state, ManagerState::Ending { ended: true, .. })
    }

    fn become_ready(&mut self) {
        self.state = ManagerState::Ready;
        self.txn_version = self.latest.txn_version;
        self.wanted.clear();
        self.added.clear();
        self.offsets.clear();
        (self.started, self.lost_response) = (false, false);
        self.assert_invariants();
    }
}
