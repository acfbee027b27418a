//! The limits for schemas and records. docs/schemas.md lists them.

use super::{Import, InvalidSchema};

pub const MAX_SCHEMA_BYTES: usize = 4 << 20;
/// A schema with all that it refers to.
pub const MAX_TOTAL_BYTES: usize = 16 << 20;
/// The schemas that one schema refers to, also through others.
pub const MAX_IMPORTS: usize = 1000;
/// The longest chain of schemas in which each refers to the next.
pub const MAX_IMPORT_DEPTH: usize = 100;
/// Opening braces in a schema with all that it refers to. An object takes 600 bytes, however short.
pub const MAX_BRACES: usize = 200_000;
/// Nested brackets in a schema, and nested values in a record.
pub const MAX_DEPTH: usize = 120;
/// A name, namespace or package in Avro and Protobuf.
pub const MAX_NAME_BYTES: usize = 500;
/// The JSON of one record. Values without bytes make the JSON of a short record arbitrarily long.
pub const MAX_DECODED_BYTES: usize = 128 << 20;
/// The steps for comparing two schemas. A step is a pair of types, or [`BYTES_PER_STEP`] of text.
pub const MAX_COMPARISONS: usize = 5_000_000;
/// The steps for parsing and comparing all schemas of one request.
pub const MAX_REQUEST_STEPS: usize = 50_000_000;
pub const BYTES_PER_STEP: usize = 16;
/// The reasons that one check of compatibility reports.
pub const MAX_REASONS: usize = 20;

/// The most JSON for a record of this length. Nulls, empty records and unset fields take no bytes,
/// so a few bytes could otherwise keep the decoder busy for seconds.
pub(super) fn decoded_bytes(record: usize) -> usize {
    MAX_DECODED_BYTES.min(record.saturating_mul(1000).saturating_add(1 << 20))
}

pub(super) fn check_sizes(text: &str, imports: &[Import]) -> Result<(), InvalidSchema> {
    let sizes = || imports.iter().map(|import| import.text.len()).chain([text.len()]);
    if sizes().any(|bytes| bytes > MAX_SCHEMA_BYTES) {
        return Err(InvalidSchema::TooLarge);
    }
    if imports.len() > MAX_IMPORTS || sizes().sum::<usize>() > MAX_TOTAL_BYTES {
        return Err(InvalidSchema::TooManyImports);
    }
    let braces = |text: &str| memchr::memchr_iter(b'{', text.as_bytes()).count();
    if imports.iter().fold(braces(text), |sum, it| sum + braces(&it.text)) > MAX_BRACES {
        return Err(InvalidSchema::TooMany { what: "objects or messages" });
    }
    Ok(())
}
