//! Traits of the declared structures: [`Fields`] for all, [`Request`] for requests.

use bytes::{BufMut, Bytes};

use super::encoder::Encoder;
use super::error::{DecodeError, EncodeError, Fault, LocatedFault};
use super::input::Input;
use super::schema::{Api, Schema};
use super::value::{GetError, Nullable, PutError, Value, Wire};

/// A structure declared by [`message!`](super::macros).
pub trait Fields: Sized + Default + Clone + PartialEq + std::fmt::Debug {
    const SCHEMA: &'static Schema;

    /// # Errors
    /// If a value cannot be encoded in this version.
    fn put_fields(&self, wire: Wire, out: &mut Encoder) -> Result<(), EncodeError>;

    /// # Errors
    /// The first fault, with its structure and field.
    fn get_fields(wire: Wire, input: &mut Input) -> Result<Self, LocatedFault>;

    /// Calls `see` with every field named `error_code`, nested structures included. 0 means no
    /// error.
    fn error_codes(&self, see: &mut impl FnMut(i16));

    /// The default, with this code in its field `error_code`.
    fn failed(code: klog_base::ErrorCode) -> Self;

    /// The field that says how long the client has to pause.
    fn throttle_time(&mut self) -> Option<&mut i32>;

    /// Appends the body of a message in `version`.
    ///
    /// # Errors
    /// If a value cannot be encoded in this version.
    fn encode_body(
        &self,
        version: i16,
        flexible: bool,
        out: &mut Encoder,
    ) -> Result<(), EncodeError> {
        self.put_fields(Wire { version, flexible, nullable: false, tagged: false }, out)
    }

    /// Decodes a message, which must take all of `body`.
    ///
    /// # Errors
    /// Any [`Fault`].
    fn decode_body(version: i16, flexible: bool, body: Bytes) -> Result<Self, DecodeError> {
        decode_prefix(version, flexible, body, true)
    }
}

fn decode_prefix<T: Fields>(
    version: i16,
    flexible: bool,
    body: Bytes,
    must_end: bool,
) -> Result<T, DecodeError> {
    let total = body.len();
    let mut input = Input::new(body);
    let wire = Wire { version, flexible, nullable: false, tagged: false };
    let read = T::get_fields(wire, &mut input).and_then(|message| match input.remaining() {
        count @ 1.. if must_end => {
            let fault = Fault::Trailing { count };
            Err(LocatedFault { message: T::SCHEMA.name, field: "end", left: count, fault })
        }
        _ => Ok(message),
    });
    read.map_err(|LocatedFault { message, field, left, fault }| DecodeError {
        message,
        field,
        position: total.saturating_sub(left),
        fault,
    })
}

/// A request that klog can encode and decode, with its response.
pub trait Request: Fields {
    type Response: Fields;
    const API: Api;

    /// Decodes a request. Like Kafka, klog ignores bytes after its end: some clients send one.
    ///
    /// # Errors
    /// A version that is not declared, or any [`Fault`].
    fn decode(version: i16, body: Bytes) -> Result<Self, DecodeError> {
        readable::<Self>(Self::API, version)?;
        decode_prefix(version, Self::API.flexible(version), body, false)
    }

    /// Appends the request's body.
    ///
    /// # Errors
    /// A version that is not declared, or a value that cannot be encoded in it.
    fn encode(&self, version: i16, out: &mut Encoder) -> Result<(), EncodeError> {
        writable::<Self>(Self::API, version)?;
        self.encode_body(version, Self::API.flexible(version), out)
    }

    /// Decodes a response, which must take all of `body`.
    ///
    /// # Errors
    /// As [`Request::decode`].
    fn decode_response(version: i16, body: Bytes) -> Result<Self::Response, DecodeError> {
        readable::<Self::Response>(Self::API, version)?;
        Self::Response::decode_body(version, Self::API.flexible(version), body)
    }

    /// Appends a response's body.
    ///
    /// # Errors
    /// As [`Request::encode`].
    fn encode_response(
        response: &Self::Response,
        version: i16,
        out: &mut Encoder,
    ) -> Result<(), EncodeError> {
        writable::<Self::Response>(Self::API, version)?;
        response.encode_body(version, Self::API.flexible(version), out)
    }
}

fn readable<T: Fields>(api: Api, version: i16) -> Result<(), DecodeError> {
    if api.versions.contains(version) {
        return Ok(());
    }
    let fault = Fault::Version { version };
    Err(DecodeError { message: T::SCHEMA.name, field: "version", position: 0, fault })
}

fn writable<T: Fields>(api: Api, version: i16) -> Result<(), EncodeError> {
    let exists = api.versions.contains(version);
    exists.then_some(()).ok_or(EncodeError::Version { message: T::SCHEMA.name, version })
}

/// A byte precedes a nullable structure: 1 if it is present; for null -1, or 0 in a tagged field.
impl<T: Fields + Value> Nullable for T {
    fn put_null(wire: Wire, out: &mut Encoder) {
        out.buffer.put_i8(if wire.tagged { 0 } else { -1 });
    }
    fn put_some(&self, wire: Wire, out: &mut Encoder) -> Result<(), PutError> {
        out.buffer.put_i8(1);
        self.put(wire, out)
    }
    fn get_nullable(wire: Wire, input: &mut Input) -> Result<Option<T>, GetError> {
        match (input.i8()?, wire.tagged) {
            (-1, false) | (0, true) => Ok(None),
            (1, _) => T::get(wire, input).map(Some),
            (byte, _) => Err(Fault::Presence { byte }.into()),
        }
    }
}
