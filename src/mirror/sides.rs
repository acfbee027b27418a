//! The two sides of a mirror. Each is a cluster or a folder.

use std::time::Duration;

use crate::cluster::{self, RefusedGroups};
use crate::error::MirrorError;
use crate::folder;
use crate::job::{MirrorJob, OnNote, Place, Side};
use crate::topic::{Groups, Partition, Piece, Positions, Topic};

/// A side that is read.
pub enum Source {
    Cluster(cluster::Reader),
    Folder(folder::Reader),
}

impl Source {
    pub fn open(place: &Place, side: Side) -> Result<Source, MirrorError> {
        Ok(match place {
            Place::Cluster(client) => Source::Cluster(cluster::Reader::new(client, side)),
            Place::Folder(path) => Source::Folder(folder::Reader::open(path)?),
        })
    }

    /// The id of the cluster whose offsets the records have.
    pub fn cluster_id(&self) -> String {
        match self {
            Source::Cluster(reader) => reader.cluster_id(),
            Source::Folder(reader) => reader.cluster_id(),
        }
    }

    /// The selected topics as they are now, and on request the offsets of groups in them.
    pub async fn survey(&mut self, job: &MirrorJob) -> Result<(Vec<Topic>, Groups), MirrorError> {
        let is_selected = |name: &str| job.selects(name);
        let (topics, mut groups) = match self {
            Source::Cluster(reader) => {
                // Groups come first, so that none of them is ahead of the ends of the topics.
                let groups =
                    if job.groups { reader.groups(&*job.on_note).await? } else { Groups::new() };
                (reader.topics(&is_selected, &*job.on_note).await?, groups)
            }
            Source::Folder(reader) => reader.survey(&is_selected)?,
        };
        groups.retain(|_, offsets| {
            offsets.retain(|(topic, _), _| job.groups && is_selected(topic));
            !offsets.is_empty()
        });
        Ok((topics, groups))
    }

    /// Reads from some of the positions. Without new records, waits up to `wait` for them.
    pub async fn read(
        &mut self,
        from: &Positions,
        wait: Duration,
    ) -> Result<Vec<Piece>, MirrorError> {
        match self {
            Source::Cluster(reader) => reader.read(from, wait).await,
            Source::Folder(reader) => {
                let pieces = reader.read(from)?;
                if pieces.is_empty() {
                    tokio::time::sleep(wait).await;
                }
                Ok(pieces)
            }
        }
    }
}

/// Whether a target may be changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    Inspect,
    Write,
}

/// A side that is written.
pub enum Target {
    Cluster(Box<cluster::Writer>),
    Folder(folder::Writer),
}

impl Target {
    /// Reads the state of the mirror. With [`Access::Write`], no other mirror writes afterwards.
    pub async fn open(
        job: &MirrorJob,
        source: &Source,
        access: Access,
    ) -> Result<Target, MirrorError> {
        let cluster_id = source.cluster_id();
        Ok(match &job.to {
            Place::Cluster(client) => {
                let name = job.name.as_ref().unwrap_or(&cluster_id);
                Target::Cluster(Box::new(cluster::Writer::open(client, name, access).await?))
            }
            Place::Folder(path) => Target::Folder(folder::Writer::open(path, cluster_id, access)?),
        })
    }

    /// Checks that the target has nothing but the copy of these topics, and tells where to
    /// continue. With [`Access::Write`] it creates what is missing; without, missing partitions
    /// have no position.
    pub async fn prepare(
        &mut self,
        topics: &[Topic],
        on_note: &OnNote,
    ) -> Result<Positions, MirrorError> {
        match self {
            Target::Cluster(writer) => writer.prepare(topics, on_note).await,
            Target::Folder(writer) => Ok(writer.prepare(topics)?),
        }
    }

    /// Appends pieces. They may be stored only by the next call.
    pub async fn write(&mut self, pieces: Vec<Piece>) -> Result<(), MirrorError> {
        match self {
            Target::Cluster(writer) => writer.write(pieces).await,
            Target::Folder(writer) => Ok(writer.write(pieces)?),
        }
    }

    /// Stores all pieces.
    pub async fn flush(&mut self) -> Result<(), MirrorError> {
        match self {
            Target::Cluster(writer) => writer.write(Vec::new()).await,
            Target::Folder(writer) => Ok(writer.commit()?),
        }
    }

    /// The target's offset of the first copied record at or behind `offset` of the source.
    pub fn translate(&self, partition: &Partition, offset: i64) -> Option<i64> {
        match self {
            Target::Cluster(writer) => writer.translate(partition, offset),
            Target::Folder(writer) => writer.has(partition).then_some(offset),
        }
    }

    /// The source's groups with the offsets of the target.
    pub fn translate_groups(&self, mut groups: Groups) -> Groups {
        groups.retain(|_, offsets| {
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
    pub async fn store_groups(
        &mut self,
        groups: &Groups,
        on_note: &OnNote,
    ) -> Result<RefusedGroups, MirrorError> {
        match self {
            Target::Cluster(writer) => {
                cluster::commit_groups(writer.admin(), groups, on_note).await
            }
            Target::Folder(writer) => {
                writer.store_groups(groups)?;
                Ok(RefusedGroups::default())
            }
        }
    }
}
