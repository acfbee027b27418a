//! Describes and lists groups. Every answer waits until the records that it reveals are committed.

use bytestring::ByteString;

use super::GroupCoordinator;
use crate::leadership::Durable;
use klog_base::{ErrorCode, Order as _};
use klog_group::streams::StreamsGroupDescription;
use klog_group::{ClassicGroupDescription, ConsumerGroupDescription, Group};

/// A group of either protocol.
#[derive(Debug)]
pub enum GroupDescription {
    /// See [`GroupCoordinator::share_group`].
    Share,
    Classic(ClassicGroupDescription),
    Consumer(ConsumerGroupDescription),
    Streams(StreamsGroupDescription),
}

/// A group in a list.
#[derive(Debug)]
pub struct ListedGroup {
    pub id: ByteString,
    pub protocol_type: ByteString,
    pub state: &'static str,
    pub kind: &'static str,
}

impl GroupCoordinator {
    /// Describes a group; `None` if it does not exist.
    ///
    /// # Errors
    /// As [`GroupCoordinator::check`].
    pub fn describe(
        &self,
        id: &ByteString,
    ) -> Result<(Option<GroupDescription>, Durable), ErrorCode> {
        let partition = self.partition(id)?;
        let described = partition.find(id).map(|found| match &found.lock().group {
            Group::Share(_) => GroupDescription::Share,
            Group::Classic(group) => GroupDescription::Classic(group.describe()),
            Group::Consumer(group) => GroupDescription::Consumer(group.describe()),
            Group::Streams(group) => GroupDescription::Streams(group.describe()),
        });
        Ok((described, partition.leadership.until_committed()))
    }

    /// Lists the groups of this broker, by id.
    ///
    /// # Errors
    /// COORDINATOR_LOAD_IN_PROGRESS until all groups are loaded.
    pub fn list(&self) -> Result<(Vec<ListedGroup>, Vec<Durable>), ErrorCode> {
        if self.partitions.is_loading() {
            return Err(ErrorCode::CoordinatorLoadInProgress);
        }
        let (mut groups, mut durable) = (Vec::new(), Vec::new());
        for partition in self.partitions.all() {
            for found in partition.all() {
                let coordinated = found.lock();
                groups.push(ListedGroup {
                    id: coordinated.group.id().clone(),
                    protocol_type: coordinated.group.protocol_type().unwrap_or_default(),
                    state: coordinated.group.state_name(),
                    kind: coordinated.group.kind(),
                });
            }
            durable.push(partition.leadership.until_committed());
        }
        groups.order_by(|a, b| a.id.cmp(&b.id));
        Ok((groups, durable))
    }
}
