//! Appends batches to the segments of a folder, and commits them with the manifest.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, BufWriter, ErrorKind, Seek as _, SeekFrom, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use klog_base::TopicName;
use klog_record::{Batch, BatchProducer, HEADER_LEN};

use super::error::{FolderError, cannot};
use super::manifest::{
    Manifest, NEXT_FILE, Segment, StoredOffset, StoredPartition, StoredTopic, segment_path,
};
use super::private_file;
use crate::batches::header_of;
use crate::cluster::{GroupRefusal, RefusedGroups};
use crate::target::Access;
use crate::topic::{Group, Groups, Partition, Piece, Positions, Topic, has_offset, named};

/// Bounds the bytes that a reader skips when it starts in the middle.
const SEGMENT_BYTES: u64 = 256 << 20;
/// An interruption loses the work of this time.
const COMMIT_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) struct Writer {
    folder: PathBuf,
    manifest: Manifest,
    /// The locked folder; `None` if it is only inspected.
    lock: Option<File>,
    /// Partitions whose files agree with the manifest.
    checked: BTreeSet<Partition>,
    /// Files and folders with changes that are not on the disk yet.
    unsynced: BTreeSet<PathBuf>,
    /// The time of the first change since the last commit.
    changed: Option<Instant>,
    /// Whether groups were stored since the folder was opened.
    has_stored_groups: bool,
}

impl Writer {
    pub(crate) fn open(
        folder: &Path,
        cluster_id: String,
        access: Access,
    ) -> Result<Writer, FolderError> {
        let lock = (access == Access::Write).then(|| lock(folder)).transpose()?;
        let manifest = match Manifest::read(folder)? {
            Some(manifest) if manifest.cluster_id == cluster_id => manifest,
            Some(Manifest { cluster_id: found, .. }) => {
                let folder = folder.to_owned();
                return Err(FolderError::OtherCluster { folder, found, wanted: cluster_id });
            }
            None => {
                require_empty(folder)?;
                let manifest = Manifest::new(cluster_id);
                if lock.is_some() {
                    manifest.write(folder)?;
                }
                manifest
            }
        };
        let (checked, unsynced) = (BTreeSet::new(), BTreeSet::new());
        Ok(Writer {
            folder: folder.to_owned(),
            manifest,
            lock,
            checked,
            unsynced,
            changed: None,
            has_stored_groups: false,
        })
    }

    pub(crate) fn origin(&self, partition: &Partition) -> Option<i64> {
        self.manifest.partition(partition).map(|it| it.start)
    }

    pub(crate) fn prepare(&mut self, topics: &[Topic]) -> Result<Positions, FolderError> {
        let mut positions = Positions::new();
        for topic in topics {
            let stored = self.manifest.topics.get(topic.name.as_str());
            if stored.is_some_and(|stored| stored.id != topic.id.to_string()) {
                return Err(FolderError::SourceRecreated { topic: topic.name.clone() });
            }
            if self.lock.is_some() {
                self.describe(topic);
            }
            for (key, _) in topic.extents() {
                let Some(end) = self.manifest.partition(&key).map(|it| it.end) else { continue };
                if self.checked.insert(key.clone()) {
                    self.manifest.check_segments(&self.folder, &key)?;
                    if self.lock.is_some() {
                        self.discard_uncommitted(&key).map_err(cannot("write to", &self.folder))?;
                    }
                }
                positions.insert(key, end);
            }
        }
        self.commit()?;
        Ok(positions)
    }

    /// Brings the topic's configs and partitions in the manifest up to date.
    fn describe(&mut self, topic: &Topic) {
        if topic.holds_schemas && self.manifest.registry_topic.as_deref() != Some(&topic.name) {
            self.manifest.registry_topic = Some(topic.name.to_string());
            self.changed.get_or_insert_with(Instant::now);
        }
        let stored = self
            .manifest
            .topics
            .entry(topic.name.to_string())
            .or_insert(StoredTopic { id: topic.id.to_string(), ..StoredTopic::default() });
        let has_other_configs = topic.configs.is_some()
            && (&stored.configs, &stored.inherited) != (&topic.configs, &topic.inherited);
        if has_other_configs {
            stored.configs.clone_from(&topic.configs);
            stored.inherited.clone_from(&topic.inherited);
        }
        let new = topic.partitions.get(stored.partitions.len()..).unwrap_or_default();
        if has_other_configs
            || !new.is_empty()
            || stored.replication_factor != topic.replication_factor
        {
            self.changed.get_or_insert_with(Instant::now);
        }
        stored.replication_factor = topic.replication_factor;
        let empty = |start| StoredPartition { start, end: start, segments: Vec::new() };
        stored.partitions.extend(new.iter().map(|extent| empty(extent.from)));
    }

    /// Removes what an interrupted run has written behind the manifest.
    fn discard_uncommitted(&self, key: &Partition) -> io::Result<()> {
        let Some(stored) = self.manifest.partition(key) else { return Ok(()) };
        let folder = self.folder.join(named(key));
        if folder.is_symlink() {
            return Err(io::Error::other(format!("{} is a symbolic link", folder.display())));
        }
        fs::create_dir_all(&folder)?;
        if let Some(last) = stored.segments.last() {
            let path = segment_path(&self.folder, key, last.base_offset);
            if fs::metadata(&path)?.len() > last.bytes {
                private_file().open(path)?.set_len(last.bytes)?;
            }
        }
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            let base =
                entry.file_name().to_str().and_then(|it| it.strip_suffix(".log")?.parse().ok());
            if base.is_some_and(|base: i64| base >= stored.end) {
                fs::remove_file(entry.path())?;
            }
        }
        Ok(())
    }

    pub(crate) fn write(&mut self, pieces: Vec<Piece>) -> Result<(), FolderError> {
        for Piece { partition, batches, next } in pieces {
            let Some(stored) = self.manifest.partition_mut(&partition) else {
                return Err(FolderError::NotPrepared { partition });
            };
            if let Some(first) = batches.first() {
                let open = stored.segments.pop_if(|last| last.bytes < SEGMENT_BYTES);
                let base_offset = first.header().base_offset;
                let mut segment = open.unwrap_or(Segment { base_offset, bytes: 0 });
                let path = segment_path(&self.folder, &partition, segment.base_offset);
                if segment.bytes == 0 {
                    self.unsynced
                        .extend([self.folder.join(named(&partition)), self.folder.clone()]);
                }
                segment.bytes =
                    append(&path, segment.bytes, &batches).map_err(cannot("write", &path))?;
                stored.segments.push(segment);
                self.unsynced.insert(path);
            }
            stored.end = next;
            self.changed.get_or_insert_with(Instant::now);
        }
        match self.changed.is_some_and(|since| since.elapsed() >= COMMIT_INTERVAL) {
            true => self.commit(),
            false => Ok(()),
        }
    }

    /// The times of the topics whose offsets are not older than the folder's. A cluster (`is_live`)
    /// has the newest ones, whatever the clocks say.
    fn current<'a>(
        &self,
        topics: &'a [Topic],
        is_live: bool,
    ) -> BTreeMap<&'a TopicName, Option<i64>> {
        let stored = |topic: &Topic| self.manifest.topics.get(topic.name.as_str())?.groups_ms;
        let current = topics.iter().filter(|topic| is_live || stored(topic) <= topic.groups_ms);
        current.map(|topic| (&topic.name, topic.groups_ms)).collect()
    }

    /// The stored offsets in `topics` that the newer `groups` lack.
    pub(crate) fn offsets_beyond(
        &self,
        groups: &Groups,
        topics: &[Topic],
        is_live: bool,
    ) -> Result<Groups, FolderError> {
        let (times, mut stored) = (self.current(topics, is_live), self.manifest.to_groups()?);
        stored.retain(|id, Group { offsets, .. }| {
            offsets.retain(|at, _| {
                matches!(times.get(&at.0), Some(Some(_))) && !has_offset(groups, id, at)
            });
            !offsets.is_empty()
        });
        Ok(stored)
    }

    pub(crate) fn remove_offset(&mut self, group: &str, (topic, number): &Partition) {
        let Some(topics) = self.manifest.groups.get_mut(group) else { return };
        topics.entry(topic.to_string()).or_default().remove(number);
        topics.retain(|_, partitions| !partitions.is_empty());
        if topics.is_empty() {
            self.manifest.groups.remove(group);
            self.manifest.share_groups.remove(group);
            self.manifest.share_configs.remove(group);
        }
        self.changed.get_or_insert_with(Instant::now);
    }

    pub(crate) fn store_groups(
        &mut self,
        groups: &Groups,
        topics: &[Topic],
        is_live: bool,
    ) -> Result<RefusedGroups, FolderError> {
        let (times, mut refused) = (self.current(topics, is_live), BTreeMap::new());
        // New times alone are worth one commit, not one for each survey.
        let mut is_changed = !std::mem::replace(&mut self.has_stored_groups, true);
        for (group, Group { is_share, offsets, configs }) in groups {
            let is_new = !self.manifest.groups.contains_key(group);
            if is_new || offsets.keys().any(|(topic, _)| times.contains_key(topic)) {
                let shares = &mut self.manifest.share_groups;
                is_changed |=
                    if *is_share { shares.insert(group.clone()) } else { shares.remove(group) };
                if let Some(new) = configs {
                    is_changed |=
                        self.manifest.share_configs.insert(group.clone(), new.clone()) != *configs;
                }
            }
            let topics = self.manifest.groups.entry(group.clone()).or_default();
            for ((topic, number), committed) in offsets {
                let new =
                    StoredOffset { offset: committed.offset, metadata: committed.metadata.clone() };
                let partitions = topics.entry(topic.to_string()).or_default();
                match partitions.get(number) {
                    Some(old) if *old == new => {}
                    Some(_) if !times.contains_key(topic) => {
                        refused.insert(group.clone(), GroupRefusal::Newer);
                    }
                    _ => {
                        partitions.insert(*number, new);
                        is_changed = true;
                    }
                }
            }
        }
        for (topic, time) in times {
            self.manifest.topics.entry(topic.to_string()).and_modify(|it| it.groups_ms = time);
        }
        if is_changed {
            self.changed.get_or_insert_with(Instant::now);
        }
        self.commit()?;
        Ok(RefusedGroups(refused.into_iter().collect()))
    }

    /// Syncs the segments, then replaces the manifest.
    pub(crate) fn commit(&mut self) -> Result<(), FolderError> {
        if self.changed.take().is_none() {
            return Ok(());
        }
        for path in std::mem::take(&mut self.unsynced) {
            let synced = File::open(&path).and_then(|file| file.sync_all());
            synced.map_err(cannot("write", &path))?;
        }
        self.manifest.write(&self.folder)
    }
}

/// Writes batches at a byte of a segment, and returns the byte behind them.
fn append(path: &Path, at: u64, batches: &[Batch]) -> io::Result<u64> {
    let mut file = private_file().open(path)?;
    file.seek(SeekFrom::Start(at))?;
    let mut out = BufWriter::with_capacity(256 << 10, file);
    for batch in batches {
        // Without its marker, a transactional batch would look unfinished.
        out.write_all(&header_of(batch, BatchProducer::NONE, batch.header().base_offset))?;
        out.write_all(&batch.bytes()[HEADER_LEN..])?;
    }
    out.flush()?;
    out.stream_position()
}

/// Creates the folder, only for its owner as a data directory is, and locks it.
fn lock(folder: &Path) -> Result<File, FolderError> {
    let open = || {
        if !folder.is_dir() {
            DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
            File::open(folder.join(".."))?.sync_all()?;
        }
        File::open(folder)
    };
    let file = open().map_err(cannot("create", folder))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(FolderError::Locked { folder: folder.to_owned() }),
        Err(TryLockError::Error(error)) => Err(cannot("lock", folder)(error)),
    }
}

/// A broker's data directory has files of the same names, which the mirror would overwrite.
fn require_empty(folder: &Path) -> Result<(), FolderError> {
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        entries => entries.map_err(cannot("read", folder))?,
    };
    let mut names = entries.flatten().map(|entry| entry.file_name());
    match names.any(|name| name != NEXT_FILE && name != "lost+found") {
        true => Err(FolderError::NotEmpty { folder: folder.to_owned() }),
        false => Ok(()),
    }
}
