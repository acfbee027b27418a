//! Compiles a Protobuf schema with its imports, all from memory.

use std::collections::HashMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use prost::Message as _;
use prost_reflect::prost_types::{DescriptorProto, FileDescriptorProto, UninterpretedOption};
use prost_reflect::{DynamicMessage, FileDescriptor, ReflectMessage as _, Value};
use protox::file::{File, FileResolver, GoogleFileResolver};

use super::bounds::{Bounds, is_too_deep};
use super::features::{self, EDITIONS, Edition};
use super::{built_in, editions};
use crate::limits::MAX_IMPORT_DEPTH;
use crate::{Format, Import, InvalidSchema};
use klog_base::Order as _;

/// The file name of the schema itself, as in Confluent's registry.
const OWN_NAME: &str = "default";

const META: &str = "confluent/meta.proto";
/// The compiler searches the positions and the text for each error, so larger files lose them.
const MAX_POSITIONS: usize = 3000;
const MAX_SOURCE_BYTES: usize = 64 << 10;

/// The treatment of custom options.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Options {
    /// The imports define them.
    Imported,
    /// Kafka Connect uses those of [`META`] without importing it.
    WithMeta,
    Dropped,
}

pub(crate) fn file(
    text: &str,
    imports: &[Import],
    options: Options,
) -> Result<(FileDescriptor, Option<Edition>), InvalidSchema> {
    let imports = imports.iter().map(|import| (import.name.as_str(), import.text.as_str()));
    let (mut files, mut depths) = (HashMap::new(), HashMap::new());
    let (mut bounds, mut edition) = (Bounds::default(), None);
    for (name, text) in imports.chain([(OWN_NAME, text)]) {
        let file;
        (file, edition) = read(name, text, options, &mut bounds)?;
        // The compiler follows imports recursively. Each file follows its own imports, so one
        // that comes later, or never, is missing here.
        let mut depth = 0;
        for import in &file.file_descriptor_proto().dependency {
            let known = depths.get(import.as_str()).copied();
            let known = known.or_else(|| built_in_file(import).is_ok().then_some(0));
            let missing = || InvalidSchema::MissingImport { name: import.clone() };
            depth = depth.max(1 + known.ok_or_else(missing)?);
        }
        if depth > MAX_IMPORT_DEPTH {
            return Err(InvalidSchema::TooManyImports);
        }
        if name == OWN_NAME || !files.contains_key(name) {
            depths.insert(name, depth);
            files.insert(name.to_owned(), file);
        }
    }
    let mut compiler = protox::Compiler::with_file_resolver(Files(files));
    compiler.open_file(OWN_NAME).map_err(refused)?;
    let file = compiler.descriptor_pool().get_file_by_name(OWN_NAME);
    let file = file.ok_or_else(|| invalid("the schema is empty"))?;
    // The custom options of a descriptor may not fit their definitions, and reading them would panic.
    if let Some(typed) =
        file.parent_pool().get_message_by_name("google.protobuf.FileDescriptorProto")
    {
        DynamicMessage::decode(typed, &*file.encode_to_vec()).map_err(invalid)?;
    }
    Ok((file, edition))
}

/// The paths that a Protobuf file imports, without the built-in ones.
///
/// # Errors
/// The text is not a Protobuf file.
pub fn imported_paths(text: &str) -> Result<Vec<String>, InvalidSchema> {
    crate::limits::check_sizes(text, &[])?;
    let mut paths = read(OWN_NAME, text, Options::Imported, &mut Bounds::default())?
        .0
        .file_descriptor_proto()
        .dependency
        .clone();
    paths.retain(|path| built_in_file(path).is_err());
    Ok(paths)
}

/// The `FileDescriptorProto` with its custom options, but without the positions in the text.
pub(crate) fn without_positions(file: &FileDescriptor, edition: Option<&Edition>) -> Vec<u8> {
    let whole = file.encode_to_vec();
    let Ok(mut message) = descriptor(&whole) else { return whole };
    message.clear_field_by_name("source_code_info");
    if let Some(edition) = edition {
        edition.restore(&mut message);
    }
    message.encode_to_vec()
}

fn descriptor(bytes: &[u8]) -> Result<DynamicMessage, prost::DecodeError> {
    DynamicMessage::decode(FileDescriptorProto::default().descriptor(), bytes)
}

struct Files(HashMap<String, File>);

impl FileResolver for Files {
    fn open_file(&self, name: &str) -> Result<File, protox::Error> {
        self.0.get(name).cloned().map_or_else(|| built_in_file(name), Ok)
    }
}

fn built_in_file(name: &str) -> Result<File, protox::Error> {
    match built_in::source(name) {
        Some(source) => File::from_source(name, &source),
        None => GoogleFileResolver::new().open_file(name),
    }
}

pub(crate) fn invalid(fault: impl std::fmt::Display) -> InvalidSchema {
    InvalidSchema::syntax(Format::Protobuf, fault)
}

/// Only the debug form of the error has the line and the column.
fn refused(error: protox::Error) -> InvalidSchema {
    let text = format!("{error:?}");
    match text.strip_prefix(OWN_NAME).and_then(|rest| rest.strip_prefix(':')) {
        Some(rest) if rest.starts_with(' ') => invalid(rest.trim_start()),
        Some(rest) => invalid(format!("line {rest}")),
        None => invalid(text),
    }
}

type Read = Result<(File, Option<Edition>), InvalidSchema>;

fn read(name: &str, text: &str, options: Options, bounds: &mut Bounds) -> Read {
    match STANDARD.decode(text.trim()) {
        Ok(bytes) if !bytes.is_empty() => from_descriptor(name, &bytes, bounds),
        _ => from_text(name, text, options, bounds),
    }
}

fn unknown_edition() -> InvalidSchema {
    invalid("the edition is not 2023 or 2024")
}

fn from_descriptor(name: &str, bytes: &[u8], bounds: &mut Bounds) -> Read {
    let not_one = |_| invalid("the text is neither a .proto file nor a descriptor in base64");
    let mut message = descriptor(bytes).map_err(not_one)?;
    if has_option_text(&message) {
        return Err(invalid("the descriptor has uninterpreted options"));
    }
    message.set_field_by_name("name", Value::String(name.to_owned()));
    message.clear_field_by_name("source_code_info");
    let proto: FileDescriptorProto = message.transcode_to().map_err(not_one)?;
    bounds.check(&proto)?;
    let mut edition = None;
    if proto.syntax() == "editions" {
        let known = EDITIONS.into_iter().find(|it| Some(it.1) == features::declared(&message));
        edition = Some(Edition::extract(&mut message, known.ok_or_else(unknown_edition)?));
    }
    Ok((File::decode_file_descriptor_proto(&*message.encode_to_vec()).map_err(not_one)?, edition))
}

/// Such text would escape [`is_too_deep`]. A compiler leaves none.
fn has_option_text(message: &DynamicMessage) -> bool {
    message.fields().any(|(field, value)| {
        let values = value.as_list().unwrap_or(std::slice::from_ref(value));
        field.name() == "uninterpreted_option"
            || values.iter().filter_map(Value::as_message).any(has_option_text)
    })
}

fn from_text(name: &str, text: &str, options: Options, bounds: &mut Bounds) -> Read {
    if is_too_deep(text) {
        return Err(InvalidSchema::TooDeep);
    }
    let known = |name| EDITIONS.into_iter().find(|it| it.0 == name).ok_or_else(unknown_edition);
    let declared = editions::of(text).map(known).transpose()?;
    let file = match declared {
        None => File::from_source(name, text),
        Some(_) => File::from_source(name, &editions::as_proto2(text)),
    };
    let file = file.map_err(refused)?;
    let (mut proto, mut edition) = (file.file_descriptor_proto().clone(), None);
    bounds.check(&proto)?;
    if let Some(declared) = declared {
        proto.source_code_info = None;
        let mut message = descriptor(&proto.encode_to_vec()).map_err(invalid)?;
        edition = Some(Edition::extract(&mut message, declared));
        proto = message.transcode_to().map_err(invalid)?;
    }
    let positions = proto.source_code_info.as_ref().map_or(0, |it| it.location.len());
    if positions > MAX_POSITIONS || text.len() > MAX_SOURCE_BYTES || options != Options::Imported {
        proto.source_code_info = None;
    }
    match options {
        Options::WithMeta
            if text.contains("(confluent.") && !proto.dependency.iter().any(|it| it == META) =>
        {
            proto.dependency.push(META.to_owned())
        }
        Options::Dropped => {
            let mut message = descriptor(&proto.encode_to_vec()).map_err(invalid)?;
            drop_custom_options(&mut message);
            proto = message.transcode_to().map_err(invalid)?;
        }
        Options::Imported | Options::WithMeta => {}
    }
    // Only the original file knows the lines for later errors.
    Ok(match move_map_entries(&mut proto.message_type) || proto.source_code_info.is_none() {
        true => (File::from_file_descriptor_proto(proto), edition),
        false => (file, edition),
    })
}

fn drop_custom_options(message: &mut DynamicMessage) {
    let is_custom = |option: &DynamicMessage| {
        let option = option.transcode_to::<UninterpretedOption>();
        option.is_ok_and(|it| {
            features::is_feature(&it) || it.name.iter().any(|part| part.is_extension)
        })
    };
    for (field, value) in message.fields_mut() {
        match value {
            Value::List(options) if field.name() == "uninterpreted_option" => {
                options.retain(|it| !it.as_message().is_some_and(is_custom))
            }
            Value::List(items) => {
                items.iter_mut().filter_map(Value::as_message_mut).for_each(drop_custom_options)
            }
            Value::Message(inner) => drop_custom_options(inner),
            _ => {}
        }
    }
}

/// Moves the messages that `map<…>` implies behind the declared ones, because the indexes in
/// Confluent's framing count only those. Returns whether any moved.
fn move_map_entries(messages: &mut [DescriptorProto]) -> bool {
    let is_entry = |it: &DescriptorProto| it.options.as_ref().is_some_and(|it| it.map_entry());
    let is_moved = !messages.is_sorted_by_key(is_entry);
    messages.order_by_key(is_entry);
    messages
        .iter_mut()
        .fold(is_moved, |any, message| move_map_entries(&mut message.nested_type) | any)
}
