//! Names of certificates' owners, written as Java writes them: ACLs and super users of Kafka contain
//! them in exactly this form.

use std::fmt::Write as _;

use x509_parser::der_parser::asn1_rs::Any;
use x509_parser::x509::{AttributeTypeAndValue, X509Name};

/// The attributes that have a name in RFC 2253. Java writes all others with their number.
const KEYWORDS: [(&str, &str); 9] = [
    ("2.5.4.3", "CN"),
    ("2.5.4.6", "C"),
    ("2.5.4.7", "L"),
    ("2.5.4.8", "ST"),
    ("2.5.4.9", "STREET"),
    ("2.5.4.10", "O"),
    ("2.5.4.11", "OU"),
    ("0.9.2342.19200300.100.1.1", "UID"),
    ("0.9.2342.19200300.100.1.25", "DC"),
];

/// The tags of UTF8String, PrintableString, T61String, IA5String, GeneralString and BMPString. Java
/// reads all of them as UTF-8.
const TEXT_TAGS: [u32; 6] = [12, 19, 20, 22, 27, 30];

/// Formats a name as Java's `X500Principal.getName()`: `CN=alice,OU=Ops,O=Ex\, Inc,C=DE`.
pub fn distinguished_name(name: &X509Name<'_>) -> String {
    let mut parts: Vec<String> = name
        .iter_rdn()
        .map(|part| part.iter().map(attribute).collect::<Vec<_>>().join("+"))
        .collect();
    parts.reverse();
    parts.join(",")
}

fn attribute(attribute: &AttributeTypeAndValue<'_>) -> String {
    let number = attribute.attr_type().to_id_string();
    let value = attribute.attr_value();
    let keyword = KEYWORDS.iter().find(|(known, _)| *known == number).map(|(_, keyword)| keyword);
    match keyword {
        Some(keyword) if TEXT_TAGS.contains(&value.header.tag().0) => {
            format!("{keyword}={}", escape(&String::from_utf8_lossy(value.data)))
        }
        _ => format!("{}=#{}", keyword.copied().unwrap_or(&number), hex(value)),
    }
}

fn escape(text: &str) -> String {
    let is_space = |letter: char| matches!(letter, ' ' | '\r');
    let lead = text.len() - text.trim_start_matches(is_space).len();
    let end = text.trim_end_matches(is_space).len();
    let mut out = String::with_capacity(text.len());
    for (at, letter) in text.char_indices() {
        match letter {
            '\0' => out.push_str("\\00"),
            ',' | '=' | '+' | '<' | '>' | '#' | ';' | '"' | '\\' => out.extend(['\\', letter]),
            _ if at < lead || at >= end => out.extend(['\\', letter]),
            _ => out.push(letter),
        }
    }
    out
}

/// The whole value in DER.
fn hex(value: &Any<'_>) -> String {
    let length = value.data.len();
    let mut out = format!("{:02x}", value.header.tag().0);
    // A string's write never fails.
    let _ = match length {
        0..0x80 => write!(out, "{length:02x}"),
        0x80..0x100 => write!(out, "81{length:02x}"),
        0x100..0x1_0000 => write!(out, "82{length:04x}"),
        _ => write!(out, "83{length:06x}"),
    };
    for byte in value.data {
        let _ = write!(out, "{byte:02x}");
    }
    out
}

#[cfg(test)]
mod tests {
    use x509_parser::prelude::FromDer as _;

    use super::*;

    fn visible(text: &str) -> String {
        let visible = |letter: char| match u32::from(letter) {
            code @ (..32 | 0x7f) => format!("{{{code:02x}}}"),
            _ => letter.to_string(),
        };
        text.chars().map(visible).collect()
    }

    #[test]
    fn names_are_written_as_java_writes_them() {
        let table = include_str!("java_names.txt").lines().filter(|line| !line.starts_with('#'));
        let mut count = 0;
        for line in table {
            let (der, expected) = line.split_once(' ').unwrap();
            let byte = |at| u8::from_str_radix(&der[at..at + 2], 16).unwrap();
            let der: Vec<u8> = (0..der.len()).step_by(2).map(byte).collect();
            let (_, name) = X509Name::from_der(&der).unwrap();
            assert_eq!(visible(&distinguished_name(&name)), expected);
            count += 1;
        }
        assert_eq!(count, 28);
    }
}
