//! Errors in a configuration.

/// One error in a configuration.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{}{key}: {message}", match origin { Source::File { line } => format!("line {line}: "), _ => String::new() })]
pub struct ConfigError {
    pub key: String,
    /// The source of the value.
    pub origin: Source,
    /// The problem, and the valid values.
    pub message: String,
}

impl std::fmt::Display for Source {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Source::Default => f.write_str("default"),
            Source::File { line } => write!(f, "config file, line {line}"),
            Source::Environment => f.write_str("environment"),
            Source::CommandLine => f.write_str("command line"),
        }
    }
}

/// The source of a value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Source {
    /// klog's default.
    Default,
    /// The config file.
    File {
        /// The line, counted from 1.
        line: usize,
    },
    /// A `KAFKA_*` variable.
    Environment,
    /// The command line.
    CommandLine,
}
