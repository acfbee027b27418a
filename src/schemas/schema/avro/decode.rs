//! Converts Avro's binary encoding to JSON.

use std::io::Write as _;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::logical::{BinaryForm, Decimal, TimeForm};
use super::types::{Branch, Record, Type, TypeIndex, Types, kind};
use crate::Mismatch;
use crate::framing::{Guid, take_zigzag};
use crate::json::{close, put, put_string};
use crate::limits::{MAX_DEPTH, decoded_bytes};

pub(crate) fn record(types: &Types, bytes: &[u8], out: &mut Vec<u8>) -> Result<(), Mismatch> {
    let limit = out.len() + decoded_bytes(bytes.len());
    let mut decoder = Decoder { types, rest: bytes, out, limit };
    decoder.value(types.root, 0)?;
    match decoder.rest.len() {
        0 => Ok(()),
        left => Err(Mismatch::new(format!(
            "the value ends after {} of {} bytes, so another schema wrote it",
            bytes.len() - left,
            bytes.len()
        ))),
    }
}

struct Decoder<'a> {
    types: &'a Types,
    rest: &'a [u8],
    out: &'a mut Vec<u8>,
    /// The longest `out`.
    limit: usize,
}

fn truncated() -> Mismatch {
    Mismatch::new("the data ends too early")
}

fn take_long(rest: &mut &[u8]) -> Result<i64, Mismatch> {
    take_zigzag(rest).ok_or_else(|| match rest.is_empty() {
        true => truncated(),
        false => Mismatch::new("a number has more than 64 bits"),
    })
}

/// Takes a length, and that many bytes.
fn take_sized<'a>(rest: &mut &'a [u8]) -> Result<&'a [u8], Mismatch> {
    let length = take_long(rest)?;
    let length = usize::try_from(length).map_err(|_| Mismatch::new("a length is negative"))?;
    rest.split_off(..length).ok_or_else(truncated)
}

impl<'a> Decoder<'a> {
    /// `depth` counts the brackets around the value.
    fn value(&mut self, index: TypeIndex, depth: usize) -> Result<(), Mismatch> {
        if self.out.len() > self.limit {
            return Err(Mismatch::new("the JSON of the value is too long"));
        }
        match &self.types[index] {
            Type::Record(_) | Type::Array(_) | Type::Map(_) if depth >= MAX_DEPTH => {
                Err(Mismatch::too_deep())
            }
            Type::Record(record) => self.fields(record, depth + 1),
            Type::Union(branches) => self.union(branches, depth),
            Type::Array(items) => self.blocks(*b"[]", |this, at| {
                this.value(*items, depth + 1).map_err(|mismatch| mismatch.in_item(at))
            }),
            Type::Map(values) => self.blocks(*b"{}", |this, _| {
                let key = this.string()?;
                this.out.push(b':');
                this.value(*values, depth + 1).map_err(|mismatch| mismatch.in_field(key))
            }),
            scalar => self.scalar(scalar),
        }
    }

    fn scalar(&mut self, scalar: &Type) -> Result<(), Mismatch> {
        match scalar {
            Type::Boolean => match self.array()? {
                [0] => self.out.extend(b"false"),
                [1] => self.out.extend(b"true"),
                [other] => return Err(Mismatch::new(format!("byte {other} is not a boolean"))),
            },
            Type::Int(form) => {
                let number = take_long(&mut self.rest)?;
                if i32::try_from(number).is_err() {
                    return Err(Mismatch::new(format!("{number} is too large for an int")));
                }
                self.integer(number, *form);
            }
            Type::Long(form) => {
                let number = take_long(&mut self.rest)?;
                self.integer(number, *form);
            }
            Type::Float => match f32::from_le_bytes(self.array()?) {
                number if number.is_finite() => put(self.out, &number),
                number => put_string(self.out, name_of(number.into())),
            },
            Type::Double => match f64::from_le_bytes(self.array()?) {
                number if number.is_finite() => put(self.out, &number),
                number => put_string(self.out, name_of(number)),
            },
            Type::String => drop(self.string()?),
            Type::Bytes(form) => binary(take_sized(&mut self.rest)?, *form, self.out)?,
            Type::Fixed { size, form, .. } => {
                binary(self.rest.split_off(..*size).ok_or_else(truncated)?, *form, self.out)?;
            }
            Type::Enum { symbols, .. } => {
                let symbol = self.choice(symbols, "enum has no symbol")?;
                put_string(self.out, symbol);
            }
            _ => self.out.extend(b"null"),
        }
        Ok(())
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], Mismatch> {
        let (bytes, rest) = self.rest.split_first_chunk().ok_or_else(truncated)?;
        self.rest = rest;
        Ok(*bytes)
    }

    fn choice<'t, T>(&mut self, among: &'t [T], missing: &str) -> Result<&'t T, Mismatch> {
        let index = take_long(&mut self.rest)?;
        let chosen = usize::try_from(index).ok().and_then(|index| among.get(index));
        chosen.ok_or_else(|| Mismatch::new(format!("the {missing} {index}")))
    }

    fn integer(&mut self, number: i64, form: Option<TimeForm>) {
        if !form.is_some_and(|form| form.write(number, self.out)) {
            put(self.out, &number);
        }
    }

    fn string(&mut self) -> Result<&'a str, Mismatch> {
        let text = str::from_utf8(take_sized(&mut self.rest)?);
        let text = text.map_err(|_| Mismatch::new("a string is not UTF-8"))?;
        put_string(self.out, text);
        Ok(text)
    }

    fn fields(&mut self, record: &Record, depth: usize) -> Result<(), Mismatch> {
        self.out.push(b'{');
        for field in &record.fields {
            self.out.extend_from_slice(&field.key);
            self.value(field.of, depth).map_err(|mismatch| mismatch.in_field(&field.name))?;
            self.out.push(b',');
        }
        close(self.out, b'}');
        Ok(())
    }

    fn blocks(
        &mut self,
        [opening, closing]: [u8; 2],
        mut item: impl FnMut(&mut Self, usize) -> Result<(), Mismatch>,
    ) -> Result<(), Mismatch> {
        self.out.push(opening);
        let mut at = 0;
        loop {
            let count = take_long(&mut self.rest)?;
            match count {
                0 => break,
                // The size of the block follows, for readers that skip it.
                ..0 => drop(take_long(&mut self.rest)?),
                1.. => {}
            }
            for _ in 0..count.unsigned_abs() {
                item(self, at)?;
                self.out.push(b',');
                at += 1;
            }
        }
        close(self.out, closing);
        Ok(())
    }

    fn union(&mut self, branches: &[Branch], depth: usize) -> Result<(), Mismatch> {
        let branch = self.choice(branches, "union has no branch")?;
        let (start, of) = (self.out.len(), &self.types[branch.of]);
        self.value(branch.of, depth + usize::from(branch.wrapped_kinds != 0))?;
        let printed = match self.out.get(start) {
            Some(b'"') => kind::STRING,
            Some(b'-' | b'0'..=b'9') => kind::NUMBER,
            _ => of.kinds().0,
        };
        if branch.wrapped_kinds & printed != 0 {
            self.out
                .splice(start..start, std::iter::once(b'{').chain(crate::json::key(of.label())));
            self.out.push(b'}');
        }
        Ok(())
    }
}

/// JSON has no such numbers. These are Java's names for them.
fn name_of(number: f64) -> &'static str {
    match number {
        f64::INFINITY => "Infinity",
        f64::NEG_INFINITY => "-Infinity",
        _ => "NaN",
    }
}

fn binary(mut bytes: &[u8], form: BinaryForm, out: &mut Vec<u8>) -> Result<(), Mismatch> {
    match form {
        BinaryForm::Base64 => put_string(out, &STANDARD.encode(bytes)),
        BinaryForm::Uuid => {
            let uuid = bytes.try_into().map_err(|_| Mismatch::new("a UUID has 16 bytes"))?;
            put_string(out, &Guid(uuid).to_string());
        }
        BinaryForm::Decimal { scale, .. } => Decimal::from_bytes(bytes, scale as i64)?.write(out),
        BinaryForm::BigDecimal => {
            let unscaled = take_sized(&mut bytes)?;
            let scale = i32::try_from(take_long(&mut bytes)?);
            let scale = scale.map_err(|_| Mismatch::new("the decimal's scale is out of range"))?;
            Decimal::from_bytes(unscaled, scale.into())?.write(out);
        }
        BinaryForm::Duration => {
            let ([months, days, millis], _) = bytes.as_chunks() else { return Err(truncated()) };
            let [months, days, millis] = [*months, *days, *millis].map(u32::from_le_bytes);
            // Writing to memory cannot fail.
            let _ = write!(out, r#"{{"months":{months},"days":{days},"millis":{millis}}}"#);
        }
    }
    Ok(())
}
