//! Name, type and documentation of a configuration key.

/// The type of a value, with the protocol's numbers (KIP-569).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// `true` or `false`.
    Boolean = 1,
    /// Text.
    String = 2,
    /// A number of 32 bits.
    Int = 3,
    /// A number of 16 bits.
    Short = 4,
    /// A number of 64 bits.
    Long = 5,
    /// A floating-point number.
    Double = 6,
    /// Items separated by commas.
    List = 7,
    /// The name of a Java class.
    Class = 8,
    /// Text that klog never shows.
    Password = 9,
}

/// A configuration key of a broker or a topic.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Key {
    pub name: &'static str,
    /// The type of the value.
    pub kind: Kind,
    /// Effect, unit and default, in klog's own words.
    pub doc: &'static str,
    /// Whether the key can be changed while the broker runs.
    pub dynamic: bool,
}
