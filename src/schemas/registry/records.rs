//! The records of `_schemas`, in Confluent's format: keys and values are JSON. Compaction compares
//! the bytes of keys, so their fields keep Confluent's order.

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::settings::Config;
use super::{Definition, Mode};

/// The key of [`Change::HighestId`]. Confluent's registry skips every NOOP. Its own have their
/// fields in another order, so compaction keeps this one beside them.
const HIGHEST_ID_KEY: &[u8] = br#"{"magic":0,"keytype":"NOOP"}"#;

/// One record. A subject of `None` is the whole registry, and a value of `None` a tombstone.
#[derive(Clone, Debug, PartialEq)]
pub enum Change {
    Version {
        subject: String,
        version: i32,
        value: Option<Box<VersionValue>>,
    },
    Config {
        subject: Option<String>,
        value: Option<Box<Config>>,
    },
    Mode {
        subject: Option<String>,
        value: Option<Mode>,
    },
    /// Soft-deletes the versions up to and including `version`.
    DeleteSubject {
        subject: String,
        version: i32,
    },
    /// Removes the soft-deleted versions.
    ClearSubject {
        subject: Option<String>,
    },
    /// Keeps ids used after compaction has removed their schemas.
    HighestId(i32),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct VersionValue {
    pub id: i32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guid: Option<String>,
    /// Confluent's form of the GUID, in base64.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub md5: Option<String>,
    /// The time of the record, in ms.
    #[serde(skip)]
    pub timestamp: Option<i64>,
    #[serde(flatten)]
    pub definition: Definition,
    #[serde(default)]
    pub deleted: bool,
}

#[derive(Serialize, Deserialize)]
struct Key {
    keytype: String,
    subject: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    version: Option<i32>,
    #[serde(default)]
    magic: i32,
}

/// A value, which repeats the fields of its key.
#[derive(Serialize)]
struct WithKey<'a, T> {
    #[serde(skip_serializing_if = "Option::is_none")]
    subject: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    version: Option<i32>,
    #[serde(flatten)]
    rest: T,
}

#[derive(Serialize, Deserialize)]
struct ModeValue {
    mode: Mode,
}

#[derive(Deserialize)]
struct Watermark {
    version: i32,
}

#[derive(Deserialize)]
struct Id {
    id: i32,
}

impl Change {
    /// `None` for a record that changes nothing.
    ///
    /// # Errors
    /// The key or the value is not what its type requires.
    pub fn parse(key: &[u8], value: Option<&[u8]>) -> serde_json::Result<Option<Change>> {
        fn read<T: for<'de> Deserialize<'de>>(it: Option<&[u8]>) -> serde_json::Result<Option<T>> {
            it.map(serde_json::from_slice).transpose()
        }
        // Karapace's tombstones are empty.
        let value = value.filter(|it| !it.is_empty());
        if key == HIGHEST_ID_KEY {
            return Ok(read(value)?.map(|Id { id }| Change::HighestId(id)));
        }
        let Key { keytype, subject, version, .. } = serde_json::from_slice(key)?;
        Ok(match (keytype.as_str(), subject, version) {
            ("SCHEMA", Some(subject), Some(version)) => {
                Some(Change::Version { subject, version, value: read(value)? })
            }
            ("CONFIG", subject, _) => Some(Change::Config {
                subject,
                value: read(value)?.map(Config::without_record_fields).map(Box::new),
            }),
            ("MODE", subject, _) => {
                Some(Change::Mode { subject, value: read(value)?.map(|ModeValue { mode }| mode) })
            }
            ("DELETE_SUBJECT", Some(subject), _) => {
                read(value)?.map(|Watermark { version }| Change::DeleteSubject { subject, version })
            }
            ("CLEAR_SUBJECT", subject, _) => value.map(|_| Change::ClearSubject { subject }),
            _ => None,
        })
    }

    /// The remains of a record that [`Change::parse`] refuses: its id must not be given again.
    pub fn salvage(value: Option<&[u8]>) -> Option<Change> {
        serde_json::from_slice(value?).ok().map(|Id { id }| Change::HighestId(id))
    }

    /// The key as klog writes it, for a key that may have another order of fields or other spaces.
    pub(super) fn usual_key(key: &[u8]) -> Option<Vec<u8>> {
        let Key { keytype, subject, version, .. } = serde_json::from_slice(key).ok()?;
        Some(key_of(keytype, subject, version))
    }

    /// The key and the value.
    pub fn to_record(&self) -> (Vec<u8>, Option<Vec<u8>>) {
        fn record(
            keytype: &str,
            (subject, version): (Option<&str>, Option<i32>),
            value: Option<impl Serialize>,
        ) -> (Vec<u8>, Option<Vec<u8>>) {
            let key = key_of(keytype.to_owned(), subject.map(str::to_owned), version);
            (key, value.map(|rest| bytes(&WithKey { subject, version, rest })))
        }
        match self {
            Change::Version { subject, version, value } => {
                record("SCHEMA", (Some(subject), Some(*version)), value.as_ref())
            }
            Change::Config { subject, value } => {
                record("CONFIG", (subject.as_deref(), None), value.as_ref())
            }
            Change::Mode { subject, value } => {
                record("MODE", (subject.as_deref(), None), value.map(|mode| ModeValue { mode }))
            }
            Change::DeleteSubject { subject, version } => {
                record("DELETE_SUBJECT", (Some(subject), None), Some(json!({ "version": version })))
            }
            Change::ClearSubject { subject } => {
                record("CLEAR_SUBJECT", (subject.as_deref(), None), Some(json!({})))
            }
            Change::HighestId(id) => (HIGHEST_ID_KEY.to_vec(), Some(bytes(&json!({ "id": id })))),
        }
    }
}

fn key_of(keytype: String, subject: Option<String>, version: Option<i32>) -> Vec<u8> {
    bytes(&Key { keytype, subject, version, magic: i32::from(version.is_some()) })
}

fn bytes(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("all keys of these objects are strings")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn confluents_records_are_written_back_byte_for_byte() {
        for (key, value) in [
            (
                r#"{"keytype":"SCHEMA","subject":"a-value","version":2,"magic":1}"#,
                Some(
                    r#"{"subject":"a-value","version":2,"id":7,"schemaType":"JSON","references":[{"name":"n","subject":"s","version":1}],"schema":"{}","deleted":false}"#,
                ),
            ),
            (r#"{"keytype":"SCHEMA","subject":"a-value","version":1,"magic":1}"#, None),
            (
                r#"{"keytype":"CONFIG","subject":null,"magic":0}"#,
                Some(r#"{"compatibilityLevel":"FULL"}"#),
            ),
            (
                r#"{"keytype":"MODE","subject":"a","magic":0}"#,
                Some(r#"{"subject":"a","mode":"IMPORT"}"#),
            ),
            (
                r#"{"keytype":"DELETE_SUBJECT","subject":"a","magic":0}"#,
                Some(r#"{"subject":"a","version":3}"#),
            ),
        ] {
            let (key, value) = (key.as_bytes(), value.map(str::as_bytes));
            let change = Change::parse(key, value).expect("valid").expect("a change");
            assert_eq!(change.to_record(), (key.to_vec(), value.map(<[u8]>::to_vec)));
        }
        assert!(matches!(Change::parse(br#"{"keytype":"NOOP","magic":0}"#, None), Ok(None)));
    }
}
