//! Target assignments. They are computed again when members, subscriptions or topics change.

use std::collections::{BTreeMap, BTreeSet};

use bytestring::ByteString;

use super::member::ConsumerMemberMetadata;
use super::records::ResolvedPattern;
use super::{ConsumerGroup, ConsumerGroupRecord, Topics};
use crate::assignor::{Assignor, AssignorMember, PartitionsById};
use crate::{Now, pattern};
use klog_base::TopicId;

/// The minimum time between two searches of all topics for a regular expression.
const MATCH_AGAIN_MS: i64 = 1_000;

impl ConsumerGroup {
    /// Starts a new epoch if the subscribed topics have changed, or if `changed` says that members
    /// or subscriptions have. `id` is the member that asks.
    pub(super) fn refresh_topics(
        &mut self,
        id: &ByteString,
        changed: bool,
        topics: &dyn Topics,
        now: Now,
        out: &mut Vec<ConsumerGroupRecord>,
    ) {
        let version = topics.version();
        let rematched = self.match_pattern(id, topics, now, out);
        if !changed && !rematched && self.seen == Some(version) {
            return;
        }
        self.seen = Some(version);
        let hash = self.hash_topics(topics);
        if changed || rematched || hash != self.persisted.hash {
            self.bump_epoch(hash, out);
        }
    }

    /// Searches the topics for the member's regular expression if it is new, or if topics have
    /// changed. Returns whether the result differs.
    ///
    /// `topics` names those that this member may describe. Other members may see more, so they do not
    /// search for it.
    fn match_pattern(
        &mut self,
        id: &ByteString,
        topics: &dyn Topics,
        now: Now,
        out: &mut Vec<ConsumerGroupRecord>,
    ) -> bool {
        let member = self.persisted.members.get(id);
        let Some(text) = member.and_then(|member| member.metadata.pattern()).cloned() else {
            return false;
        };
        let version = topics.version();
        let is_known = self.persisted.patterns.contains_key(&text);
        let is_fresh = self.matched.get(&text).is_some_and(|(seen, at)| {
            *seen == version || now.steady_ms < at.saturating_add(MATCH_AGAIN_MS)
        });
        if is_known && is_fresh {
            return false;
        }
        // Another coordinator may have accepted a pattern that is invalid here; it matches nothing.
        let compiled = pattern::compile(&text).ok();
        let matches =
            |name: &ByteString| compiled.as_ref().is_some_and(|compiled| compiled.is_match(name));
        let found: BTreeSet<ByteString> = topics.names().into_iter().filter(matches).collect();
        self.matched.insert(text.clone(), (version, now.steady_ms));
        let before = self.persisted.patterns.get(&text).map(|resolved| &resolved.topics);
        if before == Some(&found) {
            return false;
        }
        let resolved = ResolvedPattern { topics: found, version, at: now.wall_ms };
        self.persist(ConsumerGroupRecord::Pattern(text, Some(resolved)), out);
        true
    }

    fn patterns_in_use(&self) -> BTreeSet<ByteString> {
        self.persisted
            .members
            .values()
            .filter_map(|member| member.metadata.pattern())
            .cloned()
            .collect()
    }

    /// Forgets the results of regular expressions that no member uses.
    pub(super) fn drop_unused_patterns(&mut self, out: &mut Vec<ConsumerGroupRecord>) {
        if self.persisted.patterns.is_empty() {
            return;
        }
        let used = self.patterns_in_use();
        let unused = self.persisted.patterns.keys().filter(|pattern| !used.contains(*pattern));
        let unused: Vec<ByteString> = unused.cloned().collect();
        unused
            .into_iter()
            .for_each(|text| self.persist(ConsumerGroupRecord::Pattern(text, None), out));
    }

    /// The ids of the subscribed topics that exist.
    pub(super) fn subscribed_ids(
        &self,
        metadata: &ConsumerMemberMetadata,
        topics: &dyn Topics,
    ) -> BTreeSet<TopicId> {
        let names = self.subscribed_names(metadata);
        names.filter_map(|name| Some(topics.by_name(name)?.0)).collect()
    }

    pub(super) fn subscribed_names<'a>(
        &'a self,
        metadata: &'a ConsumerMemberMetadata,
    ) -> impl Iterator<Item = &'a ByteString> {
        let resolved = metadata.pattern().and_then(|text| self.persisted.patterns.get(text));
        metadata.topics.iter().chain(resolved.into_iter().flat_map(|resolved| &resolved.topics))
    }

    /// An FNV-1a hash of the subscribed topics. Kafka computes another one, so a group that moves
    /// between Kafka and klog starts one more epoch.
    fn hash_topics(&self, topics: &dyn Topics) -> i64 {
        let names: BTreeSet<&ByteString> = self
            .persisted
            .members
            .values()
            .flat_map(|member| self.subscribed_names(&member.metadata))
            .collect();
        let mut hash = 0xcbf2_9ce4_8422_2325_u64;
        let mut add = |bytes: &[u8]| {
            for byte in bytes {
                hash = (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
            }
        };
        let mut any = false;
        for name in names {
            let Some((id, count)) = topics.by_name(name) else { continue };
            any = true;
            add(&id.0);
            add(&count.to_be_bytes());
        }
        if any { hash.cast_signed() } else { 0 }
    }

    /// Computes the target assignments of the current epoch, unless that is done.
    pub(super) fn update_targets(
        &mut self,
        topics: &dyn Topics,
        now: Now,
        out: &mut Vec<ConsumerGroupRecord>,
    ) {
        if self.persisted.target_epoch >= self.persisted.epoch {
            return;
        }
        let mut counts: BTreeMap<TopicId, i32> = BTreeMap::new();
        let mut members: BTreeMap<ByteString, AssignorMember> = BTreeMap::new();
        for (id, member) in &self.persisted.members {
            let mut assignor_member = AssignorMember {
                instance_id: member.metadata.instance_id.clone(),
                topics: BTreeSet::new(),
                previous: member.target.clone(),
            };
            for name in self.subscribed_names(&member.metadata) {
                if let Some((topic, count)) = topics.by_name(name) {
                    counts.insert(topic, count);
                    assignor_member.topics.insert(topic);
                }
            }
            members.insert(id.clone(), assignor_member);
        }
        let targets: BTreeMap<ByteString, PartitionsById> =
            self.assignor().assign(&members, &counts);
        for (id, target) in targets {
            if self.persisted.members.get(&id).is_some_and(|member| member.target != target) {
                self.persist(ConsumerGroupRecord::Target(id, Some(target)), out);
            }
        }
        let epoch = (self.persisted.epoch, now.wall_ms);
        self.persist(ConsumerGroupRecord::TargetEpoch(Some(epoch)), out);
    }

    /// The assignor that most members request, and by default the first of the broker's.
    pub(super) fn assignor(&self) -> Assignor {
        let mut votes = vec![0; self.config.assignors.len()];
        for member in self.persisted.members.values() {
            let named = member.metadata.assignor.as_deref().and_then(Assignor::named);
            let at = self.config.assignors.iter().position(|one| Some(*one) == named);
            if let Some(votes) = at.and_then(|at| votes.get_mut(at)) {
                *votes += 1;
            }
        }
        let most = votes.iter().copied().max().unwrap_or(0);
        let chosen = votes.iter().position(|votes| *votes == most);
        chosen.and_then(|at| self.config.assignors.get(at)).copied().unwrap_or(Assignor::Uniform)
    }
}
