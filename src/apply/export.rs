//! `klog export`: prints the file that `klog apply` reads.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use klog_auth::{Acl, PatternType};
use klog_client::Admin;
use klog_quota::{EntityType, QuotaEntity};
use regex::Regex;
use serde_json::{Value, json};

use super::apply::state::{Section, State, Values};
use super::apply::{DEFAULT, UNMANAGED};
use crate::admin_args;
use crate::client_args::ClientArgs;
use crate::connect::explain;
use crate::logging::{LogArgs, wants_progress};
use crate::output::{Stdout, note};
use crate::survey::with_spinner;
use crate::values;

/// Print topics, ACLs, quotas and the cluster's configs as a file for `klog apply`
///
/// The output is sorted and has no secrets, so it suits version control. It has the configs that
/// are set, not the defaults. klog names on stderr what a missing right hides.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog export > cluster.yaml
  klog export --topics 'orders.*'
  klog export --profile staging | klog apply --profile production --dry-run")]
pub struct Args {
    /// Only topics whose whole name matches this regular expression
    ///
    /// The file remembers the pattern: `klog apply --prune` deletes no topic outside of it.
    #[arg(long, value_name = "PATTERN", value_parser = pattern)]
    topics: Option<(String, Regex)>,
    /// How to print the result
    #[arg(long, value_enum, default_value = "yaml", display_order = 700)]
    format: Format,
    #[command(flatten)]
    client: ClientArgs,
}

#[derive(clap::ValueEnum, Debug, Clone, Copy)]
enum Format {
    /// For people and version control
    Yaml,
    /// The same as one JSON object
    Json,
}

fn pattern(text: &str) -> Result<(String, Regex), String> {
    Ok((text.to_owned(), values::whole_name(text)?))
}

/// The output, in the order in which it is printed.
enum Tree {
    /// Text, a number, or a short list.
    Leaf(Value),
    List(Vec<Tree>),
    Map(Vec<(String, Tree)>),
}

fn leaf(key: &str, value: impl Into<Value>) -> (String, Tree) {
    (key.to_owned(), Tree::Leaf(value.into()))
}

pub fn run(args: Args, log: &LogArgs) -> anyhow::Result<()> {
    admin_args::run(log, export(args, wants_progress(log)))
}

async fn export(args: Args, shows_progress: bool) -> anyhow::Result<()> {
    let admin = Admin::new(&admin_args::client(&args.client).await?);
    let is_wanted = |name: &str| args.topics.as_ref().is_none_or(|(_, it)| it.is_match(name));
    let reading = State::read(&admin, is_wanted);
    let mut state = with_spinner(shows_progress, "reading the cluster", reading).await?;
    state.topics.retain(|name, _| is_wanted(name));
    let mut scope = args.topics.as_ref().map(|(text, _)| text.clone());
    if !admin.sees_all_topics().await.map_err(explain)? {
        note("left out any topic that this user may not describe");
        // Else a user with more rights would prune the topics that this one cannot see.
        scope = Some(Vec::from_iter(state.topics.keys().map(|it| regex::escape(it))).join("|"));
    }
    let tree = tree(&state, scope);
    let mut text = String::new();
    match args.format {
        Format::Yaml => write_yaml(&mut text, &tree, 0, false),
        Format::Json => text = format!("{}\n", escaped(&to_json(&tree).to_string())),
    }
    let mut out = Stdout::new();
    out.buffer().extend_from_slice(text.as_bytes());
    out.flush()
}

fn tree(state: &State, scope: Option<String>) -> Tree {
    let mut sections = Vec::new();
    if let Some(values) = visible(&state.configs, "the cluster's configs") {
        sections.push(("configs".to_owned(), configs(values)));
    }
    sections.extend(scope.map(|scope| leaf("only_topics", scope)));
    let topics = state.topics.iter().map(|(name, topic)| {
        let mut fields = vec![
            leaf("partitions", topic.partitions),
            leaf("replication_factor", topic.replication_factor),
        ];
        match visible(&topic.configs, &format!("the configs of topic {name}")) {
            Some(values) if values.own.is_empty() => {}
            Some(values) => fields.push(("configs".to_owned(), configs(values))),
            None => fields.push(leaf("configs", UNMANAGED)),
        }
        (name.to_string(), Tree::Map(fields))
    });
    sections.push(("topics".to_owned(), Tree::Map(topics.collect())));
    if let Some(Some(all)) = visible(&state.acls, "the ACLs") {
        sections.push(("acls".to_owned(), acls(all)));
    }
    if let Some(all) = visible(&state.quotas, "the quotas") {
        sections.push(("quotas".to_owned(), Tree::List(all.iter().map(quota).collect())));
    }
    Tree::Map(sections)
}

fn visible<'a, T>(section: &'a Section<T>, name: &str) -> Option<&'a T> {
    section.as_ref().inspect_err(|right| note(format!("left out {name}: {right}"))).ok()
}

fn configs(values: &Values) -> Tree {
    values.secrets.iter().for_each(|key| note(format!("left out {key}: it may be a secret")));
    let typed = |text: &str| match serde_json::from_str::<Value>(text) {
        Ok(value @ (Value::Number(_) | Value::Bool(_))) if value.to_string().as_str() == text => {
            value
        }
        _ => text.into(),
    };
    Tree::Map(values.own.iter().map(|(key, value)| leaf(key, typed(value))).collect())
}

/// ACLs that only differ in their operation share an entry.
fn acls(all: &[Acl]) -> Tree {
    let mut entries: BTreeMap<_, Vec<&Acl>> = BTreeMap::new();
    for acl in all {
        let Acl { principal, resource, name, pattern, permission, host, .. } = acl;
        entries
            .entry((principal, resource, name, pattern, permission, host))
            .or_default()
            .push(acl);
    }
    let entries = entries.values().filter_map(|alike| {
        let acl = alike.first()?;
        let mut fields = vec![
            leaf(acl.permission.word(), acl.principal.to_string()),
            leaf("operations", Value::from_iter(alike.iter().map(|it| it.operation.word()))),
            leaf("resource", acl.target()),
        ];
        // The star at its end would be read as that of a prefix.
        if acl.pattern == PatternType::Literal && acl.name.len() > 1 && acl.name.ends_with('*') {
            fields.push(leaf("pattern", acl.pattern.word()));
        }
        if acl.host != "*" {
            fields.push(leaf("host", &*acl.host));
        }
        Some(Tree::Map(fields))
    });
    Tree::List(entries.collect())
}

fn quota((entity, quotas): (&QuotaEntity, &BTreeMap<String, f64>)) -> Tree {
    let parts = entity.pairs().into_iter().map(|(kind, name)| {
        let key = if kind == EntityType::ClientId { "client_id" } else { kind.name() };
        leaf(key, name.map_or(DEFAULT, |name| name))
    });
    let number = |value: f64| match value.fract() == 0.0 && value.abs() <= i64::MAX as f64 {
        true => json!(value as i64),
        false => json!(value),
    };
    Tree::Map(parts.chain(quotas.iter().map(|(key, value)| leaf(key, number(*value)))).collect())
}

fn to_json(tree: &Tree) -> Value {
    match tree {
        Tree::Leaf(value) => value.clone(),
        Tree::List(items) => items.iter().map(to_json).collect(),
        Tree::Map(fields) => fields.iter().map(|(key, it)| (key.clone(), to_json(it))).collect(),
    }
}

/// `is_item`: the first line continues behind the hyphen of a list.
fn write_yaml(out: &mut String, tree: &Tree, depth: usize, is_item: bool) {
    let indent = "  ".repeat(depth);
    match tree {
        Tree::Leaf(value) => out.push_str(&(scalar(value) + "\n")),
        Tree::List(items) => {
            for item in items {
                out.push_str(&format!("{indent}- "));
                write_yaml(out, item, depth + 1, true);
            }
        }
        Tree::Map(fields) => {
            for (at, (key, value)) in fields.iter().enumerate() {
                let indent = if is_item && at == 0 { "" } else { &indent };
                let next = match value {
                    Tree::Leaf(_) => " ",
                    Tree::List(items) if items.is_empty() => " []\n",
                    Tree::Map(fields) if fields.is_empty() => " {}\n",
                    Tree::List(_) | Tree::Map(_) => "\n",
                };
                out.push_str(&format!("{indent}{}:{next}", text(key)));
                write_yaml(out, value, depth + 1, false);
            }
        }
    }
}

fn scalar(value: &Value) -> String {
    match value {
        Value::String(string) => text(string),
        Value::Array(items) => format!("[{}]", Vec::from_iter(items.iter().map(scalar)).join(", ")),
        other => other.to_string(),
    }
}

/// Quotes a text unless every YAML parser reads it as this text. Escapes all that is not a visible
/// letter, so that names cannot influence a terminal, and `apply` does not take them for typography.
fn text(string: &str) -> String {
    const WORDS: [&str; 9] = ["null", "true", "false", "yes", "no", "on", "off", "y", "n"];
    let is_plain = string.starts_with(|it: char| it.is_ascii_alphabetic())
        && string.chars().all(|it| it.is_ascii_alphanumeric() || "._-/,=@*:".contains(it))
        && !string.ends_with(':')
        && !WORDS.iter().any(|word| word.eq_ignore_ascii_case(string));
    if is_plain { string.to_owned() } else { escaped(&json!(string).to_string()) }
}

/// Escapes the controls, spaces and marks that JSON leaves as they are.
fn escaped(json: &str) -> String {
    let mut out = String::with_capacity(json.len());
    for letter in json.chars() {
        // YAML has no pairs of surrogates, and no letter that needs one is a control.
        if matches!(letter, ' '..='~' | '\u{10000}'..) || letter.is_alphanumeric() {
            out.push(letter);
        } else {
            // Writing to a string cannot fail.
            let _ = write!(out, "\\u{:04x}", u32::from(letter));
        }
    }
    out
}
