//! The content behind an id: the text of a schema, its references and its annotations.

use md5::Md5;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::annotations;
use klog_base::Order as _;
use klog_schema::framing::Guid;
use klog_schema::{Format, Schema};

/// serde uses the fields of Confluent's API and records.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Definition {
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Format::is_avro")]
    pub schema_type: Format,
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<Reference>,
    /// Tags of fields, and properties.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<Value>,
    /// Clients run the rules.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rule_set: Option<Value>,
    pub schema: String,
}

/// Says which version of which subject a name in a schema means.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Reference {
    pub name: String,
    pub subject: String,
    pub version: i32,
}

/// Equal for definitions that differ only in layout.
pub(super) type Fingerprint = [u8; 32];

/// Clients send null for what they do not set.
fn or_default<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(
    from: D,
) -> Result<T, D::Error> {
    Option::deserialize(from).map(Option::unwrap_or_default)
}

impl Definition {
    /// The types of the enabled rules that a serializer runs.
    pub fn write_rules(&self) -> Vec<&str> {
        let rules = self.rule_set.iter().flat_map(annotations::rules).filter(|rule| {
            rule["disabled"] != true
                && rule["mode"].as_str().is_none_or(|it| it.starts_with("WRITE"))
        });
        rules.filter_map(|rule| rule["type"].as_str()).collect()
    }

    /// The id that headers carry, as Confluent's registry computes it.
    pub(super) fn guid(&self) -> Guid {
        let mut hash = self.hash_of_text();
        annotations::hash(self.metadata.as_ref(), self.rule_set.as_ref(), &mut hash);
        Guid(hash.finalize().into())
    }

    /// The GUID over the JSON of the annotations. Stored records may name a schema by it.
    pub(super) fn json_guid(&self) -> Guid {
        let mut hash = self.hash_of_text();
        self.metadata.iter().chain(&self.rule_set).for_each(|it| hash.update(it.to_string()));
        Guid(hash.finalize().into())
    }

    pub(super) fn has_annotations_of(&self, other: &Definition) -> bool {
        annotations::are_equal(&self.metadata, &other.metadata) && self.has_rules_of(other)
    }

    /// Whether both have the same rules, such as those that decrypt a field.
    pub fn has_rules_of(&self, other: &Definition) -> bool {
        annotations::are_equal(&self.rule_set, &other.rule_set)
    }

    fn hash_of_text(&self) -> Md5 {
        let mut hash = Md5::new_with_prefix(&self.schema);
        for Reference { name, subject, version } in &self.references {
            hash.update(name);
            hash.update(subject);
            hash.update(version.to_be_bytes());
        }
        hash
    }

    /// Covers the text and the references of `parsed`, which is this definition.
    pub(super) fn fingerprint(&self, parsed: &Schema, normalize: bool) -> Fingerprint {
        let mut references = Vec::from_iter(&self.references);
        references.order();
        references.dedup();
        // The keys of a JSON object have no order.
        let text = parsed.canonical(normalize || self.schema_type == Format::Json);
        Sha256::digest(serde_json::json!([self.schema_type, references, text]).to_string()).into()
    }
}
