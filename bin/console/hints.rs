//! Points the commands in hints at the cluster that the user chose.
//!
//! A hint names a command plainly, between backticks. Everything on stderr passes [`name_cluster`],
//! which adds the options. Without them, a pasted command would change the default cluster.

use std::borrow::Cow;
use std::ops::Range;
use std::sync::{LazyLock, OnceLock};

use clap::Command;
use klog_base::{is_secret, printable, quoted};

use crate::client_args::words_of_option;
use crate::invocation::{self, Invocation};
use crate::profile;

/// Properties that decide which cluster answers. Others may be passwords.
const ROUTES: [&str; 3] = ["klog.address.map", "klog.proxy", "schema.registry.url"];

static DECLARE: OnceLock<fn() -> Command> = OnceLock::new();
static COMMANDS: LazyLock<Command> =
    LazyLock::new(|| DECLARE.get().map(|it| it()).unwrap_or_default());

/// Hands in the declaration of all commands. It must precede the first hint.
pub fn set_commands(declare: fn() -> Command) {
    DECLARE.get_or_init(|| declare);
}

/// The options that select a cluster, each after a space, and quoted for a shell.
#[derive(Default, PartialEq, Eq)]
pub struct ClusterOptions {
    /// `-b`. A variable's servers rank below a file, so they never become an option.
    pub servers: String,
    /// `--profile` or `--command-config`, and `-X`.
    pub properties: String,
    /// `--registry`
    pub registry: String,
}

impl ClusterOptions {
    /// The options of the running command.
    pub fn current() -> ClusterOptions {
        let invocation = invocation::current();
        // The -X and --registry of `klog serve` select no cluster.
        if invocation.takes("profile") { Self::of(invocation) } else { Self::default() }
    }

    fn of(invocation: &Invocation) -> ClusterOptions {
        let value = |name| invocation.values(name).last().cloned();
        let default = || invocation.uses_default_profile().then(profile::default)?.ok()?;
        let mut properties = match value("command-config") {
            Some(file) => option("--command-config", Some(file)),
            None => option("--profile", value("profile").or_else(default)),
        };
        properties += &routes(invocation);
        let registry = value("registry").map(|url| without_login("registry", &url).to_owned());
        ClusterOptions {
            servers: option("-b", invocation.typed_servers().filter(|it| !it.contains('@'))),
            properties,
            registry: option("--registry", registry),
        }
    }

    /// Adds the options to each command that stands between backticks, or indented on a line of its
    /// own.
    pub fn add_to<'a>(&self, text: &'a str) -> Cow<'a, str> {
        if *self == Self::default() {
            return text.into();
        }
        let mut out = String::new();
        let mut rest = text;
        while let Some(start) = ["`klog ", "  klog "].iter().filter_map(|it| start(rest, it)).min()
        {
            let (before, line) = rest.split_at(start);
            out += before;
            let mut copied = 0;
            let (commands, length) = commands_in(line);
            for words in commands {
                let end = words.last().map_or(copied, |word| word.end);
                let words: Vec<&str> = words.into_iter().map(|word| &line[word]).collect();
                out += &line[copied..end];
                out += &self.missing_in(&words);
                copied = end;
            }
            out += &line[copied..length];
            rest = &line[length..];
        }
        (out + rest).into()
    }

    /// The options for one command; none if it has a cluster, or does not talk to one.
    fn missing_in(&self, words: &[&str]) -> String {
        let ["klog", words @ ..] = words else { return String::new() };
        let is_complete = |word: &&str| {
            *word == "--help" || (words_of_option(word).is_some() && !is_property(word))
        };
        let mut command = &*COMMANDS;
        for word in words {
            let Some(inner) = command.find_subcommand(word) else { break };
            command = inner;
        }
        let takes = |name| command.get_arguments().any(|arg| arg.get_long() == Some(name));
        let needs_registry = words.first() == Some(&"schemas") || words.contains(&"--decode");
        let is_client = takes("profile") && (takes("bootstrap-server") || needs_registry);
        if !is_client || words.iter().any(is_complete) {
            return String::new();
        }
        let servers = if takes("bootstrap-server") { self.servers.as_str() } else { "" };
        let lacks_registry = needs_registry && !words.contains(&"--registry");
        let registry = if lacks_registry { self.registry.as_str() } else { "" };
        format!("{servers}{}{registry}", self.properties)
    }
}

/// Adds the options of the running command to the commands in a text.
pub fn name_cluster(text: &str) -> Cow<'_, str> {
    if text.contains("klog ") { ClusterOptions::current().add_to(text) } else { text.into() }
}

/// The options that reach these servers, for a command that another user runs.
pub fn without_profile(servers: String) -> String {
    option("-b", Some(servers)) + &routes(invocation::current())
}

fn routes(invocation: &Invocation) -> String {
    let route = |name: &str| {
        let value = invocation.property(&[name]).map(|value| without_login(name, value));
        option("-X", value.map(|value| format!("{name}={value}")))
    };
    ROUTES.map(route).concat()
}

fn option(name: &str, value: Option<String>) -> String {
    let word = |value| printable(quoted(value).as_bytes());
    value.map(|value| format!(" {name} {}", word(value))).unwrap_or_default()
}

/// An address, or a placeholder if the address has a password.
fn without_login<'a>(name: &str, address: &'a str) -> &'a str {
    if address.contains('@') || is_secret(name, address) { "URL" } else { address }
}

fn is_property(word: &str) -> bool {
    word.starts_with("-X") || word.starts_with("--property")
}

/// The position of the word `klog` in the first `mark`.
fn start(text: &str, mark: &str) -> Option<usize> {
    Some(text.find(mark)? + mark.len() - "klog ".len())
}

/// Splits a line as a shell does, up to a backtick or a line end outside of quotes. Returns the
/// words of each command that an option may follow, and the length of the line.
fn commands_in(line: &str) -> (Vec<Vec<Range<usize>>>, usize) {
    let mut words: Vec<Range<usize>> = Vec::new();
    let mut length = line.len();
    let mut quote = None;
    let mut is_escaped = false;
    for (at, letter) in line.char_indices() {
        match (letter, quote) {
            _ if is_escaped => is_escaped = false,
            ('\\', None | Some('"')) => is_escaped = true,
            ('\'' | '"', None) => quote = Some(letter),
            (_, Some(open)) if letter == open => quote = None,
            (' ', None) => continue,
            ('`' | '\n', None) => {
                length = at;
                break;
            }
            _ => {}
        }
        let end = at + letter.len_utf8();
        match words.last_mut() {
            Some(word) if word.end == at => word.end = end,
            _ => words.push(at..end),
        }
    }
    if quote.is_some() {
        return (Vec::new(), length);
    }
    let is_any = |word: &Range<usize>, marks: &[&str]| marks.contains(&&line[word.clone()]);
    let commands = words.split(|word| is_any(word, &["|", "&&", "||"])).map(|command| {
        let before_end = |word: &&Range<usize>| !is_any(word, &["--", "<", ">", ">>", "&"]);
        command.iter().take_while(before_end).cloned().collect()
    });
    (commands.collect(), length)
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;
    use klog_cli::Cli;

    use super::*;

    fn options_of(line: &[&str]) -> ClusterOptions {
        set_commands(Cli::command);
        let mut klog = Cli::command();
        let matches = klog.try_get_matches_from_mut(["klog"].iter().chain(line)).unwrap();
        ClusterOptions::of(&Invocation::new(&klog, &matches))
    }

    #[test]
    fn options_follow_each_command_that_talks_to_a_cluster() {
        let line = ["consume", "t", "-eb", "a", "--profile", "p", "--registry", "r:1"];
        let options = options_of(&line);
        for wanted in [
            "`klog topics list{}` shows all; `klog topics create t{}` creates it",
            "`klog cluster{}`",
            "`klog export{} > cluster.yaml`",
            "`klog consume a -e{} | klog produce b{}`",
            "`klog groups describe 'a` | b'\\''c' --members{}` shows it",
            "`klog groups describe{} -- -odd`",
            "`klog consume t -X client.id=a{}`",
            "to abort it:\n  klog transactions abort id{}\nand so on",
            "`klog doctor --profile other`, `klog topics delete t -b b:2`",
            "`klog serve`, `klog mirror`, `klog dump-segment .`, `klog topics list --help`",
            "klog top ends here, and\n  klog removes the user's CR",
        ] {
            let plain = wanted.replace("{}", "");
            assert_eq!(options.add_to(&plain), wanted.replace("{}", " -b a:9092 --profile p"));
        }
        let schemas = options.add_to("`klog schemas list`");
        assert_eq!(schemas, "`klog schemas list --profile p --registry r:1`");
    }

    #[test]
    fn options_are_quoted_and_have_no_secret() {
        let options = options_of(&[
            "cluster",
            "--command-config=it's $HOME",
            "-Xbootstrap.servers=[::1]:1",
            "-Xsasl.password=planted",
            "-Xklog.proxy=socks5h://me:planted@bastion:1080",
        ]);
        assert_eq!(
            options.add_to("`klog top`"),
            r"`klog top -b '[::1]:1' --command-config 'it'\''s $HOME' -X 'klog.proxy=URL'`"
        );
    }
}
