//! Converts messages with parts that Protobuf's JSON mapping cannot show, such as an `Any` of an
//! unknown type or a `Timestamp` beyond the calendar. Such a part is `{"@bytes": BASE64}`. The fields
//! that the schema lacks are the member `"@unknown": BASE64` of their message.

use std::collections::HashMap;
use std::io;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use prost::Message as _;
use prost_reflect::prost_types::{Any, Duration, FieldMask};
use prost_reflect::{
    DynamicMessage, FieldDescriptor, Kind, MapKey, MessageDescriptor, ReflectMessage as _, Value,
};

use super::{AS_JSON, checked, from_json};
use crate::Mismatch;
use crate::json::{Json, close, put};

const BYTES: &str = "@bytes";
const UNKNOWN: &str = "@unknown";
/// Each `Any` starts the decoder's count of levels again, so only this many are opened in each other.
const MAX_OPEN_ANYS: usize = 4;
const ANY: &str = "google.protobuf.Any";

/// The limits for printing a message.
#[derive(Clone, Copy)]
pub(crate) struct Room {
    /// The `Any`s around the message.
    pub anys: usize,
    /// Printing stops once the output is longer.
    pub end: usize,
}

struct Limited<'a>(&'a mut Vec<u8>, usize);

impl io::Write for Limited<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.write_all(bytes).map(|()| bytes.len())
    }

    fn write_all(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.0.extend_from_slice(bytes);
        if self.0.len() > self.1 { Err(io::ErrorKind::OutOfMemory.into()) } else { Ok(()) }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn is_well_known(message: &MessageDescriptor) -> bool {
    message.package_name() == "google.protobuf"
}

/// The type that an `Any` names.
fn packed_type(any: &MessageDescriptor, url: &str) -> Option<MessageDescriptor> {
    any.parent_pool().get_message_by_name(url.rsplit_once('/')?.1)
}

/// The well-known type whose JSON an `Any` has under the name `value`.
pub(crate) fn packed_in(any: &MessageDescriptor, json: &Json<'_>) -> Option<MessageDescriptor> {
    let (ANY, Json::Object(members)) = (any.full_name(), json) else { return None };
    let (_, Json::String(url)) = members.iter().find(|it| it.0 == "@type")? else { return None };
    packed_type(any, url).filter(is_well_known)
}

/// The content of an `Any`. `anys` counts those around it, here and below.
fn unpacked(message: &DynamicMessage, anys: usize) -> Option<DynamicMessage> {
    let any: Any = message.transcode_to().ok().filter(|_| anys < MAX_OPEN_ANYS)?;
    DynamicMessage::decode(packed_type(&message.descriptor(), &any.type_url)?, &*any.value).ok()
}

/// Whether the JSON mapping would show all fields as they are.
fn is_known(message: &DynamicMessage, anys: usize) -> bool {
    fn within(value: &Value, anys: usize) -> bool {
        match value {
            Value::Message(message) => is_known(message, anys),
            Value::List(items) => items.iter().all(|it| within(it, anys)),
            Value::Map(entries) => entries.values().all(|it| within(it, anys)),
            _ => true,
        }
    }
    let (descriptor, time) = (message.descriptor(), || message.transcode_to::<Duration>());
    message.unknown_fields().next().is_none()
        && message.fields().all(|(_, value)| within(value, anys))
        && (descriptor.extensions().len() == 0
            || message.extensions().all(|(_, value)| within(value, anys)))
        && match descriptor.full_name() {
            ANY => unpacked(message, anys).is_some_and(|content| is_known(&content, anys + 1)),
            "google.protobuf.Value" => message.fields().next().is_some(),
            "google.protobuf.Duration" => time().is_ok_and(|it| it.normalized() == it),
            "google.protobuf.Timestamp" => message
                .get_field_by_number(2)
                .and_then(|it| it.as_i32())
                .is_some_and(|it| (0..1_000_000_000).contains(&it)),
            "google.protobuf.FieldMask" => message.transcode_to::<FieldMask>().is_ok_and(|it| {
                it.paths.iter().all(|path| !path.is_empty() && !path.contains(','))
            }),
            _ => true,
        }
}

fn write_mapped(message: &DynamicMessage, room: Room, out: &mut Vec<u8>) -> bool {
    if !is_known(message, room.anys) {
        return false;
    }
    let start = out.len();
    let written = message
        .serialize_with_options(&mut serde_json::Serializer::new(Limited(out, room.end)), &AS_JSON);
    out.len() > room.end || written.map_err(|_| out.truncate(start)).is_ok()
}

pub(crate) fn write(mut message: DynamicMessage, mut room: Room, out: &mut Vec<u8>) {
    if out.len() > room.end || write_mapped(&message, room, out) {
        return;
    }
    out.push(b'{');
    if message.descriptor().full_name() == ANY
        && message.unknown_fields().next().is_none()
        && let Ok(any) = message.transcode_to::<Any>()
    {
        write_key("@type", out);
        put(out, &any.type_url);
        out.push(b',');
        let Some(content) = unpacked(&message, room.anys) else {
            write_bytes(BYTES, &any.value, out);
            return close(out, b'}');
        };
        (message, room.anys) = (content, room.anys + 1);
    }
    if is_well_known(&message.descriptor()) || write_fields(&mut message, room, out).is_none() {
        write_bytes(BYTES, &message.encode_to_vec(), out);
    }
    close(out, b'}');
}

fn write_bytes(key: &str, bytes: &[u8], out: &mut Vec<u8>) {
    write_key(key, out);
    put(out, &STANDARD.encode(bytes));
}

fn write_key(key: &str, out: &mut Vec<u8>) {
    put(out, key);
    out.push(b':');
}

/// The message of a field, of its items, or of the values of its map.
fn element(field: &FieldDescriptor) -> Option<MessageDescriptor> {
    let message = field.kind().as_message()?.clone();
    if field.is_map() { message.get_field(2)?.kind().as_message().cloned() } else { Some(message) }
}

/// Changes nothing if it fails.
fn write_fields(message: &mut DynamicMessage, room: Room, out: &mut Vec<u8>) -> Option<()> {
    let (descriptor, mut line) = (message.descriptor(), Vec::new());
    let mut flat = DynamicMessage::new(descriptor.clone());
    let mut nested = Vec::new();
    for (field, value) in message.fields() {
        match element(&field) {
            Some(_) => nested.push(field),
            None => flat.try_set_field(&field, value.clone()).ok()?,
        }
    }
    message.extensions().for_each(|(it, value)| flat.set_extension(&it, value.clone()));
    write_mapped(&flat, room, &mut line).then_some(())?;
    let Json::Object(members) = Json::parse(&line).ok()? else { return None };
    for (name, value) in members.iter().filter(|it| nested.iter().all(|field| field.name() != it.0))
    {
        write_key(name, out);
        value.write_sorted(out);
        out.push(b',');
    }
    for (value, field) in nested.iter().filter_map(|it| Some((message.take_field(it)?, it))) {
        write_key(field.name(), out);
        write_value(value, room, out);
    }
    let mut unknown = Vec::new();
    message.unknown_fields().for_each(|it| it.encode(&mut unknown));
    if !unknown.is_empty() {
        write_bytes(UNKNOWN, &unknown, out);
    }
    Some(())
}

/// Appends a comma too.
fn write_value(value: Value, room: Room, out: &mut Vec<u8>) {
    match value {
        Value::Message(message) => write(message, room, out),
        Value::List(items) => {
            out.push(b'[');
            items.into_iter().for_each(|item| write_value(item, room, out));
            close(out, b']');
        }
        Value::Map(entries) => {
            out.push(b'{');
            for (key, value) in entries {
                write_key(&key_text(key), out);
                write_value(value, room, out);
            }
            close(out, b'}');
        }
        _ => out.extend(b"null"),
    }
    out.push(b',');
}

fn key_text(key: MapKey) -> String {
    match key {
        MapKey::Bool(key) => key.to_string(),
        MapKey::I32(key) => key.to_string(),
        MapKey::I64(key) => key.to_string(),
        MapKey::U32(key) => key.to_string(),
        MapKey::U64(key) => key.to_string(),
        MapKey::String(key) => key,
    }
}

fn parse_key(map: &FieldDescriptor, text: &str) -> Option<MapKey> {
    Some(match map.kind().as_message()?.get_field(1)?.kind() {
        Kind::Bool => MapKey::Bool(text.parse().ok()?),
        Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => MapKey::I32(text.parse().ok()?),
        Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => MapKey::I64(text.parse().ok()?),
        Kind::Uint32 | Kind::Fixed32 => MapKey::U32(text.parse().ok()?),
        Kind::Uint64 | Kind::Fixed64 => MapKey::U64(text.parse().ok()?),
        _ => MapKey::String(text.to_owned()),
    })
}

/// Whether the name of a field is the `json_name` of another, which the mapping would prefer.
pub(crate) fn is_shadowed(field: &FieldDescriptor) -> bool {
    field.parent_message().get_field_by_json_name(field.name()).is_some_and(|it| it != *field)
}

/// The reverse of [`write`].
pub(crate) fn read(
    descriptor: &MessageDescriptor,
    json: &Json<'_>,
) -> Result<DynamicMessage, Mismatch> {
    let mapped = |json: &Json<'_>| {
        let mut line = Vec::new();
        json.write_sorted(&mut line);
        from_json(descriptor.clone(), &line)
    };
    let Json::Object(members) = json else { return mapped(json) };
    let text = |name: &str| match members.iter().find(|(key, _)| key == name)? {
        (_, Json::String(text)) => Some(text.to_string()),
        _ => None,
    };
    let url = text("@type").filter(|_| descriptor.full_name() == ANY);
    let raw = text(BYTES).filter(|_| members.len() == 1 + usize::from(url.is_some()));
    let raw = raw.and_then(|it| STANDARD.decode(it).ok()).and_then(|value| {
        let bytes = match url.clone() {
            Some(type_url) => Any { type_url, value }.encode_to_vec(),
            None => value,
        };
        DynamicMessage::decode(descriptor.clone(), &*bytes).ok()
    });
    // A `Struct` may have such a key of its own.
    let is_meant = |it: &DynamicMessage| {
        descriptor.full_name() == ANY
            || !is_well_known(descriptor)
            || !write_mapped(
                it,
                Room { anys: 0, end: crate::limits::MAX_DECODED_BYTES },
                &mut Vec::new(),
            )
    };
    if let Some(message) = raw.filter(is_meant) {
        return Ok(message);
    }
    if let Some(type_url) = url
        && let Some(of) = packed_type(descriptor, &type_url).filter(|it| !is_well_known(it))
    {
        let content = Json::Object(members.iter().filter(|it| it.0 != "@type").cloned().collect());
        let content_bytes = checked(read(&of, &content)?, &content)?;
        let any = Any { type_url, value: content_bytes }.encode_to_vec();
        return DynamicMessage::decode(descriptor.clone(), &*any)
            .map_err(|it| Mismatch::new(it.to_string()));
    }
    if is_well_known(descriptor) {
        return mapped(json);
    }
    let (mut flat, mut nested) = (Vec::new(), Vec::new());
    let unknown = text(UNKNOWN);
    for (name, value) in members.iter().filter(|it| unknown.is_none() || it.0 != UNKNOWN) {
        let field =
            descriptor.get_field_by_name(name).or_else(|| descriptor.get_field_by_json_name(name));
        let shadowed =
            field.as_ref().filter(|it| is_shadowed(it)).map(|it| it.json_name().to_owned().into());
        match field.and_then(|it| Some((element(&it)?, it))).filter(|_| *value != Json::Null) {
            Some((of, field)) => nested
                .push((read_value(&field, &of, value).map_err(|it| it.in_field(name))?, field)),
            None => flat.push((shadowed.unwrap_or_else(|| name.clone()), value.clone())),
        }
    }
    let mut message = mapped(&Json::Object(flat))?;
    for (value, field) in nested {
        if field.containing_oneof().is_some_and(|it| it.fields().any(|it| message.has_field(&it))) {
            return Err(Mismatch::new("another field of its oneof is set").in_field(field.name()));
        }
        message.try_set_field(&field, value).map_err(|it| Mismatch::new(it.to_string()))?;
    }
    let merged =
        STANDARD.decode(unknown.unwrap_or_default()).ok().and_then(|it| message.merge(&*it).ok());
    let fault = "expected fields in base64 that do not conflict with the schema";
    merged.map(|()| message).ok_or_else(|| Mismatch::new(fault).in_field(UNKNOWN))
}

fn read_value(
    field: &FieldDescriptor,
    of: &MessageDescriptor,
    json: &Json<'_>,
) -> Result<Value, Mismatch> {
    let one = |json| read(of, json).map(Value::Message);
    match json {
        Json::Array(items) if field.is_list() => items
            .iter()
            .enumerate()
            .map(|(at, it)| one(it).map_err(|it| it.in_item(at)))
            .collect::<Result<_, _>>()
            .map(Value::List),
        Json::Object(members) if field.is_map() => {
            let mut entries = HashMap::new();
            for (key, value) in members {
                let invalid = || Mismatch::new("the key does not fit the map").in_field(key);
                entries.insert(parse_key(field, key).ok_or_else(invalid)?, one(value)?);
            }
            Ok(Value::Map(entries))
        }
        _ if field.is_list() => Err(Mismatch::new("expected an array")),
        _ if field.is_map() => Err(Mismatch::new("expected an object")),
        _ => one(json),
    }
}
