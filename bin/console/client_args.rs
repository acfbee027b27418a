//! The options of all commands that talk to a broker.

use std::ffi::OsStr;
use std::io::{IsTerminal as _, stderr, stdin, stdout};
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

use crate::{invocation, values};

/// The address of the cluster, and the client's properties.
#[derive(Args, Debug, Clone, Default)]
#[command(next_help_heading = "Connection")]
pub struct ClientArgs {
    /// Brokers to connect to first [default: 127.0.0.1:9092]
    ///
    /// One reachable broker is enough: it reports the others. A host alone means port 9092.
    /// KLOG_BOOTSTRAP_SERVERS sets another default; `bootstrap.servers` in -X or --command-config
    /// works too.
    #[arg(
        short,
        long,
        env = "KLOG_BOOTSTRAP_SERVERS",
        hide_env = true,
        value_name = "HOST:PORT[,…]",
        value_parser = values::servers,
        display_order = 800
    )]
    pub bootstrap_server: Vec<String>,

    /// Set a client property, by its name in librdkafka or Java
    ///
    /// May be given more than once. If a name is given twice, the last value counts. klog refuses
    /// properties that it does not know or does not support.
    #[arg(
        short = 'X',
        long = "property",
        value_name = "KEY=VALUE",
        value_parser = values::key_value,
        allow_hyphen_values = true,
        display_order = 801
    )]
    pub properties: Vec<(String, String)>,

    /// Read client properties from a Java properties file
    ///
    /// -X overrides the file.
    #[arg(long, value_name = "FILE", display_order = 802)]
    pub command_config: Option<PathBuf>,

    /// Read client properties from a file in your config directory
    ///
    /// ~/.config/klog/profiles/NAME.properties, for example with the servers, the login and the
    /// certificates of one cluster. -b and -X override it. KLOG_PROFILE or `klog profiles use`
    /// sets a default.
    #[arg(
        long,
        env = "KLOG_PROFILE",
        hide_env = true,
        value_name = "NAME",
        value_parser = values::file_stem,
        display_order = 802
    )]
    pub profile: Option<String>,

    /// Time limit for a request, and for finding a broker [default: 30s]
    ///
    /// Does not limit the wait for records. Units: ms, s, m, h, d. If every broker refuses
    /// connections, a command on a terminal gives up after 5s.
    #[arg(long, value_name = "DURATION", value_parser = values::duration, display_order = 803)]
    pub timeout: Option<Duration>,
}

impl ClientArgs {
    /// Time limit for a request, and for finding a broker.
    pub fn timeout(&self) -> Duration {
        self.timeout.unwrap_or(Duration::from_secs(30))
    }
}

/// Time limit for brokers that refuse connections, if a person waits who gave no `--timeout`. A
/// person may redirect any stream, but hardly all three.
pub fn patience() -> Option<Duration> {
    let invocation = invocation::current();
    let has_limit = invocation.is_typed("timeout")
        || invocation.property(&["default.api.timeout.ms"]).is_some();
    let has_terminal = stdin().is_terminal() || stdout().is_terminal() || stderr().is_terminal();
    (has_terminal && !has_limit).then_some(Duration::from_secs(5))
}

const SHORT: [&str; 2] = ["-b", "-X"];
const LONG: [&str; 4] = ["--bootstrap-server", "--property", "--command-config", "--profile"];

/// The length of an option for the connection that begins with `word`: 2 words if its value
/// follows, else 1. `None` for any other word.
pub fn words_of_option(word: &str) -> Option<usize> {
    let has_value =
        |name: &&str| word.strip_prefix(*name).is_some_and(|rest| rest.starts_with('='));
    if SHORT.contains(&word) || LONG.contains(&word) {
        Some(2)
    } else if SHORT.iter().any(|name| word.starts_with(name)) || LONG.iter().any(has_value) {
        Some(1)
    } else {
        None
    }
}

/// Whether `word` is the option -b or --bootstrap-server.
pub fn names_servers(word: &OsStr) -> bool {
    let word = word.to_string_lossy();
    word.starts_with("-b") || word.split('=').next() == Some("--bootstrap-server")
}
