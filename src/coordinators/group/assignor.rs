//! The coordinator's assignors (KIP-848). `range` gives each member a range of each topic, exactly
//! as Kafka's does. `uniform` makes the assignment as even as possible with the fewest moves.

use std::collections::{BTreeMap, BTreeSet};

use bytestring::ByteString;

use klog_assignment::uniform::{self, Subscriber};
use klog_base::{Order as _, TopicId};

pub type PartitionsById = BTreeMap<TopicId, BTreeSet<i32>>;

/// A member, as an assignor sees it.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct AssignorMember {
    pub instance_id: Option<ByteString>,
    /// The subscribed topics.
    pub topics: BTreeSet<TopicId>,
    /// The member's previous target assignment.
    pub previous: PartitionsById,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Assignor {
    /// The most even assignment with the fewest moves.
    Uniform,
    /// A range of each topic for each member.
    Range,
}

impl Assignor {
    /// All assignors, in Kafka's default order.
    pub const ALL: [Assignor; 2] = [Assignor::Uniform, Assignor::Range];

    pub fn name(self) -> &'static str {
        match self {
            Assignor::Uniform => "uniform",
            Assignor::Range => "range",
        }
    }

    pub fn named(name: &str) -> Option<Assignor> {
        Assignor::ALL.into_iter().find(|assignor| assignor.name() == name)
    }

    /// Returns each member's target assignment. `counts` holds the number of partitions of each
    /// topic; a topic that is missing there is not assigned.
    pub fn assign(
        self,
        members: &BTreeMap<ByteString, AssignorMember>,
        counts: &BTreeMap<TopicId, i32>,
    ) -> BTreeMap<ByteString, PartitionsById> {
        match self {
            Assignor::Uniform => uniform(members, counts),
            Assignor::Range => range(members, counts),
        }
    }
}

fn uniform(
    members: &BTreeMap<ByteString, AssignorMember>,
    counts: &BTreeMap<TopicId, i32>,
) -> BTreeMap<ByteString, PartitionsById> {
    let subscribers: Vec<Subscriber<'_, TopicId>> = members
        .values()
        .map(|member| Subscriber { topics: &member.topics, previous: &member.previous })
        .collect();
    members.keys().cloned().zip(uniform::assign(&subscribers, counts)).collect()
}

/// Static members come first, sorted by `group.instance.id`, so that they keep their ranges over
/// restarts.
fn range(
    members: &BTreeMap<ByteString, AssignorMember>,
    counts: &BTreeMap<TopicId, i32>,
) -> BTreeMap<ByteString, PartitionsById> {
    let mut order: Vec<(&ByteString, &AssignorMember)> = members.iter().collect();
    order.order_by_key(|(id, member)| {
        (member.instance_id.is_none(), member.instance_id.clone(), (*id).clone())
    });
    let mut assignments: BTreeMap<ByteString, PartitionsById> =
        members.keys().map(|id| (id.clone(), PartitionsById::new())).collect();
    for (topic, count) in counts {
        let subscribers: Vec<&ByteString> = order
            .iter()
            .filter(|(_, member)| member.topics.contains(topic))
            .map(|(id, _)| *id)
            .collect();
        let Ok(among) = i32::try_from(subscribers.len()) else { continue };
        let Some((quota, extra)) = count.checked_div(among).zip(count.checked_rem(among)) else {
            continue; // No member is subscribed.
        };
        let mut next = 0;
        for (at, id) in (0..).zip(subscribers) {
            let end = next + quota + i32::from(at < extra);
            if let (Some(assignment), true) = (assignments.get_mut(id), next < end) {
                assignment.insert(*topic, (next..end).collect());
            }
            next = end;
        }
    }
    assignments
}
