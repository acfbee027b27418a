//! Two branches of a partition's history in one folder, as after the restore of a backup.
//!
//! The manifest lists the branch of its last leader, and keeps the segments of others as strays. A log
//! cannot compare the records that it has given up to the bucket, so it remembers a [`Token`]. Each
//! stray names the segment before it, and so the token leads back to all segments of its branch.

use serde::{Deserialize, Serialize};

use super::{Entry, Manifest, Pages, RemoteError};
use klog_base::{HashSet, Offset};

/// A segment with records that a later leader lacked.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Stray {
    #[serde(flatten)]
    pub segment: Entry,
    /// The name of the segment before it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub follows: Option<String>,
    /// The log start offset of its branch.
    #[serde(default)]
    pub log_start: i64,
}

/// The segment that has the last uploaded record of a log. Its name is random.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Token {
    name: String,
    /// The log start offset of both tiers.
    pub start: i64,
    /// The offset after that record.
    pub end: i64,
    /// Recognises the same records in another upload.
    last_crc: Option<u32>,
}

impl Token {
    /// `last` is the manifest's segment with the record below `end`; `None` if it has no segments.
    pub fn of(manifest: &Manifest, last: Option<&Entry>, end: Offset) -> Token {
        let Entry { name, last_crc, .. } = last.cloned().unwrap_or_default().up_to(end.get());
        Token { name, start: manifest.start, end: end.get(), last_crc }
    }

    /// `None` for the empty mark of format 3, and for one that a crash has cut.
    pub fn parse(mark: &[u8]) -> Option<Token> {
        serde_json::from_slice(mark).ok()
    }

    pub fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap_or_default()
    }
}

/// A replica's knowledge of its branch.
#[derive(Clone, Debug, Default)]
pub struct Lineage {
    pub token: Option<Token>,
    /// The time of the last fork in its metadata, or 0.
    pub forked_ms: i64,
    /// The time at which its process started.
    pub started_ms: i64,
    /// Whether its node is no part of a cluster, so that any other writer was a copy of it.
    pub is_alone: bool,
}

impl Lineage {
    /// Within one fork of a cluster the elected leader decides about the history, and no token does.
    fn token_for(&self, manifest: &Manifest) -> Option<&Token> {
        self.token.as_ref().filter(|_| self.is_alone || manifest.forked_ms != self.forked_ms)
    }

    /// Whether the manifest's epoch is from a branch that the operator has left. A process that starts
    /// after a fork of its own cluster knows that fork.
    pub(super) fn outlives(&self, manifest: &Manifest) -> bool {
        self.is_alone || self.forked_ms < manifest.forked_ms && manifest.forked_ms < self.started_ms
    }
}

/// The offset at which the strays of a branch begin.
#[derive(Clone, Copy, Debug)]
enum Joint {
    /// The branch has the manifest's records before it.
    After(i64),
    /// The branch has no records before it.
    Start(i64),
}

/// The records that a manifest has below the start of a local log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Branch {
    /// Nothing shows that they are another log's.
    Same,
    /// They were another log's. The manifest has this log's segments again.
    TakenBack,
    /// The manifest has another record at the token's offset, and lacks this log's segments.
    Foreign,
}

impl Entry {
    fn up_to(self, end: i64) -> Entry {
        match self.end <= end {
            true => self,
            false => Entry { end, has_snapshot: false, last_crc: None, ..self },
        }
    }
}

impl Manifest {
    /// The strays, as sequences of segments that followed each other.
    pub fn stray_runs(&self) -> Vec<Vec<Entry>> {
        let follows = |a: &Stray, b: &Stray| {
            a.segment.end == b.segment.base
                && b.follows.as_ref().is_none_or(|name| *name == a.segment.name)
        };
        let segments = |run: &[Stray]| run.iter().map(|stray| stray.segment.clone()).collect();
        self.strays.chunk_by(follows).map(segments).collect()
    }

    /// Drops the old strays at the start of each branch, which then starts after them.
    pub(super) fn expire_strays(&mut self, is_old: impl Fn(&Entry) -> bool) {
        let (mut kept, mut expired) = (HashSet::default(), HashSet::default());
        self.strays.retain(|Stray { segment, follows, .. }| {
            let stays = !is_old(segment) || follows.as_ref().is_some_and(|it| kept.contains(it));
            if stays { &mut kept } else { &mut expired }.insert(segment.name.clone());
            stays
        });
        for stray in &mut self.strays {
            if stray.follows.as_ref().is_some_and(|it| expired.contains(it) && !kept.contains(it)) {
                stray.log_start = stray.segment.base;
            }
        }
    }

    pub(super) fn has_stray(&self, name: &str) -> bool {
        self.strays.iter().any(|stray| stray.segment.name == name)
    }
}

impl Pages {
    /// Makes strays of the records from `end` on.
    pub(super) async fn cut(
        &mut self,
        manifest: &mut Manifest,
        end: i64,
    ) -> Result<(), RemoteError> {
        let kept = manifest.entries.partition_point(|entry| entry.end <= end);
        let log_start = manifest.start;
        let mut previous = match manifest.entries.get(kept) {
            Some(first) => self.name_at(manifest, first.base - 1).await?,
            None => None,
        };
        for entry in manifest.entries.split_off(kept) {
            for segment in self.segments(&entry, log_start).await? {
                let follows = previous.replace(segment.name.clone());
                if segment.end > end {
                    manifest.strays.push(Stray { segment: segment.clone(), follows, log_start });
                }
                match segment.base.max(log_start) < end {
                    true => manifest.entries.push(segment.up_to(end)),
                    false => manifest.remove_from_totals(&segment),
                }
            }
        }
        manifest.start = log_start.min(end);
        Ok(())
    }

    /// Lets the manifest list the branch of the log that starts at `local_start`.
    pub async fn take_back(
        &mut self,
        manifest: &mut Manifest,
        lineage: &Lineage,
        local_start: Offset,
    ) -> Result<Branch, RemoteError> {
        let given_up = local_start.get() - 1;
        let Some(token) = lineage.token_for(manifest).filter(|it| given_up < it.end) else {
            return Ok(Branch::Same);
        };
        if token.start > given_up {
            // The log has deleted all older records, and a backup has brought some back.
            return match manifest.start <= given_up {
                true => self.graft(manifest, Vec::new(), Joint::Start(local_start.get())).await,
                false => Ok(Branch::Same),
            };
        }
        let listed_crc = match self.segment_at(manifest, token.end - 1).await? {
            Some(listed) if listed.name == token.name => return Ok(Branch::Same),
            Some(listed) => listed.crc_at(&self.folder, token.end - 1).await?,
            None => None,
        };
        let unknown = match listed_crc.zip(token.last_crc) {
            Some((listed, own)) if listed == own => return Ok(Branch::Same),
            Some(_) if manifest.start <= given_up => Branch::Foreign,
            _ => Branch::Same,
        };
        let Some((own, joint)) = self.trace(manifest, token).await? else { return Ok(unknown) };
        // The local log itself decides about the offsets that it has.
        let listed = self.name_at(manifest, given_up).await?;
        let below = own.iter().rfind(|segment| segment.base <= given_up);
        match below.is_some_and(|it| Some(&it.name) != listed.as_ref()) {
            true => self.graft(manifest, own, joint).await,
            false => Ok(Branch::Same),
        }
    }

    /// The strays that lead to the token, in their order. `None` if one of them is unknown.
    async fn trace(
        &mut self,
        manifest: &Manifest,
        token: &Token,
    ) -> Result<Option<(Vec<Entry>, Joint)>, RemoteError> {
        let (mut own, mut name, mut end) = (Vec::new(), Some(&token.name), token.end);
        let joint = loop {
            let has_end = |it: &Entry| Some(&it.name) == name && it.base < end && end <= it.end;
            let stray = match manifest.strays.iter().rfind(|it| has_end(&it.segment)) {
                Some(stray) => stray,
                // The other branch has deleted the records that both had.
                None if end <= manifest.start => break Joint::Start(end),
                None => return Ok(None),
            };
            own.push(stray.segment.clone().up_to(end));
            (name, end) = (stray.follows.as_ref(), stray.segment.base);
            if end <= stray.log_start {
                break Joint::Start(stray.log_start);
            }
            if name.is_some() && self.name_at(manifest, end - 1).await?.as_ref() == name {
                break Joint::After(end);
            }
        };
        own.reverse();
        Ok(Some((own, joint)))
    }

    /// Puts these strays in the place of the listed segments, which become strays.
    async fn graft(
        &mut self,
        manifest: &mut Manifest,
        own: Vec<Entry>,
        joint: Joint,
    ) -> Result<Branch, RemoteError> {
        let (kept_end, start) = match joint {
            Joint::After(end) => (end, manifest.start),
            Joint::Start(start) => (manifest.start, start),
        };
        let taken = HashSet::<_>::from_iter(own.iter().map(|it| (it.name.clone(), it.end)));
        manifest.strays.retain(|it| !taken.contains(&(it.segment.name.clone(), it.segment.end)));
        self.cut(manifest, kept_end).await?;
        manifest.start = start;
        own.into_iter().filter(|it| it.end > start).for_each(|it| manifest.push(it));
        Ok(Branch::TakenBack)
    }

    /// A damaged page must not keep a leader from its work.
    async fn segment_at(
        &mut self,
        manifest: &Manifest,
        offset: i64,
    ) -> Result<Option<Entry>, RemoteError> {
        match self.find(manifest, offset).await {
            Err(error) if error.is_damage() => Ok(None),
            found => found,
        }
    }

    async fn name_at(
        &mut self,
        manifest: &Manifest,
        offset: i64,
    ) -> Result<Option<String>, RemoteError> {
        Ok(self.segment_at(manifest, offset).await?.map(|segment| segment.name))
    }

    /// The token of a log that has the manifest's records below `end`.
    pub async fn token(
        &mut self,
        manifest: &Manifest,
        end: Offset,
    ) -> Result<Option<Token>, RemoteError> {
        Ok(self
            .segment_at(manifest, end.get() - 1)
            .await?
            .map(|last| Token::of(manifest, Some(&last), end)))
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;
    use crate::RemoteFolder;
    use klog_config::{BucketUrl, RemoteConfig};

    /// Manifests without pages need no request.
    fn pages() -> Pages {
        let url = BucketUrl::parse("file:///unused").unwrap();
        Pages::new(&RemoteFolder::open(&url, &RemoteConfig::of(&[]).unwrap()).unwrap())
    }

    fn upload(manifest: &mut Manifest, names: &str) {
        for name in names.chars() {
            let (base, last_crc) = (manifest.end().get(), Some(name.into()));
            manifest.push(Entry {
                name: name.into(),
                base,
                end: base + 10,
                last_crc,
                ..Entry::default()
            });
        }
    }

    /// A log has uploaded `abc`, and another one has replaced the last two segments by `xy`.
    fn parted(forked_ms: i64) -> (Manifest, Lineage) {
        let mut manifest = Manifest { forked_ms, ..Manifest::default() };
        upload(&mut manifest, "abc");
        let token = Some(Token::of(&manifest, manifest.entries.last(), manifest.end()));
        pages().cut(&mut manifest, 10).now_or_never().unwrap().unwrap();
        upload(&mut manifest, "xy");
        (manifest, Lineage { token, ..Lineage::default() })
    }

    fn seen((mut manifest, lineage): (Manifest, Lineage)) -> (Branch, i64, String) {
        let taken = pages().take_back(&mut manifest, &lineage, Offset::new(30)).now_or_never();
        let names = manifest.entries.into_iter().map(|entry| entry.name);
        (taken.unwrap().unwrap(), manifest.start, names.collect())
    }

    #[test]
    fn token_wins_over_a_fork_and_not_over_an_election() {
        assert_eq!(seen(parted(5)), (Branch::TakenBack, 0, "abc".into()));
        assert_eq!(seen(parted(0)), (Branch::Same, 0, "axy".into()));
    }

    #[test]
    fn branch_starts_after_its_expired_strays() {
        let after_expiry_of = |names: &str| {
            let (mut manifest, lineage) = parted(5);
            manifest.expire_strays(|segment| names.contains(&segment.name));
            seen((manifest, lineage))
        };
        assert_eq!(after_expiry_of("b"), (Branch::TakenBack, 20, "c".into()));
        assert_eq!(after_expiry_of("c"), (Branch::TakenBack, 0, "abc".into()));
        assert_eq!(after_expiry_of("bc").0, Branch::Foreign);
    }

    #[test]
    fn strays_return_after_the_other_branch_is_trimmed() {
        let (manifest, lineage) = parted(5);
        let trimmed = Manifest { start: 30, entries: Vec::new(), ..manifest };
        assert_eq!(seen((trimmed, lineage)), (Branch::TakenBack, 10, "bc".into()));
    }
}
