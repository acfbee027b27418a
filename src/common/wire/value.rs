//! Encoding of each field type: plain or, in flexible versions, compact (KIP-482).

use bytes::{BufMut, Bytes};
use bytestring::ByteString;

use super::encoder::Encoder;
use super::error::Fault;
use super::input::Input;
use super::records::Records;
use super::schema::Type;
use klog_base::{TopicId, put_uvarint};

/// The longest string, also in versions whose lengths could express more.
pub(crate) const MAX_STRING_BYTES: usize = i16::MAX as usize;

/// How a field is encoded in its message.
#[derive(Clone, Copy, Debug)]
pub struct Wire {
    pub version: i16,
    /// Whether lengths are compact and structures end with tagged fields.
    pub flexible: bool,
    pub nullable: bool,
    pub tagged: bool,
}

/// Why a value cannot be encoded. The caller adds the names of structure and field.
#[derive(Debug)]
pub enum PutError {
    Null,
    TooLong(usize),
    /// From a nested structure, with its names.
    Nested(super::EncodeError),
}

/// Why a value cannot be decoded.
#[derive(Debug)]
pub enum GetError {
    /// In the value itself. The caller adds the names of structure and field.
    Here(Fault),
    /// In a nested structure, with its names.
    Nested(super::error::LocatedFault),
}

impl<F: Into<Fault>> From<F> for GetError {
    fn from(fault: F) -> GetError {
        GetError::Here(fault.into())
    }
}

/// A type of fields.
pub trait Value: Sized {
    const TYPE: &'static Type;
    /// # Errors
    /// If the value is null in a version without null, or too long for its length field.
    fn put(&self, wire: Wire, out: &mut Encoder) -> Result<(), PutError>;
    /// Decodes a value. Checks each length against the bytes left before it allocates.
    ///
    /// # Errors
    /// See [`Fault`].
    fn get(wire: Wire, input: &mut Input) -> Result<Self, GetError>;
    /// Calls `see` with the error codes in the value of `field`: see
    /// [`Fields::error_codes`](super::Fields::error_codes).
    #[inline]
    fn error_codes(&self, _field: &str, _see: &mut impl FnMut(i16)) {}
    /// Sets the value, if it can hold an error code.
    fn set_code(&mut self, _code: i16) {}
    /// The value, if it is a number of this type.
    fn as_i32(&mut self) -> Option<&mut i32> {
        None
    }
}

/// A type whose fields may be null.
pub trait Nullable: Value {
    fn put_null(wire: Wire, out: &mut Encoder);
    /// Appends a value that is not null, in a version that allows null.
    ///
    /// # Errors
    /// As [`Value::put`].
    fn put_some(&self, wire: Wire, out: &mut Encoder) -> Result<(), PutError> {
        self.put(wire, out)
    }
    /// # Errors
    /// See [`Fault`].
    fn get_nullable(wire: Wire, input: &mut Input) -> Result<Option<Self>, GetError>;
}

impl<T: Nullable> Value for Option<T> {
    const TYPE: &'static Type = T::TYPE;
    fn put(&self, wire: Wire, out: &mut Encoder) -> Result<(), PutError> {
        match self {
            Some(value) if wire.nullable => value.put_some(wire, out),
            Some(value) => value.put(wire, out),
            None if wire.nullable => {
                T::put_null(wire, out);
                Ok(())
            }
            None => Err(PutError::Null),
        }
    }
    fn get(wire: Wire, input: &mut Input) -> Result<Option<T>, GetError> {
        if wire.nullable { T::get_nullable(wire, input) } else { T::get(wire, input).map(Some) }
    }
    #[inline]
    fn error_codes(&self, field: &str, see: &mut impl FnMut(i16)) {
        self.iter().for_each(|value| value.error_codes(field, see));
    }
}

/// Implements [`Value`] for numbers.
macro_rules! numbers {
    ($($rust:ty, $ty:ident, $put:ident, $get:ident $(, $more:item)*;)*) => {$(
        impl Value for $rust {
            const TYPE: &'static Type = &Type::$ty;
            fn put(&self, _: Wire, out: &mut Encoder) -> Result<(), PutError> {
                out.buffer.$put(*self);
                Ok(())
            }
            fn get(_: Wire, input: &mut Input) -> Result<$rust, GetError> {
                Ok(input.$get()?)
            }
            $($more)*
        }
    )*};
}

numbers! {
    i8, I8, put_i8, i8;
    i16, I16, put_i16, i16,
        fn set_code(&mut self, code: i16) {
            *self = code;
        },
        #[inline]
        fn error_codes(&self, field: &str, see: &mut impl FnMut(i16)) {
            if field == "error_code" {
                see(*self);
            }
        };
    u16, U16, put_u16, u16;
    i32, I32, put_i32, i32,
        fn as_i32(&mut self) -> Option<&mut i32> {
            Some(self)
        };
    u32, U32, put_u32, u32;
    i64, I64, put_i64, i64;
    f64, F64, put_f64, f64;
}

impl Value for bool {
    const TYPE: &'static Type = &Type::Bool;
    fn put(&self, _: Wire, out: &mut Encoder) -> Result<(), PutError> {
        out.buffer.put_u8(u8::from(*self));
        Ok(())
    }
    fn get(_: Wire, input: &mut Input) -> Result<bool, GetError> {
        Ok(input.u8()? != 0)
    }
}

impl Value for TopicId {
    const TYPE: &'static Type = &Type::Uuid;
    fn put(&self, _: Wire, out: &mut Encoder) -> Result<(), PutError> {
        out.buffer.put_slice(&self.0);
        Ok(())
    }
    fn get(_: Wire, input: &mut Input) -> Result<TopicId, GetError> {
        Ok(TopicId(input.array()?))
    }
}

/// Appends a length, -1 for `None`: a varint of length + 1 in flexible versions, else an int16
/// (`short`) or int32.
fn put_length(
    wire: Wire,
    short: bool,
    length: Option<usize>,
    out: &mut Encoder,
) -> Result<(), PutError> {
    let most = if short { MAX_STRING_BYTES } else { i32::MAX as usize - 1 };
    if let Some(length) = length.filter(|length| *length > most) {
        return Err(PutError::TooLong(length));
    }
    if wire.flexible {
        put_uvarint(&mut out.buffer, length.map_or(0, |length| length as u32 + 1));
    } else if short {
        out.buffer.put_i16(length.map_or(-1, |length| length as i16));
    } else {
        out.buffer.put_i32(length.map_or(-1, |length| length as i32));
    }
    Ok(())
}

/// Reads a length or count. It cannot exceed the bytes left, because each element takes at least
/// one.
fn get_length(wire: Wire, short: bool, input: &mut Input) -> Result<Option<usize>, GetError> {
    let raw = if wire.flexible {
        i64::from(input.uvarint()?) - 1
    } else if short {
        i64::from(input.i16()?)
    } else {
        i64::from(input.i32()?)
    };
    let left = input.remaining();
    match usize::try_from(raw) {
        Ok(length) if short && length > MAX_STRING_BYTES => {
            Err(Fault::LongString { length }.into())
        }
        Ok(length) if length <= left => Ok(Some(length)),
        Err(_) if raw == -1 => Ok(None),
        _ => Err(Fault::Length { length: raw, left }.into()),
    }
}

/// Implements [`Value`] by means of [`Nullable`].
macro_rules! value_from_nullable {
    ($rust:ty, $ty:expr, $put:expr) => {
        impl Value for $rust {
            const TYPE: &'static Type = $ty;
            fn put(&self, wire: Wire, out: &mut Encoder) -> Result<(), PutError> {
                let put: fn(&$rust, Wire, &mut Encoder) -> Result<(), PutError> = $put;
                put(self, wire, out)
            }
            fn get(wire: Wire, input: &mut Input) -> Result<$rust, GetError> {
                <$rust>::get_nullable(wire, input)?.ok_or(GetError::Here(Fault::Null))
            }
        }
    };
}

value_from_nullable!(ByteString, &Type::String, |text, wire, out| {
    put_length(wire, true, Some(text.len()), out)?;
    out.buffer.put_slice(text.as_bytes());
    Ok(())
});

impl Nullable for ByteString {
    fn put_null(wire: Wire, out: &mut Encoder) {
        let _ = put_length(wire, true, None, out);
    }
    fn get_nullable(wire: Wire, input: &mut Input) -> Result<Option<ByteString>, GetError> {
        let Some(length) = get_length(wire, true, input)? else { return Ok(None) };
        let text = ByteString::try_from(input.take(length)?).map_err(|_| Fault::NotUtf8)?;
        Ok(Some(text))
    }
}

value_from_nullable!(Bytes, &Type::Bytes, |bytes, wire, out| {
    put_length(wire, false, Some(bytes.len()), out)?;
    out.buffer.put_slice(bytes);
    Ok(())
});

impl Nullable for Bytes {
    fn put_null(wire: Wire, out: &mut Encoder) {
        let _ = put_length(wire, false, None, out);
    }
    fn get_nullable(wire: Wire, input: &mut Input) -> Result<Option<Bytes>, GetError> {
        let Some(length) = get_length(wire, false, input)? else { return Ok(None) };
        Ok(Some(input.take(length)?))
    }
}

value_from_nullable!(Records, &Type::Records, |records, wire, out| {
    put_length(wire, false, Some(records.len()), out)?;
    out.put_records(records);
    Ok(())
});

impl Nullable for Records {
    fn put_null(wire: Wire, out: &mut Encoder) {
        let _ = put_length(wire, false, None, out);
    }
    fn get_nullable(wire: Wire, input: &mut Input) -> Result<Option<Records>, GetError> {
        Ok(Bytes::get_nullable(wire, input)?.map(Records::Bytes))
    }
}

impl<T: Value> Value for Vec<T> {
    const TYPE: &'static Type = &Type::Array(T::TYPE);
    fn put(&self, wire: Wire, out: &mut Encoder) -> Result<(), PutError> {
        put_length(wire, false, Some(self.len()), out)?;
        let wire = Wire { nullable: false, ..wire };
        self.iter().try_for_each(|item| item.put(wire, out))
    }
    fn get(wire: Wire, input: &mut Input) -> Result<Vec<T>, GetError> {
        Vec::get_nullable(wire, input)?.ok_or(GetError::Here(Fault::Null))
    }
    #[inline]
    fn error_codes(&self, field: &str, see: &mut impl FnMut(i16)) {
        self.iter().for_each(|item| item.error_codes(field, see));
    }
}

impl<T: Value> Nullable for Vec<T> {
    fn put_null(wire: Wire, out: &mut Encoder) {
        let _ = put_length(wire, false, None, out);
    }
    fn get_nullable(wire: Wire, input: &mut Input) -> Result<Option<Vec<T>>, GetError> {
        let Some(count) = get_length(wire, false, input)? else { return Ok(None) };
        let wire = Wire { nullable: false, ..wire };
        input.spend(count.saturating_mul(size_of::<T>()))?;
        let mut items = Vec::with_capacity(count);
        for _ in 0..count {
            items.push(T::get(wire, input)?);
        }
        Ok(Some(items))
    }
}
