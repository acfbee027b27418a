//! Faults in the cluster, and the actions of an operator.

use crate::Quality;

use super::messages::{CONTROLLER, Event};
use super::world::World;

const BAD: Quality = Quality { lost: 50, doubled: 50, late: 100, delay_ms: 5, late_ms: 200 };
const TERRIBLE: Quality =
    Quality { lost: 300, doubled: 200, late: 300, delay_ms: 20, late_ms: 500 };

impl World {
    pub fn disturb(&mut self) {
        let id = 1 + self.cx.rng.below(self.machines.len()) as i32;
        match self.cx.rng.below(100) {
            0..=9 if self.cx.settings.loses_a_disk => self.lose_disk(id),
            20..=34 if self.cx.settings.loses_a_disk => {
                self.machines.iter_mut().for_each(|it| it.backup = it.os.disk.files());
            }
            0..=19 => self.kill(id),
            20..=34 => self.cut_power(id),
            35..=37 => (1..=self.machines.len() as i32).for_each(|id| self.cut_power(id)),
            38..=47 => self.stop(id),
            48..=62 => self.isolate(id),
            63..=74 => self.cx.cluster.network.heal(),
            75..=82 => {
                let quality = self.cx.rng.pick(&[Quality::GOOD, BAD, TERRIBLE]);
                self.cx.cluster.network.quality = quality;
            }
            83..=88 => self.controller.move_leader(id),
            89..=93 => self.reassign(),
            94 => self.controller.reassign(None),
            95..=96 => {
                self.controller.fail_over(self.cx.cluster.now_ms());
                self.cx.count("new controllers");
            }
            _ if self.cx.settings.unclean_elections => self.controller.elect_uncleanly(),
            _ => {}
        }
        let pause = self.cx.rng.pick(&[10, 50, 100, 300]);
        self.cx.cluster.after(pause, Event::Disturb);
    }

    fn kill(&mut self, id: i32) {
        let machine = &mut self.machines[id as usize - 1];
        if machine.process.is_some() {
            machine.kill(&mut self.cx);
            self.start_later(id);
        }
    }

    pub fn has_lost_a_disk(&self) -> bool {
        self.cx.counts.has("new disks") || self.cx.counts.has("restored disks")
    }

    /// Kills all brokers, and restores one disk, once.
    fn lose_disk(&mut self, id: i32) {
        if !self.has_lost_a_disk() {
            (1..=self.machines.len() as i32).for_each(|id| self.kill(id));
            self.machines[id as usize - 1].restore(&mut self.cx);
        }
    }

    /// Cuts the power now, or during one of the next changes on the disk.
    fn cut_power(&mut self, id: i32) {
        if !self.cx.settings.power_cuts {
            return;
        }
        let machine = &mut self.machines[id as usize - 1];
        if machine.process.is_some() && self.cx.rng.chance(500) {
            machine.os.disk.cut_power_after(self.cx.rng.below(10) as u64);
        } else {
            machine.cut_power(&mut self.cx);
            self.start_later(id);
        }
    }

    fn stop(&mut self, id: i32) {
        if let Some(process) = &mut self.machine(id).process {
            process.stopping = true;
            self.start_later(id);
        }
    }

    /// Cuts a broker off from some nodes, in one or both directions.
    fn isolate(&mut self, id: i32) {
        let (to, from) = (self.cx.rng.chance(700), self.cx.rng.chance(700));
        for other in CONTROLLER..=self.machines.len() as i32 {
            if other == id || self.cx.rng.chance(300) {
                continue;
            }
            if to {
                self.cx.cluster.network.cut(other, id);
            }
            if from {
                self.cx.cluster.network.cut(id, other);
            }
        }
        self.cx.count("isolated brokers");
    }

    fn reassign(&mut self) {
        let mut brokers: Vec<i32> = (1..=self.machines.len() as i32).collect();
        let first = self.cx.rng.below(brokers.len());
        brokers.rotate_left(first);
        brokers.truncate(self.cx.settings.replicas);
        self.controller.reassign(Some(brokers));
        self.cx.count("reassignments");
    }
}
