//! Writes a record as one line of JSON.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use klog_schema::framing::SchemaId;

use super::{ByteFormat, RecordView};

/// The source of the meaning of a decoded key or value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    Registry(SchemaId),
    File,
    /// Kafka's own schemas, for an internal topic.
    Internal,
    /// `--key-format` or `--value-format`.
    Format(ByteFormat),
}

impl Origin {
    /// Whether the decoded text is JSON. Other text, such as hex digits, is a string in JSON.
    pub fn is_json(self, text: &[u8]) -> bool {
        match self {
            Origin::Registry(_) | Origin::File | Origin::Internal => true,
            Origin::Format(format) => format.is_number(text),
        }
    }
}

/// For the key and the value: `Some` if it is decoded, with the name of its Protobuf message.
pub type Decoded<'a> = [Option<(Origin, Option<&'a str>)>; 2];

/// Appends the record's JSON, without a line end. Bytes that are not UTF-8 go into `…_base64`
/// fields.
pub fn write_json(out: &mut Vec<u8>, record: &RecordView<'_>, decoded: Decoded) {
    write_place(out, record, Some(record.partition));
    write_content(out, record, decoded);
    out.push(b'}');
}

/// Appends `,"key":…,"value":…,"headers":[…]`. A decoded key or value has the members of
/// [`write_origin`]; a record of an internal topic ends with `"decoded":true`.
pub fn write_content(out: &mut Vec<u8>, record: &RecordView<'_>, decoded: Decoded) {
    for (name, bytes, origin) in
        [("key", record.key, decoded[0]), ("value", record.value, decoded[1])]
    {
        out.push(b',');
        let Some((json, (origin, message))) = bytes.zip(origin) else {
            field(out, name, bytes);
            continue;
        };
        if origin.is_json(json) {
            embedded(out, name, json);
        } else {
            field(out, name, bytes);
        }
        write_origin(out, name, origin, message);
    }
    out.push(b',');
    write_headers(out, record);
    if decoded.iter().flatten().any(|(origin, _)| *origin == Origin::Internal) {
        out.extend_from_slice(br#","decoded":true"#);
    }
}

/// Appends `,"value_schema":…` with the id, the GUID or `"file"`, and for Protobuf
/// `,"value_message":…`; or `,"value_format":…`. Likewise for the key.
pub fn write_origin(out: &mut Vec<u8>, name: &str, origin: Origin, message: Option<&str>) {
    match origin {
        Origin::Registry(SchemaId::Number(id)) => number(member(out, name, "schema"), id.into()),
        Origin::Registry(SchemaId::Guid(guid)) => {
            string(member(out, name, "schema"), &guid.to_string());
        }
        Origin::File => string(member(out, name, "schema"), "file"),
        Origin::Format(format) => string(member(out, name, "format"), format.name()),
        Origin::Internal => {}
    }
    if let Some(message) = message {
        string(member(out, name, "message"), message);
    }
}

/// Appends `,"side_detail":`.
fn member<'a>(out: &'a mut Vec<u8>, side: &str, detail: &str) -> &'a mut Vec<u8> {
    for piece in [",\"", side, "_", detail, "\":"] {
        out.extend_from_slice(piece.as_bytes());
    }
    out
}

/// Appends `"name":JSON`.
pub fn embedded(out: &mut Vec<u8>, name: &str, json: &[u8]) {
    string(out, name);
    out.push(b':');
    out.extend_from_slice(json);
}

/// Appends the topic, partition, offset and timestamp: `{"topic":…,"timestamp_type":"create"`.
pub fn write_place(out: &mut Vec<u8>, record: &RecordView<'_>, partition: Option<i32>) {
    out.extend_from_slice(br#"{"topic":"#);
    string(out, record.topic);
    out.extend_from_slice(br#","partition":"#);
    match partition {
        Some(partition) => number(out, partition.into()),
        None => out.extend_from_slice(b"null"),
    }
    out.extend_from_slice(br#","offset":"#);
    number(out, record.offset);
    out.extend_from_slice(br#","timestamp":"#);
    match record.timestamp {
        Some(ms) => number(out, ms),
        None => out.extend_from_slice(b"null"),
    }
    let kind = if record.append_time { "append" } else { "create" };
    out.extend_from_slice(br#","timestamp_type":""#);
    out.extend_from_slice(kind.as_bytes());
    out.push(b'"');
}

/// Appends `"headers":[…]`.
pub fn write_headers(out: &mut Vec<u8>, record: &RecordView<'_>) {
    out.extend_from_slice(br#""headers":["#);
    for (index, (key, value)) in record.headers.iter().enumerate() {
        out.extend_from_slice(if index == 0 { b"{" } else { b",{" });
        field(out, "key", Some(key));
        out.push(b',');
        field(out, "value", *value);
        out.push(b'}');
    }
    out.push(b']');
}

/// Appends `"name":"text"`, `"name":null` or `"name_base64":"…"`.
pub fn field(out: &mut Vec<u8>, name: &str, bytes: Option<&[u8]>) {
    out.push(b'"');
    out.extend_from_slice(name.as_bytes());
    match bytes.map(|bytes| (bytes, std::str::from_utf8(bytes))) {
        None => out.extend_from_slice(br#"":null"#),
        Some((_, Ok(text))) => {
            out.extend_from_slice(br#"":"#);
            string(out, text);
        }
        Some((bytes, Err(_))) => {
            out.extend_from_slice(br#"_base64":""#);
            out.extend_from_slice(STANDARD.encode(bytes).as_bytes());
            out.push(b'"');
        }
    }
}

/// Appends a JSON string.
pub fn string(out: &mut Vec<u8>, text: &str) {
    // Writing to memory and quoting a string cannot fail.
    let _ = serde_json::to_writer(out, text);
}

/// Appends a number.
pub fn number(out: &mut Vec<u8>, number: i64) {
    let _ = serde_json::to_writer(out, &number);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_keeps_nulls_bytes_and_repeated_headers() {
        let mut out = Vec::new();
        let record = RecordView {
            topic: "t",
            partition: 2,
            offset: 7,
            timestamp: None,
            append_time: false,
            key: None,
            value: Some(b"\xff\x00"),
            headers: vec![(b"a", Some(b"1")), (b"a", None), (b"", Some(b""))],
        };
        write_json(&mut out, &record, [None; 2]);
        assert_eq!(
            String::from_utf8_lossy(&out),
            r#"{"topic":"t","partition":2,"offset":7,"timestamp":null,"timestamp_type":"create","key":null,"value_base64":"/wA=","headers":[{"key":"a","value":"1"},{"key":"a","value":null},{"key":"","value":""}]}"#
        );
    }
}
