//! Holds a controller back whose directory may be a copy. The addresses in its metadata may be those of
//! a cluster that still runs, so the node calls only its configured controllers until one of them shows
//! where it belongs.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until};

use super::arrival::{PAUSES, outdated_leader_wait, waiting_facts};
use super::lobby::Lobby;
use super::quorum_membership::QuorumMembership;
use super::retirement;
use super::start_error::StartError;
use super::waiting::Waiting;
use klog_base::{Protection, quoted};
use klog_config::BrokerConfig;
use klog_connections::SaslListeners;
use klog_dispatch::blocking_or_panic;
use klog_log::{MetaPropertiesFile, read_meta_properties};
use klog_net::{ConnectionSettings, Listener};
use klog_os::Os;
use klog_quorum::{Heard, Memory, NodeFacts, Surveyed, Survivor, copy_of, set_copy_of, survey};

/// The nodes of a new copy that start together find each other within this time.
const GATHER: Duration = Duration::from_secs(2);

/// A controller's directory that may not be the original.
struct Suspect {
    cluster_id: String,
    /// The id of the cluster whose copies it may join.
    origin: String,
    /// `klog cluster recover --as-copy` has made it a cluster, which has not run yet.
    is_new_copy: bool,
    /// Whether it may have lost votes and records.
    is_restored: bool,
    /// Its address in the metadata, if it has another one now.
    old_address: Option<String>,
    /// Whether it has other voters to call.
    has_voters: bool,
    facts: NodeFacts,
}

#[derive(PartialEq, Eq, Debug)]
enum Step {
    Start,
    /// Join the copy with this cluster id.
    JoinCopy(String),
    Wait,
}

impl Suspect {
    /// `None` for an original at its address, and if opening the directory will report an error.
    fn find(config: &BrokerConfig, os: &Os, address: Option<String>) -> Option<Suspect> {
        let stopped = Survivor::open(os, config.metadata_dir()).ok()?;
        let (memory, copy_of) = (stopped.memory().ok()?, copy_of(&*os.disk, config.metadata_dir()));
        let old_address = stopped.address.clone().filter(|old| Some(old) != address.as_ref());
        (memory.is_copy() || old_address.is_some()).then(|| Suspect {
            cluster_id: stopped.cluster_id().to_owned(),
            origin: copy_of.clone().unwrap_or_else(|| stopped.cluster_id().to_owned()),
            is_new_copy: memory.is_recovered() && copy_of.is_some(),
            is_restored: memory.is_copy() && !memory.is_recovered(),
            old_address,
            has_voters: !stopped.others.is_empty(),
            facts: NodeFacts {
                end: stopped.end.get(),
                copy_of: copy_of.filter(|_| memory.is_recovered()),
                ..waiting_facts(config)
            },
        })
    }

    /// `has_gathered`: the other nodes have had their time to start.
    fn step(&self, answers: &[Surveyed], has_gathered: bool) -> Step {
        let is_of_copy = |facts: &&NodeFacts| facts.copy_of.as_ref() == Some(&self.origin);
        let copies =
            answers.iter().filter_map(|it| Some((it, it.facts.as_ref().filter(is_of_copy)?)));
        let rank = |facts: &NodeFacts| (facts.end, -facts.node);
        let mut step = Step::Start;
        for (answer, facts) in copies {
            match answer.heard.cluster_id().filter(|_| !facts.waits) {
                Some(id) if id != self.cluster_id => return Step::JoinCopy(id.to_owned()),
                None if !self.is_new_copy || rank(facts) > rank(&self.facts) => step = Step::Wait,
                _ => {}
            }
        }
        let waits = match self.is_new_copy {
            true => !has_gathered && answers.iter().any(|answer| answer.facts.is_none()),
            false => {
                let is_confirmed = answers.iter().any(|answer| answer.runs_in(&self.cluster_id));
                self.old_address.is_some() && self.has_voters && !is_confirmed
            }
        };
        if waits { Step::Wait } else { step }
    }
}

impl QuorumMembership {
    /// Waits until a copied or moved controller may start, or has joined a copy of its cluster.
    ///
    /// # Errors
    /// The original of the directory runs; the disk failed.
    pub(crate) async fn settle_copy(
        &self,
        config: &Arc<BrokerConfig>,
        os: &Os,
        listeners: (&[Arc<Listener>], &SaslListeners),
        waiting: &Waiting,
    ) -> Result<(), StartError> {
        if listeners.0.is_empty() || Protection::Branches.is_off() {
            return Ok(());
        }
        let (shared, address) = ((config.clone(), os.clone()), self.own_address());
        let Some(suspect) =
            blocking_or_panic(move || Suspect::find(&shared.0, &shared.1, address)).await
        else {
            return Ok(());
        };
        let says = match suspect.is_new_copy {
            true => Heard::Nothing(String::new()),
            false => Heard::Member(suspect.cluster_id.clone()),
        };
        let _lobby = Lobby::open(config, os, listeners, says, suspect.facts.clone());
        let (begun, mut pause) = (Instant::now(), Duration::ZERO);
        // The first node of a cluster that others have joined lists no controller to ask.
        while self.has_others() {
            let answers = survey(&self.addresses(), &self.connection).await;
            match suspect.step(&answers, begun.elapsed() >= GATHER) {
                Step::Start => break,
                Step::JoinCopy(id) => {
                    tracing::warn!("joining {id}, which is a copy of cluster {}", suspect.origin);
                    let (os, home) = (os.clone(), config.metadata_dir().to_owned());
                    blocking_or_panic(move || Survivor::open(&os, &home)?.join_copy(&id)).await?;
                    waiting.end();
                    return Ok(());
                }
                Step::Wait => waiting.note(&reason(config, &suspect), &answers, None),
            }
            pause = (pause + PAUSES.0).min(PAUSES.1);
            sleep(pause).await;
        }
        waiting.end();
        if suspect.is_restored && suspect.has_voters && !Protection::OutdatedLeaders.is_off() {
            sleep_until(begun + outdated_leader_wait(config)).await;
        }
        let old = suspect.old_address.filter(|_| !suspect.is_new_copy);
        if !self.has_others() {
            return Ok(());
        }
        let twin = self.twin_among(config.node_id, &suspect.cluster_id, old.as_slice()).await;
        twin.map_or(Ok(()), |reason| Err(retirement::retire(config, os, reason).into()))
    }
}

fn reason(config: &BrokerConfig, suspect: &Suspect) -> String {
    let Some(old) = suspect.old_address.as_ref().filter(|_| !suspect.is_new_copy) else {
        return "waiting for the first node of the copy".into();
    };
    format!(
        "this node had the address {old}, and is waiting for a listed controller that has kept its own. If all addresses have changed, stop the nodes, and run `klog cluster recover --data-dir {}` on one; add --as-copy if the original cluster still runs",
        quoted(config.metadata_dir())
    )
}

/// Lets the copied directory of a node that is only a broker join controllers that are a copy of its
/// cluster.
///
/// # Errors
/// The disk failed.
pub(crate) async fn settle_broker(
    config: &BrokerConfig,
    os: &Os,
    cluster_id: &str,
    (controllers, connection): (&[String], &ConnectionSettings),
) -> Result<(), StartError> {
    let (disk, home) = (&*os.disk, config.metadata_dir());
    let Ok(MetaPropertiesFile::Read(own)) = read_meta_properties(disk, home) else { return Ok(()) };
    if own.cluster_id == cluster_id || !Memory::read(os.disk.clone(), home)?.is_copy() {
        return Ok(());
    }
    let answers = survey(controllers, connection).await;
    let mut originals = answers.iter().filter_map(|it| it.facts.as_ref()?.copy_of.as_ref());
    if originals.any(|original| *original == own.cluster_id) {
        tracing::warn!("joining {cluster_id}, which is a copy of cluster {}", own.cluster_id);
        set_copy_of(disk, home, &own.cluster_id)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn moved() -> Suspect {
        Suspect {
            cluster_id: "original".into(),
            origin: "original".into(),
            is_new_copy: false,
            is_restored: true,
            old_address: Some("old".into()),
            has_voters: true,
            facts: NodeFacts { node: 2, end: 10, ..Default::default() },
        }
    }

    fn answer(cluster: Option<&str>, waits: bool, end: i64, is_copy: bool) -> Surveyed {
        let heard = cluster.map_or(Heard::Nothing(String::new()), |id| Heard::Member(id.into()));
        let copy_of = is_copy.then(|| "original".into());
        let facts = Some(NodeFacts { node: 1, waits, end, copy_of, ..Default::default() });
        Surveyed { address: String::new(), heard, facts }
    }

    #[test]
    fn moved_node_starts_only_beside_one_that_has_not_moved() {
        assert_eq!(moved().step(&[answer(Some("original"), true, 10, false)], true), Step::Wait);
        assert_eq!(moved().step(&[answer(Some("another"), false, 0, false)], true), Step::Wait);
        assert_eq!(moved().step(&[answer(Some("original"), false, 0, false)], false), Step::Start);
        let copy = [answer(Some("copy"), false, 0, true)];
        assert_eq!(moved().step(&copy, false), Step::JoinCopy("copy".into()));
    }

    #[test]
    fn new_copy_with_the_longest_log_goes_first() {
        let own = Suspect { cluster_id: "own".into(), is_new_copy: true, ..moved() };
        assert_eq!(own.step(&[answer(None, true, 9, true)], false), Step::Start);
        assert_eq!(own.step(&[answer(None, true, 10, true)], true), Step::Wait, "the lower id");
        let silent = [Surveyed { facts: None, ..answer(None, true, 0, false) }];
        assert_eq!((own.step(&silent, false), own.step(&silent, true)), (Step::Wait, Step::Start));
    }
}
