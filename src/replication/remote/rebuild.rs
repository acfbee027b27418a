//! Rebuilds the manifest of a partition from the segments in its folder.
//!
//! Each segment describes itself, so a lost, damaged or outdated manifest costs no record. The
//! rebuild never chooses between two segments with the same offsets.

use std::collections::BTreeMap;
use std::ops::Range;

use super::manifest::{MANIFEST, is_own_name};
use super::{Condition, Entry, Manifest, Pages, RemoteError, RemoteFolder, Stray};
use klog_base::{Millis, Order as _};

/// A new manifest that is not written yet.
#[derive(Debug)]
pub struct Rebuild {
    folder: RemoteFolder,
    condition: Condition,
    pub manifest: Manifest,
    /// The number of segments that the old manifest lacks.
    pub found_segments: usize,
    /// The offsets of intact segments before a hole. They become strays.
    pub cut_off: Vec<Range<i64>>,
    /// The reason for each folder that is left out: an interrupted upload, or damage.
    pub unreadable: Vec<RemoteError>,
}

impl Rebuild {
    /// Reads the segments that the manifest lacks. `None` if there are none. `now` is the time of
    /// records without one.
    ///
    /// # Errors
    /// The store fails, or two segments have the same offsets.
    pub async fn plan(folder: &RemoteFolder, now: Millis) -> Result<Option<Rebuild>, RemoteError> {
        let (old, condition) = match Manifest::load(folder).await {
            Ok(Some((manifest, version))) => (manifest, Condition::Matches(version)),
            Ok(None) => (Manifest::default(), Condition::Absent),
            Err(RemoteError::Damaged { .. }) => {
                (Manifest::default(), Condition::Matches(folder.version(MANIFEST).await?))
            }
            Err(error) => return Err(error),
        };
        let (mut known, mut pages) = (Vec::new(), Pages::new(folder));
        for entry in &old.entries {
            match pages.segments(entry, old.start).await {
                Err(error) if error.is_damage() => {}
                segments => known.extend(segments?),
            }
        }
        let names = folder.list().await?.folders;
        // Retention may have deleted segments that an outdated manifest has.
        known.retain(|it| it.source.is_some() || names.binary_search(&it.name).is_ok());
        let mut segments = BTreeMap::from_iter(known.into_iter().map(|it| (it.name.clone(), it)));
        let (mut found_segments, mut unreadable) = (0, Vec::new());
        for name in names.into_iter().filter(|name| is_own_name(name)) {
            if segments.contains_key(&name) || old.has_stray(&name) {
                continue;
            }
            match Entry::read(folder, &name, now).await {
                Ok(Some(found)) if found.end > old.start => {
                    found_segments += 1;
                    segments.insert(name, found);
                }
                Ok(_) => {}
                Err(error) if error.is_damage() => unreadable.push(error),
                Err(error) => return Err(error),
            }
        }
        if found_segments == 0 {
            return unreadable.into_iter().next().map_or(Ok(None), Err);
        }
        let mut segments = Vec::from_iter(segments.into_values());
        segments.order_by_key(|it| it.base);
        // An upload that was repeated.
        segments.dedup_by(|a, b| {
            a.last_crc.is_some() && (a.base, a.end, a.last_crc) == (b.base, b.end, b.last_crc)
        });
        if let Some([first, second]) = segments.windows(2).find(|it| it[0].end > it[1].base) {
            let why = format!(
                "{} has offset {} too; move the wrong one of the two out of the directory",
                first.name, second.base
            );
            return Err(folder.damaged(&second.name, why));
        }
        let last_hole = segments.windows(2).rposition(|it| it[0].end < it[1].base);
        let entries = segments.split_off(last_hole.map_or(0, |at| at + 1));
        let runs = segments.chunk_by(|a, b| a.end == b.base);
        let cut_off = runs.map(|run| run[0].base..run[run.len() - 1].end).collect();
        let epochs = entries.iter().filter(|it| it.source.is_none()).flat_map(|it| &it.epochs);
        let stray = |segment| Stray { segment, ..Stray::default() };
        let manifest = Manifest {
            leader_epoch: epochs.map(|(epoch, _)| *epoch).fold(old.leader_epoch, i32::max),
            // Brokers may remember the revision of a lost manifest.
            revision: now.0.unsigned_abs().max(old.revision.saturating_add(1)),
            start: old.start.max(entries[0].base),
            bytes: entries.iter().fold(0, |sum, it| sum.saturating_add(it.bytes)),
            segments: entries.len() as u64,
            entries,
            strays: old.strays.into_iter().chain(segments.into_iter().map(stray)).collect(),
            ..old
        };
        let folder = folder.clone();
        Ok(Some(Rebuild { folder, condition, manifest, found_segments, cut_off, unreadable }))
    }

    /// # Errors
    /// `Conflict` if a leader has changed the manifest meanwhile.
    pub async fn write(&self) -> Result<(), RemoteError> {
        self.folder.write(MANIFEST, &self.manifest, self.condition.clone()).await.map(drop)
    }
}
