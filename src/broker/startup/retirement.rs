//! Keeps a directory out of its cluster once its node was removed or replaced, or runs twice.
//! Otherwise a service manager that starts it again would give it the id at the next restart of the
//! real node.
//!
//! The mark is a file in the directory and no metadata record, so an operator undoes it with `rm`.

use std::path::Path;
use std::time::Duration;

use super::identity_error::IdentityError;
use super::quorum_membership::QuorumMembership;
use klog_base::{Protection, host_port};
use klog_config::BrokerConfig;
use klog_image::Image;
use klog_interbroker::Registered;
use klog_log::file_names::{COPY_OF, MEMBER, RETIRED};
use klog_log::{MetaPropertiesFile, partition_of, read_meta_properties};
use klog_net::ConnectionSettings;
use klog_os::Os;
use klog_quorum::{Surveyed, survey};

pub(crate) const TWIN_INTERVAL: Duration = Duration::from_secs(2);

fn has(os: &Os, file: &Path) -> Option<Vec<u8>> {
    os.disk.read(file).ok().flatten()
}

/// The start of the mark. It applies neither to an empty node with a corrected node.id, nor to a
/// directory that was emptied since.
fn owner(config: &BrokerConfig, os: &Os) -> String {
    let directory = match read_meta_properties(&*os.disk, config.metadata_dir()) {
        Ok(MetaPropertiesFile::Read(found)) => found.directory_id,
        _ => None,
    };
    let directory = directory.map_or("an empty directory".to_owned(), |id| id.to_string());
    format!("node {} in {directory}: ", config.node_id)
}

/// Removes the hidden files of an earlier node, which `rm -r DIR/*` leaves.
pub(crate) fn forget_if_emptied(config: &BrokerConfig, os: &Os) {
    let (disk, dir) = (&*os.disk, config.metadata_dir());
    if matches!(read_meta_properties(disk, dir), Ok(MetaPropertiesFile::Missing))
        && disk.list(dir).is_ok_and(|all| all.iter().all(|it| partition_of(&it.name).is_none()))
    {
        // A directory that cannot be written fails when it is opened.
        [MEMBER, COPY_OF].iter().for_each(|name| drop(disk.remove_if_there(&dir.join(name))));
    }
}

/// # Errors
/// An earlier start has retired the directory.
pub(crate) fn require_active(config: &BrokerConfig, os: &Os) -> Result<(), IdentityError> {
    let (folder, mark) = (config.metadata_dir().to_owned(), config.metadata_dir().join(RETIRED));
    let text = String::from_utf8_lossy(&has(os, &mark).unwrap_or_default()).into_owned();
    match text.trim().strip_prefix(&owner(config, os)) {
        Some(reason) => Err(IdentityError::Retired {
            folder,
            reason: reason.replace(char::is_control, " "),
            mark,
        }),
        None => Ok(()),
    }
}

/// Retires the directory. Without its mark, it starts like one that the cluster has never seen.
pub(crate) fn retire(config: &BrokerConfig, os: &Os, reason: String) -> IdentityError {
    let (folder, mark) = (config.metadata_dir().to_owned(), config.metadata_dir().join(RETIRED));
    let text = format!("{}{reason}\n", owner(config, os));
    let marked =
        os.disk.create_dir_all(&folder).and_then(|()| os.disk.replace(&mark, text.as_bytes()));
    if let Err(error) = marked.and_then(|()| os.disk.remove_if_there(&folder.join(MEMBER))) {
        tracing::warn!(%error, "cannot write {}: do not start this node again", mark.display());
    }
    IdentityError::Retired { folder, reason, mark }
}

/// Notes that the cluster has registered the directory. A node of Kafka's configuration may register
/// again after its removal, as Kafka's do, and gets no such note.
pub(crate) fn note_member(config: &BrokerConfig, os: &Os) {
    let file = config.metadata_dir().join(MEMBER);
    if config.quorum.joins_in_pairs
        && has(os, &file).is_none()
        && let Err(error) = os.disk.write(&file, b"")
    {
        tracing::debug!(%error, "cannot note that this node is a member");
    }
}

/// Retires a member that the current `image` no longer has.
///
/// # Errors
/// `Retired`.
pub(crate) fn require_member(
    config: &BrokerConfig,
    os: &Os,
    image: &Image,
    own: &Registered,
) -> Result<(), IdentityError> {
    if has(os, &config.metadata_dir().join(MEMBER)).is_none() || Protection::Retirement.is_off() {
        return Ok(());
    }
    let id = config.node_id;
    let Some(known) = image.broker(id) else {
        return Err(retire(config, os, format!("node {id} was removed from its cluster")));
    };
    // A volume that was not mounted returns at the same address.
    let is_same_node = known.log_dirs.iter().any(|dir| own.log_dirs.contains(dir))
        || known.end_points.iter().any(|at| own.endpoints.contains(at));
    match known.end_points.first().filter(|_| !is_same_node && !known.log_dirs.is_empty()) {
        Some(at) => {
            let at = host_port(&at.host, at.port);
            Err(retire(config, os, format!("the node at {at} has replaced node {id}")))
        }
        None => Ok(()),
    }
}

/// Waits until one of the controllers has the id of this node, which is only a broker. The active one
/// would never answer it.
pub(crate) async fn until_controller_has_id(
    config: &BrokerConfig,
    os: &Os,
    (controllers, connection): (&[String], &ConnectionSettings),
) -> IdentityError {
    let node = config.node_id;
    let has_id =
        |answer: &&Surveyed| answer.facts.as_ref().is_some_and(|it| it.node == node && !it.waits);
    loop {
        tokio::time::sleep(TWIN_INTERVAL).await;
        let answers = survey(controllers, connection).await;
        if let Some(twin) = answers.iter().find(has_id).filter(|_| !Protection::Retirement.is_off())
        {
            return retire(config, os, twin_reason(node, twin));
        }
    }
}

fn twin_reason(node: i32, twin: &Surveyed) -> String {
    format!("another node has this node.id, {node}, and runs at {}", twin.address)
}

impl QuorumMembership {
    /// Looks for a running controller with this node's id, at the address that the configured
    /// controllers know for it. Returns the reason to retire.
    pub(crate) async fn find_twin(&self, node: i32, cluster_id: &str) -> Option<String> {
        let answers = survey(&self.addresses(), &self.connection).await;
        let known = answers.iter().filter_map(|answer| answer.facts.as_ref());
        let known = known.flat_map(|facts| &facts.nodes).filter(|known| known.id == node);
        let mut addresses = Vec::from_iter(known.filter_map(|known| known.controller.clone()));
        addresses.retain(|address| Some(address) != self.own_address().as_ref());
        addresses.dedup();
        self.twin_among(node, cluster_id, &addresses).await
    }

    /// The same at these addresses.
    pub(crate) async fn twin_among(
        &self,
        node: i32,
        cluster: &str,
        at: &[String],
    ) -> Option<String> {
        // An old name may still lead to this process.
        let own = self.own_address();
        let is_twin = |answer: &&Surveyed| {
            let facts = answer.facts.as_ref().filter(|facts| facts.node == node);
            facts.is_some_and(|facts| facts.address != own) && answer.runs_in(cluster)
        };
        let answers = survey(at, &self.connection).await;
        let twin = answers.iter().find(is_twin).filter(|_| !Protection::Retirement.is_off())?;
        Some(twin_reason(node, twin))
    }
}
