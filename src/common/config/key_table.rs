//! Makes [`BrokerConfig`] from one row for each key: the field, its default, its documentation,
//! and how to parse and show its value.

use super::value::InvalidValue;
use super::{BrokerConfig, Key};

/// A key of the broker itself.
pub(super) struct Row {
    pub key: Key,
    pub default: &'static str,
    pub flags: &'static [Flag],
    pub set: fn(&mut BrokerConfig, &str) -> Result<(), InvalidValue>,
    pub get: fn(&BrokerConfig) -> String,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Flag {
    /// A change takes effect without a restart.
    Dynamic,
    /// The key has no effect on a single node.
    Cluster,
    /// The field is `None` until the key is set.
    Unset,
}

impl Row {
    pub(crate) fn named(name: &str) -> Option<&'static Row> {
        super::broker::ROWS.iter().find(|row| row.key.name == name)
    }

    pub(crate) fn has(name: &str, flag: Flag) -> bool {
        Row::named(name).is_some_and(|row| row.flags.contains(&flag))
    }
}

/// A row is `"name", Kind, "default" " (remark)" [Flags], field: Type, |v| parse, show |it| text,
/// "Effect.";`. Remark, flags and `show` are optional. Rows after `@nested` fill a part of a
/// `derived` field, which begins as its `= value`, or else as its default.
macro_rules! broker_config {
    (derived { $($(#[$doc:meta])* pub $derived:ident: $derived_type:ty $(= $blank:expr)?,)* }
     $($name:literal, $kind:ident, $($default:literal)+ $([$($flag:ident),*])?, $field:ident: $type:ty,
        |$v:ident| $parse:expr $(, show |$it:ident| $show:expr)?, $effect:literal;)*
     @nested $($nested:tt)*) => {
        /// The configuration of a broker. The default is that of `klog serve` without options.
        #[derive(Clone, PartialEq, Debug)]
        pub struct BrokerConfig {
            $(#[doc = concat!("`", $name, "`.")] pub $field: $type,)*
            $($(#[$doc])* pub $derived: $derived_type,)*
        }

        impl Default for BrokerConfig {
            fn default() -> BrokerConfig {
                let mut config = BrokerConfig {
                    $($field: Default::default(),)*
                    $($derived: super::key_table::initial!($($blank)?),)*
                };
                let unset = super::key_table::Flag::Unset;
                for row in ROWS.iter().filter(|it| it.default != "empty" && !it.flags.contains(&unset)) {
                    (row.set)(&mut config, row.default).expect("a default is valid");
                }
                config
            }
        }

        broker_config! { @rows
            $($name, $kind, $($default)+ $([$($flag),*])?, $field, |$v| $parse $(, show |$it| $show)?, $effect;)*
            $($nested)*
        }
    };
    (@rows $($name:literal, $kind:ident, $default:literal $($remark:literal)? $([$($flag:ident),*])?,
        $($path:ident).+, |$v:ident| $parse:expr $(, show |$it:ident| $show:expr)?, $effect:literal;)*) => {
        pub(super) static ROWS: &[super::key_table::Row] = &[$(super::key_table::Row {
            key: super::Key {
                name: $name,
                kind: super::Kind::$kind,
                doc: concat!($effect, " Default: ", $default, $($remark,)? "."),
                dynamic: false $($(|| matches!(super::key_table::Flag::$flag, super::key_table::Flag::Dynamic))*)?,
            },
            default: $default,
            flags: &[$($(super::key_table::Flag::$flag),*)?],
            set: |config, $v| {
                config.$($path).+ = $parse;
                Ok(())
            },
            get: |config| {
                let value = &config.$($path).+;
                $(let $it = value; let value = $show;)?
                value.to_string()
            },
        },)*];
    };
}
pub(super) use broker_config;

macro_rules! initial {
    () => {
        Default::default()
    };
    ($value:expr) => {
        $value
    };
}
pub(super) use initial;

/// Declares a struct whose defaults stand in rows. Its `blank()` is the value before any row is applied.
macro_rules! filled_by_rows {
    ($(#[$attribute:meta])* pub struct $name:ident {
        $($(#[$doc:meta])* pub $field:ident: $type:ty $(= $blank:expr)?,)*
    }) => {
        $(#[$attribute])*
        pub struct $name {
            $($(#[$doc])* pub $field: $type,)*
        }

        impl $name {
            pub(super) fn blank() -> $name {
                $name { $($field: super::key_table::initial!($($blank)?),)* }
            }
        }
    };
}
pub(super) use filled_by_rows;
