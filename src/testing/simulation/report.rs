//! The events of a simulation with one seed, and whether all invariants held.

use super::Counts;
use super::panics::{Panic, catch};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Report {
    /// The simulated time at the end of the run.
    pub time_ms: i64,
    pub events: Counts,
    /// The first broken invariant.
    pub finding: Option<Finding>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Finding {
    /// The name of the invariant in the source of its simulation; or `NoPanic`, or `MatchesModel`
    /// for an assertion of the simulation itself.
    pub invariant: String,
    pub detail: String,
}

/// A simulated cluster or machine, which lives once.
pub(crate) trait Simulated {
    /// Lives through faults to the end. Returns the first broken invariant.
    fn run_to_end(&mut self) -> Option<Finding>;

    fn elapsed_ms(&self) -> i64;

    fn events(&self) -> Counts;
}

/// Lets a world live, and reports a panic as a finding.
pub(crate) fn observe(mut world: impl Simulated) -> Report {
    let finding = catch(|| world.run_to_end()).unwrap_or_else(|panic| Some(panic.into()));
    Report { time_ms: world.elapsed_ms(), events: world.events(), finding }
}

impl From<Panic> for Finding {
    fn from(Panic { message, place }: Panic) -> Finding {
        let is_check = place.contains("src/testing/simulation/");
        let invariant = if is_check { "MatchesModel" } else { "NoPanic" };
        Finding { invariant: invariant.to_owned(), detail: format!("{message}\n{place}") }
    }
}
