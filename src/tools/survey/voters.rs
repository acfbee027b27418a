//! Findings about the quorum, beyond controllers that do not run.

use klog_client::{QuorumDescription, QuorumReplica};

use super::Survey;

/// A problem of the quorum, with its way out.
pub struct Finding {
    pub problem: String,
    pub hint: String,
}

/// The first reason why the quorum would not survive the losses that its size suggests.
pub fn finding(survey: &Survey, quorum: &QuorumDescription) -> Option<Finding> {
    let running = quorum.observers.iter().filter(|it| is_controller(survey, it));
    let running = Vec::from_iter(running.filter(|it| !is_earlier_disk(quorum, it)));
    let replaces = |it: &&&QuorumReplica| {
        quorum.voters.iter().any(|voter| voter.id == it.id && voter.last_fetch < it.last_fetch)
    };
    if let Some(QuorumReplica { id, .. }) = running.iter().find(replaces) {
        return Some(Finding {
            problem: format!("node {id} has a new disk, and does not vote yet"),
            hint: format!(
                "a node of --peers or --join votes again by itself. For others: `klog cluster quorum remove {id}`, then `klog cluster quorum add {id}`"
            ),
        });
    }
    let is_new = |it: &&&QuorumReplica| quorum.voters.iter().all(|voter| voter.id != it.id);
    let waiting = Vec::from_iter(running.iter().filter(is_new).map(|it| it.id));
    let can_change = quorum.voters.iter().all(|voter| voter.directory_id.is_some());
    let (voters, controllers) = (quorum.voters.len(), quorum.voters.len() + waiting.len());
    let first = waiting.first().filter(|_| can_change && voters < 3 && controllers >= 3)?;
    Some(Finding {
        problem: format!("{controllers} controllers run, but node {first} does not vote"),
        hint: format!("`klog cluster quorum add {first}` adds it, or says why it cannot"),
    })
}

/// The leader remembers a node's earlier disk as an observer for a while.
pub fn is_earlier_disk(quorum: &QuorumDescription, observer: &QuorumReplica) -> bool {
    let mut all = quorum.voters.iter().chain(&quorum.observers);
    all.any(|other| other.id == observer.id && other.last_fetch > observer.last_fetch)
}

/// Among klog's nodes, only controllers read the metadata log with a directory id.
fn is_controller(survey: &Survey, observer: &QuorumReplica) -> bool {
    let told = survey.answers.get(&observer.id).and_then(Option::as_ref);
    observer.directory_id.is_some() && told.is_some_and(|told| told.klog_version.is_some())
}

/// The voters that have not had the whole log after this time of the leader's clock.
pub fn silent_since(quorum: &QuorumDescription, since: i64) -> impl Iterator<Item = i32> {
    let is_silent =
        move |it: &&QuorumReplica| it.id != quorum.leader && it.last_caught_up <= Some(since);
    quorum.voters.iter().filter(is_silent).map(|voter| voter.id)
}

/// The time of the description by the leader's clock, if the leader tells.
pub fn time(quorum: &QuorumDescription) -> Option<i64> {
    quorum.voters.iter().find(|voter| voter.id == quorum.leader)?.last_fetch
}
