//! `schemas.json`: the schemas of a folder that lacks the topic of their registry.

use std::collections::BTreeMap;
use std::path::Path;

use klog_base::decode_text;
use klog_registry::records::VersionValue;

use super::error::{FolderError, ManifestFault};
use super::manifest::{self, read_file, replace_file};

const FILE: &str = "schemas.json";

pub(crate) type Versions = BTreeMap<i32, VersionValue>;
pub(crate) type Subjects = BTreeMap<String, Versions>;

/// `None` if no mirror has written the folder.
pub(crate) fn read_subjects(folder: &Path) -> Result<Option<Subjects>, FolderError> {
    let parse = |bytes: &[u8]| -> Result<Subjects, ManifestFault> {
        Ok(serde_json::from_str(&decode_text(bytes)?)?)
    };
    let stored = read_file(folder.join(FILE), parse)?;
    Ok(stored.or_else(|| folder.join(manifest::FILE).exists().then(Subjects::new)))
}

/// The caller's [`super::Writer`] holds the lock of the folder.
pub(crate) fn write_subjects(folder: &Path, subjects: &Subjects) -> Result<(), FolderError> {
    replace_file(folder, FILE, subjects)
}
