//! Members of a consumer group, which commit what they have processed.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use futures_util::future::{join, join_all};
use klog_client::{
    Assignor, CommittedOffset, ConsumerConfig, GroupConsumer, GroupEvent, GroupMetadata,
    GroupProtocol, Isolation, OffsetSpec, Subscription,
};

use super::ledger::RecordId;
use super::records::keep_writing;
use super::{Ledger, Setup, Topic, keep_running, start_client};
use crate::cluster::Invariant;
use crate::cluster::health::PATIENCE;
use crate::cluster::state::{Cluster, Connected, text, until};
use crate::machine::{between, chance, note, now_ms, pause, pick, reached};

pub(super) fn member_config(group: &str, is_classic: bool) -> ConsumerConfig {
    let mut config = Ledger::consumer_config();
    config.group.id = Some(group.to_owned());
    config.group.protocol =
        if is_classic { GroupProtocol::Classic } else { GroupProtocol::Consumer };
    config.group.auto_commit = None;
    config.group.auto_store = false;
    config.group.session_timeout = Duration::from_secs(6);
    config.group.heartbeat_interval = Duration::from_secs(1);
    config.group.max_poll_interval = Duration::from_secs(20);
    config
}

struct Group {
    name: &'static str,
    ledger: Rc<Ledger>,
    /// The share of the members with the classic protocol, in permille.
    classic: u32,
    assignor: Assignor,
    /// The member that has committed for a partition in a generation.
    owners: RefCell<BTreeMap<(i32, i32), String>>,
    /// The acknowledged commits of each partition that no late request can undo, with their times.
    commits: RefCell<BTreeMap<i32, Vec<(i64, i64)>>>,
    processed: RefCell<BTreeSet<RecordId>>,
}

impl Group {
    fn work(&self) -> String {
        format!("commits of {}", self.name)
    }

    /// Checks the offset at which a member continues. It cannot have asked before `since_ms`.
    fn assigned(&self, cluster: &Cluster, partition: i32, offset: i64, since_ms: i64) {
        reached("assignments");
        let mut commits = self.commits.borrow_mut();
        let commits = commits.entry(partition).or_default();
        let earlier = commits.iter().filter(|(_, at_ms)| *at_ms < since_ms);
        let least = earlier.map(|(offset, _)| *offset).max().unwrap_or(0);
        Invariant::NeverBack.check(offset >= least || !cluster.is_timely(), || {
            format!(
                "{} has committed {least} in partition {partition}, and got {offset}",
                self.name
            )
        });
        // The member will commit from here on.
        commits.retain(|(committed, _)| *committed <= offset);
    }

    fn committed(&self, cluster: &Cluster, by: &GroupMetadata, partition: i32, offset: i64) {
        reached("commits");
        cluster.succeeded(&self.work());
        if cluster.is_timely() {
            self.commits.borrow_mut().entry(partition).or_default().push((offset, now_ms()));
        }
        let generation = by.generation;
        let member = by.member_id.as_str();
        let other = self.owners.borrow_mut().insert((generation, partition), member.to_owned());
        // An empty group that changes its protocol begins again.
        let is_mixed = (1..1000).contains(&self.classic);
        Invariant::OneOwner.check(is_mixed || other.is_none_or(|other| other == member), || {
            format!(
                "two members of {} own partition {partition} in generation {generation}",
                self.name
            )
        });
    }
}

async fn be_member(cluster: Rc<Cluster>, client: Connected, group: Rc<Group>, is_last: bool) {
    let mut config = member_config(group.name, chance(group.classic));
    config.group.assignors = vec![group.assignor];
    let topic = group.ledger.name();
    let work = async {
        let topics = Subscription::Topics(vec![topic.clone()]);
        let member = GroupConsumer::new(&client, config, topics).map_err(text)?;
        let started_ms = now_ms();
        while is_last || !cluster.is_draining() && !chance(10) {
            let records = match member.poll(Duration::from_secs(1)).await.map_err(text)? {
                GroupEvent::Records(records) => records,
                GroupEvent::Assigned(partitions) => {
                    for (_, partition, committed) in partitions {
                        let offset = committed.map_or(0, |it| it.offset);
                        group.assigned(&cluster, partition, offset, started_ms);
                    }
                    continue;
                }
                GroupEvent::Revoked(_) => continue,
                GroupEvent::Lost(_) => {
                    reached("lost partitions");
                    continue;
                }
            };
            let before = member.group_metadata();
            group.processed.borrow_mut().extend(records.iter().map(|it| group.ledger.seen(it)));
            let ends = BTreeMap::from_iter(records.iter().map(|it| (it.partition, it.offset + 1)));
            if ends.is_empty() && !is_last {
                continue;
            }
            pause(0, 400).await;
            let mark = format!("{} {}", before.member_id, before.generation);
            for (partition, end) in &ends {
                let next = CommittedOffset { metadata: mark.clone(), ..CommittedOffset::at(*end) };
                member.store(topic, *partition, next);
            }
            let newest = group.owners.borrow().last_key_value().map_or(0, |((at, _), _)| *at);
            if member.commit().await.is_err() || member.group_metadata() != before {
                continue;
            }
            // A member that has lost its partitions commits nothing, and reports no error.
            let listed = client.admin().list_group_offsets(&[group.name.to_owned()], false).await;
            let stored = listed.into_iter().flat_map(|(_, offsets)| offsets).flatten();
            for ((_, partition), stored) in stored.filter(|(_, it)| it.metadata == mark) {
                if ends.get(&partition) == Some(&stored.offset) {
                    // Only a classic group has one generation for all members.
                    let is_zombie = group.classic == 1000 && before.generation < newest;
                    let detail = || format!("{mark} has committed after generation {newest} did");
                    Invariant::OneOwner.check(!is_zombie, detail);
                    group.committed(&cluster, &before, partition, stored.offset);
                }
            }
        }
        member.close().await.map_err(text)
    };
    if let Err(reason) = work.await {
        note(format_args!("a member of {} ends: {reason}", group.name));
    }
}

/// Runs one more member, until the group has committed the ends of a topic without writers.
pub(super) async fn until_committed<F: Future<Output = ()> + 'static>(
    cluster: &Rc<Cluster>,
    group: &str,
    ledger: &Ledger,
    member: impl Fn(Rc<Cluster>, Connected) -> F + Clone + 'static,
) {
    let mut process = start_client(cluster, member.clone());
    let client = cluster.client().await;
    let has_all = async || {
        if process.has_ended() {
            process = start_client(cluster, member.clone());
        }
        pause(500, 500).await;
        let ends = ledger.offsets(cluster, OffsetSpec::Latest, Isolation::ReadUncommitted).await?;
        let listed = client.admin().list_group_offsets(&[group.to_owned()], true).await;
        let offsets = listed.into_iter().next().ok_or("no answer")?.1.map_err(text)?;
        let of = |at| offsets.get(&(ledger.name().clone(), at)).map_or(0, |it| it.offset);
        let offsets = Vec::from_iter((0..ledger.topic.partitions).map(of));
        if offsets == ends { Ok(()) } else { Err(format!("it has {offsets:?} of {ends:?}")) }
    };
    until(&format!("the group {group} has read everything"), PATIENCE, has_all).await;
    process.kill();
}

pub(super) async fn run(setup: Setup, is_classic: bool) {
    use Assignor::{CooperativeSticky, Range, RoundRobin, Sticky};
    let name = if is_classic { "classic" } else { "consumers" };
    let group = Rc::new(Group {
        name,
        ledger: setup.ledger(Topic::new(name, 3)).await,
        classic: if is_classic { 1000 } else { pick(&[0, 0, 400]) },
        assignor: pick(&[Range, RoundRobin, Sticky, CooperativeSticky]),
        owners: RefCell::default(),
        commits: RefCell::default(),
        processed: RefCell::default(),
    });
    let cluster = &setup.finish(&[&group.work()]);
    let member = |is_last| {
        let group = group.clone();
        move |cluster, client| be_member(cluster, client, group.clone(), is_last)
    };
    let members = (0..between(2, 3)).map(|_| keep_running(cluster, member(false)));
    join(keep_writing(cluster, &group.ledger), join_all(members)).await;
    let present = group.ledger.verify(cluster).await;
    until_committed(cluster, name, &group.ledger, member(true)).await;
    if let Some(id) = present.difference(&group.processed.borrow()).next() {
        Invariant::Progress.broken(format!("the group {name} has skipped record {id}"));
    }
}
