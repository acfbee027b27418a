//! Converts JSON to Avro's binary encoding. Nothing is rounded, cut or dropped silently.

use std::borrow::Cow;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use num_bigint::Sign;

use super::logical::{BinaryForm, Decimal, MAX_DIGITS, TimeForm};
use super::types::{Branch, Field, Record, Type, TypeIndex, Types, kind};
use crate::framing::{Guid, put_zigzag};
use crate::json::Json;
use crate::limits::{BYTES_PER_STEP, MAX_DEPTH};
use crate::{Format, InvalidSchema, Mismatch};

/// The values that the encoder may visit for any input, and for each of its bytes. Trying the
/// branches of nested unions, and defaults within defaults, could otherwise take exponential time.
const FREE_STEPS: usize = 100_000;
const STEPS_PER_BYTE: usize = 100;

type Members<'a> = [(Cow<'a, str>, Json<'a>)];

/// `bytes` is the length of the JSON.
pub(crate) fn record(
    types: &Types,
    json: &Json<'_>,
    bytes: usize,
    out: &mut Vec<u8>,
) -> Result<(), Mismatch> {
    let steps = FREE_STEPS + bytes * STEPS_PER_BYTE;
    Encoder { types, out, steps, in_default: false, is_check: false }.value(types.root, json, 0)
}

/// `bytes` is the length of the schema.
pub(crate) fn check_defaults(types: &Types, bytes: usize) -> Result<(), InvalidSchema> {
    let (steps, out) = (10 * FREE_STEPS + bytes, &mut Vec::new());
    let mut encoder = Encoder { types, out, steps, in_default: false, is_check: true };
    for one in types.iter() {
        let Type::Record(record) = one else { continue };
        for field in record.fields.iter().filter(|field| field.default.is_some()) {
            encoder.out.clear();
            let Err(mismatch) = encoder.absent(field, 0) else { continue };
            let fault = format!("{}.{}: {}", record.name.full, field.name, mismatch.fault);
            return Err(match encoder.steps {
                0 => InvalidSchema::TooMany { what: "defaults of large types" },
                _ => InvalidSchema::syntax(Format::Avro, fault),
            });
        }
    }
    Ok(())
}

struct Encoder<'a> {
    types: &'a Types,
    out: &'a mut Vec<u8>,
    steps: usize,
    /// Defaults ignore logical types, and have a character for each byte.
    in_default: bool,
    /// In a check of all defaults, the sizes of types and texts count as steps too.
    is_check: bool,
}

fn expected(what: &str, found: &Json<'_>) -> Mismatch {
    Mismatch::new(format!("expected {what}, found {}", found.describe()))
}

fn put_sized(out: &mut Vec<u8>, bytes: &[u8]) {
    put_zigzag(out, bytes.len() as i64);
    out.extend_from_slice(bytes);
}

impl Encoder<'_> {
    fn charge(&mut self, bytes: usize) {
        if self.is_check {
            self.steps = self.steps.saturating_sub(bytes / BYTES_PER_STEP);
        }
    }

    fn value(&mut self, index: TypeIndex, json: &Json<'_>, depth: usize) -> Result<(), Mismatch> {
        self.charge(match (&self.types[index], json) {
            (Type::Record(record), _) => record.fields.len(),
            (Type::Union(branches), _) => branches.len() * BYTES_PER_STEP,
            (Type::Enum { symbols, .. }, Json::String(text)) => symbols.len() + text.len(),
            (_, Json::String(text)) => text.len(),
            (_, Json::Number(digits)) => digits.len(),
            _ => 0,
        });
        let too_complex = || Mismatch::new("too many unions to try; write them as {\"TYPE\": …}");
        self.steps = self.steps.checked_sub(1).ok_or_else(too_complex)?;
        if depth > MAX_DEPTH {
            return Err(Mismatch::too_deep());
        }
        match (&self.types[index], json) {
            (Type::Record(record), Json::Object(members)) => self.fields(record, members, depth),
            (Type::Union(branches), _) => self.union(branches, json, depth),
            (Type::Array(of), Json::Array(items)) => self.block(items, |this, at, item| {
                this.value(*of, item, depth + 1).map_err(|mismatch| mismatch.in_item(at))
            }),
            (Type::Map(of), Json::Object(members)) => {
                self.block(members, |this, _, (key, value)| {
                    put_sized(this.out, key.as_bytes());
                    this.value(*of, value, depth + 1).map_err(|mismatch| mismatch.in_field(key))
                })
            }
            (scalar, _) => self.scalar(scalar, json),
        }
    }

    fn scalar(&mut self, scalar: &Type, json: &Json<'_>) -> Result<(), Mismatch> {
        match (scalar, json) {
            (Type::Null, Json::Null) => {}
            (Type::Boolean, Json::Bool(value)) => self.out.push(u8::from(*value)),
            (Type::Int(form), _) => {
                let number = integer(json, *form)?;
                i32::try_from(number).map_err(|_| expected("an int of 32 bits", json))?;
                put_zigzag(self.out, number);
            }
            (Type::Long(form), _) => put_zigzag(self.out, integer(json, *form)?),
            (Type::Float, _) => self.out.extend(float::<f32>(json, self.in_default)?.to_le_bytes()),
            (Type::Double, _) => {
                self.out.extend(float::<f64>(json, self.in_default)?.to_le_bytes())
            }
            (Type::String, Json::String(text)) => put_sized(self.out, text.as_bytes()),
            (Type::Bytes(form), _) => {
                let bytes = self.binary(json, *form, 0)?;
                put_sized(self.out, &bytes);
            }
            (Type::Fixed { size, form, .. }, _) => match self.binary(json, *form, *size)? {
                bytes if bytes.len() == *size => self.out.extend(bytes),
                // Java pads or cuts a default.
                _ if self.is_check => {}
                _ => return Err(expected(&format!("a value of {size} bytes"), json)),
            },
            (Type::Enum { symbols, .. }, _) => {
                let is_it = |symbol: &String| matches!(json, Json::String(text) if text == symbol);
                let unknown = || {
                    // The message has no room for more.
                    let letters = symbols.iter().flat_map(|it| ", ".chars().chain(it.chars()));
                    let (found, symbols) =
                        (json.describe(), String::from_iter(letters.skip(2).take(400)));
                    Mismatch::new(format!("{found} is not one of {symbols}"))
                };
                put_zigzag(self.out, symbols.iter().position(is_it).ok_or_else(unknown)? as i64);
            }
            (Type::Record(_) | Type::Map(_), _) => return Err(expected("an object", json)),
            (Type::Array(_), _) => return Err(expected("an array", json)),
            (Type::Null, _) => return Err(expected("null", json)),
            _ => return Err(expected(&format!("a {}", scalar.label()), json)),
        }
        Ok(())
    }

    fn block<T>(
        &mut self,
        items: &[T],
        mut write: impl FnMut(&mut Self, usize, &T) -> Result<(), Mismatch>,
    ) -> Result<(), Mismatch> {
        if !items.is_empty() {
            put_zigzag(self.out, items.len() as i64);
        }
        items.iter().enumerate().try_for_each(|(at, item)| write(self, at, item))?;
        self.out.push(0);
        Ok(())
    }

    fn fields(&mut self, record: &Record, members: &Members, depth: usize) -> Result<(), Mismatch> {
        let mut given = vec![None; record.fields.len()];
        for (name, value) in members {
            let Some(at) = record.positions.get(&**name) else {
                // Java ignores such a member of a default.
                if self.in_default {
                    self.charge(BYTES_PER_STEP);
                    continue;
                }
                let fault = format!("{} has no such field", record.name.full);
                return Err(Mismatch::new(fault).in_field(name));
            };
            if given[*at].replace(value).is_some() {
                return Err(Mismatch::new("the field occurs twice").in_field(name));
            }
        }
        for (field, value) in record.fields.iter().zip(given) {
            let written = match value {
                Some(value) => self.value(field.of, value, depth + 1),
                None => self.absent(field, depth + 1),
            };
            written.map_err(|mismatch| mismatch.in_field(&field.name))?;
        }
        Ok(())
    }

    /// Writes the default of a field that the JSON lacks.
    fn absent(&mut self, field: &Field, depth: usize) -> Result<(), Mismatch> {
        let missing = || Mismatch::new("the field is missing and has no default");
        let default = field.default.as_ref().ok_or_else(missing)?;
        self.charge(default.len());
        let default = Json::parse(default.as_bytes())?;
        let was_in_default = std::mem::replace(&mut self.in_default, true);
        let written = self.value(field.of, &default, depth);
        self.in_default = was_in_default;
        written.map_err(|mismatch| match was_in_default {
            true => mismatch,
            false => Mismatch::new(format!("the field's default is invalid: {mismatch}")),
        })
    }

    /// Accepts a bare value for the branch that holds it best, and `{"type": value}`.
    fn union(&mut self, branches: &[Branch], json: &Json, depth: usize) -> Result<(), Mismatch> {
        let types = self.types;
        let given = match json {
            Json::Null => kind::NULL,
            Json::Bool(_) => kind::BOOLEAN,
            Json::Number(_) => kind::NUMBER,
            Json::String(_) => kind::STRING,
            Json::Array(_) => kind::ARRAY,
            Json::Object(_) => kind::OBJECT,
        };
        let named = |(at, branch): (usize, &Branch)| match json {
            Json::Object(members) if members.len() == 1 && !self.in_default => {
                (members[0].0 == types[branch.of].label()).then_some((at, &members[0].1))
            }
            _ => None,
        };
        let wrapped = branches.iter().enumerate().find_map(named);
        // Where the decoder prints wrappers, an object that looks like one is one.
        let has_wrappers = branches.iter().any(|branch| branch.wrapped_kinds != 0);
        let (first, last) = if has_wrappers { (wrapped, None) } else { (None, wrapped) };
        let with = |kinds: fn((u8, u8)) -> u8| {
            let fits = move |at: &usize| kinds(types[branches[*at].of].kinds()) & given != 0;
            (0..branches.len()).filter(fits).map(|at| (at, json))
        };
        let in_default = self.in_default;
        let is_inexact = |at: usize| !in_default && is_second_choice(&types[branches[at].of], json);
        let usual =
            |inexact| with(|(usual, _)| usual).filter(move |it| is_inexact(it.0) == inexact);
        let bare = usual(false).chain(usual(true)).chain(with(|(_, exception)| exception));
        // A decimal may also be a string, and the default of any branch has the form of its base.
        let is_loose = self.in_default || given == kind::STRING;
        let others = (0..if is_loose { branches.len() } else { 0 }).map(|at| (at, json));
        let likely: Vec<_> = first.into_iter().chain(bare).chain(last).collect();
        let (start, mut failures) = (self.out.len(), Vec::new());
        for (at, value) in likely.iter().copied().chain(others) {
            put_zigzag(self.out, at as i64);
            match self.value(branches[at].of, value, depth) {
                Ok(()) if in_default || given != kind::OBJECT || !std::ptr::eq(value, json) => {
                    return Ok(());
                }
                Ok(()) => {
                    let rivals =
                        (at + 1..branches.len()).filter(|it| is_inexact(*it) == is_inexact(at));
                    return rivals.map(|it| branches[it].of).try_for_each(|rival| {
                        self.check_rival(branches[at].of, rival, json, depth)
                    });
                }
                Err(mismatch) if self.steps == 0 => return Err(mismatch),
                Err(mismatch) => failures.push(mismatch),
            }
            self.out.truncate(start);
        }
        let meant = match likely.len() {
            count if last.is_some() => Some(count - 1),
            count if count == 1 || first.is_some() => Some(0),
            _ => None,
        };
        Err(meant.map(|at| failures.swap_remove(at)).unwrap_or_else(|| {
            let labels: Vec<&str> = branches.iter().map(|it| types[it.of].label()).collect();
            Mismatch::new(format!("{} fits none of {}", json.describe(), labels.join(", ")))
        }))
    }

    /// Refuses an object that a second record of the union holds too.
    fn check_rival(
        &mut self,
        chosen: TypeIndex,
        rival: TypeIndex,
        json: &Json,
        depth: usize,
    ) -> Result<(), Mismatch> {
        let (types, end) = (self.types, self.out.len());
        let (Type::Record(one), Type::Record(other)) = (&types[chosen], &types[rival]) else {
            return Ok(());
        };
        let tried = self.value(rival, json, depth);
        self.out.truncate(end);
        let (one, other) = (&one.name.full, &other.name.full);
        match tried {
            Ok(()) => Err(Mismatch::new(format!(
                "the object fits both {one} and {other}; write it as {{\"{one}\": …}}"
            ))),
            Err(mismatch) if self.steps == 0 => Err(mismatch),
            Err(_) => Ok(()),
        }
    }

    /// A decimal is padded to `size` bytes.
    fn binary(&self, json: &Json<'_>, form: BinaryForm, size: usize) -> Result<Vec<u8>, Mismatch> {
        let decimal = || match json {
            Json::Number(digits) => Decimal::parse(digits),
            Json::String(digits) => Decimal::parse(digits),
            _ => Err(expected("a decimal number", json)),
        };
        match (form, json) {
            (_, Json::String(text)) if self.in_default => {
                let bytes = text.chars().map(u8::try_from).collect::<Result<_, _>>();
                bytes.map_err(|_| expected("one character for each byte", json))
            }
            _ if self.in_default => Err(expected("a string", json)),
            (BinaryForm::Base64, Json::String(text)) => {
                STANDARD.decode(text.as_bytes()).map_err(|_| expected("bytes in base64", json))
            }
            (BinaryForm::Base64, _) => Err(expected("bytes in base64", json)),
            (BinaryForm::Uuid, Json::String(text)) => Ok(text.parse::<Guid>()?.0.to_vec()),
            (BinaryForm::Uuid, _) => Err(expected("a UUID", json)),
            (BinaryForm::Decimal { precision, scale }, _) => {
                let unscaled = decimal()?.at_scale(scale);
                let unscaled = unscaled.filter(|it| it.magnitude().to_string().len() <= precision);
                let unscaled = unscaled.ok_or_else(|| {
                    expected(&format!("at most {precision} digits, {scale} after the point"), json)
                })?;
                let bytes = unscaled.to_signed_bytes_be();
                let filler = if unscaled.sign() == Sign::Minus { 0xff } else { 0 };
                let padding = size.min(MAX_DIGITS).saturating_sub(bytes.len());
                Ok([vec![filler; padding], bytes].concat())
            }
            (BinaryForm::BigDecimal, _) => {
                let (Decimal { unscaled, scale }, mut bytes) = (decimal()?, Vec::new());
                i32::try_from(scale).map_err(|_| expected("a smaller exponent", json))?;
                put_sized(&mut bytes, &unscaled.to_signed_bytes_be());
                put_zigzag(&mut bytes, scale);
                Ok(bytes)
            }
            (BinaryForm::Duration, _) => {
                duration(json).ok_or_else(|| expected("months, days and millis", json))
            }
        }
    }
}

/// Whether a reader would see more than the value: defaults, the stray digits of a float, or the
/// bytes that a text happens to be in base64.
fn is_second_choice(branch: &Type, json: &Json<'_>) -> bool {
    match (branch, json) {
        (Type::Record(record), Json::Object(members)) => record.fields.len() != members.len(),
        (Type::Double | Type::Float, Json::Number(digits))
            if digits.parse::<i64>().is_ok_and(|it| it as f64 as i128 != i128::from(it)) =>
        {
            true
        }
        (Type::Bytes(BinaryForm::Base64) | Type::Fixed { form: BinaryForm::Base64, .. }, _) => true,
        (Type::Float, Json::Number(digits)) => {
            digits.parse::<f32>().map(f64::from) != digits.parse()
        }
        _ => false,
    }
}

fn integer(json: &Json<'_>, form: Option<TimeForm>) -> Result<i64, Mismatch> {
    match (json, form) {
        (Json::String(text), Some(form)) => form.parse(text),
        (Json::Number(digits), _) => digits.parse().or_else(|_| {
            // Some programs write 3.0 or 1e6.
            let whole = Decimal::parse(digits)?.at_scale(0).and_then(|it| it.try_into().ok());
            whole.ok_or_else(|| expected("an integer of at most 64 bits", json))
        }),
        (_, Some(_)) => Err(expected("a date or time", json)),
        (_, None) => Err(expected("an integer", json)),
    }
}

fn float<T>(json: &Json<'_>, may_round: bool) -> Result<T, Mismatch>
where
    T: std::str::FromStr + Copy + Into<f64> + serde::Serialize,
{
    let number = match json {
        Json::Number(digits) => {
            match digits.parse::<T>().ok().filter(|it| (*it).into().is_finite()) {
                Some(near) if !may_round && !crate::number::holds(near, digits) => {
                    let near = serde_json::to_string(&near).unwrap_or_default();
                    return Err(Mismatch::new(format!("{digits} would be rounded to {near}")));
                }
                number => number,
            }
        }
        Json::String(name) if matches!(&**name, "NaN" | "Infinity" | "-Infinity") => {
            name.parse().ok()
        }
        _ => return Err(expected("a number", json)),
    };
    number.ok_or_else(|| expected("a smaller number", json))
}

fn duration(json: &Json<'_>) -> Option<Vec<u8>> {
    let Json::Object(members) = json else { return None };
    let part = |name: &str| match members.iter().find(|(key, _)| key == name)? {
        (_, Json::Number(digits)) => digits.parse().ok().map(u32::to_le_bytes),
        _ => None,
    };
    (members.len() == 3).then_some([part("months")?, part("days")?, part("millis")?].concat())
}
