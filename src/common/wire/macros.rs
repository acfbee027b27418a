//! The macros that declare messages.

/// Declares structures of the protocol. Each becomes a struct with an encoder, a decoder and a
/// schema.
///
/// ```text
/// message! {
///     /// Doc of the structure.
///     Name {
///         field: Type, [3..=8], nullable [5..], tag 0 [7..], default -1, ignorable = true;
///     }
/// }
/// ```
///
/// The first brackets hold the versions that have the field, open (`3..`) or closed (`0..=2`). The
/// rest is optional, in this order: the versions that allow null (the type is an `Option` then);
/// the tag, with the versions in which the field is tagged; the default, if it is not the type's
/// own; and whether versions that lack the field may drop its value. Declare tagged fields in
/// ascending order of tag. Types are the numbers, `bool`, `ByteString`, `Bytes`, `Records`,
/// [`Uuid`](super::Uuid), other structures, and `Vec`s of them.
///
/// [`request!`] connects a request to its API. Other modules use `message!` for records on disk,
/// with [`Fields::encode_body`](super::Fields::encode_body) and
/// [`decode_body`](super::Fields::decode_body).
///
/// All methods are `#[inline]`: the crate that uses a message compiles it, at that crate's level of
/// optimisation, and no crate compiles the others.
#[macro_export]
macro_rules! message {
    ($(
        $(#[$doc:meta])*
        $name:ident {
            $(
                $(#[$field_doc:meta])*
                $field:ident: $ty:ty, [$($versions:tt)*]
                $(, nullable [$($nullable:tt)*])?
                $(, tag $tag:literal [$($tagged:tt)*])?
                $(, default $default:expr)?
                $(, ignorable = $ignorable:literal)?;
            )*
        }
    )*) => {$(
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq)]
        pub struct $name {
            $($(#[$field_doc])* pub $field: $ty,)*
            /// Tagged fields that this version of klog does not know, preserved as received.
            pub unknown_tags: $crate::UnknownTags,
        }

        impl Default for $name {
            #[inline]
            fn default() -> $name {
                $name {
                    $($field: $crate::default_of!($ty $(, $default)?),)*
                    unknown_tags: $crate::UnknownTags::default(),
                }
            }
        }

        impl $crate::Fields for $name {
            const SCHEMA: &'static $crate::Schema = &$crate::Schema {
                name: stringify!($name),
                fields: &[$($crate::Field {
                    name: stringify!($field),
                    ty: <$ty as $crate::Value>::TYPE,
                    versions: $crate::versions!($($versions)*),
                    nullable: $crate::versions!($($($nullable)*)?),
                    tag: $crate::tag_of!($($tag [$($tagged)*])?),
                    default: $crate::text_of!($($default)?),
                    ignorable: $crate::flag_of!($($ignorable)?),
                },)*],
            };

            #[inline]
            fn put_fields(
                &self,
                wire: $crate::Wire,
                out: &mut $crate::Encoder,
            ) -> Result<(), $crate::EncodeError> {
                let tags = &mut $crate::tags::TagWriter::new(&self.unknown_tags);
                $({
                    const FIELD: &$crate::Field = &<$name as $crate::Fields>::SCHEMA.fields
                        [$crate::macros::index_of::<$name>(stringify!($field))];
                    let is_default = || self.$field == $crate::default_of!($ty $(, $default)?);
                    $crate::field::put(FIELD, Self::SCHEMA, &self.$field, is_default, wire, tags, out)?;
                })*
                tags.finish(wire, out);
                Ok(())
            }

            #[inline]
            fn get_fields(
                wire: $crate::Wire,
                input: &mut $crate::Input,
            ) -> Result<$name, $crate::LocatedFault> {
                let schema = <$name as $crate::Fields>::SCHEMA;
                let mut message = $name {
                    $($field: {
                        const FIELD: &$crate::Field = &<$name as $crate::Fields>::SCHEMA.fields
                            [$crate::macros::index_of::<$name>(stringify!($field))];
                        match $crate::field::get(FIELD, schema, wire, input)? {
                            Some(value) => value,
                            None => $crate::default_of!($ty $(, $default)?),
                        }
                    },)*
                    unknown_tags: $crate::UnknownTags::default(),
                };
                if wire.flexible {
                    let mut tags = $crate::tags::TagReader::new(schema, input)?;
                    while let Some((tag, bytes)) = tags.next(schema, input)? {
                        $({
                            const FIELD: &$crate::Field = &<$name as $crate::Fields>::SCHEMA.fields
                                [$crate::macros::index_of::<$name>(stringify!($field))];
                            if FIELD.tagged_as(tag, wire.version) {
                                message.$field = $crate::field::get_tagged(FIELD, schema, wire, bytes, input)?;
                                continue;
                            }
                        })*
                        $crate::tags::keep(&mut message.unknown_tags, tag, bytes, schema, input)?;
                    }
                }
                Ok(message)
            }

            fn error_codes(&self, see: &mut impl FnMut(i16)) {
                let _ = &see; // some structures have no fields
                $($crate::Value::error_codes(&self.$field, stringify!($field), see);)*
            }

            #[inline]
            fn failed(code: $crate::macros::ErrorCode) -> $name {
                #[allow(unused_mut)] // some structures have no fields
                let (mut message, _) = ($name::default(), code);
                $(if stringify!($field) == "error_code" {
                    $crate::Value::set_code(&mut message.$field, code.to_wire());
                })*
                message
            }

            #[inline]
            fn throttle_time(&mut self) -> Option<&mut i32> {
                $(if stringify!($field) == "throttle_time_ms" {
                    return $crate::Value::as_i32(&mut self.$field);
                })*
                None
            }
        }

        impl $crate::Value for $name {
            const TYPE: &'static $crate::Type =
                &$crate::Type::Struct(<$name as $crate::Fields>::SCHEMA);
            #[inline]
            fn put(&self, wire: $crate::Wire, out: &mut $crate::Encoder)
                -> Result<(), $crate::PutError>
            {
                $crate::Fields::put_fields(self, wire, out).map_err($crate::PutError::Nested)
            }
            #[inline]
            fn get(wire: $crate::Wire, input: &mut $crate::Input)
                -> Result<$name, $crate::GetError>
            {
                <$name as $crate::Fields>::get_fields(wire, input).map_err($crate::GetError::Nested)
            }
            fn error_codes(&self, _: &str, see: &mut impl FnMut(i16)) {
                $crate::Fields::error_codes(self, see);
            }
        }
    )*};
}

/// Connects a request to its response and its API.
macro_rules! request {
    ($request:ident => $response:ident, $api:literal $key:literal, [$($versions:tt)*], flexible $flexible:literal) => {
        impl $crate::Request for $request {
            type Response = $response;
            const API: $crate::Api = $crate::Api {
                key: $key,
                name: $api,
                versions: $crate::versions!($($versions)*),
                flexible_from: $flexible,
            };
        }
    };
}

/// A version range, as written in brackets.
#[doc(hidden)]
#[macro_export]
macro_rules! versions {
    () => {
        $crate::Versions::NONE
    };
    ($min:literal ..) => {
        $crate::Versions { min: $min, max: i16::MAX }
    };
    ($min:literal ..= $max:literal) => {
        $crate::Versions { min: $min, max: $max }
    };
}

/// A field's declared default, or else its type's.
#[doc(hidden)]
#[macro_export]
macro_rules! default_of {
    ($ty:ty) => {
        <$ty as Default>::default()
    };
    ($ty:ty, $default:expr) => {
        $default
    };
}

/// The default's source text for the schema.
#[doc(hidden)]
#[macro_export]
macro_rules! text_of {
    () => {
        None
    };
    ($default:expr) => {
        Some(stringify!($default))
    };
}

/// The tag for the schema.
#[doc(hidden)]
#[macro_export]
macro_rules! tag_of {
    () => { None };
    ($tag:literal [$($tagged:tt)*]) => { Some(($tag, $crate::versions!($($tagged)*))) };
}

/// A flag that is false if absent.
#[doc(hidden)]
#[macro_export]
macro_rules! flag_of {
    () => {
        false
    };
    ($flag:literal) => {
        $flag
    };
}

pub(crate) use {message, request};

pub use klog_base::ErrorCode;

use super::Fields;

/// The index of a field in its structure, computed at compile time.
pub const fn index_of<T: Fields>(name: &str) -> usize {
    let (fields, name) = (T::SCHEMA.fields, name.as_bytes());
    let mut at = 0;
    while at < fields.len() {
        if same(fields[at].name.as_bytes(), name) {
            return at;
        }
        at += 1;
    }
    panic!("a field is in the schema of its own structure")
}

const fn same(a: &[u8], b: &[u8]) -> bool {
    if a.len() != b.len() {
        return false;
    }
    let mut at = 0;
    while at < a.len() {
        if a[at] != b[at] {
            return false;
        }
        at += 1;
    }
    true
}
