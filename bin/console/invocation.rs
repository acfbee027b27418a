//! The running command and its arguments, for code that all commands share: which options the user
//! typed, and which come from a variable.

use std::ffi::OsString;
use std::sync::OnceLock;

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Args as _, Command, FromArgMatches as _};

use crate::client_args::{ClientArgs, words_of_option};
use crate::values;

/// The names of the client property that `-b` sets.
pub const SERVERS: [&str; 2] = ["bootstrap.servers", "metadata.broker.list"];

static CURRENT: OnceLock<Invocation> = OnceLock::new();

/// A parsed command line. An option goes by its long name, and a positional argument by its field.
#[derive(Default)]
pub struct Invocation {
    /// For example `topics create`.
    pub command: String,
    arguments: Vec<Argument>,
}

struct Argument {
    name: String,
    values: Vec<String>,
    source: Option<ValueSource>,
}

/// The command line of this process. It is empty before [`Invocation::install`].
pub fn current() -> &'static Invocation {
    static EMPTY: Invocation = Invocation { command: String::new(), arguments: Vec::new() };
    CURRENT.get().unwrap_or(&EMPTY)
}

impl Invocation {
    /// The innermost command of `matches`.
    pub fn new(mut command: &Command, mut matches: &ArgMatches) -> Invocation {
        let mut path = Vec::new();
        while let Some((name, inner)) = matches.subcommand()
            && let Some(found) = command.find_subcommand(name)
        {
            path.push(found.get_name());
            command = found;
            matches = inner;
        }
        let argument = |arg: &Arg| {
            let id = arg.get_id().as_str();
            // clap keeps no values for --help.
            let raw = matches.try_get_raw(id).ok()?.into_iter().flatten();
            Some(Argument {
                name: arg.get_long().unwrap_or(id).to_owned(),
                values: raw.map(|value| value.to_string_lossy().into_owned()).collect(),
                source: matches.value_source(id),
            })
        };
        let arguments = command.get_arguments().filter_map(argument).collect();
        Invocation { command: path.join(" "), arguments }
    }

    /// The options for the connection, from anywhere in a line that is incomplete or wrong.
    pub fn of_connection(words: &[OsString]) -> Option<(Invocation, ClientArgs)> {
        let mut options = vec![OsString::from("klog")];
        let mut words = words.iter();
        while let Some(word) = words.next() {
            if let Some(count) = words_of_option(&word.to_string_lossy()) {
                options.push(word.clone());
                options.extend(words.by_ref().take(count - 1).cloned());
            }
        }
        let mut command = ClientArgs::augment_args(Command::new("klog"));
        let matches = command.try_get_matches_from_mut(options).ok()?;
        Some((Invocation::new(&command, &matches), ClientArgs::from_arg_matches(&matches).ok()?))
    }

    /// Makes this the [`current`] command line. The first call counts.
    pub fn install(self) {
        CURRENT.get_or_init(|| self);
    }

    fn find(&self, name: &str) -> Option<&Argument> {
        self.arguments.iter().find(|argument| argument.name == name)
    }

    /// Whether the command has this argument.
    pub fn takes(&self, name: &str) -> bool {
        self.find(name).is_some()
    }

    /// Whether the argument is on the command line.
    pub fn is_typed(&self, name: &str) -> bool {
        self.find(name).is_some_and(|it| it.source == Some(ValueSource::CommandLine))
    }

    /// Whether the argument has the value of its variable.
    pub fn is_from_variable(&self, name: &str) -> bool {
        self.find(name).is_some_and(|it| it.source == Some(ValueSource::EnvVariable))
    }

    /// The values of an argument, typed or not.
    pub fn values(&self, name: &str) -> &[String] {
        self.find(name).map_or(&[], |argument| &argument.values)
    }

    /// The last value that -X gives to one of these names.
    pub fn property(&self, names: &[&str]) -> Option<&str> {
        let mut pairs = self.values("property").iter().filter_map(|pair| pair.split_once('='));
        pairs.rfind(|(name, _)| names.contains(name)).map(|(_, value)| value)
    }

    /// The servers of -b, or else of -X.
    pub fn typed_servers(&self) -> Option<String> {
        let typed = if self.is_typed("bootstrap-server") {
            self.values("bootstrap-server").join(",")
        } else {
            self.property(&SERVERS)?.to_owned()
        };
        Some(values::servers(&typed).unwrap_or(typed))
    }

    /// Whether the default profile applies. It has the login of one cluster, so it stays out as
    /// soon as an option names a cluster.
    pub fn uses_default_profile(&self) -> bool {
        self.takes("profile")
            && self.values("profile").is_empty()
            && !self.is_typed("command-config")
            && self.typed_servers().is_none()
            && (self.takes("bootstrap-server") || !self.names_registry())
    }

    /// Whether an option has the address of a schema registry.
    pub fn names_registry(&self) -> bool {
        self.is_typed("registry") || self.property(&["schema.registry.url"]).is_some()
    }
}
