//! The side of a mirror that is written: a cluster or a folder.

use klog_base::TopicName;

use crate::cluster::{self, Limits, RefusedGroups};
use crate::error::MirrorError;
use crate::folder;
use crate::job::{MirrorJob, Place};
use crate::source::Source;
use crate::topic::{Group, Groups, Partition, Piece, Positions, Topic};

/// Whether a target may be changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    Inspect,
    Write,
}

/// A side that is written.
pub(crate) enum Target<'a> {
    Cluster(Box<cluster::Writer>),
    Append(Box<cluster::Appender>, &'a MirrorJob),
    Folder(Box<folder::Writer>),
}

impl<'a> Target<'a> {
    /// Reads the state of the mirror. With [`Access::Write`], no other mirror writes afterwards.
    pub(crate) async fn open(
        job: &'a MirrorJob,
        source: &Source<'_>,
        access: Access,
    ) -> Result<Target<'a>, MirrorError> {
        let cluster_id = source.cluster_id();
        Ok(match &job.to {
            Place::Cluster(client) => {
                let name = job.name.as_ref().unwrap_or(&cluster_id);
                if job.append {
                    let appender = cluster::Appender::open(client, name, access).await?;
                    return Ok(Target::Append(Box::new(appender), job));
                }
                Target::Cluster(Box::new(cluster::Writer::open(client, name, access).await?))
            }
            Place::Folder(path) => {
                Target::Folder(Box::new(folder::Writer::open(path, cluster_id, access)?))
            }
        })
    }

    /// Checks that the target has nothing but the copy of these topics, and tells where to
    /// continue. With [`Access::Write`] it creates what is missing; without, missing partitions
    /// have no position.
    pub(crate) async fn prepare(
        &mut self,
        topics: &[Topic],
        job: &MirrorJob,
    ) -> Result<Positions, MirrorError> {
        match self {
            Target::Cluster(writer) => writer.prepare(topics, job).await,
            Target::Append(appender, _) => appender.prepare(topics, job).await,
            Target::Folder(writer) => Ok(writer.prepare(topics)?),
        }
    }

    /// Appends pieces. They may be stored only by the next call.
    pub(crate) async fn write(&mut self, pieces: Vec<Piece>) -> Result<(), MirrorError> {
        match self {
            Target::Cluster(writer) => writer.write(pieces).await,
            Target::Append(appender, job) => appender.write(pieces, job).await,
            Target::Folder(writer) => Ok(writer.write(pieces)?),
        }
    }

    /// Stores all pieces.
    pub(crate) async fn flush(&mut self) -> Result<(), MirrorError> {
        match self {
            Target::Cluster(writer) => writer.write(Vec::new()).await,
            Target::Append(..) => Ok(()),
            Target::Folder(writer) => Ok(writer.commit()?),
        }
    }

    /// The target's offset of the first copied record at or behind `offset` of the source.
    pub(crate) fn translate(&self, partition: &Partition, offset: i64) -> Option<i64> {
        match self {
            Target::Cluster(writer) => writer.translate(partition, offset),
            Target::Append(..) => None,
            Target::Folder(writer) => writer.origin(partition).map(|_| offset),
        }
    }

    /// A folder has none.
    pub(crate) fn limits(&self, topic: &TopicName) -> Option<Limits> {
        match self {
            Target::Cluster(writer) => writer.limits(topic),
            Target::Append(appender, _) => appender.limits(topic),
            Target::Folder(_) => None,
        }
    }

    /// The source's offset at which the copy began, if the target still knows it.
    pub(crate) fn origin(&self, partition: &Partition) -> Option<i64> {
        match self {
            Target::Cluster(writer) => writer.origin(partition),
            Target::Append(appender, _) => appender.origin(partition),
            Target::Folder(writer) => writer.origin(partition),
        }
    }

    /// Whether an offset that the target has for this group began as a copy.
    pub(crate) fn has_copied(&self, group: &str, partition: &Partition) -> bool {
        match self {
            Target::Cluster(writer) => writer.has_committed(group, partition),
            Target::Append(..) => false,
            Target::Folder(_) => true,
        }
    }

    /// The source's groups with the offsets of the target.
    pub(crate) fn translate_groups(&self, mut groups: Groups) -> Groups {
        groups.retain(|_, Group { offsets, .. }| {
            offsets.retain(|partition, committed| {
                // Epochs count the leaders of one cluster.
                committed.leader_epoch = None;
                self.translate(partition, committed.offset)
                    .map(|to| committed.offset = to)
                    .is_some()
            });
            !offsets.is_empty()
        });
        groups
    }

    /// Stores translated offsets, after [`Self::flush`]. Returns the groups that cannot be changed,
    /// each with the cause.
    pub(crate) async fn store_groups(
        &mut self,
        groups: &Groups,
        topics: &[Topic],
        job: &MirrorJob,
    ) -> Result<RefusedGroups, MirrorError> {
        match self {
            Target::Cluster(writer) => writer.commit_groups(groups, topics, job).await,
            Target::Append(..) => Ok(RefusedGroups::default()),
            Target::Folder(writer) => {
                Ok(writer.store_groups(groups, topics, job.reads_cluster())?)
            }
        }
    }
}
