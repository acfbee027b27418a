//! Turns the descriptor of a file with an edition into proto2 with the same encoding, and back.
//! prost-reflect obeys no features, so they wait in a table meanwhile.

use std::collections::{HashMap, HashSet};

use prost::Message as _;
use prost::encoding::{WireType, decode_key, decode_varint};
use prost_reflect::prost_types::UninterpretedOption;
use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::{DynamicMessage, ReflectMessage as _, Value};

use super::editions::tokens;

/// The fields of `FeatureSet` and their values. Both are numbered from 1.
const FEATURES: [(&str, &[&str]); 8] = [
    ("field_presence", &["EXPLICIT", "IMPLICIT", "LEGACY_REQUIRED"]),
    ("enum_type", &["OPEN", "CLOSED"]),
    ("repeated_field_encoding", &["PACKED", "EXPANDED"]),
    ("utf8_validation", &["", "VERIFY", "NONE"]),
    ("message_encoding", &["LENGTH_PREFIXED", "DELIMITED"]),
    ("json_format", &["ALLOW", "LEGACY_BEST_EFFORT"]),
    ("enforce_naming_style", &["STYLE2024", "STYLE_LEGACY"]),
    ("default_symbol_visibility", &["EXPORT_ALL", "EXPORT_TOP_LEVEL", "LOCAL_ALL", "STRICT"]),
];
const PRESENCE: usize = 0;
const REPETITION: usize = 2;
const NESTING: usize = 4;

/// With their numbers in a descriptor.
pub(crate) const EDITIONS: [(&str, i32); 2] = [("2023", 1000), ("2024", 1001)];

/// The number of each feature's value; 0 if it is not set.
type FeatureSet = [u8; FEATURES.len()];

pub(crate) struct Edition {
    pub name: &'static str,
    number: i32,
    /// By the full name of a declaration; the file has the empty name.
    features: HashMap<String, FeatureSet>,
}

fn text(of: &DynamicMessage, field: &str) -> String {
    of.get_field_by_name(field).and_then(|it| it.as_str().map(str::to_owned)).unwrap_or_default()
}

fn constant(of: &DynamicMessage, field: &str) -> Option<i32> {
    of.get_field_by_name(field).filter(|_| of.has_field_by_name(field))?.as_enum_number()
}

fn options(of: &mut DynamicMessage) -> Option<&mut DynamicMessage> {
    of.get_field_by_name_mut("options")?.as_message_mut()
}

/// Passes a declaration and all those in it with their full names.
fn visit(outer: &mut DynamicMessage, name: &str, with: &mut dyn FnMut(&str, &mut DynamicMessage)) {
    with(name, outer);
    let scope = match outer.descriptor().name() {
        "FileDescriptorProto" => text(outer, "package"),
        // The values of an enum are its siblings.
        "EnumDescriptorProto" => name.rsplit_once('.').map_or("", |it| it.0).to_owned(),
        _ => name.to_owned(),
    };
    for list in outer.fields_mut().filter_map(|(_, it)| it.as_list_mut()) {
        for inner in list.iter_mut().filter_map(Value::as_message_mut) {
            if inner.has_field_by_name("name") {
                let name = format!("{scope}.{}", text(inner, "name"));
                visit(inner, name.trim_start_matches('.'), with);
            }
        }
    }
}

/// The number of the edition that a descriptor declares.
pub(crate) fn declared(file: &DynamicMessage) -> Option<i32> {
    constant(file, "edition")
}

pub(crate) fn is_feature(option: &UninterpretedOption) -> bool {
    option.name.first().is_some_and(|it| it.name_part == "features")
}

/// Returns whether the option has only known features.
fn read_option(option: &UninterpretedOption, set: &mut FeatureSet) -> bool {
    let mut words = Vec::from_iter(option.name.iter().skip(1).map(|it| it.name_part.as_str()));
    words.extend(option.identifier_value.as_deref());
    words.extend(tokens(option.aggregate_value()).map(|it| it.1).filter(|it| !":,;".contains(it)));
    let mut known = 0;
    for pair in words.windows(2) {
        if let Some(at) = FEATURES.iter().position(|it| it.0 == pair[0])
            && let Some(value) = FEATURES[at].1.iter().position(|it| *it == pair[1])
        {
            (set[at], known) = (value as u8 + 1, known + 2);
        }
    }
    known == words.len()
}

/// Takes the features out of the options of a descriptor or a parsed text. Also returns whether the
/// declaration is the entry of a map.
fn take_features(declaration: &mut DynamicMessage) -> Option<(FeatureSet, bool)> {
    declaration.has_field_by_name("options").then_some(())?;
    let (options, mut set) = (options(declaration)?, FeatureSet::default());
    let features = options.take_field_by_name("features");
    // As bytes, because prost-reflect lacks the newer ones.
    let bytes = features.and_then(|it| Some(it.as_message()?.encode_to_vec())).unwrap_or_default();
    let mut rest = &bytes[..];
    while let (Ok((field, kind)), Ok(value)) = (decode_key(&mut rest), decode_varint(&mut rest)) {
        match (kind, set.get_mut(field as usize - 1)) {
            (WireType::Varint, Some(slot)) => *slot = value as u8,
            (WireType::Varint, None) => {}
            // The features of a programming language.
            _ => rest = rest.get(value as usize..).unwrap_or_default(),
        }
    }
    let mut is_entry =
        options.get_field_by_name("map_entry").is_some_and(|it| it.as_bool() == Some(true));
    options.get_field_by_name_mut("uninterpreted_option")?.as_list_mut()?.retain(|option| {
        let option = option.as_message().and_then(|it| it.transcode_to().ok());
        let option: UninterpretedOption = option.unwrap_or_default();
        is_entry |= option.identifier_value() == "true"
            && option.name.iter().all(|it| it.name_part == "map_entry");
        !(is_feature(&option) && read_option(&option, &mut set))
    });
    Some((set, is_entry))
}

impl Edition {
    /// Leaves `file` as proto2. `edition` is one of [`EDITIONS`].
    pub(crate) fn extract(
        file: &mut DynamicMessage,
        (name, number): (&'static str, i32),
    ) -> Edition {
        let (mut features, mut entries) = (HashMap::new(), HashSet::new());
        file.clear_field_by_name("edition");
        file.clear_field_by_name("syntax");
        visit(file, "", &mut |name, declaration| {
            let (set, is_entry) = take_features(declaration).unwrap_or_default();
            if set != FeatureSet::default() {
                features.insert(name.to_owned(), set);
            }
            if is_entry {
                entries.insert(name.to_owned());
            }
        });
        let edition = Edition { name, number, features };
        visit(file, "", &mut |name, field| {
            let (scope, of) =
                (name.rsplit_once('.').map_or("", |it| it.0), text(field, "type_name"));
            let related = [scope, &format!("{scope}.{of}"), of.trim_start_matches('.')];
            // Features do not change the encoding of maps.
            if field.descriptor().name() == "FieldDescriptorProto"
                && !related.iter().any(|it| entries.contains(*it))
            {
                edition.apply(name, field);
            }
        });
        edition
    }

    fn value(&self, name: &str, feature: usize) -> Option<&'static str> {
        let at = usize::from(self.features.get(name)?[feature]).checked_sub(1)?;
        FEATURES[feature].1.get(at).copied().filter(|it| !it.is_empty())
    }

    /// Only files and fields can set the features that change the encoding.
    fn apply(&self, name: &str, field: &mut DynamicMessage) {
        let has =
            |feature, value| self.value(name, feature).or(self.value("", feature)) == Some(value);
        let is_repeated = constant(field, "label") == Some(Label::Repeated as i32);
        if has(PRESENCE, "LEGACY_REQUIRED") && !is_repeated {
            field.set_field_by_name("label", Value::EnumNumber(Label::Required as i32));
        }
        // A parsed text does not tell messages from enums. The compiler ignores what does not apply.
        let of = constant(field, "type").and_then(|it| Type::try_from(it).ok());
        if has(NESTING, "DELIMITED") && matches!(of, None | Some(Type::Message)) {
            field.set_field_by_name("type", Value::EnumNumber(Type::Group as i32));
        }
        if is_repeated
            && !has(REPETITION, "EXPANDED")
            && let Some(options) = options(field)
        {
            options.set_field_by_name("packed", Value::Bool(true));
        }
    }

    /// The reverse of [`Edition::extract`].
    pub(crate) fn restore(&self, file: &mut DynamicMessage) {
        file.set_field_by_name("syntax", Value::String("editions".to_owned()));
        file.set_field_by_name("edition", Value::EnumNumber(self.number));
        visit(file, "", &mut |name, it| {
            if constant(it, "label") == Some(Label::Required as i32) {
                it.set_field_by_name("label", Value::EnumNumber(Label::Optional as i32));
            }
            if constant(it, "type") == Some(Type::Group as i32) {
                it.set_field_by_name("type", Value::EnumNumber(Type::Message as i32));
            }
            let Some(options) = options(it) else { return };
            options.clear_field_by_name("packed");
            let set = (0..FEATURES.len()).filter(|at| self.value(name, *at).is_some());
            let set =
                Vec::from_iter(set.flat_map(|at| [(at as u8 + 1) << 3, self.features[name][at]]));
            if !set.is_empty()
                && let Some(Value::Message(features)) = options.get_field_by_name_mut("features")
            {
                features.merge(&*set).expect("each feature is an enum");
            } else if options.encoded_len() == 0 {
                it.clear_field_by_name("options");
            }
        });
    }

    /// The features of a declaration as options in a text.
    pub(crate) fn assignments(&self, name: &str) -> Vec<String> {
        let one =
            |at: usize| Some(format!("features.{} = {}", FEATURES[at].0, self.value(name, at)?));
        (0..FEATURES.len()).filter_map(one).collect()
    }
}
