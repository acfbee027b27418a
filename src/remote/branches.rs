//! Two branches of a partition's history in one folder, as after the restore of a backup.
//!
//! The manifest lists the branch of its last leader, and keeps the segments of others as strays. A log
//! cannot compare the records that it has given up to the bucket, so it remembers a [`Token`]. Each
//! stray names the segment before it, and so the token leads back to all segments of its branch.

use serde::{Deserialize, Serialize};

use super::{Entry, Manifest, Pages, RemoteError};
use klog_base::Offset;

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
    /// The offset after that record.
    pub end: i64,
    /// Recognises the same records in another upload.
    last_crc: Option<u32>,
}

impl Token {
    pub fn of(segment: &Entry, end: Offset) -> Token {
        let Entry { name, end, last_crc, .. } = segment.clone().up_to(end.get());
        Token { name, end, last_crc }
    }

    /// `None` for the empty mark of format 3, and for one that a crash has cut.
    pub fn parse(mark: &[u8]) -> Option<Token> {
        serde_json::from_slice(mark).ok()
    }

    pub fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap_or_default()
    }
}

/// The records that a manifest has below the start of a local log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Branch {
    /// Nothing shows that they are another log's.
    Same,
    /// They were another log's from this offset on. The manifest has this log's segments again.
    TakenBack(i64),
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

    /// Lets the manifest list the branch of the log that has this token and starts at `local_start`.
    pub async fn take_back(
        &mut self,
        manifest: &mut Manifest,
        token: Option<&Token>,
        local_start: Offset,
    ) -> Result<Branch, RemoteError> {
        let given_up = local_start.get() - 1;
        let Some(token) = token.filter(|it| (manifest.start..it.end).contains(&given_up)) else {
            return Ok(Branch::Same);
        };
        let listed_crc = match self.segment_at(manifest, token.end - 1).await? {
            Some(listed) if listed.name == token.name => return Ok(Branch::Same),
            Some(listed) => listed.crc_at(&self.folder, token.end - 1).await?,
            None => None,
        };
        let unknown = match listed_crc.zip(token.last_crc) {
            Some((listed, own)) if listed == own => return Ok(Branch::Same),
            Some(_) => Branch::Foreign,
            None => Branch::Same,
        };
        let (mut own, mut name, mut end) = (Vec::new(), &token.name, token.end);
        let log_start = loop {
            let has_end = |it: &Entry| it.name == *name && it.base < end && end <= it.end;
            let Some(stray) = manifest.strays.iter().rfind(|it| has_end(&it.segment)) else {
                return Ok(unknown);
            };
            own.push(stray.segment.clone().up_to(end));
            end = stray.segment.base;
            let log_start = manifest.start.max(stray.log_start);
            if end <= log_start {
                break Some(log_start);
            }
            let Some(follows) = &stray.follows else { return Ok(unknown) };
            if self.name_at(manifest, end - 1).await?.as_ref() == Some(follows) {
                break None;
            }
            name = follows;
        };
        // The local log itself decides about the offsets that it has.
        let listed = self.name_at(manifest, given_up).await?;
        let below = own.iter().find(|segment| segment.base <= given_up);
        if below.is_none_or(|it| Some(&it.name) == listed.as_ref()) || log_start >= Some(token.end)
        {
            return Ok(Branch::Same);
        }
        let parted = if log_start.is_some() { manifest.start } else { end };
        manifest.strays.retain(|stray| !own.contains(&stray.segment));
        self.cut(manifest, parted).await?;
        manifest.start = log_start.unwrap_or(manifest.start);
        let start = manifest.start;
        own.into_iter().rev().filter(|it| it.end > start).for_each(|it| manifest.push(it));
        Ok(Branch::TakenBack(parted))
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
        Ok(self.segment_at(manifest, end.get() - 1).await?.map(|last| Token::of(&last, end)))
    }
}
