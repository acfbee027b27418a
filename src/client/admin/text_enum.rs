//! Enums that the protocol transmits as text.

/// Declares an enum with a variant for unknown values.
macro_rules! text_enum {
    ($(#[$doc:meta])* $name:ident { $($(#[$variant_doc:meta])* $variant:ident = $text:literal,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum $name {
            $($(#[$variant_doc])* $variant,)*
            /// A value that klog does not know.
            Other(String),
        }

        impl $name {
            /// All known values.
            pub const ALL: &'static [$name] = &[$($name::$variant,)*];

            /// The value in the protocol.
            pub fn as_str(&self) -> &str {
                match self {
                    $($name::$variant => $text,)*
                    $name::Other(text) => text,
                }
            }

            /// Reads the value in a response. Ignores case.
            pub(in crate::admin) fn from_broker(text: &str) -> $name {
                text.parse().unwrap_or_else(|_| $name::Other(text.to_owned()))
            }
        }

        impl std::str::FromStr for $name {
            type Err = String;

            /// Ignores case. The error lists the known values.
            fn from_str(text: &str) -> Result<$name, String> {
                let known = $name::ALL.iter().find(|one| one.as_str().eq_ignore_ascii_case(text));
                let names = || $name::ALL.iter().map($name::as_str).collect::<Vec<_>>().join(", ");
                known.cloned().ok_or_else(|| format!("must be one of {}", names()))
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(self.as_str())
            }
        }
    };
}

pub(super) use text_enum;
