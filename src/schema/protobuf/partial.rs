//! Converts messages with parts that Protobuf's JSON mapping cannot show, such as an `Any` of an
//! unknown type or a `Timestamp` beyond the calendar. Such a part is `{"@bytes": BASE64}`.

use std::collections::HashMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use prost::Message as _;
use prost_reflect::prost_types::Any;
use prost_reflect::{
    DynamicMessage, FieldDescriptor, Kind, MapKey, MessageDescriptor, ReflectMessage as _, Value,
};

use super::{AS_JSON, from_json};
use crate::Mismatch;
use crate::json::{Json, close, put};

pub const BYTES: &str = "@bytes";
const ANY: &str = "google.protobuf.Any";

fn write_mapped(message: &DynamicMessage, out: &mut Vec<u8>) -> bool {
    let start = out.len();
    let written =
        message.serialize_with_options(&mut serde_json::Serializer::new(&mut *out), &AS_JSON);
    written.map_err(|_| out.truncate(start)).is_ok()
}

pub fn write(message: DynamicMessage, out: &mut Vec<u8>) {
    if write_mapped(&message, out) {
        return;
    }
    let (descriptor, mut bytes) = (message.descriptor(), message.encode_to_vec());
    if descriptor.package_name() != "google.protobuf" && write_fields(message, out).is_some() {
        return;
    }
    out.push(b'{');
    if let (ANY, Ok(any)) = (descriptor.full_name(), Any::decode(&*bytes)) {
        write_key("@type", out);
        put(out, &any.type_url);
        out.push(b',');
        bytes = any.value;
    }
    write_key(BYTES, out);
    put(out, &STANDARD.encode(bytes));
    out.push(b'}');
}

fn write_key(key: &str, out: &mut Vec<u8>) {
    put(out, key);
    out.push(b':');
}

/// The message of a field, of its items, or of the values of its map.
fn element(field: &FieldDescriptor) -> Option<MessageDescriptor> {
    let message = field.kind().as_message()?.clone();
    match field.is_map() {
        true => message.get_field(2)?.kind().as_message().cloned(),
        false => Some(message),
    }
}

/// Writes nothing if it fails.
fn write_fields(mut message: DynamicMessage, out: &mut Vec<u8>) -> Option<()> {
    let (descriptor, mut flat) = (message.descriptor(), Vec::new());
    let nested = descriptor.fields().filter(|field| element(field).is_some());
    let nested: Vec<_> = nested.filter_map(|it| Some((message.take_field(&it)?, it))).collect();
    write_mapped(&message, &mut flat).then_some(())?;
    let Json::Object(members) = Json::parse(&flat).ok()? else { return None };
    out.push(b'{');
    for (name, value) in
        members.iter().filter(|it| nested.iter().all(|(_, field)| field.name() != it.0))
    {
        write_key(name, out);
        value.write_sorted(out);
        out.push(b',');
    }
    for (value, field) in nested {
        write_key(field.name(), out);
        write_value(value, out);
    }
    close(out, b'}');
    Some(())
}

/// Appends a comma too.
fn write_value(value: Value, out: &mut Vec<u8>) {
    match value {
        Value::Message(message) => write(message, out),
        Value::List(items) => {
            out.push(b'[');
            items.into_iter().for_each(|item| write_value(item, out));
            close(out, b']');
        }
        Value::Map(entries) => {
            out.push(b'{');
            for (key, value) in entries {
                write_key(&key_text(key), out);
                write_value(value, out);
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

/// The reverse of [`write`].
pub fn read(descriptor: &MessageDescriptor, json: &Json<'_>) -> Result<DynamicMessage, Mismatch> {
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
        let bytes = match url {
            Some(type_url) => Any { type_url, value }.encode_to_vec(),
            None => value,
        };
        DynamicMessage::decode(descriptor.clone(), &*bytes).ok()
    });
    // A `Struct` may have such a key of its own.
    let is_meant =
        |it: &DynamicMessage| descriptor.full_name() == ANY || !write_mapped(it, &mut Vec::new());
    if let Some(message) = raw.filter(is_meant) {
        return Ok(message);
    }
    if descriptor.package_name() == "google.protobuf" {
        return mapped(json);
    }
    let (mut flat, mut nested) = (Vec::new(), Vec::new());
    for (name, value) in members {
        let field =
            descriptor.get_field_by_name(name).or_else(|| descriptor.get_field_by_json_name(name));
        match field.and_then(|it| Some((element(&it)?, it))).filter(|_| *value != Json::Null) {
            Some((of, field)) => nested
                .push((read_value(&field, &of, value).map_err(|it| it.in_field(name))?, field)),
            None => flat.push((name.clone(), value.clone())),
        }
    }
    let mut message = mapped(&Json::Object(flat))?;
    for (value, field) in nested {
        if field.containing_oneof().is_some_and(|it| it.fields().any(|it| message.has_field(&it))) {
            return Err(Mismatch::new("another field of its oneof is set").in_field(field.name()));
        }
        message.try_set_field(&field, value).map_err(|it| Mismatch::new(it.to_string()))?;
    }
    Ok(message)
}

fn read_value(
    field: &FieldDescriptor,
    of: &MessageDescriptor,
    json: &Json<'_>,
) -> Result<Value, Mismatch> {
    let one = |json| read(of, json).map(Value::Message);
    match json {
        Json::Array(items) if field.is_list() => {
            items.iter().map(one).collect::<Result<_, _>>().map(Value::List)
        }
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
