//! Refuses the files on which the compiler would panic, or spend more than linear time or memory.

use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto,
};

use super::compile::invalid;
use crate::InvalidSchema;
use crate::limits::{MAX_DEPTH, MAX_NAME_BYTES};
use klog_base::Order as _;

/// The compiler compares each number with each range of its message or enum.
const MAX_RANGES: usize = 1000;
/// The compiler keeps an error for each range that contains a used number.
const MAX_OVERLAP: usize = 4;
/// The compiler searches an enum for each default.
const MAX_SEARCHED_VALUES: usize = 20_000_000;

/// Checks the files of one schema.
#[derive(Default)]
pub(crate) struct Bounds {
    enum_defaults: usize,
    largest_enum: usize,
}

/// The full name of each declaration repeats those around it.
fn check_name(bytes: usize) -> Result<(), InvalidSchema> {
    if bytes > MAX_NAME_BYTES { Err(InvalidSchema::LongName) } else { Ok(()) }
}

/// A descriptor may have any text as a name.
fn check_identifier(name: &str) -> Result<(), InvalidSchema> {
    check_name(name.len())?;
    match !name.is_empty() && name.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'_') {
        true => Ok(()),
        false => Err(invalid(format!("{name:?} is not a name"))),
    }
}

fn check_map_entry(message: &DescriptorProto) -> Result<(), InvalidSchema> {
    let is_entry = message.options.as_ref().is_some_and(|options| {
        let mut written =
            options.uninterpreted_option.iter().filter(|it| it.identifier_value() != "false");
        options.map_entry()
            || written.any(|it| it.name.iter().all(|part| part.name_part == "map_entry"))
    });
    let single = |number| {
        message.field.iter().find(|it| it.number() == number && it.label() != Label::Repeated)
    };
    let is_key = |it: &FieldDescriptorProto| {
        it.type_name().is_empty()
            && !matches!(it.r#type(), Type::Double | Type::Float | Type::Bytes)
    };
    match !is_entry || single(1).is_some_and(is_key) && single(2).is_some() {
        true => Ok(()),
        false => {
            Err(invalid(format!("the map entry {} lacks a valid key or value", message.name())))
        }
    }
}

/// The ranges include their ends.
fn check_ranges(ranges: Vec<(i32, i32)>) -> Result<(), InvalidSchema> {
    let count = ranges.len();
    let (mut starts, mut ends): (Vec<_>, Vec<_>) =
        ranges.into_iter().filter(|it| it.0 <= it.1).unzip();
    starts.order();
    ends.order();
    match count > MAX_RANGES
        || starts.iter().skip(MAX_OVERLAP).zip(&ends).any(|(start, end)| start <= end)
    {
        true => {
            Err(InvalidSchema::TooMany { what: "ranges in one message or enum, or for one number" })
        }
        false => Ok(()),
    }
}

impl Bounds {
    pub(crate) fn check(&mut self, file: &FileDescriptorProto) -> Result<(), InvalidSchema> {
        if !matches!(file.syntax.as_deref(), None | Some("proto2" | "proto3" | "editions")) {
            return Err(invalid(format!("the syntax {:?} is unknown", file.syntax())));
        }
        if !file.package().is_empty() {
            file.package().split('.').try_for_each(check_identifier)?;
        }
        check_name(file.name().len().max(file.package().len()))?;
        file.service.iter().try_for_each(|it| check_identifier(it.name()))?;
        self.fields(&file.extension)?;
        self.enums(&file.enum_type)?;
        self.messages(&file.message_type, 0)?;
        match self.enum_defaults.saturating_mul(self.largest_enum) > MAX_SEARCHED_VALUES {
            true => Err(InvalidSchema::TooMany { what: "defaults of large types" }),
            false => Ok(()),
        }
    }

    fn messages(&mut self, all: &[DescriptorProto], outer: usize) -> Result<(), InvalidSchema> {
        for message in all {
            let length = outer + message.name().len();
            check_name(length)?;
            check_identifier(message.name())?;
            check_map_entry(message)?;
            message.oneof_decl.iter().try_for_each(|it| check_identifier(it.name()))?;
            let reserved = message.reserved_range.iter().map(|it| (it.start(), it.end()));
            let ranges =
                reserved.chain(message.extension_range.iter().map(|it| (it.start(), it.end())));
            check_ranges(ranges.map(|(start, end)| (start, end.saturating_sub(1))).collect())?;
            self.fields(&message.field)?;
            self.fields(&message.extension)?;
            self.enums(&message.enum_type)?;
            self.messages(&message.nested_type, length)?;
        }
        Ok(())
    }

    fn fields(&mut self, all: &[FieldDescriptorProto]) -> Result<(), InvalidSchema> {
        self.enum_defaults +=
            all.iter().filter(|it| it.type_name.is_some() && it.default_value.is_some()).count();
        all.iter().try_for_each(|it| check_identifier(it.name()))
    }

    fn enums(&mut self, all: &[EnumDescriptorProto]) -> Result<(), InvalidSchema> {
        for one in all {
            self.largest_enum = self.largest_enum.max(one.value.len());
            check_identifier(one.name())?;
            check_ranges(one.reserved_range.iter().map(|it| (it.start(), it.end())).collect())?;
        }
        Ok(())
    }
}

/// The parser of options recurses without a limit, on brackets and on the dots of a name.
pub(crate) fn is_too_deep(text: &str) -> bool {
    let (mut rest, mut depth, mut dots) = (text.as_bytes(), 0usize, 0);
    let skip_past = |rest: &mut &[u8], end: &[u8]| {
        *rest = memchr::memmem::find(rest, end).map_or(&[], |at| &rest[at + end.len()..]);
    };
    while let Some(&byte) = rest.split_off_first() {
        match (byte, rest.first()) {
            (b'/', Some(b'/')) => skip_past(&mut rest, b"\n"),
            (b'/', Some(b'*')) => {
                rest = &rest[1..];
                skip_past(&mut rest, b"*/");
            }
            (b'"' | b'\'', _) => {
                while let Some(&inner) = rest.split_off_first().filter(|it| **it != byte) {
                    if inner == b'\\' {
                        rest.split_off_first();
                    }
                }
            }
            (b'{' | b'[' | b'<', _) => depth += 1,
            (b'}' | b']' | b'>', _) => depth = depth.saturating_sub(1),
            (b'.', _) => dots += 1,
            (b'=' | b';' | b',' | b':', _) => dots = 0,
            _ => {}
        }
        if depth + dots > MAX_DEPTH {
            return true;
        }
    }
    false
}
