//! Tagged fields (KIP-482): optional fields at the end of every structure in flexible versions, in
//! ascending order of tag.

use bytes::{BufMut, Bytes, BytesMut};

use super::encoder::Encoder;
use super::error::{Fault, LocatedFault};
use super::input::Input;
use super::schema::Schema;
use super::value::{PutError, Value, Wire};
use klog_base::{Cursor, put_uvarint};

/// The tag of klog's additions to Kafka's structures. Apache Kafka skips unknown tags, and counts
/// its own from 0.
const KLOG_TAG: u32 = 0x6b6c;
/// Newer fields use a second tag, because older nodes read the first as a flag.
const KLOG_DETAIL_TAG: u32 = KLOG_TAG + 1;

/// Tagged fields that klog does not know, in ascending order of tag. An empty one takes one word.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(
    clippy::box_collection,
    reason = "every structure has one, and nearly none has tags: one word, not three"
)]
pub struct UnknownTags(Option<Box<Vec<(u32, Bytes)>>>);

impl UnknownTags {
    pub fn as_slice(&self) -> &[(u32, Bytes)] {
        self.0.as_deref().map_or(&[], Vec::as_slice)
    }

    /// Only klog's own field. The structure that has it says what it means; Apache Kafka skips it.
    pub fn of_klog(value: Option<Bytes>) -> UnknownTags {
        UnknownTags(value.map(|value| Box::new(vec![(KLOG_TAG, value)])))
    }

    /// klog's own field without a value, if `is_set`.
    pub fn klog_flag(is_set: bool) -> UnknownTags {
        UnknownTags::of_klog(is_set.then(Bytes::new))
    }

    /// The value of klog's own field.
    pub fn klog(&self) -> Option<&Bytes> {
        self.get(KLOG_TAG)
    }

    /// Sets klog's own field, and keeps the others.
    pub fn set_klog(&mut self, value: Bytes) {
        self.set(KLOG_TAG, value);
    }

    /// The value of klog's second field.
    pub fn klog_detail(&self) -> Option<&Bytes> {
        self.get(KLOG_DETAIL_TAG)
    }

    /// These fields, and klog's second one if there is a `value`.
    pub fn with_klog_detail(mut self, value: Option<Bytes>) -> UnknownTags {
        value.into_iter().for_each(|value| self.set(KLOG_DETAIL_TAG, value));
        self
    }

    fn get(&self, wanted: u32) -> Option<&Bytes> {
        self.as_slice().iter().find(|(tag, _)| *tag == wanted).map(|(_, value)| value)
    }

    fn set(&mut self, wanted: u32, value: Bytes) {
        let tags = self.0.get_or_insert_default();
        tags.retain(|(tag, _)| *tag != wanted);
        tags.insert(tags.partition_point(|(tag, _)| *tag < wanted), (wanted, value));
    }
}

/// Adds an unknown field, within the memory limit of the input.
pub fn keep(
    tags: &mut UnknownTags,
    tag: u32,
    bytes: Bytes,
    schema: &Schema,
    input: &mut Input,
) -> Result<(), LocatedFault> {
    // The first field allocates the list; later ones may double its capacity.
    const FIRST: usize = size_of::<Vec<(u32, Bytes)>>() + size_of::<(u32, Bytes)>();
    const LATER: usize = 2 * size_of::<(u32, Bytes)>();
    let cost = if tags.0.is_none() { FIRST } else { LATER };
    input.spend(cost).map_err(|fault| at_tags(schema, input, fault))?;
    tags.0.get_or_insert_with(|| Box::new(Vec::with_capacity(1))).push((tag, bytes));
    Ok(())
}

/// Collects a structure's tagged fields while the others are written.
pub struct TagWriter<'a> {
    unknown: &'a [(u32, Bytes)],
    count: u32,
    body: BytesMut,
}

impl<'a> TagWriter<'a> {
    pub fn new(unknown: &'a UnknownTags) -> TagWriter<'a> {
        TagWriter { unknown: unknown.as_slice(), count: 0, body: BytesMut::new() }
    }

    /// Adds a field. Call in ascending order of tag.
    pub fn put<T: Value>(&mut self, tag: u32, value: &T, wire: Wire) -> Result<(), PutError> {
        while let Some((first, rest)) =
            self.unknown.split_first().filter(|(first, _)| first.0 < tag)
        {
            self.raw(first.0, &first.1);
            self.unknown = rest;
        }
        let mut out = Encoder::default();
        value.put(wire, &mut out)?;
        let bytes = out.into_bytes().ok_or(PutError::Null)?;
        self.raw(tag, &bytes);
        Ok(())
    }

    fn raw(&mut self, tag: u32, bytes: &[u8]) {
        self.count += 1;
        put_uvarint(&mut self.body, tag);
        put_uvarint(&mut self.body, bytes.len() as u32);
        self.body.put_slice(bytes);
    }

    /// Appends the collected fields. Versions that are not flexible have none.
    #[inline]
    pub fn finish(&mut self, wire: Wire, out: &mut Encoder) {
        if !wire.flexible {
            return;
        }
        for (tag, bytes) in self.unknown {
            self.raw(*tag, bytes);
        }
        put_uvarint(&mut out.buffer, self.count);
        out.buffer.put_slice(&self.body);
    }
}

/// Reads the tagged fields at the end of a structure.
pub struct TagReader {
    left: u32,
    last: Option<u32>,
}

impl TagReader {
    #[inline]
    pub fn new(schema: &Schema, input: &mut Cursor) -> Result<TagReader, LocatedFault> {
        let read = |input: &mut Cursor| {
            let count = input.uvarint()?;
            let left = input.remaining();
            // Each field takes at least two bytes: its tag and its size.
            if count as usize > left / 2 {
                return Err(Fault::Length { length: i64::from(count), left });
            }
            Ok(TagReader { left: count, last: None })
        };
        read(input).map_err(|fault| at_tags(schema, input, fault))
    }

    /// The next field's tag and value.
    #[inline]
    pub fn next(
        &mut self,
        schema: &Schema,
        input: &mut Cursor,
    ) -> Result<Option<(u32, Bytes)>, LocatedFault> {
        if self.left == 0 {
            return Ok(None);
        }
        self.left -= 1;
        let field = self.read(input).map_err(|fault| at_tags(schema, input, fault))?;
        Ok(Some(field))
    }

    fn read(&mut self, input: &mut Cursor) -> Result<(u32, Bytes), Fault> {
        let tag = input.uvarint()?;
        if let Some(after) = self.last.filter(|last| *last >= tag) {
            return Err(Fault::TagOrder { tag, after });
        }
        self.last = Some(tag);
        let size = input.uvarint()? as usize;
        Ok((tag, input.take(size)?))
    }
}

fn at_tags(schema: &Schema, input: &Cursor, fault: Fault) -> LocatedFault {
    LocatedFault { message: schema.name, field: "tagged fields", left: input.remaining(), fault }
}
