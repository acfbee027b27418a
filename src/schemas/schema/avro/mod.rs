//! Avro. [`parse`] checks a schema and flattens it into a table of [`types`].
//! The codecs walk that table between bytes and JSON text, without a tree of values in between.

mod canonical;
mod compatibility;
mod decode;
mod encode;
mod inline;
mod logical;
mod parse;
#[cfg(test)]
mod tests;
mod types;

use self::types::Types;
use super::budget::Steps;
use super::json::{Json, schema_value, without_comments};
use super::{Format, Import, Incompatibility, InvalidSchema, Mismatch};

pub(crate) struct AvroSchema {
    types: Types,
    canonical: String,
    pub written_out: Option<String>,
    /// The first name that only an old schema may have.
    misspelt: Option<InvalidSchema>,
}

impl AvroSchema {
    pub(crate) fn parse(text: &str, imports: &[Import]) -> Result<AvroSchema, InvalidSchema> {
        let mut values = Vec::new();
        for import in imports {
            values.push((
                import.name.as_str(),
                schema_value(Format::Avro, &without_comments(&import.text))?,
            ));
        }
        let own = schema_value(Format::Avro, &without_comments(text))?;
        let canonical = canonical::text(&own);
        let (types, misspelt) = parse::types(&values, &own)?;
        let written_out = inline::written_out(values, own).as_ref().map(canonical::text);
        Ok(AvroSchema { types, canonical, written_out, misspelt })
    }

    pub(crate) fn canonical(&self) -> &str {
        &self.canonical
    }

    pub(crate) fn name(&self) -> Option<&str> {
        self.types[self.types.root].name().map(|name| name.full.as_str())
    }

    pub(crate) fn check_defaults(&self) -> Result<(), InvalidSchema> {
        self.misspelt.clone().map_or(Ok(()), Err)?;
        encode::check_defaults(&self.types, self.canonical.len())
    }

    pub(crate) fn incompatibilities(
        &self,
        writer: &AvroSchema,
        steps: Steps<'_>,
    ) -> Vec<Incompatibility> {
        compatibility::check(&self.types, &writer.types, steps)
    }

    pub(crate) fn decode(&self, bytes: &[u8], out: &mut Vec<u8>) -> Result<(), Mismatch> {
        decode::record(&self.types, bytes, out)
    }

    pub(crate) fn encode(&self, json: &[u8], out: &mut Vec<u8>) -> Result<(), Mismatch> {
        encode::record(&self.types, &Json::parse(json)?, json.len(), out)
    }
}
