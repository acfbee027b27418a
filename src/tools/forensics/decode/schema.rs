//! Decodes a structure to JSON according to its schema.
//!
//! Omits fields that do not exist in the version, and absent tagged fields. Unknown tagged fields
//! appear as hex in `unknown_tags`.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::{Secrets, json};
use klog_base::{Cursor, CursorError, TopicId};
use klog_wire::{Field, Schema, Type};

/// A record that does not match its schema.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum SchemaMismatch {
    #[error(transparent)]
    Cursor(#[from] CursorError),
    /// A length or count larger than the remaining bytes.
    #[error("length {length} exceeds the {left} bytes left")]
    Length { length: i64, left: usize },
    /// A string that is not UTF-8.
    #[error("string is not UTF-8")]
    Text,
    /// Bytes after the last field.
    #[error("{0} extra bytes at the end")]
    Trailing(usize),
    /// Structures nested deeper than any schema.
    #[error("structures nested too deeply")]
    Depth,
}

/// How the record is encoded.
#[derive(Clone, Copy, Debug)]
struct Encoding {
    version: i16,
    flexible: bool,
    secrets: Secrets,
    depth: u8,
}

/// Deeper than any schema.
const DEPTH_AT_MOST: u8 = 16;

/// Appends the structure in `body` as a JSON object. After an error, the appended text is
/// incomplete.
pub(crate) fn write(
    out: &mut Vec<u8>,
    schema: &Schema,
    version: i16,
    flexible: bool,
    body: Bytes,
    secrets: Secrets,
) -> Result<(), SchemaMismatch> {
    let mut input = Cursor::new(body);
    fields(out, schema, Encoding { version, flexible, secrets, depth: 0 }, &mut input)?;
    match input.remaining() {
        0 => Ok(()),
        extra => Err(SchemaMismatch::Trailing(extra)),
    }
}

fn fields(
    out: &mut Vec<u8>,
    schema: &Schema,
    form: Encoding,
    input: &mut Cursor,
) -> Result<(), SchemaMismatch> {
    if form.depth > DEPTH_AT_MOST {
        return Err(SchemaMismatch::Depth);
    }
    out.push(b'{');
    let mut first = true;
    let there = |field: &&Field| field.versions.contains(form.version);
    let mut previous = 0..0;
    for field in schema.fields.iter().filter(there) {
        let tagged = field.tag.is_some_and(|(_, versions)| versions.contains(form.version));
        if !(tagged && form.flexible) {
            json::comma(out, &mut first);
            let start = out.len();
            value(out, field, false, form, input)?;
            if form.secrets == Secrets::Hidden
                && is_hidden(schema, field, &out[previous], &out[start..])
                && !out.ends_with(b"null")
            {
                out.truncate(start);
                json::name(out, field.name);
                json::string(out, "(hidden)");
            }
            previous = start..out.len();
        }
    }
    if form.flexible {
        tags(out, schema, form, input, &mut first)?;
    }
    out.push(b'}');
    Ok(())
}

/// `previous` is the JSON of the field before: for the value of a config, its name.
fn is_hidden(schema: &Schema, field: &Field, previous: &[u8], own: &[u8]) -> bool {
    match (schema.name, field.name) {
        ("UserScramCredentialRecord", "salt" | "stored_key" | "server_key") => true,
        ("ConfigRecord", "value") => {
            let name = String::from_utf8_lossy(previous);
            klog_base::is_secret(name.trim_end_matches('"'), &String::from_utf8_lossy(own))
        }
        _ => false,
    }
}

fn tags(
    out: &mut Vec<u8>,
    schema: &Schema,
    form: Encoding,
    input: &mut Cursor,
    first: &mut bool,
) -> Result<(), SchemaMismatch> {
    let mut unknown = BTreeMap::new();
    for _ in 0..input.uvarint()? {
        let (tag, size) = (input.uvarint()?, input.uvarint()?);
        let bytes = input.take(size as usize)?;
        let Some(field) = schema.fields.iter().find(|field| field.tagged_as(tag, form.version))
        else {
            unknown.insert(tag, bytes);
            continue;
        };
        json::comma(out, first);
        let mut inner = Cursor::new(bytes);
        value(out, field, true, form, &mut inner)?;
        if inner.remaining() > 0 {
            return Err(SchemaMismatch::Trailing(inner.remaining()));
        }
    }
    if !unknown.is_empty() {
        json::comma(out, first);
        out.extend_from_slice(b"\"unknown_tags\":{");
        let mut first = true;
        for (tag, bytes) in unknown {
            json::comma(out, &mut first);
            json::name(out, &tag.to_string());
            json::hex(out, &bytes);
        }
        out.push(b'}');
    }
    Ok(())
}

/// Appends a field with its name.
fn value(
    out: &mut Vec<u8>,
    field: &Field,
    tagged: bool,
    form: Encoding,
    input: &mut Cursor,
) -> Result<(), SchemaMismatch> {
    let nullable = field.nullable.contains(form.version);
    if let Type::Bytes | Type::Records = field.ty {
        let length = length(form, false, input)?;
        let bytes = length.map(|length| input.take(length)).transpose()?;
        json::base64(out, field.name, bytes.as_deref());
        return Ok(());
    }
    json::name(out, field.name);
    if let (Type::Struct(schema), true) = (field.ty, nullable) {
        return match (input.i8()?, tagged) {
            (-1, false) | (0, true) => null(out),
            _ => fields(out, schema, form.inner(), input),
        };
    }
    bare(out, field.ty, form, input)
}

/// Appends a value without a name.
fn bare(
    out: &mut Vec<u8>,
    ty: &Type,
    form: Encoding,
    input: &mut Cursor,
) -> Result<(), SchemaMismatch> {
    match ty {
        Type::Bool => out.extend_from_slice(if input.u8()? == 0 { b"false" } else { b"true" }),
        Type::I8 => json::number(out, input.i8()?),
        Type::I16 => json::number(out, input.i16()?),
        Type::U16 => json::number(out, input.u16()?),
        Type::I32 => json::number(out, input.i32()?),
        Type::U32 => json::number(out, input.u32()?),
        Type::I64 => json::number(out, input.i64()?),
        Type::F64 => {
            // NaN and infinity become null.
            let _ = serde_json::to_writer(&mut *out, &input.f64()?);
        }
        Type::Uuid => json::string(out, &TopicId(input.array()?).to_string()),
        Type::String => {
            let Some(length) = length(form, true, input)? else { return null(out) };
            let bytes = input.take(length)?;
            json::string(out, str::from_utf8(&bytes).map_err(|_| SchemaMismatch::Text)?);
        }
        Type::Bytes | Type::Records => {
            let Some(length) = length(form, false, input)? else { return null(out) };
            json::hex(out, &input.take(length)?);
        }
        Type::Struct(schema) => fields(out, schema, form.inner(), input)?,
        Type::Array(of) => {
            let Some(count) = length(form, false, input)? else { return null(out) };
            out.push(b'[');
            let mut first = true;
            for _ in 0..count {
                json::comma(out, &mut first);
                bare(out, of, form, input)?;
            }
            out.push(b']');
        }
    }
    Ok(())
}

fn null(out: &mut Vec<u8>) -> Result<(), SchemaMismatch> {
    out.extend_from_slice(b"null");
    Ok(())
}

impl Encoding {
    fn inner(self) -> Encoding {
        Encoding { depth: self.depth + 1, ..self }
    }
}

/// Reads a length or count and checks it against the remaining bytes; `None` for null.
fn length(
    form: Encoding,
    short: bool,
    input: &mut Cursor,
) -> Result<Option<usize>, SchemaMismatch> {
    let length = match (form.flexible, short) {
        (true, _) => i64::from(input.uvarint()?) - 1,
        (false, true) => i64::from(input.i16()?),
        (false, false) => i64::from(input.i32()?),
    };
    let left = input.remaining();
    match usize::try_from(length) {
        Ok(length) if length <= left => Ok(Some(length)),
        Err(_) if length == -1 => Ok(None),
        _ => Err(SchemaMismatch::Length { length, left }),
    }
}
