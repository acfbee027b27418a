//! The way out of each refused start.

use std::io::ErrorKind;
use std::path::Path;

use klog_base::quoted;
use klog_console::exit::advise;
use klog_log::LogDirError;
use klog_log::file_names::META_PROPERTIES;
use klog_net::BindError;
use klog_quorum::StartError as MetadataError;
use klog_startup::{IdentityError, StartError};

use super::takeover;

pub const OTHER_CLUSTER: &str = "select an empty --data-dir to join that cluster; `klog consume | klog produce` copies topics there";
pub const CONTROLLER_PORT: &str = "--controller-listen HOST:PORT selects one";

pub fn explain(error: StartError, metadata: &Path, is_supervised: bool) -> anyhow::Error {
    let is_taken = |error: &BindError| error.source.kind() == ErrorKind::AddrInUse;
    let verify = |at: &Path| {
        format!("`klog dump-segment --verify {}` shows the damage and how to repair it", quoted(at))
    };
    let hint = match &error {
        StartError::NoBucket(_) => Some("set klog.remote.url to the value of the last start".into()),
        StartError::Bucket(_) | StartError::Threads(_) | StartError::Copy(_) => None,
        StartError::Bind(error) if is_taken(error) && is_supervised => {
            Some("stop the program on that port, or use a new --data-dir with --base-port 0".into())
        }
        StartError::Bind(error) if is_taken(error) && error.address.starts_with("[::1]:") => Some(
            "clients of localhost would reach the program on that address: stop it, or select another port with \
             --listen localhost:PORT. --listen 127.0.0.1:PORT listens only on IPv4"
                .into(),
        ),
        StartError::Bind(error) if is_taken(error) => {
            Some("--listen 127.0.0.1:0 selects a free port".into())
        }
        StartError::Metrics(error) if is_taken(error) => {
            Some("--set klog.metrics.listener=127.0.0.1:0 selects a free port".into())
        }
        StartError::Registry(error) => is_taken(error).then(|| "--registry 127.0.0.1:0 selects a free port".into()),
        StartError::Bind(_) | StartError::Metrics(_) | StartError::MetricsToken(_) | StartError::Sasl(_) => None,
        StartError::Dir(LogDirError::Properties { file, .. }) => file.parent().map(verify),
        StartError::Dir(LogDirError::Twice { .. } | LogDirError::SameId { .. }) => {
            Some("name each directory once in log.dirs and metadata.log.dir".into())
        }
        StartError::Dir(LogDirError::ZooKeeper { .. }) => Some(
            "start klog with that Kafka's own file, --config server.properties: zookeeper.connect in it says where the \
             metadata is. --data-dir selects another directory for klog"
                .into(),
        ),
        StartError::Dir(_) => Some("--data-dir selects another directory".into()),
        StartError::Foreign { node_id, wanted_node, .. } if node_id == wanted_node => Some(
            "all directories in log.dirs must belong to the same node, and to the cluster of its controllers. If those \
             have lost their disks, restore one of them"
                .into(),
        ),
        StartError::Identity(IdentityError::OtherCluster { .. }) => Some(OTHER_CLUSTER.into()),
        StartError::Identity(IdentityError::Retired { mark, .. }) => Some(format!(
            "leave this node stopped, or start it as a new one with an empty --data-dir. If this directory is the real \
             node, stop any other with its id, and run `rm {}`",
            quoted(mark)
        )),
        StartError::Identity(IdentityError::OtherBranch { .. }) => Some(
            "to join that branch, start this node with an empty --data-dir, and keep the old one: it may have records \
             that only this branch has acknowledged. To continue with this branch, stop the nodes of the other one first"
                .into(),
        ),
        StartError::Identity(IdentityError::Called { .. }) => Some(
            "if its disk is not mounted, mount it. To join that cluster again, add --join with the address of a running \
             node; if it has no majority left, run `klog cluster recover` on one of its controllers. To found a new \
             cluster, stop the old nodes"
                .into(),
        ),
        StartError::Identity(IdentityError::NoListener(_)) => Some(
            "let the listener in controller.listener.names authenticate its clients, or set \
             klog.allow.anonymous.listeners=true; or set process.roles=broker"
                .into(),
        ),
        StartError::Identity(IdentityError::Unknown { memory: Some(file), .. }) => Some(format!(
            "restore a newer directory of a controller; or continue, with these partitions in stray directories: `rm {}`",
            quoted(file)
        )),
        StartError::Identity(IdentityError::Unknown { .. }) => Some(
            "restore a controller's directory; or select an empty --data-dir to join without these partitions".into(),
        ),
        StartError::Metadata(MetadataError::OtherVoters { known, .. }) if known.len() == 1 => Some(
            "a single node grows without controller.quorum.voters: start it with --controller-listen and the others \
             with --join, or all with --peers. To join another cluster, select an empty --data-dir"
                .into(),
        ),
        StartError::Metadata(MetadataError::OtherVoters { .. }) => Some(format!(
            "name the same nodes in controller.quorum.voters as before. To change them, stop all, and run `klog cluster \
             recover --data-dir {}` on one",
            quoted(metadata)
        )),
        StartError::Metadata(MetadataError::Forgotten { .. }) => None,
        StartError::Foreign { .. } => Some(
            "set the id of this node with --node-id, or select its own directories with --data-dir or log.dirs"
                .into(),
        ),
        StartError::Unnamed { folder, properties, .. } => Some(format!(
            "restore the file from a copy; without a copy, write a new one: printf '%s\\n' {} > {}",
            properties.lines().iter().map(quoted).collect::<Vec<_>>().join(" "),
            quoted(folder.join(META_PROPERTIES))
        )),
        StartError::NoMetadata { .. } => Some(
            "restore the metadata log from a copy, or set metadata.log.dir to its directory. klog cannot assign the \
             partitions to topics without it. To start without the old data, move the directories in log.dirs away, \
             or select another --data-dir"
                .into(),
        ),
        StartError::Takeover(error) => takeover::hint(error).map(str::to_owned),
        StartError::Metadata(MetadataError::Full { .. }) => {
            Some("free some space on this disk, then start klog again".into())
        }
        StartError::Metadata(_) => Some(verify(metadata)),
        StartError::Unprotected(_) | StartError::Tls(_)
        | StartError::Register(_) | StartError::Join(_) | StartError::Storage(_) => None,
    };
    match hint {
        Some(hint) => advise(error, hint),
        None => error.into(),
    }
}
