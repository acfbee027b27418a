//! Schemas, their records, and requests to the registry.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use klog::auth::Operation;
use klog::registry::State;
use klog::registry::api::{Request, Resource, Rights, answer};
use klog::registry::records::Change;
use klog::schema::{Format, Schema, framing, json};

/// The first byte selects the format. Three lines follow: a schema, another one, and a value, which
/// counts as bytes and as JSON. After the byte `D`, all is one Protobuf descriptor.
pub fn schema(input: &[u8]) {
    let Some((kind, rest)) = input.split_first() else { return };
    if *kind == b'D' {
        return schema(format!("1{}\n\n{{}}", STANDARD.encode(rest)).as_bytes());
    }
    let format = [Format::Avro, Format::Protobuf, Format::Json][usize::from(*kind) % 3];
    let mut lines = rest.splitn(3, |byte| *byte == b'\n');
    let mut next = || Schema::parse(format, str::from_utf8(lines.next()?).ok()?, &[]).ok();
    let (Some(schema), other) = (next(), next()) else { return };
    let value = lines.next().unwrap_or_default();
    if let Some((_, mut rest)) = framing::split_header(value) {
        let _ = framing::take_message_path(&mut rest);
    }
    let _ = schema.check_defaults();
    let _ = Schema::parse(format, &schema.canonical(true), &[]);
    let _ = schema.serialized().map(|descriptor| Schema::parse(format, &descriptor, &[]));
    let _ = other.map(|other| (schema.incompatibilities(&other), other.incompatibilities(&schema)));
    let message = schema.message_path(None).unwrap_or_default();
    let mut encoded = Vec::new();
    let _ = schema.encode(&message, value, &mut encoded);
    for bytes in [value, &encoded] {
        let mut printed = Vec::new();
        if schema.decode(&message, bytes, &mut printed).is_err() {
            continue;
        }
        serde_json::from_slice::<serde::de::IgnoredAny>(&printed).expect("klog prints JSON");
        let (mut again, mut twice) = (Vec::new(), Vec::new());
        // A decimal may have more digits than its schema allows.
        if format == Format::Avro && json::checked(&printed).is_ok() {
            match schema.encode(&message, &printed, &mut again) {
                Ok(()) => {
                    schema.decode(&message, &again, &mut twice).expect("klog reads what it writes");
                    assert_eq!(String::from_utf8_lossy(&twice), String::from_utf8_lossy(&printed));
                }
                Err(_) => assert!(schema.canonical(false).contains("decimal")),
            }
        }
    }
}

struct Everything;

impl Rights for Everything {
    fn allows(&self, _: Operation, _: Resource<'_>) -> bool {
        true
    }

    fn shows(&self, _: Resource<'_>) -> bool {
        true
    }
}

/// Each line is `METHOD PATH QUERY BODY`, or `KEY VALUE` of a record in the topic.
pub fn registry(input: &[u8]) {
    let mut state = State::default();
    for line in String::from_utf8_lossy(input).lines() {
        let mut words = line.splitn(4, ' ').map(str::to_owned);
        let [method, path, query, body] = [(); 4].map(|()| words.next().unwrap_or_default());
        if let Ok(Some(change)) = Change::parse(method.as_bytes(), Some(path.as_bytes())) {
            state.replay(change);
            continue;
        }
        let request = Request {
            method,
            path,
            query,
            body: body.into(),
            accepts_new_fields: true,
            ..Request::default()
        };
        for change in answer(&state, &request, &Everything).map_or(Vec::new(), |it| it.changes) {
            let (key, value) = change.to_record();
            let read = Change::parse(&key, value.as_deref()).expect("klog reads its own records");
            assert_eq!(read.as_ref(), Some(&change));
            state.replay(change);
        }
    }
}
