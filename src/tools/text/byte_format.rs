//! The ways to write the bytes of a key or value as text, and to read them back.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::json_out::number;

/// How the bytes of a key or value read. Java's types are those of Kafka's serializers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ByteFormat {
    /// The bytes as they are.
    Text,
    Hex,
    Base64,
    /// Eight bytes, big-endian.
    Long,
    /// Four bytes, big-endian.
    Int,
    /// Eight bytes of IEEE 754, big-endian.
    Double,
    /// 36 characters: Kafka's `UUIDSerializer` writes text.
    Uuid,
}

/// Bytes or text that a format does not accept.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Misfit {
    #[error("expected {expected} bytes, found {found}")]
    Size { expected: usize, found: usize },
    #[error("expected {0}")]
    Syntax(&'static str),
}

const HEX_DIGITS: &[u8; 16] = b"0123456789abcdef";
const UUID_BYTES: usize = 36;

impl ByteFormat {
    pub const ALL: [ByteFormat; 7] = [
        ByteFormat::Text,
        ByteFormat::Hex,
        ByteFormat::Base64,
        ByteFormat::Long,
        ByteFormat::Int,
        ByteFormat::Double,
        ByteFormat::Uuid,
    ];

    /// The name in options and in JSON.
    pub fn name(self) -> &'static str {
        match self {
            ByteFormat::Text => "text",
            ByteFormat::Hex => "hex",
            ByteFormat::Base64 => "base64",
            ByteFormat::Long => "long",
            ByteFormat::Int => "int",
            ByteFormat::Double => "double",
            ByteFormat::Uuid => "uuid",
        }
    }

    pub fn named(name: &str) -> Option<ByteFormat> {
        ByteFormat::ALL.into_iter().find(|format| format.name() == name)
    }

    /// Whether empty text stands for bytes.
    pub fn may_be_empty(self) -> bool {
        matches!(self, ByteFormat::Text | ByteFormat::Hex | ByteFormat::Base64)
    }

    /// Whether the output of [`Self::write`] is a number in JSON. NaN and Infinity are not.
    pub(super) fn is_number(self, text: &[u8]) -> bool {
        matches!(self, ByteFormat::Long | ByteFormat::Int | ByteFormat::Double)
            && text.last().is_some_and(u8::is_ascii_digit)
    }

    /// Appends the bytes as text.
    ///
    /// # Errors
    /// If the bytes are not of this format. `out` is unchanged then.
    pub fn write(self, out: &mut Vec<u8>, bytes: &[u8]) -> Result<(), Misfit> {
        match self {
            ByteFormat::Text => out.extend_from_slice(bytes),
            ByteFormat::Hex => {
                for byte in bytes {
                    out.push(HEX_DIGITS[usize::from(byte >> 4)]);
                    out.push(HEX_DIGITS[usize::from(byte & 15)]);
                }
            }
            ByteFormat::Base64 => out.extend_from_slice(STANDARD.encode(bytes).as_bytes()),
            ByteFormat::Long => number(out, i64::from_be_bytes(sized(bytes)?)),
            ByteFormat::Int => number(out, i32::from_be_bytes(sized(bytes)?).into()),
            ByteFormat::Double => write_double(out, f64::from_be_bytes(sized(bytes)?)),
            ByteFormat::Uuid => out.extend_from_slice(checked_uuid(&sized::<UUID_BYTES>(bytes)?)?),
        }
        Ok(())
    }

    /// The bytes for the output of [`Self::write`]. Space around the text is ignored, and so is
    /// space within hex and base64.
    ///
    /// # Errors
    /// If the text is not of this format.
    pub fn parse(self, text: &[u8]) -> Result<Vec<u8>, Misfit> {
        let word = || str::from_utf8(text.trim_ascii()).unwrap_or_default();
        let dense = || Vec::from_iter(text.iter().copied().filter(|it| !it.is_ascii_whitespace()));
        match self {
            ByteFormat::Text => Ok(text.to_vec()),
            ByteFormat::Hex => parse_hex(&dense()).ok_or(Misfit::Syntax("pairs of hex digits")),
            ByteFormat::Base64 => {
                STANDARD.decode(dense()).map_err(|_| Misfit::Syntax("base64 with its padding"))
            }
            ByteFormat::Long => {
                let bytes = word().parse().map(|long: i64| long.to_be_bytes().to_vec());
                bytes.map_err(|_| Misfit::Syntax("a whole number within 64 bits"))
            }
            ByteFormat::Int => {
                let bytes = word().parse().map(|int: i32| int.to_be_bytes().to_vec());
                bytes.map_err(|_| Misfit::Syntax("a whole number within 32 bits"))
            }
            ByteFormat::Double => {
                let bytes = parse_double(word()).map(|double| double.to_be_bytes().to_vec());
                bytes.ok_or(Misfit::Syntax("a number such as -1.5 or 2e10"))
            }
            // Java writes lower case, and the bytes of a key choose its partition.
            ByteFormat::Uuid => checked_uuid(text.trim_ascii()).map(<[u8]>::to_ascii_lowercase),
        }
    }
}

fn sized<const N: usize>(bytes: &[u8]) -> Result<[u8; N], Misfit> {
    bytes.try_into().map_err(|_| Misfit::Size { expected: N, found: bytes.len() })
}

fn write_double(out: &mut Vec<u8>, double: f64) {
    if double.is_finite() {
        // Writing to memory cannot fail.
        let _ = serde_json::to_writer(out, &double);
    } else if double.is_nan() {
        out.extend_from_slice(b"NaN");
    } else {
        out.extend_from_slice(if double < 0.0 { b"-Infinity" } else { b"Infinity" });
    }
}

/// `None` also for a number that is too large for a double.
fn parse_double(word: &str) -> Option<f64> {
    let is_name = matches!(word, "NaN" | "Infinity" | "-Infinity");
    word.parse().ok().filter(|double: &f64| double.is_finite() || is_name)
}

fn parse_hex(digits: &[u8]) -> Option<Vec<u8>> {
    let digit = |byte: &u8| char::from(*byte).to_digit(16);
    let byte = |pair: &[u8]| Some((digit(pair.first()?)? * 16 + digit(pair.get(1)?)?) as u8);
    digits.chunks(2).map(byte).collect()
}

fn checked_uuid(text: &[u8]) -> Result<&[u8], Misfit> {
    let fits = |(at, byte): (usize, &u8)| match at {
        8 | 13 | 18 | 23 => *byte == b'-',
        _ => byte.is_ascii_hexdigit(),
    };
    if text.len() == UUID_BYTES && text.iter().enumerate().all(fits) {
        Ok(text)
    } else {
        Err(Misfit::Syntax("a UUID such as 123e4567-e89b-12d3-a456-426614174000"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_have_the_bytes_of_kafkas_serializers() {
        let uuid = "123e4567-e89b-12d3-a456-426614174000";
        for (format, text, bytes) in [
            (ByteFormat::Hex, "00ff1a", &b"\0\xff\x1a"[..]),
            (ByteFormat::Base64, "AP8=", b"\0\xff"),
            (ByteFormat::Long, "-2", b"\xff\xff\xff\xff\xff\xff\xff\xfe"),
            (ByteFormat::Long, "9007199254740993", b"\0\x20\0\0\0\0\0\x01"),
            (ByteFormat::Int, "258", b"\0\0\x01\x02"),
            (ByteFormat::Double, "1.5", b"\x3f\xf8\0\0\0\0\0\0"),
            (ByteFormat::Double, "NaN", b"\x7f\xf8\0\0\0\0\0\0"),
            (ByteFormat::Double, "-Infinity", b"\xff\xf0\0\0\0\0\0\0"),
            (ByteFormat::Uuid, uuid, uuid.as_bytes()),
        ] {
            assert_eq!(format.parse(text.as_bytes()).as_deref(), Ok(bytes), "{text}");
            let mut out = Vec::new();
            assert_eq!(format.write(&mut out, bytes), Ok(()));
            assert_eq!(out, text.as_bytes());
        }
    }

    #[test]
    fn misfit_is_refused_in_both_directions() {
        for (format, text) in [
            (ByteFormat::Hex, "abc"),
            (ByteFormat::Base64, "?"),
            (ByteFormat::Long, "1.0"),
            (ByteFormat::Int, "2147483648"),
            (ByteFormat::Double, "1,5"),
            (ByteFormat::Double, "1e999"),
            (ByteFormat::Uuid, "123e4567"),
        ] {
            assert!(format.parse(text.as_bytes()).is_err(), "{text}");
        }
        let written = ByteFormat::Long.write(&mut Vec::new(), b"1234");
        assert_eq!(written, Err(Misfit::Size { expected: 8, found: 4 }));
        assert!(ByteFormat::Uuid.write(&mut Vec::new(), &[7; 16]).is_err());
    }
}
