//! The two sides of a mirror. Each is a cluster or a folder.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context as _;
use klog_client::Client;
use regex::Regex;

use super::topic::{Groups, Piece, Positions, Topic};
use super::{Args, cluster, folder};
use crate::client_args::ClientArgs;
use crate::cluster::Partition;
use crate::exit::{Hint as _, usage};
use crate::{admin_args, profile, values};

/// A side as the user names it.
#[derive(Clone, Debug)]
pub enum Side {
    Profile(String),
    Servers(String),
    Folder(PathBuf),
}

/// A folder has a slash, and servers have a port.
pub fn parse(text: &str) -> Result<Side, String> {
    if text.contains("://") || (text.contains(':') && !text.contains('/')) {
        values::servers(text).map(Side::Servers)
    } else if text.contains('/') || text == "." || text == ".." {
        Ok(Side::Folder(text.into()))
    } else {
        values::file_stem(text).map(Side::Profile)
    }
}

/// A side that answers.
pub enum Place {
    Cluster(Client),
    Folder(PathBuf),
}

/// Connects to source and target.
///
/// # Errors
/// If a profile is not valid, or a cluster does not answer.
pub async fn connect(args: &Args) -> anyhow::Result<(Place, Place)> {
    if let (Side::Folder(_), Some(_)) = (&args.to, &args.name) {
        return Err(usage("--name is for a target cluster, and the target is a folder"));
    }
    let from = reach(&args.from, args.timeout, "source").await?;
    Ok((from, reach(&args.to, args.timeout, "target").await?))
}

async fn reach(side: &Side, timeout: Option<Duration>, role: &str) -> anyhow::Result<Place> {
    // The client would learn of new partitions only after minutes.
    let properties = vec![("metadata.max.age.ms".to_owned(), "1000".to_owned())];
    let bootstrap_server = Vec::new();
    let mut client =
        ClientArgs { bootstrap_server, properties, command_config: None, profile: None, timeout };
    // The usual hints name -b and -X, which this command does not have.
    let hint = match side {
        Side::Folder(path) => return Ok(Place::Folder(path.clone())),
        Side::Servers(servers) => {
            client.properties.push(("bootstrap.servers".into(), servers.clone()));
            format!("`klog cluster -b {servers}` tries it; with TLS or a login, name a profile")
        }
        Side::Profile(name) => {
            profile::file(name).hint(format!(
                "a folder is written ./{name}, a server {name}:9092; `klog profiles` lists profiles"
            ))?;
            client.profile = Some(name.clone());
            format!("`klog profiles check {name}` tries it")
        }
    };
    let client = admin_args::client(&client).await;
    client.with_context(|| format!("cannot connect to the {role}")).hint(hint).map(Place::Cluster)
}

/// Whether the patterns select a topic.
pub fn selects(patterns: &[Regex], name: &str) -> bool {
    let is_named = |pattern: &Regex| pattern.as_str().starts_with("^(?:__");
    match name.starts_with("__") {
        true => patterns.iter().any(|pattern| is_named(pattern) && pattern.is_match(name)),
        false => patterns.is_empty() || patterns.iter().any(|pattern| pattern.is_match(name)),
    }
}

/// A side that is read.
pub enum Source {
    Cluster(cluster::Reader),
    Folder(folder::Reader),
}

impl Source {
    pub fn open(place: &Place) -> anyhow::Result<Source> {
        Ok(match place {
            Place::Cluster(client) => Source::Cluster(cluster::Reader::new(client, "source")),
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

    /// The selected topics as they are now, and with `with_groups` the offsets of groups in them.
    pub async fn survey(
        &mut self,
        patterns: &[Regex],
        with_groups: bool,
    ) -> anyhow::Result<(Vec<Topic>, Groups)> {
        let is_selected = |name: &str| selects(patterns, name);
        let (topics, mut groups) = match self {
            Source::Cluster(reader) => {
                // Groups come first, so that none of them is ahead of the ends of the topics.
                let groups = if with_groups { reader.groups().await? } else { Groups::new() };
                (reader.topics(is_selected).await?, groups)
            }
            Source::Folder(reader) => reader.survey(is_selected)?,
        };
        groups.retain(|_, offsets| {
            offsets.retain(|(topic, _), _| with_groups && is_selected(topic));
            !offsets.is_empty()
        });
        Ok((topics, groups))
    }

    /// Reads from some of the positions. Without new records, waits up to `wait` for them.
    pub async fn read(&mut self, from: &Positions, wait: Duration) -> anyhow::Result<Vec<Piece>> {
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
        place: &Place,
        args: &Args,
        source: &Source,
        access: Access,
    ) -> anyhow::Result<Target> {
        let cluster_id = source.cluster_id();
        Ok(match place {
            Place::Cluster(client) => {
                let name = args.name.as_ref().unwrap_or(&cluster_id);
                Target::Cluster(Box::new(cluster::Writer::open(client, name, access).await?))
            }
            Place::Folder(path) => Target::Folder(folder::Writer::open(path, cluster_id, access)?),
        })
    }

    /// Checks that the target has nothing but the copy of these topics, and tells where to
    /// continue. With [`Access::Write`] it creates what is missing; without, missing partitions
    /// have no position.
    pub async fn prepare(&mut self, topics: &[Topic]) -> anyhow::Result<Positions> {
        match self {
            Target::Cluster(writer) => writer.prepare(topics).await,
            Target::Folder(writer) => writer.prepare(topics),
        }
    }

    /// Appends pieces. They may be stored only by the next call.
    pub async fn write(&mut self, pieces: Vec<Piece>) -> anyhow::Result<()> {
        match self {
            Target::Cluster(writer) => writer.write(pieces).await,
            Target::Folder(writer) => writer.write(pieces),
        }
    }

    /// Stores all pieces.
    pub async fn flush(&mut self) -> anyhow::Result<()> {
        match self {
            Target::Cluster(writer) => writer.write(Vec::new()).await,
            Target::Folder(writer) => writer.commit(),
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
    pub async fn store_groups(&mut self, groups: &Groups) -> anyhow::Result<Vec<(String, String)>> {
        match self {
            Target::Cluster(writer) => cluster::commit_groups(writer.admin(), groups).await,
            Target::Folder(writer) => writer.store_groups(groups).map(|()| Vec::new()),
        }
    }
}
