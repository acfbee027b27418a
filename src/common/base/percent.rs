//! Percent-encoding for the client library, which does without the crate `percent-encoding`.

/// Writes each byte as `%XX`, except ASCII letters, digits and the characters in `kept`.
pub fn percent_encoded(text: &str, kept: &str) -> String {
    let is_kept = |byte: u8| byte.is_ascii_alphanumeric() || kept.as_bytes().contains(&byte);
    let encoded =
        |byte| if is_kept(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") };
    text.bytes().map(encoded).collect()
}
