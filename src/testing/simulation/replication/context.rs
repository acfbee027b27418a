//! The state that all nodes share: time and network, the checker, and the settings of the run.

use std::collections::BTreeMap;

use crate::{Counts, Simulation, Trace};
use klog_os::sim::Rng;
use klog_replica::ReplicationLimits;

use super::checker::Checker;
use super::messages::{Event, FIRST_CLIENT, Produced, Response};
use super::settings::{Sabotage, Settings};

/// A transaction's producer id and epoch. Each transaction has its own epoch (KIP-890).
pub(crate) type TxnKey = (i64, i16);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TxnDecision {
    Open,
    Commit,
    Abort,
}

pub struct Context {
    pub cluster: Simulation<Event>,
    pub rng: Rng,
    pub settings: Settings,
    pub checker: Checker,
    /// The decisions of the transaction coordinator.
    pub transactions: BTreeMap<TxnKey, TxnDecision>,
    pub counts: Counts,
    pub trace: Trace,
    numbers: u64,
}

impl Context {
    pub fn new(seed: u64, settings: Settings) -> Context {
        let mut rng = Rng::new(seed);
        Context {
            cluster: Simulation::new(rng.next_u64()),
            rng,
            checker: Checker::new(settings.topic.compact),
            settings,
            transactions: BTreeMap::new(),
            counts: Counts::default(),
            trace: Trace::default(),
            numbers: 0,
        }
    }

    pub fn count(&mut self, event: &'static str) {
        self.counts.add(event, 1);
    }

    pub fn trace(&self, text: impl FnOnce() -> String) {
        self.trace.write(self.cluster.now_ms(), text);
    }

    /// A number that nothing else has.
    pub fn new_number(&mut self) -> u64 {
        self.numbers += 1;
        self.numbers
    }

    pub fn has(&self, sabotage: Sabotage) -> bool {
        self.settings.sabotage == Some(sabotage)
    }

    pub fn limits(&self) -> ReplicationLimits {
        ReplicationLimits {
            now_ms: self.cluster.now_ms(),
            max_lag_ms: self.settings.max_lag_ms,
            min_isr: if self.has(Sabotage::IgnoreMinIsr) { 1 } else { self.settings.min_isr },
        }
    }

    pub fn respond(&mut self, from: i32, (broker, run): (i32, u64), response: Response) {
        self.cluster.send(from, broker, Event::ToProcess { broker, run, response });
    }

    pub fn answer_client(&mut self, from: i32, client: usize, produced: Produced) {
        self.cluster.send(from, FIRST_CLIENT + client as i32, Event::ToClient(client, produced));
    }
}
