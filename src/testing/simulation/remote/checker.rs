//! The invariants of a bucket, checked after each change of it.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use futures_util::FutureExt as _;

use crate::Finding;
use klog_base::{LeaderEpoch, Offset};
use klog_record::split_batches;
use klog_remote::{Entry, Manifest, Pages, RemoteError, RemoteFolder, SegmentIndex};

pub(crate) struct Checker {
    /// The partition's folder in a store that answers at once.
    folder: RemoteFolder,
    /// The batches of the current leader's history, by their last offset.
    pub history: BTreeMap<i64, Bytes>,
    /// Manifests of earlier epochs may have another history.
    history_since: LeaderEpoch,
    /// Retention and DeleteRecords allow this start.
    pub allowed_start: Offset,
    pub manifest: Manifest,
    /// The folders that the manifest names.
    pub named: BTreeSet<String>,
    /// The segments that match the history, with their ends.
    verified: BTreeSet<(String, i64)>,
}

pub(crate) fn broken<T>(invariant: &str, detail: impl ToString) -> Result<T, Finding> {
    Err(Finding { invariant: invariant.to_owned(), detail: detail.to_string() })
}

/// Objects that a manifest names can be read.
fn read<T>(request: impl Future<Output = Result<T, RemoteError>>) -> Result<T, Finding> {
    request.now_or_never().expect("the store answers at once").or_else(|it| broken("Complete", it))
}

impl Checker {
    pub(crate) fn new(folder: RemoteFolder) -> Checker {
        Checker {
            folder,
            history: BTreeMap::new(),
            history_since: LeaderEpoch::ZERO,
            allowed_start: Offset::ZERO,
            manifest: Manifest::default(),
            named: BTreeSet::new(),
            verified: BTreeSet::new(),
        }
    }

    /// An unclean election has begun another history at `end`.
    pub(crate) fn lose_from(&mut self, end: Offset, epoch: LeaderEpoch) {
        self.history.split_off(&end.get());
        self.history_since = epoch;
        self.verified.clear();
    }

    /// After a write of the manifest.
    pub(crate) fn check_manifest(&mut self) -> Result<(), Finding> {
        let Some((manifest, _)) = read(Manifest::load(&self.folder))? else { return Ok(()) };
        let (epoch, before) = (manifest.leader_epoch, self.manifest.leader_epoch);
        if epoch < before {
            return broken("Fenced", format!("epoch {epoch} has written after epoch {before}"));
        }
        if manifest.start() > self.allowed_start {
            let allowed = self.allowed_start;
            return broken("Retained", format!("the start is {}, above {allowed}", manifest.start));
        }
        let segments = read(Pages::new(&self.folder).all(&manifest))?;
        let bytes: u64 = segments.iter().map(|segment| segment.bytes).sum();
        assert_eq!((manifest.bytes, manifest.segments), (bytes, segments.len() as u64));
        for segment in &segments {
            let key = (segment.name.clone(), segment.end);
            if !self.verified.contains(&key) && epoch >= self.history_since.get() {
                self.check_records(segment)?;
                self.verified.insert(key);
            }
        }
        let all = segments
            .iter()
            .chain(&manifest.entries)
            .chain(manifest.strays.iter().map(|it| &it.segment));
        self.named = all.map(|entry| entry.name.clone()).collect();
        self.manifest = manifest;
        Ok(())
    }

    fn check_records(&self, segment: &Entry) -> Result<(), Finding> {
        let (folder, mut stored) = (self.folder.join(&segment.name), Vec::new());
        for block in read(SegmentIndex::load(&folder, segment))?.blocks {
            let batches = split_batches(read(block.load(&folder))?).flatten();
            let valid = batches.filter(|batch| batch.header().last_offset() < segment.end);
            stored.extend(valid.map(|batch| batch.bytes().clone()));
        }
        match self.history.range(segment.base..segment.end).map(|(_, batch)| batch).eq(&stored) {
            true => Ok(()),
            false => {
                broken("SameRecords", format!("the leader has other records than {segment:?}"))
            }
        }
    }

    /// Before objects in this folder are deleted.
    pub(crate) fn check_deletion(&self, name: &str) -> Result<(), Finding> {
        match self.named.contains(name) {
            true => broken("Complete", format!("the manifest names the deleted folder {name}")),
            false => Ok(()),
        }
    }

    /// No local segment goes before its upload is committed.
    pub(crate) fn check_local_start(&self, replica: usize, start: Offset) -> Result<(), Finding> {
        match self.manifest.end() {
            end if end < start => broken(
                "NoneLost",
                format!("the bucket ends at {end}; replica {replica} starts at {start}"),
            ),
            _ => Ok(()),
        }
    }
}
