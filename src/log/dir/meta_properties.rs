//! `meta.properties`, version 1: the cluster and the node that a log directory belongs to.

use std::collections::BTreeMap;
use std::path::Path;

use super::LogDir;
use crate::error::{LogDirError, StorageError};
use crate::file_names::{META_PROPERTIES, ZOOKEEPER_META_PROPERTIES};
use klog_base::{BrokerId, TopicId};
use klog_os::Disk;

/// The ids in a `meta.properties` file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MetaProperties {
    /// Usually 22 characters of base64.
    pub cluster_id: String,
    pub node_id: BrokerId,
    /// `None` in a directory from Kafka 3.6 or older. The next start adds it.
    pub directory_id: Option<TopicId>,
}

impl MetaProperties {
    /// The lines of the file.
    pub fn lines(&self) -> Vec<String> {
        let MetaProperties { cluster_id, node_id, directory_id } = self;
        let mut lines = vec![format!("cluster.id={cluster_id}")];
        lines.extend(directory_id.map(|id| format!("directory.id={id}")));
        lines.extend([format!("node.id={node_id}"), "version=1".into()]);
        lines
    }
}

/// The result of reading `meta.properties`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum MetaPropertiesFile {
    Read(MetaProperties),
    /// The directory is new.
    Missing,
    /// Invalid, for this reason.
    Unusable(String),
    /// Written by a Kafka with ZooKeeper.
    ZooKeeper(MetaProperties),
}

pub fn read(disk: &dyn Disk, folder: &Path) -> Result<MetaPropertiesFile, StorageError> {
    let path = folder.join(META_PROPERTIES);
    let Some(bytes) = disk.read(&path).map_err(StorageError::at("read", &path))? else {
        return Ok(MetaPropertiesFile::Missing);
    };
    let text = String::from_utf8_lossy(&bytes);
    let keys: BTreeMap<&str, &str> = text
        .lines()
        .filter(|line| !line.starts_with('#') && !line.trim().is_empty())
        .map(|line| line.split_once('=').unwrap_or((line, "")))
        .map(|(key, value)| (key.trim(), value.trim()))
        .collect();
    if let (Some(&"0"), Some(id)) = (keys.get("version"), keys.get("broker.id")) {
        return Ok(match id.parse().ok().and_then(BrokerId::from_wire) {
            Some(node_id) => MetaPropertiesFile::ZooKeeper(MetaProperties {
                cluster_id: keys
                    .get("cluster.id")
                    .map_or(String::new(), |id| id.replace("\\=", "=")),
                node_id,
                directory_id: None,
            }),
            None => MetaPropertiesFile::Unusable("broker.id is not a number".into()),
        });
    }
    Ok(understand(&keys).map_or_else(MetaPropertiesFile::Unusable, MetaPropertiesFile::Read))
}

/// The known keys other than `directory.id`.
const KEYS: [&str; 4] = ["version", "cluster.id", "node.id", "broker.id"];

fn understand(keys: &BTreeMap<&str, &str>) -> Result<MetaProperties, String> {
    let get = |key: &str| keys.get(key).copied().ok_or_else(|| format!("{key} is missing"));
    match get("version")? {
        "1" => {}
        version => return Err(format!("version {version} is not supported; expected 1")),
    }
    let node_id = get("node.id")?;
    let node_id = node_id.parse().ok().and_then(BrokerId::from_wire);
    let directory_id = match keys.get("directory.id") {
        Some(id) => Some(TopicId::parse(id).ok_or("directory.id is not a uuid")?),
        // Kafka 3.6 wrote no `directory.id`. An unknown key may be a damaged one.
        None => match keys.keys().find(|key| !KEYS.contains(key)) {
            Some(other) => {
                return Err(format!("directory.id is missing, and {other:?} is not a valid key"));
            }
            None => None,
        },
    };
    Ok(MetaProperties {
        cluster_id: get("cluster.id")?.replace("\\=", "="),
        node_id: node_id.ok_or("node.id is not a number")?,
        directory_id,
    })
}

/// Replaces the file, durably.
pub fn write(
    disk: &dyn Disk,
    folder: &Path,
    properties: &MetaProperties,
) -> Result<(), StorageError> {
    let text = format!("#\n{}\n", properties.lines().join("\n"));
    let path = folder.join(META_PROPERTIES);
    disk.replace(&path, text.as_bytes()).map_err(StorageError::at("write", path))
}

impl LogDir {
    /// The content of `meta.properties`; `None` in a new directory.
    ///
    /// # Errors
    /// `Properties` if the file is invalid.
    pub fn properties(&self) -> Result<Option<MetaProperties>, LogDirError> {
        match read(&*self.os.disk, &self.folder)? {
            MetaPropertiesFile::Read(found) => Ok(Some(found)),
            MetaPropertiesFile::Missing => Ok(None),
            MetaPropertiesFile::ZooKeeper(_) => {
                Err(LogDirError::ZooKeeper { folder: self.folder.clone() })
            }
            MetaPropertiesFile::Unusable(detail) => {
                Err(LogDirError::Properties { file: self.folder.join(META_PROPERTIES), detail })
            }
        }
    }

    /// The content of a `meta.properties` that a Kafka with ZooKeeper wrote.
    ///
    /// # Errors
    /// As [`LogDir::properties`], for any other file.
    pub fn zookeeper_properties(&self) -> Result<Option<MetaProperties>, LogDirError> {
        match read(&*self.os.disk, &self.folder)? {
            MetaPropertiesFile::ZooKeeper(found) => Ok(Some(found)),
            _ => self.properties(),
        }
    }

    /// Keeps a copy of the `meta.properties` of a Kafka with ZooKeeper, for the way back.
    pub fn keep_zookeeper_properties(&self) -> Result<(), LogDirError> {
        let disk = &*self.os.disk;
        if !matches!(read(disk, &self.folder)?, MetaPropertiesFile::ZooKeeper(_)) {
            return Ok(());
        }
        let (file, copy) =
            (self.folder.join(META_PROPERTIES), self.folder.join(ZOOKEEPER_META_PROPERTIES));
        let bytes = disk.read(&file).map_err(StorageError::at("read", &file))?;
        let written = disk.replace(&copy, &bytes.unwrap_or_default());
        Ok(written.map_err(StorageError::at("write", copy))?)
    }

    /// Replaces `meta.properties`, durably.
    pub fn write_properties(&self, properties: &MetaProperties) -> Result<(), StorageError> {
        write(&*self.os.disk, &self.folder, properties)
    }
}
