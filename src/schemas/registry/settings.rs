//! The config and the mode, of the registry, a context or a subject.

use std::fmt;
use std::str::FromStr;

use serde::de::IntoDeserializer as _;
use serde::de::value::{Error, StrDeserializer};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// Which earlier versions a new one is checked against, and in which direction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Level {
    None,
    #[default]
    Backward,
    BackwardTransitive,
    Forward,
    ForwardTransitive,
    Full,
    FullTransitive,
}

impl Level {
    /// Whether the new version must read the records of earlier ones.
    pub fn is_backward(self) -> bool {
        !matches!(self, Level::None | Level::Forward | Level::ForwardTransitive)
    }

    /// Whether earlier versions must read the records of the new one.
    pub fn is_forward(self) -> bool {
        !matches!(self, Level::None | Level::Backward | Level::BackwardTransitive)
    }

    /// Whether all earlier versions count, not only the latest.
    pub fn is_transitive(self) -> bool {
        matches!(self, Level::BackwardTransitive | Level::ForwardTransitive | Level::FullTransitive)
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Mode {
    #[default]
    Readwrite,
    Readonly,
    /// As the registry's mode, it also overrides those of subjects.
    ReadonlyOverride,
    /// Registrations bring their ids, and skip the check of compatibility.
    Import,
}

macro_rules! config {
    ($($(#[$doc:meta])* $name:ident: $type:ty,)*) => {
        #[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(rename_all = "camelCase")]
        pub struct Config {
            $(
                $(#[$doc])*
                #[serde(default, skip_serializing_if = "Option::is_none")]
                pub $name: Option<$type>,
            )*
            /// Settings of another registry, which klog keeps but does not obey.
            #[serde(flatten)]
            pub unsupported: Map<String, Value>,
        }

        impl Config {
            /// Takes from `other` the supported settings that this config lacks.
            pub fn or(self, other: &Config) -> Config {
                Config { $($name: self.$name.or_else(|| other.$name.clone()),)* ..self }
            }
        }
    };
}

config! {
    compatibility_level: Level,
    /// Whether schemas are normalized when a request does not ask for it.
    normalize: bool,
    /// The subject that requests for this one mean.
    alias: String,
    /// A property of the metadata. Only versions with the same value must be compatible.
    compatibility_group: String,
    /// Whether the property `confluent:reserved` forbids fields.
    validate_fields: bool,
    /// With `false`, a new schema may have the faults that stored ones may have.
    validate_new_schemas: bool,
    default_metadata: Value,
    override_metadata: Value,
    default_rule_set: Value,
    override_rule_set: Value,
}

impl Config {
    /// Drops the unknown members that are no settings, or are switched off.
    pub(super) fn without_record_fields(mut self) -> Config {
        self.unsupported.retain(|key, value| {
            !matches!(key.as_str(), "subject" | "ts" | "offset" | "createTs")
                && !matches!(value, Value::Null | Value::Bool(false))
        });
        self
    }
}

/// Parses a name in any case; the error lists the names.
fn named<T: for<'de> Deserialize<'de>>(text: &str) -> Result<T, String> {
    let name = text.to_ascii_uppercase().replace('-', "_");
    let name: StrDeserializer<'_, Error> = name.as_str().into_deserializer();
    T::deserialize(name).map_err(|error| {
        let error = error.to_string().replace('`', "");
        error
            .rsplit_once(", expected ")
            .map_or(error.clone(), |(_, names)| format!("must be {names}"))
    })
}

impl FromStr for Level {
    type Err = String;

    fn from_str(text: &str) -> Result<Level, String> {
        named(text)
    }
}

impl FromStr for Mode {
    type Err = String;

    fn from_str(text: &str) -> Result<Mode, String> {
        named(text)
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl fmt::Display for Mode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}
