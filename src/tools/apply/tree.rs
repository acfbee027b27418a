//! Writes a tree of values as YAML or JSON that is safe to show on a terminal.

use std::fmt::Write as _;

use serde_json::{Value, json};

/// The output, in the order in which it is printed.
pub(crate) enum Tree {
    /// Text, a number, or a short list.
    Leaf(Value),
    List(Vec<Tree>),
    Map(Vec<(String, Tree)>),
}

pub(crate) fn leaf(key: &str, value: impl Into<Value>) -> (String, Tree) {
    (key.to_owned(), Tree::Leaf(value.into()))
}

impl Tree {
    pub(crate) fn yaml(&self) -> String {
        let mut text = String::new();
        write_yaml(&mut text, self, 0, false);
        text
    }

    /// The tree as JSON on one line.
    pub(crate) fn json(&self) -> String {
        format!("{}\n", escaped(&to_json(self).to_string()))
    }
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
