//! Hints for command lines of kcat, rpk, kafkactl and Kafka's own tools: how klog writes the same.
//! [`table`] has the words, and this module finds them in a command line.

mod table;

use std::ffi::OsString;

use clap::Command;
use klog_base::{is_secret, quoted};

use self::table::{CONNECTION, FORMS};
use crate::client_args::words_of_option;
use crate::exit::{Hint as _, usage};
use crate::invocation;

const TOPIC: [&str; 2] = ["--topic", "-t"];
const GROUP: [&str; 3] = ["--group", "-g", "-G"];

/// A word of another tool, and klog's form of it.
pub struct Translation {
    pub word: String,
    pub hint: String,
}

/// A command line that klog refuses.
pub struct TypedLine<'a> {
    /// The innermost command that exists.
    pub command: &'a Command,
    /// The words that select the command, such as `topics create`.
    path: Vec<&'a str>,
    /// The other words.
    words: Vec<String>,
}

impl<'a> TypedLine<'a> {
    /// `args` begins with the program's name.
    pub fn new(klog: &'a Command, args: &[OsString]) -> TypedLine<'a> {
        let mut line = TypedLine { command: klog, path: Vec::new(), words: Vec::new() };
        let mut args = args.iter().skip(1).map(|arg| arg.to_string_lossy().into_owned());
        let mut may_select = true;
        while let Some(word) = args.next() {
            if let Some(inner) = line.command.find_subcommand(&word).filter(|_| may_select) {
                line.command = inner;
                line.path.push(inner.get_name());
                continue;
            }
            let count = words_of_option(&word).or(crate::logging::LogArgs::words_of_option(&word));
            may_select &= count.is_some();
            line.words.push(word);
            line.words.extend(args.by_ref().take(count.map_or(0, |count| count - 1)));
        }
        line
    }

    /// The whole line without the program's name and the options for the connection.
    pub fn without_connection(&self) -> Vec<&str> {
        let mut own = self.path.clone();
        own.extend(self.own_words());
        own
    }

    fn own_words(&self) -> Vec<&str> {
        let mut own = Vec::new();
        let mut words = self.words.iter();
        while let Some(word) = words.next() {
            match words_of_option(own_option(word)) {
                Some(2) if !word.contains('=') => drop(words.next()),
                Some(_) => {}
                None => own.push(word.as_str()),
            }
        }
        own
    }

    /// klog's forms of the foreign words. Without a complete command, only that of the command.
    pub fn translations(&self) -> Vec<Translation> {
        let path = self.path.join(" ");
        let mut found: Vec<Translation> = Vec::new();
        for (at, word) in self.words.iter().enumerate() {
            let (name, joined) = split(word);
            let next = self.words.get(at + 1).map(String::as_str);
            let value = joined.or(next.filter(|next| !is_option(next)));
            let is_foreign = |foreign: &str| match foreign.split_once(' ') {
                Some((first, second)) => first == name && value.is_some_and(|it| fits(second, it)),
                None => fits(foreign, name) && self.is_foreign(at, &path),
            };
            let Some((foreign, form)) = find(&path, is_foreign) else { continue };
            // A row of several commands may have an option that this one lacks.
            let option = form.split([' ', ';']).next().filter(|first| is_option(first));
            if option.is_some_and(|option| !has_option(self.command, option)) {
                continue;
            }
            // `describe topic` is two words.
            let length = if foreign.contains(' ') && joined.is_none() { 2 } else { 1 };
            let hint =
                fill(form, value, |field| self.field(field, form, &self.words[at..at + length]));
            if found.iter().all(|known| known.hint != hint) {
                found.push(Translation { word: name.to_owned(), hint });
            }
        }
        if self.command.has_subcommands() {
            let is_command = |it: &Translation| it.hint.contains("`klog ");
            let first = found.iter().position(is_command).unwrap_or_default();
            return found.into_iter().skip(first).take(1).collect();
        }
        found
    }

    /// Whether a word cannot be klog's own: neither an option of the command, nor a value.
    fn is_foreign(&self, at: usize, path: &str) -> bool {
        let (name, joined) = split(&self.words[at]);
        if !is_option(name) {
            let is_first = self.own_words().first() == Some(&name);
            return joined.is_some() || (self.command.has_subcommands() && is_first);
        }
        // `klog serve` has -X only for the connection of --join.
        if path == "serve" && words_of_option(name).is_some() {
            return self.value_of(&["--join"]).is_none();
        }
        !has_option(self.command, name)
    }

    /// The value of the first of these options.
    fn value_of(&self, names: &[&str]) -> Option<&str> {
        let at = self.words.iter().position(|word| names.contains(&split(word).0))?;
        let next = self.words.get(at + 1).map(String::as_str);
        split(&self.words[at]).1.or(next).filter(|value| !is_option(value))
    }

    /// The text of a field in small letters. `foreign` are the words that the row translates.
    fn field(&self, field: &str, form: &str, foreign: &[String]) -> Option<String> {
        Some(match field {
            "command" => self.path.join(" "),
            "topic" => quoted(self.value_of(&TOPIC).unwrap_or("TOPIC")),
            "group" => quoted(self.value_of(&GROUP).unwrap_or("GROUP")),
            "separator" => separator(self.value_of(&["key.separator", "--separator"])),
            "options" => self.options(form),
            "rest" => self.rest(foreign),
            _ => return None,
        })
    }

    /// The words beside `foreign`, each after a space. klog needs no option for a name.
    fn rest(&self, foreign: &[String]) -> String {
        let kept = self.own_words().into_iter().filter_map(|word| match split(word) {
            ("--topic" | "--group", joined) => joined,
            _ => Some(word),
        });
        pasteable(kept.filter(|kept| !foreign.iter().any(|it| it == kept)))
    }

    /// The words that `form` lacks, each after a space.
    fn options(&self, form: &str) -> String {
        let is_in_form = |name: &str| {
            form.contains("{topic}") && TOPIC.contains(&name)
                || form.contains("{group}") && GROUP.contains(&name)
        };
        let mut kept = Vec::new();
        let mut words = self.own_words().into_iter().peekable();
        while let Some(word) = words.next() {
            let (name, joined) = split(word);
            if is_in_form(name) {
                words.next_if(|value| joined.is_none() && !is_option(value));
            } else if !["-C", "-P"].contains(&word) {
                kept.push(word);
            }
        }
        pasteable(kept.into_iter())
    }
}

/// Typed words without secrets, each after a space.
fn pasteable<'a>(words: impl Iterator<Item = &'a str>) -> String {
    let mut line = String::new();
    let mut follows_secret_option = false;
    for word in words {
        let text = shown(word).filter(|_| !follows_secret_option);
        line += &format!(" {}", text.as_deref().unwrap_or("SECRET"));
        follows_secret_option = is_option(word) && !word.contains('=') && is_secret(word, "");
    }
    line
}

/// The command line with klog's names for the options that select a cluster.
pub fn with_own_options(args: &[OsString]) -> Vec<OsString> {
    let own = |arg: &OsString| {
        let word = arg.to_string_lossy();
        match split(&word) {
            (name, Some(value)) => format!("{}={value}", own_option(name)),
            (name, None) => own_option(name).to_owned(),
        }
    };
    args.iter().map(|arg| own(arg).into()).collect()
}

/// Refuses the properties that Kafka's console tools have beside those of a client.
///
/// # Errors
/// A usage error with klog's options for them.
pub fn refuse_properties(properties: &[(String, String)]) -> anyhow::Result<()> {
    let path = &invocation::current().command;
    let typed = invocation::current().property(&["key.separator"]);
    let mut names = Vec::new();
    let mut hints = Vec::new();
    for (name, value) in properties {
        if name == "brokers" {
            let hint = fill("-b {HOST:PORT} names the brokers", Some(value), |_| None);
            return Err(usage("only rpk has the property brokers")).hint(hint);
        }
        let is_foreign = |foreign: &str| foreign.contains('.') && foreign == name;
        if let Some((_, form)) = find(path, is_foreign) {
            names.push(name.as_str());
            let hint = fill(form, Some(value), |it| (it == "separator").then(|| separator(typed)));
            hints.extend(Some(hint).filter(|hint| !hints.contains(hint)));
        }
    }
    if names.is_empty() {
        return Ok(());
    }
    let error = format!("only Kafka's console tools have the property {}", names.join(", "));
    Err(usage(error)).hint(hints.join("\n      "))
}

fn has_option(command: &Command, name: &str) -> bool {
    command.get_arguments().any(|arg| {
        arg.get_long().is_some_and(|long| name == format!("--{long}"))
            || arg.get_short().is_some_and(|short| name == format!("-{short}"))
    })
}

fn own_option(word: &str) -> &str {
    let own = CONNECTION.iter().find(|(foreign, _)| *foreign == split(word).0);
    own.map_or(word, |(_, own)| own)
}

/// The first foreign word of a command for which `is_typed` holds, and klog's form.
fn find(path: &str, is_typed: impl Fn(&str) -> bool) -> Option<(&'static str, &'static str)> {
    let own = FORMS.iter().filter(|(commands, _)| commands.split('|').any(|it| fits(it, path)));
    own.flat_map(|(_, rows)| *rows).find_map(|(foreign, form)| {
        Some((foreign.split('|').find(|foreign| is_typed(foreign))?, *form))
    })
}

/// Whether a text equals a pattern, in which a star at the end stands for any rest.
fn fits(pattern: &str, text: &str) -> bool {
    pattern.strip_suffix('*').map_or(pattern == text, |start| text.starts_with(start))
}

/// Replaces the fields of a form. A field that `known` lacks is the foreign word's `value`.
fn fill(form: &str, value: Option<&str>, known: impl Fn(&str) -> Option<String>) -> String {
    let mut parts = form.split('{');
    let mut out = parts.next().unwrap_or_default().to_owned();
    for (field, after) in parts.filter_map(|part| part.split_once('}')) {
        out += known(field).or_else(|| shown(value?)).as_deref().unwrap_or(field);
        out += after;
    }
    out
}

/// The separator after a key, by default Kafka's.
fn separator(typed: Option<&str>) -> String {
    quoted(typed.filter(|it| !it.is_empty()).unwrap_or(r"\t"))
}

/// A typed word as a shell needs it; `None` if it has a secret.
fn shown(word: &str) -> Option<String> {
    let (name, value) = split(word);
    let is_plain = |part: &str| !part.is_empty() && quoted(part) == part;
    let has_secret = is_secret(name, word) || value.is_some_and(|it| is_secret(split(it).0, it));
    if word.is_empty() || (has_secret && (value.is_some() || word.contains('@'))) {
        return None;
    }
    Some(if word.split('=').all(is_plain) { word.to_owned() } else { quoted(word) })
}

/// The parts of `NAME=VALUE`.
fn split(word: &str) -> (&str, Option<&str>) {
    word.split_once('=').map_or((word, None), |(name, value)| (name, Some(value)))
}

/// A negative number is a value.
fn is_option(word: &str) -> bool {
    word.strip_prefix('-').is_some_and(|rest| rest.starts_with(|it: char| !it.is_ascii_digit()))
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;
    use klog_cli::Cli;
    use regex::Regex;

    use super::*;

    fn all_commands(command: &Command, path: &str, out: &mut Vec<(String, Command)>) {
        out.push((path.to_owned(), command.clone()));
        for inner in command.get_subcommands() {
            all_commands(inner, format!("{path} {}", inner.get_name()).trim_start(), out);
        }
    }

    #[test]
    fn forms_have_only_commands_and_options_that_exist() {
        let mut klog = Cli::command();
        klog.build();
        let mut commands = Vec::new();
        all_commands(&klog, "", &mut commands);
        let named = Regex::new("`klog ?([a-z][a-z -]*?)?( [-A-Z{<>]|[{`])").unwrap();
        let option = Regex::new(r"(?:^| )(--[a-z-]+|-[a-zA-Z])\b").unwrap();
        let mut faults = Vec::new();
        for (paths, rows) in FORMS {
            let is_own = |path: &str| paths.split('|').any(|it| fits(it, path));
            assert!(commands.iter().any(|(path, _)| is_own(path)), "{paths}");
            for (foreign, form) in *rows {
                let hinted = named.captures_iter(form).filter_map(|it| it.get(1));
                let hinted: Vec<&str> = hinted.map(|it| it.as_str()).collect();
                let exists = |words: &&str| commands.iter().any(|(path, _)| path == words);
                let unknown = hinted.iter().filter(|it| !exists(it) && !it.starts_with("help "));
                faults.extend(unknown.map(|words| format!("{words} in {form}")));
                let meant = commands.iter().filter(|it| is_own(&it.0) || hinted.contains(&&*it.0));
                for word in option.captures_iter(form).filter(|word| word[1] != **foreign) {
                    if !meant.clone().any(|(_, command)| has_option(command, &word[1])) {
                        faults.push(format!("{} in {form}", &word[1]));
                    }
                }
            }
        }
        assert_eq!(faults, [""; 0]);
    }
}
