//! Writes JSON directly into a buffer.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

pub fn string(out: &mut Vec<u8>, text: &str) {
    // Cannot fail: the target is memory.
    let _ = serde_json::to_writer(out, text);
}

pub fn number(out: &mut Vec<u8>, number: impl Into<i64>) {
    let _ = serde_json::to_writer(out, &number.into());
}

/// `"name":`
pub fn name(out: &mut Vec<u8>, name: &str) {
    string(out, name);
    out.push(b':');
}

/// Appends a comma, except before the first element.
pub fn comma(out: &mut Vec<u8>, first: &mut bool) {
    if !std::mem::take(first) {
        out.push(b',');
    }
}

/// `"name":null` or `"name_base64":"…"`.
pub fn base64(out: &mut Vec<u8>, field: &str, bytes: Option<&[u8]>) {
    match bytes {
        None => {
            name(out, field);
            out.extend_from_slice(b"null");
        }
        Some(bytes) => {
            name(out, &format!("{field}_base64"));
            string(out, &STANDARD.encode(bytes));
        }
    }
}

/// A string of hex digits.
pub fn hex(out: &mut Vec<u8>, bytes: &[u8]) {
    const DIGITS: &[u8; 16] = b"0123456789abcdef";
    out.push(b'"');
    for byte in bytes {
        out.push(DIGITS[usize::from(byte >> 4)]);
        out.push(DIGITS[usize::from(byte & 15)]);
    }
    out.push(b'"');
}
