//! Requests of any API, built from its schema, and their responses as JSON.

use std::collections::BTreeMap;

use bytes::{BufMut as _, Bytes};
use klog::base::{Cursor, ErrorCode, TopicId, put_uvarint};
use klog::wire::api_versions::ApiVersionsRequest;
use klog::wire::{Api, Field, Fields, Request, Schema, Type, decode_response_header};
use serde_json::{Map, Value, json};

use super::Raw;

#[derive(Clone, Copy)]
pub struct AnyApi {
    pub api: Api,
    request: &'static Schema,
    response: &'static Schema,
}

/// The place of a value in a request.
pub struct Place {
    pub structure: &'static str,
    pub field: &'static str,
    /// Of the field, or of its elements.
    pub ty: &'static Type,
    pub is_nullable: bool,
    /// The number of lists around the value.
    pub depth: usize,
}

pub enum Fill {
    Null,
    /// A number, a truth value, or the length of a list.
    Number(i64),
    Bytes(Vec<u8>),
    Id(TopicId),
}

impl From<&str> for Fill {
    fn from(text: &str) -> Fill {
        Fill::Bytes(text.into())
    }
}

/// The version of a message, and whether it is flexible.
type Form = (i16, bool);

impl AnyApi {
    /// The APIs that a listener offers and klog can encode, each with its oldest and newest version.
    pub fn offered(raw: &mut Raw) -> Vec<(AnyApi, [i16; 2])> {
        macro_rules! collect {
            ($($request:path,)*) => {
                [$(AnyApi {
                    api: <$request as Request>::API,
                    request: <$request as Fields>::SCHEMA,
                    response: <<$request as Request>::Response as Fields>::SCHEMA,
                },)*]
            };
        }
        let known =
            BTreeMap::from_iter(klog::for_every_request!(collect).map(|it| (it.api.key, it)));
        let offered = raw.call(0, &ApiVersionsRequest::default()).api_keys.into_iter();
        let with_versions = offered.filter_map(|offer| {
            let it = *known.get(&offer.api_key)?;
            Some((
                it,
                [
                    offer.min_version.max(it.api.versions.min),
                    offer.max_version.min(it.api.versions.max),
                ],
            ))
        });
        with_versions.collect()
    }

    /// A request's body without tagged fields.
    pub fn body(&self, version: i16, fill: &mut dyn FnMut(&Place) -> Fill) -> Vec<u8> {
        let mut out = Vec::new();
        put_fields(&mut out, self.request, (version, self.api.flexible(version)), 0, fill);
        out
    }

    /// The response to the last request; `None` if the broker closes the connection or sends nothing.
    pub fn receive(&self, raw: &mut Raw, version: i16) -> Option<Value> {
        raw.stream.peek(&mut [0]).ok().filter(|count| *count > 0)?;
        let (_, body) = decode_response_header(self.api, version, raw.frame()).expect("a header");
        Some(get_fields(
            &mut Cursor::new(body),
            self.response,
            (version, self.api.flexible(version)),
        ))
    }

    /// A response with `code` in place of the first error code of each structure.
    pub fn with_error(&self, version: i16, frame: Bytes, code: ErrorCode) -> Bytes {
        let mut changed = frame.to_vec();
        let (_, body) = decode_response_header(self.api, version, frame).expect("a header");
        let form = (version, self.api.flexible(version));
        set_errors(&mut Cursor::new(body), self.response, form, code, &mut changed);
        changed.into()
    }
}

/// `input` reads a copy of the end of `frame`.
fn set_errors(
    input: &mut Cursor,
    schema: &'static Schema,
    form: Form,
    code: ErrorCode,
    frame: &mut [u8],
) {
    let mut fields = Cursor::new(input.rest().clone());
    get_fields(input, schema, form);
    for field in untagged(schema, form.0) {
        match field.ty {
            _ if field.name == "error_code" => {
                let at = frame.len() - fields.remaining();
                return frame[at..at + 2].copy_from_slice(&code.to_wire().to_be_bytes());
            }
            Type::Array(Type::Struct(inner)) => {
                let count = if form.1 {
                    fields.uvarint().unwrap() as i32 - 1
                } else {
                    fields.i32().unwrap()
                };
                (0..count).for_each(|_| set_errors(&mut fields, inner, form, code, frame));
            }
            ty => drop(get(&mut fields, ty, form)),
        }
    }
}

fn untagged(schema: &'static Schema, version: i16) -> impl Iterator<Item = &'static Field> {
    let is_tagged = move |field: &Field| field.tag.is_some_and(|(_, at)| at.contains(version));
    schema.fields.iter().filter(move |it| it.versions.contains(version) && !is_tagged(it))
}

fn put_fields(
    out: &mut Vec<u8>,
    schema: &'static Schema,
    form: Form,
    depth: usize,
    fill: &mut dyn FnMut(&Place) -> Fill,
) {
    for field in untagged(schema, form.0) {
        let (structure, is_nullable) = (schema.name, field.nullable.contains(form.0));
        put(
            out,
            &Place { structure, field: field.name, ty: field.ty, is_nullable, depth },
            form,
            fill,
        );
    }
    out.extend(form.1.then_some(0));
}

fn put(out: &mut Vec<u8>, place: &Place, form: Form, fill: &mut dyn FnMut(&Place) -> Fill) {
    if let Type::Struct(schema) = place.ty {
        return match place.is_nullable {
            true => out.put_i8(-1),
            false => put_fields(out, schema, form, place.depth, fill),
        };
    }
    let put_length = |out: &mut Vec<u8>, length: i64| match (form.1, place.ty) {
        (true, _) => put_uvarint(out, (length + 1) as u32),
        (false, Type::String) => out.put_i16(length as i16),
        (false, _) => out.put_i32(length as i32),
    };
    match (fill(place), place.ty) {
        (Fill::Null, _) => put_length(out, if place.is_nullable { -1 } else { 0 }),
        (Fill::Id(id), _) => out.put_slice(&id.0),
        (Fill::Bytes(bytes), _) => {
            put_length(out, bytes.len() as i64);
            out.put_slice(&bytes);
        }
        (Fill::Number(count), Type::Array(ty)) => {
            put_length(out, count);
            let element = Place { ty, is_nullable: false, depth: place.depth + 1, ..*place };
            (0..count).for_each(|_| put(out, &element, form, fill));
        }
        (Fill::Number(number), Type::F64) => out.put_f64(number as f64),
        (Fill::Number(number), ty) => out.put_int(number, width(ty)),
    }
}

pub fn width(number: &Type) -> usize {
    match number {
        Type::Bool | Type::I8 => 1,
        Type::I16 | Type::U16 => 2,
        Type::I32 | Type::U32 => 4,
        _ => 8,
    }
}

fn get_fields(input: &mut Cursor, schema: &'static Schema, form: Form) -> Value {
    let mut fields = Map::new();
    for field in untagged(schema, form.0) {
        let is_null = matches!(field.ty, Type::Struct(_))
            && field.nullable.contains(form.0)
            && input.i8().unwrap() < 0;
        fields.insert(
            field.name.into(),
            if is_null { Value::Null } else { get(input, field.ty, form) },
        );
    }
    for _ in 0..if form.1 { input.uvarint().unwrap() } else { 0 } {
        let (tag, size) = (input.uvarint().unwrap(), input.uvarint().unwrap());
        let mut inner = Cursor::new(input.take(size as usize).unwrap());
        if let Some(field) = schema.fields.iter().find(|field| field.tagged_as(tag, form.0)) {
            fields.insert(field.name.into(), get(&mut inner, field.ty, form));
        }
    }
    fields.into()
}

fn get(input: &mut Cursor, ty: &'static Type, form: Form) -> Value {
    let length = match (ty, form.1) {
        (Type::Struct(schema), _) => return get_fields(input, schema, form),
        (Type::Uuid, _) => return json!(TopicId(input.array().unwrap()).to_string()),
        (Type::F64, _) => return json!(input.f64().unwrap()),
        (Type::String | Type::Bytes | Type::Records | Type::Array(_), true) => {
            i64::from(input.uvarint().unwrap()) - 1
        }
        (Type::String, false) => input.i16().unwrap().into(),
        (Type::Bytes | Type::Records | Type::Array(_), false) => input.i32().unwrap().into(),
        (number, _) => {
            return json!(bytes::Buf::get_int(
                &mut input.take(width(number)).unwrap(),
                width(number)
            ));
        }
    };
    match (usize::try_from(length), ty) {
        (Err(_), _) => Value::Null,
        (Ok(count), Type::Array(element)) => {
            (0..count).map(|_| get(input, element, form)).collect()
        }
        (Ok(length), _) => json!(String::from_utf8_lossy(&input.take(length).unwrap())),
    }
}
