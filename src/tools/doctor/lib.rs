//! Examines a cluster, or the connection to it, and explains what is wrong. Changes nothing.
//!
//! [`Facts::gather`] asks the cluster. [`examine`] lets each check turn the facts into findings,
//! without I/O. [`bundle`] puts both into one JSON document.

mod acls;
mod addresses;
mod bundle;
mod facts;
mod finding;
mod groups;
mod nodes;
mod stalls;
mod topics;

pub use bundle::bundle;
pub use facts::{Cluster, Facts, Gaps, Obstacle};
pub use finding::{Finding, Severity, Wording};

/// The findings of all checks: the worst first, and those of one check together.
pub fn examine(facts: &Facts, wording: Wording) -> Vec<Finding> {
    let mut findings = finding::Findings::new(wording);
    addresses::check(facts, &mut findings);
    if let Some(cluster) = &facts.cluster {
        nodes::check(cluster, &mut findings);
        topics::check(cluster, &mut findings);
        groups::check(cluster, &mut findings);
        acls::check(cluster, &mut findings);
    }
    findings.add_gaps(facts);
    findings.sorted()
}
