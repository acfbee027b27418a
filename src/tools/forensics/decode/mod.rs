//! Decodes the records of Kafka's internal topics to JSON, with the same schemas that the broker
//! uses.
//!
//! Unknown types and versions, and records that do not match their schema, are shown as hex.

mod control;
pub mod json;
mod retired_records;
mod schema;

use std::sync::LazyLock;

use bytes::Bytes;

pub use control::write_control;

use klog_base::Cursor;
use klog_image::MetadataRecord;
use klog_wire::{Schema, StoredRecord};

/// A topic whose records can be decoded.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum InternalTopic {
    /// `__consumer_offsets`: groups and their committed offsets.
    Groups,
    /// `__transaction_state`: transactional ids.
    Transactions,
    /// `__share_group_state`: delivery state of share groups.
    Shares,
    /// `__cluster_metadata` and its snapshots.
    Metadata,
}

/// Whether decoded metadata shows SCRAM keys, and the passwords in configs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Secrets {
    Hidden,
    Shown,
}

static GROUPS: LazyLock<Vec<StoredRecord>> = LazyLock::new(|| {
    let shown_only = retired_records::OF_GROUPS.into_iter();
    klog_group::stored().into_iter().chain(shown_only.map(first_version)).collect()
});
static SHARES: LazyLock<Vec<StoredRecord>> = LazyLock::new(klog_share::stored);
static TRANSACTIONS: LazyLock<Vec<StoredRecord>> = LazyLock::new(|| vec![klog_txn::stored()]);

fn first_version((kind, key, value): (i16, &'static Schema, &'static Schema)) -> StoredRecord {
    StoredRecord { kind, key, value, newest: 0, flexible_from: 0 }
}

impl InternalTopic {
    /// `None` for all other topics.
    pub fn of(topic: &str) -> Option<InternalTopic> {
        match topic {
            "__consumer_offsets" => Some(InternalTopic::Groups),
            "__transaction_state" => Some(InternalTopic::Transactions),
            "__share_group_state" => Some(InternalTopic::Shares),
            "__cluster_metadata" => Some(InternalTopic::Metadata),
            _ => None,
        }
    }

    /// The record types of the topic. Empty for metadata, whose records have no keys.
    pub fn stored(self) -> &'static [StoredRecord] {
        match self {
            InternalTopic::Groups => &GROUPS,
            InternalTopic::Transactions => &TRANSACTIONS,
            InternalTopic::Shares => &SHARES,
            InternalTopic::Metadata => &[],
        }
    }

    /// Appends the key as JSON: `{"type":1,"name":"OffsetCommitKey","data":{…}}`. Unknown types
    /// have `hex` instead of `data`.
    pub fn write_key(self, out: &mut Vec<u8>, key: Option<&Bytes>) {
        let Some(key) = key else { return out.extend_from_slice(b"null") };
        if self == InternalTopic::Metadata {
            return undecodable(out, &[], None, key, None);
        }
        let Some((kind, body)) = leading_number(key) else {
            return undecodable(out, &[], None, key, Some("too short"));
        };
        let known = self.stored().iter().find(|stored| stored.kind == kind);
        decoded(
            out,
            &[("type", kind.into())],
            known.map(|known| (known.key, 0, false)),
            &body,
            Secrets::Hidden,
        );
    }

    /// Appends the value as JSON: `{"version":3,"name":"OffsetCommitValue","data":{…}}`, or for
    /// metadata `{"type":2,"version":0,"name":"TopicRecord","data":{…}}`. The key determines the
    /// type.
    pub fn write_value(
        self,
        out: &mut Vec<u8>,
        key: Option<&Bytes>,
        value: Option<&Bytes>,
        secrets: Secrets,
    ) {
        let Some(value) = value else { return out.extend_from_slice(b"null") };
        if self == InternalTopic::Metadata {
            return metadata(out, value, secrets);
        }
        let Some((version, body)) = leading_number(value) else {
            return undecodable(out, &[], None, value, Some("too short"));
        };
        let kind = key.and_then(leading_number).map(|(kind, _)| kind);
        let known = self.stored().iter().find(|stored| Some(stored.kind) == kind);
        let known = known.filter(|known| (0..=known.newest).contains(&version));
        let shape = known.map(|known| (known.value, version, version >= known.flexible_from));
        decoded(out, &[("version", version.into())], shape, &body, secrets);
    }
}

/// Decodes a metadata record: frame version, type and version, then the fields.
fn metadata(out: &mut Vec<u8>, value: &Bytes, secrets: Secrets) {
    let mut input = Cursor::new(value.clone());
    let frame = input.uvarint().and_then(|frame| Ok((frame, input.uvarint()?, input.uvarint()?)));
    let Ok((frame, kind, version)) = frame else {
        return undecodable(out, &[], None, value, Some("too short"));
    };
    if frame != 1 {
        return undecodable(out, &[("frame", frame.into())], None, value, None);
    }
    let known = MetadataRecord::ALL.iter().find(|(known, ..)| u32::try_from(*known) == Ok(kind));
    let shape = known.and_then(|(_, schema, versions)| {
        let version = i16::try_from(version).ok().filter(|version| versions.contains(*version))?;
        Some((*schema, version, true))
    });
    let leading = [("type", i64::from(kind)), ("version", i64::from(version))];
    decoded(out, &leading, shape, input.rest(), secrets);
}

/// Appends the `leading` fields, then `name` and `data`, or `hex` if the record cannot be decoded.
fn decoded(
    out: &mut Vec<u8>,
    leading: &[(&str, i64)],
    shape: Option<(&'static Schema, i16, bool)>,
    body: &Bytes,
    secrets: Secrets,
) {
    let Some((schema, version, flexible)) = shape else {
        return undecodable(out, leading, None, body, None);
    };
    let start = out.len();
    begin(out, leading, Some(schema.name));
    out.extend_from_slice(b",\"data\":");
    match schema::write(out, schema, version, flexible, body.clone(), secrets) {
        Ok(()) => out.push(b'}'),
        Err(unlike) => {
            out.truncate(start);
            undecodable(out, leading, Some(schema.name), body, Some(&unlike.to_string()));
        }
    }
}

fn undecodable(
    out: &mut Vec<u8>,
    leading: &[(&str, i64)],
    name: Option<&str>,
    body: &Bytes,
    why: Option<&str>,
) {
    begin(out, leading, name);
    out.extend_from_slice(b",\"hex\":");
    json::hex(out, body);
    if let Some(why) = why {
        out.extend_from_slice(b",\"error\":");
        json::string(out, why);
    }
    out.push(b'}');
}

fn begin(out: &mut Vec<u8>, leading: &[(&str, i64)], name: Option<&str>) {
    out.push(b'{');
    for (field, number) in leading {
        json::name(out, field);
        json::number(out, *number);
        out.push(b',');
    }
    json::name(out, "name");
    match name {
        Some(name) => json::string(out, name),
        None => out.extend_from_slice(b"null"),
    }
}

fn leading_number(bytes: &Bytes) -> Option<(i16, Bytes)> {
    let mut input = Cursor::new(bytes.clone());
    let number = input.i16().ok()?;
    Some((number, input.rest().clone()))
}

#[cfg(test)]
#[path = "../decode_tests.rs"]
mod tests;
