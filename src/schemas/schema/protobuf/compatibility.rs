//! Decides whether a Protobuf reader understands a writer's messages. docs/schemas.md has the
//! verdict for each kind of change; they follow Confluent's registry.

use std::collections::{BTreeMap, HashSet};

use prost_reflect::{
    Cardinality, FieldDescriptor, FileDescriptor, Kind, MessageDescriptor, OneofDescriptor,
};

use super::print::type_name;
use crate::Incompatibility;
use crate::budget::Steps;
use crate::limits::MAX_REASONS;

pub(crate) fn check(
    reader: &FileDescriptor,
    writer: &FileDescriptor,
    mut steps: Steps<'_>,
) -> Vec<Incompatibility> {
    let mut check = Check::default();
    let (new, old) = (reader.package_name(), writer.package_name());
    if new != old {
        check.refuse("PACKAGE_CHANGED", "", format!("the reader has {new:?}, the writer {old:?}"));
        return check.found;
    }
    let mut declared: Vec<_> = writer.messages().collect();
    while let Some(message) = declared.pop() {
        declared.extend(message.child_messages().filter(|it| !it.is_map_entry()));
        match reader.parent_pool().get_message_by_name(message.full_name()) {
            Some(same) => check.compare_later(same, message),
            None => {
                let text = "the reader lacks the message".to_owned();
                check.refuse("MESSAGE_REMOVED", message.full_name(), text);
            }
        }
    }
    while let Some((reader, writer)) = check.pending.pop() {
        if !steps.take(1 + reader.fields().len() + writer.fields().len()) {
            return vec![Incompatibility::too_complex()];
        }
        check.fields(&reader, &writer);
        check.oneofs(&reader, &writer);
    }
    check.found
}

#[derive(Default)]
struct Check {
    /// Pairs of the reader's and the writer's message, also from imports.
    pending: Vec<(MessageDescriptor, MessageDescriptor)>,
    seen: HashSet<(String, String)>,
    found: Vec<Incompatibility>,
}

/// Types in one family have the same encoding.
#[derive(PartialEq)]
enum Family {
    Varint,
    Zigzag,
    Fixed32,
    Fixed64,
    Float,
    Double,
    Text,
    Message,
}

fn family(kind: &Kind) -> Family {
    match kind {
        Kind::Int32 | Kind::Int64 | Kind::Uint32 | Kind::Uint64 | Kind::Bool | Kind::Enum(_) => {
            Family::Varint
        }
        Kind::Sint32 | Kind::Sint64 => Family::Zigzag,
        Kind::Fixed32 | Kind::Sfixed32 => Family::Fixed32,
        Kind::Fixed64 | Kind::Sfixed64 => Family::Fixed64,
        Kind::Float => Family::Float,
        Kind::Double => Family::Double,
        Kind::String | Kind::Bytes => Family::Text,
        Kind::Message(_) => Family::Message,
    }
}

/// `optional` in proto3 makes a oneof that the text does not have.
fn oneof_of(field: &FieldDescriptor) -> Option<OneofDescriptor> {
    field.containing_oneof().filter(|oneof| !oneof.is_synthetic())
}

impl Check {
    fn refuse(&mut self, kind: &'static str, place: &str, description: String) {
        if self.found.len() < MAX_REASONS {
            self.found.push(Incompatibility::new(kind, place, description));
        }
    }

    fn compare_later(&mut self, reader: MessageDescriptor, writer: MessageDescriptor) {
        if self.seen.insert((reader.full_name().to_owned(), writer.full_name().to_owned())) {
            self.pending.push((reader, writer));
        }
    }

    fn fields(&mut self, reader: &MessageDescriptor, writer: &MessageDescriptor) {
        let is_required = |field: &FieldDescriptor| field.cardinality() == Cardinality::Required;
        for field in reader.fields() {
            let written = writer.get_field(field.number());
            if is_required(&field) && !written.as_ref().is_some_and(is_required) {
                let text = "the reader requires a field that the writer may omit".to_owned();
                self.refuse("REQUIRED_FIELD_ADDED", field.full_name(), text);
            }
            if let Some(written) = written {
                self.field(&field, &written);
            }
        }
        for field in writer.fields().filter(|it| reader.get_field(it.number()).is_none()) {
            if is_required(&field) {
                let text = "the reader lacks a required field".to_owned();
                self.refuse("REQUIRED_FIELD_REMOVED", field.full_name(), text);
            }
        }
    }

    fn field(&mut self, reader: &FieldDescriptor, writer: &FieldDescriptor) {
        let (new, old, place) = (reader.kind(), writer.kind(), reader.full_name());
        let text = || format!("the reader has {}, the writer {}", type_name(&new), type_name(&old));
        match (&new, &old) {
            (Kind::Message(new), Kind::Message(old)) => {
                let are_maps = reader.is_map() && writer.is_map();
                if reader.is_group() != writer.is_group() || reader.is_map() != writer.is_map() {
                    self.refuse("FIELD_KIND_CHANGED", place, text());
                } else if are_maps || new.full_name() == old.full_name() {
                    self.compare_later(new.clone(), old.clone());
                } else {
                    self.refuse("FIELD_NAMED_TYPE_CHANGED", place, text());
                }
            }
            (Kind::Message(_), _) | (_, Kind::Message(_)) => {
                self.refuse("FIELD_KIND_CHANGED", place, text());
            }
            _ if family(&new) != family(&old) => {
                self.refuse("FIELD_SCALAR_KIND_CHANGED", place, text());
            }
            _ if reader.is_list() != writer.is_list() && family(&new) != Family::Text => {
                let text = "only one side repeats the number, and repeated numbers may be packed";
                self.refuse("FIELD_NUMERIC_LABEL_CHANGED", place, text.to_owned());
            }
            _ => {}
        }
    }

    /// A reader keeps only one field of a oneof, and cannot tell an unknown one from none.
    fn oneofs(&mut self, reader: &MessageDescriptor, writer: &MessageDescriptor) {
        let mut kept = HashSet::new();
        for oneof in reader.oneofs().filter(|oneof| !oneof.is_synthetic()) {
            kept.insert(oneof.name().to_owned());
            // The writer sets at most one field of each of these at a time.
            let mut sources = BTreeMap::new();
            for field in oneof.fields().filter_map(|field| writer.get_field(field.number())) {
                let source = oneof_of(&field).map(|it| it.name().to_owned());
                // A renamed oneof is still the same one.
                kept.extend(source.clone());
                sources.insert(source.clone().unwrap_or(field.name().to_owned()), source.is_some());
            }
            if sources.len() > 1 {
                let kind = match sources.values().any(|is_oneof| *is_oneof) {
                    true => "FIELD_MOVED_TO_EXISTING_ONEOF",
                    false => "MULTIPLE_FIELDS_MOVED_TO_ONEOF",
                };
                let names = Vec::from_iter(sources.into_keys()).join(" and ");
                self.refuse(
                    kind,
                    oneof.full_name(),
                    format!("the writer may set {names} together"),
                );
            }
        }
        for field in writer.fields() {
            let Some(oneof) = oneof_of(&field).filter(|it| kept.contains(it.name())) else {
                continue;
            };
            if reader.get_field(field.number()).is_none() {
                let text = format!("the reader's oneof {} lacks the field", oneof.name());
                self.refuse("ONEOF_FIELD_REMOVED", field.full_name(), text);
            }
        }
    }
}
