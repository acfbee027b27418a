//! `--template`: text with `%` fields and escapes, similar to kcat's `-f`.

use std::io::Write as _;

use jiff::tz::TimeZone;

use super::RecordView;

/// A parsed template.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Template {
    pieces: Vec<Piece>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Piece {
    Text(Vec<u8>),
    Topic,
    Partition,
    Offset,
    Timestamp,
    Time(TimeZone),
    Key,
    Value,
    Headers,
    KeySize,
    ValueSize,
}

impl Template {
    /// Parses `%t %p %o %T %d %k %v %h %K %V %%` and escapes.
    pub fn parse(text: &str) -> Result<Template, String> {
        let mut pieces = Vec::new();
        let mut parts = text.split('%');
        push_text(&mut pieces, parts.next().unwrap_or_default())?;
        while let Some(part) = parts.next() {
            let mut chars = part.chars();
            let piece = match chars.next() {
                Some('t') => Piece::Topic,
                Some('p') => Piece::Partition,
                Some('o') => Piece::Offset,
                Some('T') => Piece::Timestamp,
                Some('d') => Piece::Time(TimeZone::system()),
                Some('k') => Piece::Key,
                Some('v') => Piece::Value,
                Some('h') => Piece::Headers,
                Some('K') => Piece::KeySize,
                Some('V') => Piece::ValueSize,
                // `%%` makes an empty part; the next part is text.
                None => {
                    let Some(rest) = parts.next() else {
                        return Err(
                            "the % at the end needs a field; %% prints a percent sign".to_owned()
                        );
                    };
                    pieces.push(Piece::Text(b"%".to_vec()));
                    push_text(&mut pieces, rest)?;
                    continue;
                }
                Some('s') => {
                    return Err(
                        "klog writes %v for kcat's %s; the fields are %t %p %o %T %d %k %v %h %K %V"
                            .to_owned(),
                    );
                }
                Some('S') => {
                    return Err(
                        "klog writes %V for kcat's %S; the fields are %t %p %o %T %d %k %v %h %K %V"
                            .to_owned(),
                    );
                }
                Some(other) => {
                    return Err(format!(
                        "%{other} is not a field; the fields are %t %p %o %T %d %k %v %h %K %V, and %% prints a percent sign"
                    ));
                }
            };
            pieces.push(piece);
            push_text(&mut pieces, chars.as_str())?;
        }
        Ok(Template { pieces })
    }

    /// Appends one record, without a line end. The size of null and an absent timestamp are -1.
    pub fn write(&self, out: &mut Vec<u8>, record: &RecordView<'_>, null_marker: &[u8]) {
        let size = |bytes: Option<&[u8]>| bytes.map_or(-1, |b| b.len() as i64);
        for piece in &self.pieces {
            match piece {
                Piece::Text(text) => out.extend_from_slice(text),
                Piece::Topic => out.extend_from_slice(record.topic.as_bytes()),
                Piece::Partition => number(out, record.partition.into()),
                Piece::Offset => number(out, record.offset),
                Piece::Timestamp => number(out, record.timestamp.unwrap_or(-1)),
                Piece::Time(zone) => time(out, record.timestamp, zone),
                Piece::Key => out.extend_from_slice(record.key.unwrap_or(null_marker)),
                Piece::Value => out.extend_from_slice(record.value.unwrap_or(null_marker)),
                Piece::Headers => headers(out, record, null_marker),
                Piece::KeySize => number(out, size(record.key)),
                Piece::ValueSize => number(out, size(record.value)),
            }
        }
    }
}

fn push_text(pieces: &mut Vec<Piece>, text: &str) -> Result<(), String> {
    if !text.is_empty() {
        pieces.push(Piece::Text(unescape(text)?));
    }
    Ok(())
}

fn number(out: &mut Vec<u8>, number: i64) {
    // Writing to memory cannot fail.
    let _ = write!(out, "{number}");
}

/// Appends RFC 3339 with milliseconds, which the options for times accept; `-` for no timestamp.
fn time(out: &mut Vec<u8>, timestamp: Option<i64>, zone: &TimeZone) {
    let Some(ms) = timestamp else { return out.push(b'-') };
    // Writing to memory cannot fail.
    let _ = match jiff::Timestamp::from_millisecond(ms) {
        Ok(time) => write!(out, "{:.3}", time.display_with_offset(zone.to_offset(time))),
        // After the year 9999.
        Err(_) => write!(out, "@{ms}"),
    };
}

/// Appends `name=value,name=value`.
fn headers(out: &mut Vec<u8>, record: &RecordView<'_>, null_marker: &[u8]) {
    for (index, (key, value)) in record.headers.iter().enumerate() {
        if index > 0 {
            out.push(b',');
        }
        out.extend_from_slice(key);
        out.push(b'=');
        out.extend_from_slice(value.unwrap_or(null_marker));
    }
}

/// Replaces the escapes `\n \t \r \0 \\ \xHH` by their bytes.
pub fn unescape(text: &str) -> Result<Vec<u8>, String> {
    let mut out = Vec::with_capacity(text.len());
    let mut rest = text.bytes();
    while let Some(byte) = rest.next() {
        if byte != b'\\' {
            out.push(byte);
            continue;
        }
        out.push(match rest.next() {
            Some(b'n') => b'\n',
            Some(b't') => b'\t',
            Some(b'r') => b'\r',
            Some(b'0') => 0,
            Some(b'\\') => b'\\',
            Some(b'x') => hex(rest.next(), rest.next())?,
            _ => return Err(r"write an escape as \n, \t, \r, \0, \\ or \xHH".to_owned()),
        });
    }
    Ok(out)
}

fn hex(high: Option<u8>, low: Option<u8>) -> Result<u8, String> {
    let digit = |byte: Option<u8>| byte.and_then(|b| char::from(b).to_digit(16));
    match (digit(high), digit(low)) {
        (Some(high), Some(low)) => Ok((high * 16 + low) as u8),
        _ => Err(r"\x needs two hex digits, for example \x1f".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn template_prints_every_field_and_escape() {
        let record = RecordView {
            topic: "t",
            partition: 1,
            offset: 2,
            timestamp: Some(3),
            append_time: false,
            key: Some(b"k"),
            value: None,
            headers: vec![(b"a", Some(b"1")), (b"b", None)],
        };
        let template = Template::parse(r"%t %p %o %T %k %v %h %K %V %%s\n").expect("it is valid");
        let mut out = Vec::new();
        template.write(&mut out, &record, b"NULL");
        assert_eq!(String::from_utf8_lossy(&out), "t 1 2 3 k NULL a=1,b=NULL 1 -1 %s\n");
    }

    #[test]
    fn unknown_field_is_refused_with_the_valid_ones() {
        assert!(Template::parse("%s").is_err_and(|e| e.contains("%v")));
        assert!(Template::parse("%z").is_err_and(|e| e.contains("%z")));
        assert!(Template::parse("50%").is_err());
        assert!(Template::parse(r"\q").is_err());
    }
}
