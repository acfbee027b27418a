//! Writes a compiled Protobuf file as text, without comments and with full type names. Messages
//! keep their order, because records name them by index.

use std::collections::HashSet;

use prost_reflect::prost_types::FieldDescriptorProto;
use prost_reflect::{
    Cardinality, DynamicMessage, EnumDescriptor, ExtensionDescriptor, FieldDescriptor,
    FileDescriptor, Kind, MessageDescriptor, ServiceDescriptor, Syntax, Value,
};

use super::features::Edition;
use crate::limits::MAX_DEPTH;
use klog_base::Order as _;

const MAX_FIELD_NUMBER: i64 = (1 << 29) - 1;

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Layout {
    Kept,
    /// Sorts imports, and fields by number.
    Sorted,
    /// Also writes each map as `map<…>`, though that changes the indexes of later messages.
    ImpliedMaps,
}

pub(crate) fn file(file: &FileDescriptor, edition: Option<&Edition>, layout: Layout) -> String {
    let (normalize, implies_maps) = (layout != Layout::Kept, layout == Layout::ImpliedMaps);
    let is_proto3 = file.syntax() == Syntax::Proto3;
    let mut text = Text {
        out: String::new(),
        indent: 0,
        is_proto3,
        edition,
        normalize,
        implies_maps,
        groups: HashSet::new(),
    };
    text.line(match edition {
        Some(edition) => format!("edition = \"{}\";", edition.name),
        None => format!("syntax = \"proto{}\";", if is_proto3 { 3 } else { 2 }),
    });
    if !file.package_name().is_empty() {
        text.line(format!("package {};", file.package_name()));
    }
    let proto = file.file_descriptor_proto();
    let mut imports: Vec<_> = proto.dependency.iter().zip(0..).collect();
    if normalize {
        imports.order();
    }
    for (name, at) in imports {
        let public = if proto.public_dependency.contains(&at) { "public " } else { "" };
        text.line(format!("import {public}{};", quoted(name.as_bytes())));
    }
    text.options("", &file.options());
    let groups: HashSet<_> = file.extensions().filter_map(|it| text.group_of(&it)).collect();
    for message in file.messages().filter(|it| !groups.contains(it.full_name())) {
        text.message(&message);
    }
    file.enums().for_each(|it| text.enumeration(&it));
    file.extensions().for_each(|it| text.extension(&it));
    file.services().for_each(|it| text.service(&it));
    text.out
}

struct Text<'a> {
    out: String,
    indent: usize,
    is_proto3: bool,
    edition: Option<&'a Edition>,
    normalize: bool,
    implies_maps: bool,
    /// The groups that are printed.
    groups: HashSet<String>,
}

/// The shared parts of fields and extensions.
struct Declaration<'a> {
    proto: &'a FieldDescriptorProto,
    label: &'static str,
    kind: Kind,
    is_group: bool,
    options: Vec<String>,
}

impl Text<'_> {
    /// An edition has no groups: its delimited fields name ordinary messages.
    fn group_of(&self, extension: &ExtensionDescriptor) -> Option<String> {
        let kind = (extension.is_group() && self.edition.is_none()).then(|| extension.kind())?;
        Some(kind.as_message()?.full_name().to_owned())
    }

    fn reserve(&mut self, name: &str) {
        let is_word = name.starts_with(|it: char| !it.is_ascii_digit())
            && name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
        let name = if self.edition.is_some() && is_word {
            name.to_owned()
        } else {
            quoted(name.as_bytes())
        };
        self.line(format!("reserved {name};"));
    }

    /// The options and features of the declaration with a full name.
    fn assignments(&self, name: &str, options: &DynamicMessage) -> Vec<String> {
        let mut all = assignments(options);
        if let Some(edition) = self.edition {
            all.retain(|it| it != "packed = true");
            all.extend(edition.assignments(name));
        }
        all
    }

    fn line(&mut self, line: String) {
        self.out.extend(std::iter::repeat_n("  ", self.indent));
        self.out.push_str(&line);
        self.out.push('\n');
    }

    fn block(&mut self, head: String, content: impl FnOnce(&mut Text)) {
        if self.indent == 0 {
            self.out.push('\n');
        }
        self.line(format!("{head} {{"));
        self.indent += 1;
        content(self);
        self.indent -= 1;
        self.line("}".to_owned());
    }

    fn options(&mut self, name: &str, options: &DynamicMessage) {
        self.assignments(name, options)
            .into_iter()
            .for_each(|option| self.line(format!("option {option};")));
    }

    fn message(&mut self, message: &MessageDescriptor) {
        self.block(format!("message {}", message.name()), |text| text.body(message));
    }

    fn body(&mut self, message: &MessageDescriptor) {
        self.options(message.full_name(), &message.options());
        let proto = message.descriptor_proto();
        for range in &proto.reserved_range {
            let range = span(range.start(), i64::from(range.end()) - 1, MAX_FIELD_NUMBER);
            self.line(format!("reserved {range};"));
        }
        for name in &proto.reserved_name {
            self.reserve(name);
        }
        for range in &proto.extension_range {
            let range = span(range.start(), i64::from(range.end()) - 1, MAX_FIELD_NUMBER);
            self.line(format!("extensions {range};"));
        }
        // `map<…>` puts its entry behind the declared messages. An entry before one of those stays
        // a declared message, so that the indexes stay.
        let nested: Vec<_> = message.child_messages().collect();
        let declared = nested.iter().rposition(|it| !it.is_map_entry()).map_or(0, |at| at + 1);
        let entries = nested.iter().skip(if self.implies_maps { 0 } else { declared });
        let mut implied: HashSet<_> =
            entries.filter(|it| it.is_map_entry()).map(|it| it.full_name().to_owned()).collect();
        let declared_fields =
            proto.field.iter().filter_map(|it| message.get_field_by_name(it.name()));
        let mut fields: Vec<_> = declared_fields.collect();
        if self.normalize {
            fields.order_by_key(FieldDescriptor::number);
        }
        let mut oneofs = HashSet::new();
        for field in &fields {
            match field.containing_oneof().filter(|oneof| !oneof.is_synthetic()) {
                None => self.field(field, false, &implied),
                Some(oneof) if oneofs.insert(oneof.name().to_owned()) => {
                    self.block(format!("oneof {}", oneof.name()), |text| {
                        text.options(oneof.full_name(), &oneof.options());
                        let mut members: Vec<_> = oneof.fields().collect();
                        if text.normalize {
                            members.order_by_key(FieldDescriptor::number);
                        }
                        members.iter().for_each(|member| text.field(member, true, &implied));
                    });
                }
                Some(_) => {}
            }
        }
        let groups = fields
            .iter()
            .filter(|field| field.is_group() && self.edition.is_none())
            .map(FieldDescriptor::kind);
        implied.extend(groups.filter_map(|kind| Some(kind.as_message()?.full_name().to_owned())));
        implied.extend(message.child_extensions().filter_map(|it| self.group_of(&it)));
        for inner in nested.iter().filter(|it| !implied.contains(it.full_name())) {
            self.message(inner);
        }
        message.child_enums().for_each(|it| self.enumeration(&it));
        message.child_extensions().for_each(|it| self.extension(&it));
    }

    fn label(&self, cardinality: Cardinality, proto: &FieldDescriptorProto) -> &'static str {
        match cardinality {
            Cardinality::Repeated => "repeated ",
            _ if self.edition.is_some() => "",
            Cardinality::Required => "required ",
            Cardinality::Optional if !self.is_proto3 || proto.proto3_optional() => "optional ",
            Cardinality::Optional => "",
        }
    }

    fn field(&mut self, field: &FieldDescriptor, in_oneof: bool, implied: &HashSet<String>) {
        let (proto, kind) = (field.field_descriptor_proto(), field.kind());
        let mut options = self.assignments(field.full_name(), &field.options());
        if field.json_name() != camel_case(field.name()) {
            options.insert(0, format!("json_name = {}", quoted(field.json_name().as_bytes())));
        }
        if let Kind::Message(entry) = &kind
            && implied.contains(entry.full_name())
            && let (Some(key), Some(value)) = (entry.get_field(1), entry.get_field(2))
        {
            let (key, value) = (type_name(&key.kind()), type_name(&value.kind()));
            let (name, number, options) = (field.name(), field.number(), bracketed(&options));
            return self.line(format!("map<{key}, {value}> {name} = {number}{options};"));
        }
        let label = if in_oneof { "" } else { self.label(field.cardinality(), proto) };
        self.declare(Declaration { proto, label, kind, is_group: field.is_group(), options });
    }

    fn extension(&mut self, extension: &ExtensionDescriptor) {
        self.block(format!("extend .{}", extension.containing_message().full_name()), |text| {
            let proto = extension.field_descriptor_proto();
            text.declare(Declaration {
                proto,
                label: text.label(extension.cardinality(), proto),
                kind: extension.kind(),
                is_group: extension.is_group(),
                options: text.assignments(extension.full_name(), &extension.options()),
            });
        });
    }

    fn declare(&mut self, Declaration { proto, label, kind, is_group, mut options }: Declaration) {
        if let Some(default) = &proto.default_value {
            let default = match kind {
                Kind::String => quoted(default.as_bytes()),
                // The descriptor has bytes with their escapes.
                Kind::Bytes => format!("\"{default}\""),
                _ => default.clone(),
            };
            options.insert(0, format!("default = {default}"));
        }
        let (name, number, options) = (proto.name(), proto.number(), bracketed(&options));
        match &kind {
            // A descriptor from outside may name any message as a group, also an enclosing one.
            Kind::Message(group) if is_group && self.may_open(group) => {
                let head = format!("{label}group {} = {number}{options}", group.name());
                self.block(head, |text| text.body(group));
            }
            _ => self.line(format!("{label}{} {name} = {number}{options};", type_name(&kind))),
        }
    }

    fn may_open(&mut self, group: &MessageDescriptor) -> bool {
        self.edition.is_none()
            && self.indent < MAX_DEPTH
            && self.groups.insert(group.full_name().to_owned())
    }

    fn enumeration(&mut self, enumeration: &EnumDescriptor) {
        self.block(format!("enum {}", enumeration.name()), |text| {
            text.options(enumeration.full_name(), &enumeration.options());
            let proto = enumeration.enum_descriptor_proto();
            for range in &proto.reserved_range {
                let range = span(range.start(), range.end().into(), i32::MAX.into());
                text.line(format!("reserved {range};"));
            }
            for name in &proto.reserved_name {
                text.reserve(name);
            }
            let values =
                proto.value.iter().filter_map(|it| enumeration.get_value_by_name(it.name()));
            let mut values: Vec<_> = values.collect();
            // The first value is the default.
            if let (true, [_, rest @ ..]) = (text.normalize, &mut values[..]) {
                rest.order_by_key(|value| value.number());
            }
            for value in values {
                let options = bracketed(&text.assignments(value.full_name(), &value.options()));
                text.line(format!("{} = {}{options};", value.name(), value.number()));
            }
        });
    }

    fn service(&mut self, service: &ServiceDescriptor) {
        self.block(format!("service {}", service.name()), |text| {
            text.options(service.full_name(), &service.options());
            for method in service.methods() {
                let side = |streams: bool, message: MessageDescriptor| {
                    format!("({}.{})", if streams { "stream " } else { "" }, message.full_name())
                };
                let input = side(method.is_client_streaming(), method.input());
                let output = side(method.is_server_streaming(), method.output());
                let head = format!("rpc {}{input} returns {output}", method.name());
                text.block(head, |text| text.options(method.full_name(), &method.options()));
            }
        });
    }
}

pub(crate) fn type_name(kind: &Kind) -> String {
    match kind {
        Kind::Message(message) => format!(".{}", message.full_name()),
        Kind::Enum(enumeration) => format!(".{}", enumeration.full_name()),
        // The debug form of a scalar is its name in Protobuf.
        scalar => format!("{scalar:?}"),
    }
}

fn span(first: i32, last: i64, max: i64) -> String {
    match last {
        _ if last == i64::from(first) => first.to_string(),
        _ if last >= max => format!("{first} to max"),
        _ => format!("{first} to {last}"),
    }
}

/// The JSON name that a field has unless an option sets another.
fn camel_case(name: &str) -> String {
    let capitalized = |(at, word): (usize, &str)| match word.split_at_checked(1) {
        Some((first, rest)) if at > 0 => first.to_ascii_uppercase() + rest,
        _ => word.to_owned(),
    };
    name.split('_').enumerate().map(capitalized).collect()
}

fn bracketed(options: &[String]) -> String {
    if options.is_empty() { String::new() } else { format!(" [{}]", options.join(", ")) }
}

fn assignments(options: &DynamicMessage) -> Vec<String> {
    let known =
        options.fields().map(|(field, value)| (field.name().to_owned(), field.kind(), value));
    let custom =
        options.extensions().map(|(it, value)| (format!("({})", it.full_name()), it.kind(), value));
    let assign = |(name, kind, value): (String, Kind, &Value)| {
        let values = literals(&kind, value).into_iter();
        values.map(move |literal| format!("{name} = {literal}"))
    };
    known.chain(custom).flat_map(assign).collect()
}

/// A value in Protobuf's text format; several for a list or a map.
fn literals(kind: &Kind, value: &Value) -> Vec<String> {
    let float = |number: f64| format!("{number:?}").replace("NaN", "nan");
    vec![match value {
        Value::List(items) => return items.iter().flat_map(|item| literals(kind, item)).collect(),
        Value::Map(entries) => {
            let of = kind.as_message().and_then(|entry| entry.get_field(2));
            let of = of.map_or(Kind::String, |field| field.kind());
            let entry = |(key, value): (&prost_reflect::MapKey, &Value)| {
                let key = literals(&Kind::String, &key.clone().into()).concat();
                format!("{{ key: {key}, value: {} }}", literals(&of, value).concat())
            };
            let mut entries: Vec<_> = entries.iter().map(entry).collect();
            entries.order();
            return entries;
        }
        Value::Message(message) => {
            let member = |(field, value): (FieldDescriptor, &Value)| {
                let values = literals(&field.kind(), value).join(", ");
                match field.cardinality() {
                    Cardinality::Repeated => format!("{}: [{values}]", field.name()),
                    _ => format!("{}: {values}", field.name()),
                }
            };
            format!("{{ {} }}", message.fields().map(member).collect::<Vec<_>>().join(", "))
        }
        Value::EnumNumber(number) => {
            let known = kind.as_enum().and_then(|enumeration| enumeration.get_value(*number));
            known.map_or(number.to_string(), |value| value.name().to_owned())
        }
        Value::String(text) => quoted(text.as_bytes()),
        Value::Bytes(bytes) => quoted(bytes),
        Value::Bool(value) => value.to_string(),
        Value::I32(number) => number.to_string(),
        Value::I64(number) => number.to_string(),
        Value::U32(number) => number.to_string(),
        Value::U64(number) => number.to_string(),
        Value::F32(number) => float((*number).into()),
        Value::F64(number) => float(*number),
    }]
}

fn quoted(bytes: &[u8]) -> String {
    let mut out = String::from('"');
    for chunk in bytes.utf8_chunks() {
        for letter in chunk.valid().chars() {
            match letter {
                '"' | '\\' => out.extend(['\\', letter]),
                _ if letter.is_ascii_control() => out += &format!("\\{:03o}", u32::from(letter)),
                _ => out.push(letter),
            }
        }
        chunk.invalid().iter().for_each(|byte| out += &format!("\\{byte:03o}"));
    }
    out + "\""
}
