//! Rewrites a file of the editions 2023 and 2024 as proto2 with the same encoding, because protox
//! knows no editions.

use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::prost_types::{
    DescriptorProto, FieldDescriptorProto, FileDescriptorProto, UninterpretedOption,
};

/// The words, strings and signs of a text, each with the space and comments before it.
fn tokens(mut rest: &str) -> impl Iterator<Item = (&str, &str)> {
    std::iter::from_fn(move || {
        let mut start = rest.trim_start();
        while let Some((open, close)) =
            [("//", "\n"), ("/*", "*/")].into_iter().find(|it| start.starts_with(it.0))
        {
            start = start[open.len()..].split_once(close)?.1.trim_start();
        }
        let is_word = |it: char| it.is_ascii_alphanumeric() || it == '_' || it == '.';
        let mut is_escaped = false;
        let end = match start.chars().next()? {
            quote @ ('"' | '\'') => start[1..]
                .find(|it| {
                    let is_end = it == quote && !is_escaped;
                    is_escaped = it == '\\' && !is_escaped;
                    is_end
                })
                .map(|at| at + 2),
            first if is_word(first) => start.find(|it| !is_word(it)),
            sign => Some(sign.len_utf8()),
        };
        let (space, token) =
            (&rest[..rest.len() - start.len()], &start[..end.unwrap_or(start.len())]);
        rest = &start[token.len()..];
        Some((space, token))
    })
}

/// The edition that a file declares.
pub fn of(text: &str) -> Option<&str> {
    let mut tokens = tokens(text).map(|(_, token)| token);
    (tokens.next()? == "edition").then_some(tokens.nth(1)?.trim_matches(['"', '\'']))
}

/// Keeps the lines. [`apply_features`] completes the parsed result.
pub fn as_proto2(text: &str) -> String {
    const NO_LABEL: [&str; 11] = [
        "message",
        "enum",
        "oneof",
        "extend",
        "extensions",
        "option",
        "reserved",
        "repeated",
        "map",
        ";",
        "}",
    ];
    // The first word of the current statement, and of those around it.
    let (mut statement, mut scopes, mut out) = (None, Vec::new(), String::new());
    let mut tokens = tokens(text).peekable();
    while let Some((space, token)) = tokens.next() {
        out.push_str(space);
        match (statement, token, tokens.peek().map(|next| next.1)) {
            (None, "export" | "local", Some("message" | "enum")) => continue,
            (None, "import", Some("option")) => {
                tokens.find(|next| next.1 == ";");
                continue;
            }
            (None, "edition", _) if scopes.is_empty() => {
                tokens.nth(1);
                out.push_str("syntax = \"proto2\"");
            }
            (None, ..)
                if matches!(scopes.last(), Some(&("message" | "extend")))
                    && !NO_LABEL.contains(&token) =>
            {
                out.extend(["optional ", token])
            }
            (Some("reserved"), ..)
                if token.starts_with(|it: char| it.is_alphabetic() || it == '_')
                    && !["to", "max"].contains(&token) =>
            {
                out.extend(["\"", token, "\""])
            }
            _ => out.push_str(token),
        }
        let first = statement.unwrap_or(token);
        let is_block =
            |it: &str| ["message", "enum", "oneof", "extend", "service", "rpc"].contains(&it);
        statement = match token {
            ";" => None,
            "{" => {
                scopes.push(first);
                Some(first).filter(|it| !is_block(it))
            }
            "}" => scopes.pop().filter(|it| !is_block(it)),
            _ => Some(first),
        };
    }
    out
}

/// The features that change the encoding. Only files and fields can set them.
#[derive(Clone, Copy, Default)]
struct Features {
    is_required: bool,
    is_expanded: bool,
    is_delimited: bool,
}

pub fn is_feature(option: &UninterpretedOption) -> bool {
    option.name.first().is_some_and(|it| it.name_part == "features")
}

impl Features {
    fn with(mut self, options: &[UninterpretedOption]) -> Features {
        for option in options.iter().filter(|it| is_feature(it)) {
            for value in
                tokens(option.aggregate_value()).map(|it| it.1).chain([option.identifier_value()])
            {
                match value {
                    "LEGACY_REQUIRED" => self.is_required = true,
                    "EXPANDED" | "PACKED" => self.is_expanded = value == "EXPANDED",
                    "DELIMITED" | "LENGTH_PREFIXED" => self.is_delimited = value == "DELIMITED",
                    _ => {}
                }
            }
        }
        self
    }

    fn message(self, message: &mut DescriptorProto) {
        let (entries, declared): (Vec<_>, Vec<_>) = message
            .nested_type
            .iter_mut()
            .partition(|it| it.options.as_ref().is_some_and(|it| it.map_entry()));
        let maps: std::collections::HashSet<&str> = entries.iter().map(|it| it.name()).collect();
        let fields = message.field.iter_mut().chain(&mut message.extension);
        fields.filter(|it| !maps.contains(it.type_name())).for_each(|it| self.field(it));
        declared.into_iter().for_each(|it| self.message(it));
    }

    fn field(self, field: &mut FieldDescriptorProto) {
        let own = field.options.as_ref().map_or(self, |it| self.with(&it.uninterpreted_option));
        if own.is_required {
            field.set_label(Label::Required);
        }
        let is_number =
            field.type_name.is_none() && !matches!(field.r#type(), Type::String | Type::Bytes);
        if is_number && field.label() == Label::Repeated && !own.is_expanded {
            field.options.get_or_insert_default().packed = Some(true);
        }
        if own.is_delimited && field.type_name.is_some() {
            field.set_type(Type::Group);
        }
    }
}

pub fn apply_features(file: &mut FileDescriptorProto) {
    let features =
        Features::default().with(file.options.as_ref().map_or(&[], |it| &it.uninterpreted_option));
    file.message_type.iter_mut().for_each(|it| features.message(it));
    file.extension.iter_mut().for_each(|it| features.field(it));
}
