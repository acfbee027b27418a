//! Text files as people save them: Notepad, Excel and PowerShell add a byte-order mark or write
//! UTF-16.

use std::borrow::Cow;

use encoding_rs::Encoding;

/// Why a file's bytes are not text.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum NotText {
    /// NUL bytes, as in UTF-16, but no byte-order mark to tell which UTF-16.
    #[error("line {line} has NUL bytes: UTF-16 without a byte-order mark? Save the file as UTF-8")]
    Nul {
        /// The first such line, from 1.
        line: usize,
    },
    /// A byte sequence that is not valid UTF-8.
    #[error("line {line} is not UTF-8: save the file as UTF-8")]
    NotUtf8 {
        /// The first such line, from 1.
        line: usize,
    },
    /// The byte-order mark says UTF-16, but the bytes after it are not.
    #[error("the file begins as UTF-16, but has bytes that UTF-16 does not have: save it as UTF-8")]
    BadUtf16,
}

/// Decodes a whole file: UTF-8, or UTF-16 with a byte-order mark. The mark is not part of the text.
///
/// # Errors
/// See [`NotText`].
pub fn decode_text(bytes: &[u8]) -> Result<Cow<'_, str>, NotText> {
    if let Some((encoding, mark)) = Encoding::for_bom(bytes).filter(|(_, mark)| *mark == 2) {
        let text = encoding.decode_without_bom_handling_and_without_replacement(&bytes[mark..]);
        return text.ok_or(NotText::BadUtf16);
    }
    let bytes = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
    if let Some(at) = memchr::memchr(0, bytes) {
        return Err(NotText::Nul { line: line_of(bytes, at) });
    }
    match std::str::from_utf8(bytes) {
        Ok(text) => Ok(Cow::Borrowed(text)),
        Err(error) => Err(NotText::NotUtf8 { line: line_of(bytes, error.valid_up_to()) }),
    }
}

/// [`decode_text`] for Java's `.properties`: a file that is not valid UTF-8 is read as Latin-1.
///
/// # Errors
/// See [`NotText`].
pub fn decode_properties(bytes: &[u8]) -> Result<Cow<'_, str>, NotText> {
    match decode_text(bytes) {
        Err(NotText::NotUtf8 { .. }) => Ok(encoding_rs::mem::decode_latin1(bytes)),
        decoded => decoded,
    }
}

fn line_of(bytes: &[u8], at: usize) -> usize {
    memchr::memchr_iter(b'\n', &bytes[..at]).count() + 1
}

#[cfg(test)]
mod tests {
    use super::{NotText, decode_properties, decode_text};

    const TEXT: &str = "a=1\r\nb=\u{e9}\u{1f600}\r\n";

    fn utf16(mark: [u8; 2], bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        mark.into_iter().chain(TEXT.encode_utf16().flat_map(bytes)).collect()
    }

    #[test]
    fn marked_encodings_decode_like_plain_utf8() {
        let marked = [b"\xef\xbb\xbf", TEXT.as_bytes()].concat();
        let little = utf16([0xff, 0xfe], u16::to_le_bytes);
        let big = utf16([0xfe, 0xff], u16::to_be_bytes);
        for bytes in [TEXT.as_bytes(), &marked, &little, &big] {
            assert_eq!(decode_text(bytes).unwrap(), TEXT);
        }
    }

    #[test]
    fn errors_name_the_cause_and_the_line() {
        let unmarked = utf16([0xff, 0xfe], u16::to_le_bytes).split_off(2);
        assert_eq!(decode_text(&unmarked), Err(NotText::Nul { line: 1 }));
        assert_eq!(decode_text(b"a\nb\xe9"), Err(NotText::NotUtf8 { line: 2 }));
        assert_eq!(decode_text(b"\xff\xfea\0b"), Err(NotText::BadUtf16));
    }

    #[test]
    fn properties_fall_back_to_latin1() {
        assert_eq!(decode_properties(b"client.id=caf\xe9").unwrap(), "client.id=caf\u{e9}");
        assert_eq!(decode_properties(TEXT.as_bytes()).unwrap(), TEXT);
    }
}
