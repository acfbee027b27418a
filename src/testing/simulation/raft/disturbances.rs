//! Faults at random times, an administrator who changes the voters, and the end of all faults.

use crate::Quality;
use klog_raft::{Caller, Input, NodeId, ReplicaKey, Request};
use klog_record::control::Voter;

use super::context::Event;
use super::node::Node;
use super::settings::Sabotage;
use super::world::{FAULTY_MS, World};

/// Longer than pauses, late messages and the timeouts of a run together.
const EMPTY_VOTER_WAIT_MS: i64 = 1200;

impl World {
    pub(super) fn disturb(&mut self) {
        if self.shared.simulation.now_ms() >= FAULTY_MS {
            return;
        }
        let shared = &mut self.shared;
        let count = self.nodes.len();
        let leads =
            |node: &Node| node.process.as_ref().is_some_and(|it| it.raft.leader().is_some());
        let leader = self.nodes.iter().position(leads).filter(|_| shared.rng.chance(500));
        let at = leader.unwrap_or_else(|| shared.rng.below(count));
        let other = 1 + shared.rng.below(count) as NodeId;
        let node = &mut self.nodes[at];
        let down_ms = shared.rng.pick(&[1, 20, 100, 400]);
        match shared.rng.below(19) {
            choice @ 0..=3 => {
                node.stop(choice > 0, shared);
                shared.simulation.after(down_ms, Event::Start(node.id));
            }
            4 => {
                for node in &mut self.nodes {
                    node.stop(true, shared);
                    let down_ms = shared.rng.below(50) as i64;
                    shared.simulation.after(down_ms, Event::Start(node.id));
                }
            }
            5 => {
                shared.count("pauses");
                node.paused_until = shared.simulation.now_ms() + down_ms;
                shared.simulation.after(0, Event::Disconnected(node.id));
            }
            6 => shared.simulation.network.cut(node.id, other),
            7 => shared.isolate(node.id),
            8 | 9 => shared.simulation.network.heal(),
            10 | 11 => self.change_voters(other),
            12 => self.replace_disk(other),
            17 | 18 => self.restore_disk(other),
            13 | 14 => node.step(Input::Resign, shared),
            _ => shared.simulation.after(0, Event::Disconnected(node.id)),
        }
        let pause = self.shared.rng.pick(&[10, 30, 80, 200]);
        self.after(pause, Event::Fault);
    }

    /// Asks each node that leads to add or remove a voter.
    fn change_voters(&mut self, id: NodeId) {
        let new = self.nodes[id as usize - 1].voter();
        for node in &mut self.nodes {
            let Some(process) = &node.process else { continue };
            if process.raft.leader().is_none() || self.shared.settings.kraft_version == 0 {
                continue;
            }
            let request = match process.raft.voters().latest().find(id) {
                Some(Voter { directory_id, .. }) => {
                    let lives = *directory_id == new.directory_id;
                    // Without a majority of living voters, no quorum recovers.
                    if lives && self.shared.counts.has("new disks") {
                        continue;
                    }
                    Request::RemoveVoter(ReplicaKey { id, directory: *directory_id })
                }
                None => Request::AddVoter {
                    voter: new.clone(),
                    ack_when_committed: true,
                    in_pairs: false,
                },
            };
            self.shared.count("voter changes");
            node.step(Input::Request { caller: Caller(0), request }, &mut self.shared);
        }
    }

    /// Replaces a disk once, if the quorum survives that.
    fn replace_disk(&mut self, id: NodeId) {
        let is_safe = |node: &Node| {
            node.process.as_ref().is_some_and(|process| {
                let voters = process.raft.voters();
                voters.latest().len() > 2
                    && voters.latest_offset() < Some(process.raft.high_watermark())
            })
        };
        // A fixed voter with an empty disk waits until all that it took part in is over.
        let is_fixed = self.shared.settings.kraft_version == 0;
        let waits = is_fixed && !self.shared.has(Sabotage::TrustEmptyDisks);
        let wait_ms = if waits { EMPTY_VOTER_WAIT_MS } else { 20 };
        let starts_at = self.shared.simulation.now_ms() + wait_ms;
        if starts_at < FAULTY_MS
            && !self.has_lost_a_disk()
            && (is_fixed || self.nodes.iter().all(is_safe))
        {
            let node = &mut self.nodes[id as usize - 1];
            node.replace_disk(&mut self.shared);
            node.down_until = starts_at;
            self.after(wait_ms, Event::Start(id));
        }
    }

    fn has_lost_a_disk(&self) -> bool {
        self.shared.counts.has("new disks") || self.shared.counts.has("restored disks")
    }

    /// Copies all disks, and restores one of them the next time. The voters must be fixed: an old copy
    /// would wait for removed ones.
    fn restore_disk(&mut self, id: NodeId) {
        let wait_ms = if self.shared.has(Sabotage::TrustCopies) { 20 } else { EMPTY_VOTER_WAIT_MS };
        let starts_at = self.shared.simulation.now_ms() + wait_ms;
        let is_possible = self.shared.settings.kraft_version == 0 && !self.has_lost_a_disk();
        let node = &mut self.nodes[id as usize - 1];
        if node.backup.is_none() {
            self.nodes.iter_mut().for_each(|node| node.backup = Some(node.disk.clone()));
        } else if is_possible && starts_at < FAULTY_MS {
            node.restore_disk(&mut self.shared);
            node.down_until = starts_at;
            self.after(wait_ms, Event::Start(id));
        }
    }

    pub(super) fn heal(&mut self) {
        self.shared.trace(|| "the faults end".to_owned());
        let shared = &mut self.shared;
        shared.simulation.network.heal();
        shared.simulation.network.quality = Quality::GOOD;
        shared.settings.broken_connections = 0;
        shared.settings.slow_flushes = 0;
        shared.settings.ambushes.clear();
        for node in &mut self.nodes {
            node.paused_until = 0;
            node.start(shared);
        }
    }
}
