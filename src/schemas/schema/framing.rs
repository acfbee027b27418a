//! Confluent's framing: the id of the schema, before a key or value or in a header. With Protobuf,
//! the indexes of the message follow the id.

use std::fmt;
use std::str::FromStr;

use super::Mismatch;
use super::limits::MAX_DEPTH;

/// The header with the id of the key's schema.
pub const KEY_HEADER: &str = "__key_schema_id";
/// The header with the id of the value's schema.
pub const VALUE_HEADER: &str = "__value_schema_id";
/// The sizes of keys that consist of binary numbers, which often begin like an id: a long or a UUID,
/// and a number with the window of Kafka Streams.
pub const NUMERIC_KEY_BYTES: [usize; 5] = [8, 12, 16, 20, 24];

const NUMBER_FOLLOWS: u8 = 0;
const GUID_FOLLOWS: u8 = 1;

/// How a record names its schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum SchemaId {
    Number(i32),
    Guid(Guid),
}

impl fmt::Display for SchemaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SchemaId::Number(id) => id.fmt(f),
            SchemaId::Guid(guid) => guid.fmt(f),
        }
    }
}

/// A UUID, written with hyphens.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Guid(pub [u8; 16]);

impl fmt::Display for Guid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (at, byte) in self.0.iter().enumerate() {
            let hyphen = if matches!(at, 4 | 6 | 8 | 10) { "-" } else { "" };
            write!(f, "{hyphen}{byte:02x}")?;
        }
        Ok(())
    }
}

impl FromStr for Guid {
    type Err = Mismatch;

    /// Also accepts the 32 digits alone, braces, and the prefix `urn:uuid:`.
    fn from_str(text: &str) -> Result<Guid, Mismatch> {
        let braced = || text.strip_prefix('{')?.strip_suffix('}');
        let groups = text.strip_prefix("urn:uuid:").or_else(braced).unwrap_or(text);
        let is_grouped = groups.split('-').map(str::len).eq([8, 4, 4, 4, 12]);
        let digits = if is_grouped { &groups.replace('-', "") } else { text };
        let is_hex = digits.len() == 32 && digits.bytes().all(|byte| byte.is_ascii_hexdigit());
        match u128::from_str_radix(digits, 16) {
            Ok(number) if is_hex => Ok(Guid(number.to_be_bytes())),
            _ => Err(Mismatch::new(format!("{text:?} is not a UUID"))),
        }
    }
}

/// Splits the id from a key or value; `None` if there is none. No schema has the id 0, so small
/// binary numbers do not look framed.
pub fn split_prefix(bytes: &[u8]) -> Option<(SchemaId, &[u8])> {
    let (&[NUMBER_FOLLOWS, a, b, c, d], rest) = bytes.split_first_chunk()? else { return None };
    let id = i32::from_be_bytes([a, b, c, d]);
    (id > 0).then_some((SchemaId::Number(id), rest))
}

/// Splits the id from the value of [`KEY_HEADER`] or [`VALUE_HEADER`].
pub fn split_header(bytes: &[u8]) -> Option<(SchemaId, &[u8])> {
    match bytes.split_first()? {
        (&GUID_FOLLOWS, rest) => {
            let (guid, rest) = rest.split_first_chunk()?;
            Some((SchemaId::Guid(Guid(*guid)), rest))
        }
        _ => split_prefix(bytes),
    }
}

/// Removes the indexes of a Protobuf message from the start of `bytes`.
///
/// # Errors
/// The indexes are incomplete or negative.
pub fn take_message_path(bytes: &mut &[u8]) -> Result<Vec<usize>, Mismatch> {
    let mut next = || {
        let number = take_zigzag(bytes).and_then(|number| usize::try_from(number).ok());
        number.ok_or_else(|| Mismatch::new("the indexes of the Protobuf message are damaged"))
    };
    match next()? {
        // The short form for the first message.
        0 => Ok(vec![0]),
        count @ ..=MAX_DEPTH => (0..count).map(|_| next()).collect(),
        _ => Err(Mismatch::too_deep()),
    }
}

/// The bytes before each key or value. `message` is empty unless the schema is Protobuf.
pub fn prefix(id: i32, message: &[usize]) -> Vec<u8> {
    let mut out = vec![NUMBER_FOLLOWS];
    out.extend(id.to_be_bytes());
    match message {
        [] => {}
        [0] => out.push(0),
        path => {
            put_zigzag(&mut out, path.len() as i64);
            path.iter().for_each(|index| put_zigzag(&mut out, *index as i64));
        }
    }
    out
}

/// Removes a variable-length integer; `None` if it is incomplete or has more than 64 bits.
pub(super) fn take_zigzag(bytes: &mut &[u8]) -> Option<i64> {
    let mut value = 0u64;
    for shift in (0..64).step_by(7) {
        let byte = *bytes.split_off_first()?;
        value |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return (shift < 63 || byte < 2).then_some((value >> 1) as i64 ^ -((value & 1) as i64));
        }
    }
    None
}

pub(super) fn put_zigzag(out: &mut Vec<u8>, number: i64) {
    let mut rest = ((number << 1) ^ (number >> 63)) as u64;
    while rest >= 0x80 {
        out.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    out.push(rest as u8);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefix_has_the_id_and_the_message_indexes() {
        assert_eq!(prefix(258, &[]), [0, 0, 0, 1, 2]);
        assert_eq!(prefix(1, &[0]), [0, 0, 0, 0, 1, 0]);
        let nested = prefix(1, &[1, 70]);
        assert_eq!(nested, [0, 0, 0, 0, 1, 4, 2, 0x8c, 1]);
        let (id, mut rest) = split_prefix(&nested).expect("it is framed");
        assert_eq!((id, take_message_path(&mut rest)), (SchemaId::Number(1), Ok(vec![1, 70])));
        assert!(take_message_path(&mut &[4u8, 2][..]).is_err());
    }

    #[test]
    fn text_and_small_numbers_are_not_framed() {
        assert_eq!(split_prefix(b"hello"), None);
        assert_eq!(split_prefix(&7i64.to_be_bytes()), None);
        assert_eq!(split_prefix(&[0, 0, 0, 1]), None);
    }

    #[test]
    fn guid_has_several_spellings() {
        let text = "00112233-4455-6677-8899-aabbccddeeff";
        let digits = text.replace('-', "");
        for same in
            [&text.to_uppercase(), &digits, &format!("{{{text}}}"), &format!("urn:uuid:{text}")]
        {
            assert_eq!(same.parse::<Guid>().expect(same).to_string(), text);
        }
        for wrong in [
            &text[1..],
            &text.replacen('-', "", 1),
            &digits.replacen('0', "+", 1),
            &format!("{{{digits}}}"),
        ] {
            assert!(wrong.parse::<Guid>().is_err(), "{wrong}");
        }
    }
}
