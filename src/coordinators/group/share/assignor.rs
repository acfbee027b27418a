//! Kafka's `simple` assignor, topic by topic: each partition gets ⌈members / partitions⌉ members, and
//! members keep their partitions as far as the balance allows.

use std::collections::BTreeMap;

use bytestring::ByteString;

use crate::PartitionsById;
use klog_base::TopicId;

/// A topic with the members that want it.
pub(crate) struct Subscribed {
    pub topic_id: TopicId,
    pub partitions: Vec<i32>,
    pub members: Vec<ByteString>,
}

pub(crate) fn assign<'a>(
    topics: &[Subscribed],
    before: impl Fn(&ByteString) -> Option<&'a PartitionsById>,
) -> BTreeMap<ByteString, PartitionsById> {
    let mut all: BTreeMap<ByteString, PartitionsById> = BTreeMap::new();
    for Subscribed { topic_id, partitions, members } in topics {
        if partitions.is_empty() || members.is_empty() {
            continue;
        }
        let sharing = members.len().div_ceil(partitions.len());
        let least = sharing * partitions.len() / members.len();
        let old = Vec::from_iter(members.iter().map(|it| before(it)?.get(topic_id)));
        let mut holders: BTreeMap<i32, Vec<usize>> =
            partitions.iter().map(|partition| (*partition, Vec::new())).collect();
        let mut loads = vec![0; members.len()];
        for (member, old) in old.iter().enumerate() {
            for partition in old.iter().copied().flatten() {
                let free = holders.get_mut(partition).filter(|it| it.len() < sharing);
                if let Some(holders) = free.filter(|_| loads[member] < least) {
                    holders.push(member);
                    loads[member] += 1;
                }
            }
        }
        for (partition, holders) in &mut holders {
            while holders.len() < sharing {
                let is_new = |member: usize| old[member].is_none_or(|it| !it.contains(partition));
                let others = (0..members.len()).filter(|member| !holders.contains(member));
                let Some(next) = others.min_by_key(|it| (loads[*it], is_new(*it))) else { break };
                holders.push(next);
                loads[next] += 1;
            }
            for member in holders {
                let own = all.entry(members[*member].clone()).or_default();
                own.entry(*topic_id).or_default().insert(*partition);
            }
        }
    }
    all
}
