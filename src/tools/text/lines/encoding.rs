//! Converts text to UTF-8. Notepad and Excel write a byte-order mark, and PowerShell's `>` writes
//! UTF-16.

use encoding_rs::{Decoder, DecoderResult, Encoding};

/// Bytes that are not text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotText {
    /// UTF-16 without a mark, so its byte order is unknown.
    #[error("looks like UTF-16 without a byte-order mark")]
    Unmarked,
    /// An unpaired surrogate, or an incomplete character at the end.
    #[error("has invalid bytes for UTF-16, the encoding of the input")]
    BadUtf16,
}

/// Decodes a stream in pieces.
pub enum TextStream {
    /// The encoding is unknown until the first bytes arrive.
    Undetected,
    /// Any other encoding. The bytes pass unchanged.
    Plain,
    /// UTF-16, according to its mark.
    Utf16(Decoder),
}

const UTF8_MARK: &[u8] = b"\xef\xbb\xbf";
const MARKS: [&[u8]; 3] = [UTF8_MARK, b"\xff\xfe", b"\xfe\xff"];

impl TextStream {
    /// Decodes the new bytes in `buffer`, which start at `from`. Returns false if the encoding
    /// needs more bytes.
    ///
    /// # Errors
    /// See [`NotText`]. `buffer` then ends with the last valid character.
    pub fn decode(
        &mut self,
        buffer: &mut Vec<u8>,
        from: usize,
        at_end: bool,
    ) -> Result<bool, NotText> {
        if matches!(self, TextStream::Undetected) {
            let begun = |mark: &&[u8]| buffer.len() < mark.len() && mark.starts_with(buffer);
            if !at_end && MARKS.iter().any(begun) {
                return Ok(false);
            }
            *self = match Encoding::for_bom(buffer) {
                Some((encoding, length)) => {
                    buffer.drain(..length);
                    match length == UTF8_MARK.len() {
                        true => TextStream::Plain,
                        false => TextStream::Utf16(encoding.new_decoder_without_bom_handling()),
                    }
                }
                None if is_unmarked_utf16(buffer) => {
                    buffer.clear();
                    return Err(NotText::Unmarked);
                }
                None => TextStream::Plain,
            };
        }
        let TextStream::Utf16(decoder) = self else { return Ok(true) };
        let raw = buffer.split_off(from.min(buffer.len()));
        append_utf16(decoder, &raw, buffer, at_end).map(|()| true)
    }
}

fn append_utf16(
    decoder: &mut Decoder,
    raw: &[u8],
    buffer: &mut Vec<u8>,
    at_end: bool,
) -> Result<(), NotText> {
    let from = buffer.len();
    let room = decoder.max_utf8_buffer_length_without_replacement(raw.len()).unwrap_or(0);
    buffer.resize(from + room, 0);
    let (result, _, written) =
        decoder.decode_to_utf8_without_replacement(raw, &mut buffer[from..], at_end);
    buffer.truncate(from + written);
    match result {
        DecoderResult::InputEmpty => Ok(()),
        DecoderResult::Malformed(..) | DecoderResult::OutputFull => Err(NotText::BadUtf16),
    }
}

/// Whether the text begins with two ASCII characters in either UTF-16.
fn is_unmarked_utf16(start: &[u8]) -> bool {
    let printed = |byte: u8| byte.is_ascii_graphic() || byte.is_ascii_whitespace();
    match start {
        [a, 0, b, 0, ..] | [0, a, 0, b, ..] => printed(*a) && printed(*b),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Decodes a stream in pieces of `size` bytes.
    fn decoded(bytes: &[u8], size: usize) -> Result<Vec<u8>, NotText> {
        let (mut stream, mut buffer, mut from) = (TextStream::Undetected, Vec::new(), 0);
        for piece in bytes.chunks(size).chain([&[][..]]) {
            buffer.extend_from_slice(piece);
            if stream.decode(&mut buffer, from, piece.is_empty())? {
                from = buffer.len();
            }
        }
        Ok(buffer)
    }

    #[test]
    fn marked_text_becomes_utf8_in_pieces_of_any_size() {
        let text = "a\u{e9}\r\n\u{1f600}\n";
        let utf16 = |mark: u16, bytes: fn(u16) -> [u8; 2]| -> Vec<u8> {
            std::iter::once(mark).chain(text.encode_utf16()).flat_map(bytes).collect()
        };
        let marked = [UTF8_MARK, text.as_bytes()].concat();
        let (little, big) = (utf16(0xfeff, u16::to_le_bytes), utf16(0xfeff, u16::to_be_bytes));
        for bytes in [text.as_bytes(), &marked, &little, &big] {
            for size in [1, 2, 3, 5, 100] {
                assert_eq!(decoded(bytes, size).as_deref(), Ok(text.as_bytes()), "{size}");
            }
        }
    }

    #[test]
    fn bytes_without_a_mark_pass_unchanged() {
        for bytes in
            [&b""[..], b"\xef", b"\xef\xbb", b"\xff", b"\xffa", b"\0\0\0\x05", b"a\0", b"caf\xe9"]
        {
            assert_eq!(decoded(bytes, 1).as_deref(), Ok(bytes));
        }
    }

    #[test]
    fn invalid_utf16_is_refused() {
        assert_eq!(decoded(b"\xff\xfea\0b", 100), Err(NotText::BadUtf16));
        assert_eq!(decoded(b"\xff\xfe\0\xd8a\0", 100), Err(NotText::BadUtf16));
        assert_eq!(decoded(b"a\0b\0\n\0", 100), Err(NotText::Unmarked));
        assert_eq!(decoded(b"\0a\0b\0\n", 100), Err(NotText::Unmarked));
    }
}
