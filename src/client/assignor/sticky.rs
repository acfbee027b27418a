//! The sticky assignors: determine the current owner of each partition, then balance with few moves
//! ([`uniform`]).
//!
//! If two members claim a partition, the claim of the higher generation counts. With equal
//! generations neither counts. A single claim of an old generation counts, as in Kafka: no other
//! member has owned the partition since.

use std::collections::{BTreeMap, BTreeSet};

use bytestring::ByteString;

use super::user_data::{read_cooperative, read_sticky};
use super::{Assignments, Member, Members, Topics};
use klog_assignment::protocol::PartitionsByName;
use klog_assignment::uniform::{self, Subscriber};
use klog_base::HashMap;

/// The members' claims to own a partition.
struct Claim {
    generation: i32,
    owner: Option<usize>,
    /// The first claimant; `by_several` if there are others.
    first: usize,
    by_several: bool,
}

type Claims<'a> = HashMap<(&'a ByteString, i32), Claim>;

/// Members have revoked all partitions, and report their last assignment in the user data.
pub(super) fn assign(members: &Members, topics: &Topics) -> Assignments {
    let reported = |member: &Member| read_sticky(member.subscription.user_data.as_ref());
    let reported: Vec<(PartitionsByName, i32)> = members.values().map(reported).collect();
    let claims = resolve_claims(reported.iter().map(|(places, generation)| (places, *generation)));
    balance(members, topics, &claims)
}

/// Members still own their partitions. A partition that moves is assigned to no member in this
/// generation, and is free in the next.
pub(super) fn assign_cooperatively(members: &Members, topics: &Topics) -> Assignments {
    let reported = members.values().map(|member| {
        let reported = &member.subscription;
        let generation = match reported.generation_id {
            generation @ 0.. => generation,
            _ => read_cooperative(reported.user_data.as_ref()), // subscriptions before v2
        };
        (&reported.owned, generation)
    });
    let claims = resolve_claims(reported);
    let mut assignments = balance(members, topics, &claims);
    for (at, assignment) in assignments.values_mut().enumerate() {
        for (topic, partitions) in assignment.iter_mut() {
            partitions.retain(|partition| match claims.get(&(topic, *partition)) {
                Some(claim) => claim.owner == Some(at) || (claim.first == at && !claim.by_several),
                None => true,
            });
        }
        assignment.retain(|_, partitions| !partitions.is_empty());
    }
    assignments
}

/// `reported` has each member's partitions and their generation.
fn resolve_claims<'a>(reported: impl Iterator<Item = (&'a PartitionsByName, i32)>) -> Claims<'a> {
    let mut claims = Claims::default();
    for (at, (places, generation)) in reported.enumerate() {
        for (topic, partitions) in places {
            for partition in partitions {
                let new = Claim { generation, owner: Some(at), first: at, by_several: false };
                let claim = claims.entry((topic, *partition)).or_insert(new);
                if claim.owner == Some(at) {
                    continue;
                }
                claim.by_several |= claim.first != at;
                if generation > claim.generation {
                    (claim.generation, claim.owner) = (generation, Some(at));
                } else if generation == claim.generation {
                    claim.owner = None;
                }
            }
        }
    }
    claims
}

fn balance(members: &Members, topics: &Topics, claims: &Claims<'_>) -> Assignments {
    let mut owned = vec![BTreeMap::new(); members.len()];
    for ((topic, partition), claim) in claims {
        if let Some(owner) = claim.owner {
            let owned: &mut BTreeMap<ByteString, BTreeSet<i32>> = &mut owned[owner];
            owned.entry(ByteString::clone(topic)).or_default().insert(*partition);
        }
    }
    let counts = topics.iter().map(|(topic, info)| (topic.clone(), info.partitions)).collect();
    let readers: Vec<Subscriber<'_, ByteString>> = members
        .values()
        .zip(&owned)
        .map(|(member, owned)| Subscriber { topics: &member.subscription.topics, previous: owned })
        .collect();
    let assignments = uniform::assign(&readers, &counts).into_iter().map(|assignment| {
        assignment
            .into_iter()
            .map(|(topic, partitions)| (topic, Vec::from_iter(partitions)))
            .collect()
    });
    members.keys().cloned().zip(assignments).collect()
}
