//! The bytes that consumers of the classic protocol exchange in JoinGroup and SyncGroup:
//! `ConsumerProtocolSubscription` and `ConsumerProtocolAssignment` of Kafka's client, v0 to v3. A
//! newer version is read as the newest known one, and further bytes are ignored: Kafka promises
//! only to add fields (`ConsumerProtocol.java`).

use std::collections::{BTreeMap, BTreeSet};

use bytes::{BufMut, Bytes, BytesMut};
use bytestring::ByteString;

use klog_base::{Cursor, CursorError};

pub const CONSUMER: &str = "consumer";

/// The newest version, which Kafka's client writes.
pub const NEWEST: i16 = 3;

/// Partition numbers by topic name.
pub type PartitionsByName = BTreeMap<ByteString, Vec<i32>>;

#[deprecated(note = "renamed to `PartitionsByName`")]
pub type Places = PartitionsByName;

/// The reason why a subscription or an assignment cannot be read.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ProtocolError {
    #[error(transparent)]
    Cursor(#[from] CursorError),
    /// Versions start at 0.
    #[error("version {version} of the consumer protocol")]
    Version { version: i16 },
    /// An impossible length, or null where a value is required.
    #[error("{count} entries in {left_bytes} bytes")]
    Count { count: i32, left_bytes: usize },
    #[error("a name is not UTF-8")]
    NotUtf8,
}

/// The subscription that a consumer sends when it joins.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Subscription {
    /// The version that was read. [`Subscription::write`] takes the version to write as an
    /// argument.
    pub version: i16,
    pub topics: BTreeSet<ByteString>,
    /// Data of the member's assignor.
    pub user_data: Option<Bytes>,
    /// The partitions that the member has (v1 and later).
    pub owned: PartitionsByName,
    /// The generation in which the member received them (v2 and later); −1 for none.
    pub generation_id: i32,
    /// (v3 and later.)
    pub rack_id: Option<ByteString>,
}

impl Default for Subscription {
    fn default() -> Subscription {
        Subscription {
            version: NEWEST,
            topics: BTreeSet::new(),
            user_data: None,
            owned: PartitionsByName::new(),
            generation_id: -1,
            rack_id: None,
        }
    }
}

impl Subscription {
    /// # Errors
    /// [`ProtocolError`] for malformed bytes.
    pub fn read(bytes: Bytes) -> Result<Subscription, ProtocolError> {
        let mut input = Cursor::new(bytes);
        let version = read_version(&mut input)?;
        let mut read = Subscription { version, ..Subscription::default() };
        for _ in 0..count(&mut input, 2)? {
            read.topics.insert(text(&mut input)?);
        }
        read.user_data = nullable_bytes(&mut input)?;
        if version >= 1 {
            read.owned = read_partitions(&mut input)?;
        }
        if version >= 2 {
            read.generation_id = input.i32()?;
        }
        if version >= 3 {
            read.rack_id = nullable_text(&mut input)?;
        }
        Ok(read)
    }

    /// Writes the subscription as `version`, or as the nearest known one. Older versions omit
    /// fields.
    ///
    /// Omits names of more than 32,767 bytes, which no topic and no rack has.
    pub fn write(&self, version: i16) -> Bytes {
        let version = version.clamp(0, NEWEST);
        let mut out = BytesMut::new();
        out.put_i16(version);
        let topics = || self.topics.iter().filter(|name| fits_length_field(name));
        put_count(&mut out, topics().count());
        topics().for_each(|name| put_text(&mut out, name));
        put_nullable_bytes(&mut out, self.user_data.as_ref());
        if version >= 1 {
            put_partitions(&mut out, &self.owned);
        }
        if version >= 2 {
            out.put_i32(self.generation_id);
        }
        if version >= 3 {
            match self.rack_id.as_ref().filter(|rack| fits_length_field(rack)) {
                Some(rack) => put_text(&mut out, rack),
                None => out.put_i16(-1),
            }
        }
        out.freeze()
    }
}

/// The assignment that a consumer receives.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Assignment {
    /// The version that was read. [`Assignment::write`] takes the version to write as an argument.
    pub version: i16,
    pub partitions: PartitionsByName,
    /// Data of the leader's assignor.
    pub user_data: Option<Bytes>,
}

impl Default for Assignment {
    fn default() -> Assignment {
        Assignment { version: NEWEST, partitions: PartitionsByName::new(), user_data: None }
    }
}

impl Assignment {
    /// Reads an assignment. No bytes mean an empty one: the coordinator sends them to a member that
    /// the leader left out.
    ///
    /// # Errors
    /// [`ProtocolError`] for malformed bytes.
    pub fn read(bytes: Bytes) -> Result<Assignment, ProtocolError> {
        if bytes.is_empty() {
            return Ok(Assignment::default());
        }
        let mut input = Cursor::new(bytes);
        let version = read_version(&mut input)?;
        let partitions = read_partitions(&mut input)?;
        let user_data = nullable_bytes(&mut input)?;
        Ok(Assignment { version, partitions, user_data })
    }

    /// Writes the assignment as `version`, or as the nearest known one. All versions have the same
    /// fields.
    ///
    /// Omits names of more than 32,767 bytes, which no topic has.
    pub fn write(&self, version: i16) -> Bytes {
        let mut out = BytesMut::new();
        out.put_i16(version.clamp(0, NEWEST));
        put_partitions(&mut out, &self.partitions);
        put_nullable_bytes(&mut out, self.user_data.as_ref());
        out.freeze()
    }
}

/// Reads partitions by topic. Subscriptions, assignments and the data of sticky assignors have them
/// in this form.
pub fn read_partitions(input: &mut Cursor) -> Result<PartitionsByName, ProtocolError> {
    let mut partitions = PartitionsByName::new();
    for _ in 0..count(input, 6)? {
        let name = text(input)?;
        let numbers = count(input, 4)?;
        let of_topic: &mut Vec<i32> = partitions.entry(name).or_default();
        for _ in 0..numbers {
            of_topic.push(input.i32()?);
        }
    }
    Ok(partitions)
}

pub fn put_partitions(out: &mut BytesMut, partitions: &PartitionsByName) {
    let partitions = || partitions.iter().filter(|(name, _)| fits_length_field(name));
    put_count(out, partitions().count());
    for (name, numbers) in partitions() {
        put_text(out, name);
        put_count(out, numbers.len());
        numbers.iter().for_each(|number| out.put_i32(*number));
    }
}

fn read_version(input: &mut Cursor) -> Result<i16, ProtocolError> {
    let version = input.i16()?;
    if version < 0 { Err(ProtocolError::Version { version }) } else { Ok(version) }
}

/// Reads a number of entries, and checks that the remaining bytes can hold as many.
fn count(input: &mut Cursor, entry_min_bytes: usize) -> Result<usize, ProtocolError> {
    let count = input.i32()?;
    fits(input, count, entry_min_bytes)
}

fn fits(input: &Cursor, count: i32, entry_min_bytes: usize) -> Result<usize, ProtocolError> {
    let left_bytes = input.remaining();
    usize::try_from(count)
        .ok()
        .filter(|count| *count <= left_bytes / entry_min_bytes)
        .ok_or(ProtocolError::Count { count, left_bytes })
}

fn text(input: &mut Cursor) -> Result<ByteString, ProtocolError> {
    nullable_text(input)?.ok_or(ProtocolError::Count { count: -1, left_bytes: input.remaining() })
}

/// Like Kafka, treats every negative length as null.
fn nullable_text(input: &mut Cursor) -> Result<Option<ByteString>, ProtocolError> {
    let length = input.i16()?;
    if length < 0 {
        return Ok(None);
    }
    let length = fits(input, i32::from(length), 1)?;
    let text = ByteString::try_from(input.take(length)?);
    text.map(Some).map_err(|_| ProtocolError::NotUtf8)
}

fn nullable_bytes(input: &mut Cursor) -> Result<Option<Bytes>, ProtocolError> {
    let length = input.i32()?;
    if length < 0 {
        return Ok(None);
    }
    let length = fits(input, length, 1)?;
    Ok(Some(input.take(length)?))
}

fn fits_length_field(name: &str) -> bool {
    i16::try_from(name.len()).is_ok()
}

fn put_text(out: &mut BytesMut, text: &str) {
    // Callers have checked `fits_length_field`.
    out.put_i16(i16::try_from(text.len()).unwrap_or(i16::MAX));
    out.put_slice(text.as_bytes());
}

fn put_count(out: &mut BytesMut, count: usize) {
    out.put_i32(i32::try_from(count).unwrap_or(i32::MAX));
}

fn put_nullable_bytes(out: &mut BytesMut, bytes: Option<&Bytes>) {
    match bytes {
        Some(bytes) => {
            put_count(out, bytes.len());
            out.put_slice(bytes);
        }
        None => out.put_i32(-1),
    }
}
