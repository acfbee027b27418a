//! Copies a topic to another folder, so that a restored topic no longer depends on its old cluster.

use futures_util::future::try_join_all;

use super::catalog::FoundTopic;
use super::manifest::MANIFEST;
use super::segment::INDEX;
use super::{
    BlockInfo, Condition, Entry, Manifest, Pages, RemoteError, RemoteFolder, SegmentIndex,
};

/// The objects of a segment that are in memory at once.
const PARALLEL_OBJECTS: usize = 4;

impl FoundTopic {
    /// Copies the committed segments into the folder `cluster`. Each manifest follows its objects, and
    /// the topic's document comes last, so an interrupted copy is no topic.
    ///
    /// # Errors
    /// An object is missing, or a store fails.
    pub async fn copy_to(&self, cluster: &RemoteFolder) -> Result<FoundTopic, RemoteError> {
        let folder = cluster.join(self.folder.url().name());
        let copy = FoundTopic { folder, cluster: cluster.clone(), document: self.document.clone() };
        for number in 0..self.document.partitions {
            copy_partition(&self.partition(number), &copy.partition(number)).await?;
        }
        self.document.store(&copy.folder).await.map(|()| copy)
    }
}

async fn copy_partition(from: &RemoteFolder, to: &RemoteFolder) -> Result<(), RemoteError> {
    let (manifest, mut pages) = (Manifest::of_partition(from).await?, Pages::new(from));
    let mut entries = Vec::new();
    for listed in &manifest.entries {
        for segment in pages.segments(listed, manifest.start).await? {
            entries.push(copy_segment(segment, from, to).await?);
        }
    }
    let mut strays = manifest.strays.clone();
    for stray in &mut strays {
        stray.segment = copy_segment(stray.segment.clone(), from, to).await?;
    }
    let copied = Manifest { entries, strays, ..manifest };
    to.write(MANIFEST, &copied, Condition::Always).await.map(drop)
}

async fn copy_segment(
    segment: Entry,
    from: &RemoteFolder,
    to: &RemoteFolder,
) -> Result<Entry, RemoteError> {
    let (source, target) = (segment.folder(from)?, to.join(&segment.name));
    let index = SegmentIndex::load(&source, &segment).await?;
    for blocks in index.blocks.chunks(PARALLEL_OBJECTS) {
        let copy =
            async |block: &BlockInfo| target.put(&block.name(), block.load(&source).await?).await;
        try_join_all(Vec::from_iter(blocks.iter().map(copy))).await?;
    }
    target.put(INDEX, source.get(INDEX).await?).await?;
    // A restore takes no producer states.
    Ok(Entry { source: None, has_snapshot: false, ..segment })
}
