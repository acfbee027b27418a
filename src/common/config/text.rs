//! Reads config files: `klog.yaml`, which is flat and has Kafka's names, or `server.properties`.

use super::Source;
use super::load::Entry;
use super::problem::ConfigError;
use klog_base::{self as base, HashMap, Property};

/// The deepest nesting of brackets. The YAML parser's time grows with the square of the depth.
const MAX_DEPTH: usize = 32;

/// After this many passes, the rest of the syntax errors go unreported. Each pass parses the whole
/// file.
const MAX_PASSES: usize = 20;

/// A line that is not valid YAML, counted from 1, and what is wrong with it.
type SyntaxError = (usize, String);

/// Reads `key: value` lines of YAML. Returns all entries that can be read, and all problems.
pub fn parse_yaml(text: &str) -> (Vec<Entry>, Vec<ConfigError>) {
    // Carriage returns alone also end lines.
    let mut text = if text.contains('\n') { text.to_owned() } else { text.replace('\r', "\n") };
    let mut problems: Vec<SyntaxError> = Vec::new();
    let mut mapping = serde_yaml::Mapping::new();
    for _ in 0..MAX_PASSES {
        match parse_mapping(&text) {
            Ok(parsed) => {
                mapping = parsed;
                break;
            }
            Err(Invalid { errors, can_continue }) => {
                if can_continue {
                    text = without_entries(&text, errors.iter().map(|(line, _)| *line));
                }
                problems.extend(errors);
                if !can_continue {
                    break;
                }
            }
        }
    }
    let mut problems: Vec<ConfigError> = problems
        .into_iter()
        .map(|(line, message)| ConfigError {
            key: "YAML".into(),
            origin: Source::File { line },
            message,
        })
        .collect();
    let mut lines = HashMap::default();
    for (line, key) in keys(&text) {
        lines.entry(key).or_insert(line);
    }
    let mut entries = Vec::new();
    for (key, value) in mapping {
        let key = key.as_str().map_or_else(|| format!("{key:?}"), str::to_owned);
        let source = Source::File { line: lines.get(key.as_str()).copied().unwrap_or(1) };
        match scalar(&value, separator(&key)) {
            Some(value) => entries.push(Entry { key, value, source, shared: false }),
            None => problems.push(ConfigError {
                key,
                origin: source,
                message:
                    "must be one value, or a list such as [a, b]; write Kafka's full key, with dots"
                        .into(),
            }),
        }
    }
    (entries, problems)
}

/// Why a file is not a mapping.
struct Invalid {
    errors: Vec<SyntaxError>,
    /// Whether the other lines can be read without these.
    can_continue: bool,
}

fn parse_mapping(text: &str) -> Result<serde_yaml::Mapping, Invalid> {
    let fatal = |line, message| Invalid { errors: vec![(line, message)], can_continue: false };
    if let Some(line) = line_nested_too_deep(text) {
        return Err(fatal(line, format!("has more than {MAX_DEPTH} open brackets")));
    }
    let (line, message) = match serde_yaml::from_str(text) {
        Ok(serde_yaml::Value::Null) => return Ok(serde_yaml::Mapping::new()),
        Ok(serde_yaml::Value::Mapping(mapping)) => return Ok(mapping),
        Ok(_) => {
            // No line is `key: value`, so one message is enough.
            let first = common_errors(text, usize::MAX).into_iter().next();
            let (line, message) =
                first.unwrap_or_else(|| (1, "must be lines of `key: value`".to_owned()));
            return Err(fatal(line, message));
        }
        Err(error) => {
            let message = error.to_string();
            // For a duplicate key, the parser reports the start of the file.
            let duplicate = message.strip_prefix("duplicate entry with key \"");
            if let Some(key) = duplicate.and_then(|key| key.strip_suffix('"')) {
                let second = keys(text).filter(|(_, found)| *found == key).nth(1);
                return Err(match second {
                    Some((line, _)) => Invalid {
                        errors: vec![(line, format!("{key} is set twice"))],
                        can_continue: true,
                    },
                    None => fatal(1, message),
                });
            }
            (error.location().map_or(1, |location| location.line()), message)
        }
    };
    let errors = common_errors(text, line);
    match errors.is_empty() {
        true => Err(fatal(line, message)),
        false => Err(Invalid { errors, can_continue: true }),
    }
}

/// Blanks the lines of these entries, with the lines that continue them.
fn without_entries(text: &str, entries: impl Iterator<Item = usize>) -> String {
    let mut lines: Vec<&str> = text.lines().collect();
    for line in entries {
        let continues = |line: &&str| line.starts_with([' ', '\t', '-']);
        let next = lines.iter().skip(line).take_while(|line| continues(line)).count();
        lines.iter_mut().skip(line - 1).take(next + 1).for_each(|line| *line = "");
    }
    lines.join("\n")
}

/// The separator of the items of a list. Principals may contain commas.
fn separator(key: &str) -> &'static str {
    if key == "super.users" { ";" } else { "," }
}

fn scalar(value: &serde_yaml::Value, separator: &str) -> Option<String> {
    match value {
        serde_yaml::Value::Null => Some(String::new()),
        serde_yaml::Value::String(text) => Some(text.clone()),
        serde_yaml::Value::Number(number) => Some(number.to_string()),
        serde_yaml::Value::Bool(value) => Some(value.to_string()),
        serde_yaml::Value::Sequence(items) => {
            let items = items.iter().map(|item| scalar(item, separator));
            items.collect::<Option<Vec<_>>>().map(|items| items.join(separator))
        }
        _ => None,
    }
}

/// The keys of a flat file with their lines, counted from 1.
fn keys(text: &str) -> impl Iterator<Item = (usize, &str)> {
    text.lines().enumerate().filter_map(|(at, line)| {
        let (key, _) = line.split_once(':')?;
        Some((at + 1, key.trim().trim_matches(['"', '\''])))
    })
}

/// The first line with more than [`MAX_DEPTH`] open brackets. Brackets in quotes and comments do
/// not count.
fn line_nested_too_deep(text: &str) -> Option<usize> {
    let (mut open, mut quote) = (0_usize, None);
    for (at, line) in text.lines().enumerate() {
        let mut before = ' ';
        for letter in line.chars() {
            let begins = matches!(before, ' ' | '\t' | '[' | '{' | ',');
            match (letter, quote) {
                (letter, Some(end)) => quote = Some(end).filter(|end| *end != letter),
                ('"' | '\'', None) if begins => quote = Some(letter),
                ('#', None) if matches!(before, ' ' | '\t') => break,
                ('[' | '{', None) if begins || open > 0 => open += 1,
                (']' | '}', None) => open = open.saturating_sub(1),
                _ => {}
            }
            before = letter;
        }
        if open > MAX_DEPTH {
            return Some(at + 1);
        }
    }
    None
}

/// Finds common mistakes in the lines up to the one where the parser stopped.
fn common_errors(text: &str, up_to: usize) -> Vec<SyntaxError> {
    let mut errors: Vec<SyntaxError> = Vec::new();
    for (at, line) in text.lines().enumerate().take(up_to) {
        let content = line.trim();
        if content.is_empty() || content.starts_with('#') {
            continue;
        }
        let message = if line.starts_with(char::is_whitespace)
            && line.trim_start_matches(' ').starts_with('\t')
        {
            "begins with a tab; YAML allows spaces only"
        } else if [": ", ":\t"].iter().any(|it| content.contains(it)) || content.ends_with(':') {
            continue;
        } else if content.contains('=') {
            "must be `key: value`; a file with `key=value` needs a name that ends in .properties"
        } else if content.contains(':') {
            "needs a plain space after the colon"
        } else {
            continue;
        };
        errors.push((at + 1, message.to_owned()));
    }
    errors
}

/// Reads a Java properties file.
pub fn parse_properties(text: &str) -> Vec<Entry> {
    let entry = |property: Property| Entry {
        key: property.name,
        value: property.value.unwrap_or_default(),
        source: Source::File { line: property.line },
        shared: true,
    };
    base::parse_properties(text).into_iter().map(entry).collect()
}
