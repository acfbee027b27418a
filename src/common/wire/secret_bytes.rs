//! Bytes that may contain a password.

use std::fmt::{self, Debug, Formatter};

use bytes::Bytes;

use super::encoder::Encoder;
use super::input::Input;
use super::schema::Type;
use super::value::{GetError, Nullable, PutError, Value, Wire};

/// Bytes that may contain a password. Debug output omits them, so that no log shows them.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct SecretBytes(pub Bytes);

impl Debug for SecretBytes {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str("(hidden)")
    }
}

impl Value for SecretBytes {
    const TYPE: &'static Type = Bytes::TYPE;
    fn put(&self, wire: Wire, out: &mut Encoder) -> Result<(), PutError> {
        self.0.put(wire, out)
    }
    fn get(wire: Wire, input: &mut Input) -> Result<SecretBytes, GetError> {
        Bytes::get(wire, input).map(SecretBytes)
    }
}

impl Nullable for SecretBytes {
    fn put_null(wire: Wire, out: &mut Encoder) {
        Bytes::put_null(wire, out);
    }
    fn get_nullable(wire: Wire, input: &mut Input) -> Result<Option<SecretBytes>, GetError> {
        Ok(Bytes::get_nullable(wire, input)?.map(SecretBytes))
    }
}
