//! The trash of deleted topics, through the APIs for configs.
//!
//! - DescribeConfigs for brokers lists the trash if it names the key `klog.trash`.
//! - IncrementalAlterConfigs for a deleted topic sets `klog.trash.restore` or `klog.trash.purge` to
//!   the topic's id.

use std::sync::Arc;

use super::api_error::ApiError;
use klog_base::{ErrorCode, TopicId};
use klog_config::Topology;
use klog_dispatch::Node;
use klog_image::{Command, ConfigOp, TrashCommand, TrashTime};

pub(crate) const TRASH_KEY: &str = "klog.trash";
pub(crate) const RESTORE_KEY: &str = "klog.trash.restore";
pub(crate) const PURGE_KEY: &str = "klog.trash.purge";

/// `klog.trash` says why deleted topics skip the trash, and is empty if they do not. Each
/// `klog.trash.ID` is `NAME PARTITIONS DELETED_MS EXPIRES_MS`.
pub fn list(node: &Node) -> Vec<(String, String)> {
    let image = node.image();
    let obstacle = match image.node_without_trash() {
        Some(node) => format!("{node} is Apache Kafka or an older klog"),
        None if TrashTime::of(&node.config, &image, node.now()).ms == 0 => {
            "klog.topic.trash.ms or log.segment.delete.delay.ms is 0".to_owned()
        }
        None => String::new(),
    };
    let topics = image.trash().filter(|it| !it.is_restored()).map(|it| {
        let (deleted, expires) = (it.deleted_at().0, it.expires_at().0);
        let value = format!("{} {} {deleted} {expires}", it.name(), it.partitions());
        (format!("{TRASH_KEY}.{}", it.id), value)
    });
    [(TRASH_KEY.to_owned(), obstacle)].into_iter().chain(topics).collect()
}

/// The name of the deleted topic, if this is an entry of [`list`] for one.
pub(crate) fn listed_topic<'a>(key: &str, value: Option<&'a str>) -> Option<&'a str> {
    TopicId::parse(key.strip_prefix(TRASH_KEY)?.strip_prefix('.')?)?;
    value?.split(' ').next()
}

/// The command that changes of a topic's configs stand for, if they concern the trash.
pub fn command(
    node: &Node,
    topic: &str,
    changes: &[(String, ConfigOp)],
) -> Result<Option<Command>, ApiError> {
    let [(key, ConfigOp::Set(id))] = changes else { return Ok(None) };
    let command = match key.as_str() {
        RESTORE_KEY => TrashCommand::Restore,
        PURGE_KEY => TrashCommand::Purge,
        _ => return Ok(None),
    };
    // The client's rights were checked for this name.
    let is_named = |id: &TopicId| node.image().trashed(*id).is_some_and(|it| it.name() == topic);
    match TopicId::parse(id).filter(is_named) {
        Some(id) => Ok(Some(Command::Trash(command(id)))),
        None => Err(ApiError::new(ErrorCode::UnknownTopicId, "the topic is not in the trash")),
    }
}

/// Removes the entries whose time is over, and those whose records a single node has given up.
/// Blocking.
pub fn expire(node: &Arc<Node>) {
    let (now, is_alone) = (node.now(), node.config.topology() == Topology::Standalone);
    if !is_alone && node.active_controller().is_none() {
        return;
    }
    let incomplete = if is_alone { node.partitions.incomplete_in_trash() } else { Vec::new() };
    let mut commands: Vec<TrashCommand> = incomplete.into_iter().map(TrashCommand::Purge).collect();
    if node.image().trash().any(|entry| entry.expires_at() <= now) {
        commands.push(TrashCommand::Expire(now));
    }
    for command in commands {
        let shared = node.clone();
        node.tasks.spawn(async move {
            match shared.store.submit(Command::Trash(command)).await {
                Ok(_) => shared.apply_metadata().await,
                Err(error) => tracing::debug!(%error, "cannot empty the trash; retrying later"),
            }
        });
    }
}
