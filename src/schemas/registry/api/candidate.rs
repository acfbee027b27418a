//! Reads the schema of a request, and finds the version that has it already.

use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::ApiError;
use super::call::Call;
use crate::annotations::{self, VERSION, are_equal, is_blank, merged};
use crate::state::Version;
use crate::{Definition, context_of, qualified};
use klog_auth::Operation::Describe;
use klog_schema::limits::MAX_IMPORTS;
use klog_schema::{Format, InvalidSchema, Schema};

#[derive(Deserialize)]
struct Submitted {
    id: Option<i32>,
    version: Option<i32>,
    #[serde(default, rename = "propagateSchemaTags")]
    propagates_tags: Option<bool>,
    #[serde(flatten)]
    definition: Definition,
}

/// A valid schema from a request.
pub(super) struct Candidate {
    /// As a new version would have it: with inherited annotations, without references to `latest`.
    pub definition: Definition,
    /// The `metadata` and the `ruleSet` of the request itself.
    submitted: [Option<Value>; 2],
    /// Whether only the latest version counts as equal: the request amends it, or has the version -1.
    must_be_latest: bool,
    /// Whether the request asks for the tags in the latest schema, and that may have some.
    pub wants_tags: bool,
    pub is_descriptor: bool,
    pub parsed: Schema,
    pub normalize: bool,
    pub id: Option<i32>,
    pub version: Option<i32>,
}

impl<'a> Call<'a> {
    /// The body, and whether it takes its schema from `latest`.
    fn submitted(&self, latest: Option<&Definition>) -> Result<(Submitted, bool), ApiError> {
        let refused = |error: serde_json::Error| match error.is_data() {
            true => ApiError::InvalidDefinition(error.to_string().chars().take(300).collect()),
            false => ApiError::BadRequest(format!("the request is not JSON: {error}")),
        };
        let body = self.request.body.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&self.request.body);
        let mut body = Value::from(serde_json::from_slice::<Map<_, _>>(body).map_err(refused)?);
        let annotations = [&body["metadata"], &body["ruleSet"]];
        if !annotations.iter().all(|it| it.is_null() || it.is_object()) {
            return Err(ApiError::InvalidDefinition("metadata and ruleSet must be objects".into()));
        }
        if !is_blank(&body["schemaTagsToAdd"]) || !is_blank(&body["schemaTagsToRemove"]) {
            return Err(ApiError::TagEdit);
        }
        let amends = (body["schema"].is_null() || body["schema"] == "")
            && annotations.iter().any(|it| it.is_object());
        if let Some(latest) = latest.filter(|_| amends) {
            body["schema"] = json!(latest.schema);
            body["schemaType"] = json!(latest.schema_type);
            body["references"] = json!(latest.references);
        }
        Ok((serde_json::from_value(body).map_err(refused)?, amends))
    }

    pub(crate) fn candidate(&self, subject: &str) -> Result<Candidate, ApiError> {
        let latest =
            self.state.versions_of(subject).rfind(|it| !it.deleted).map(|it| &it.definition);
        let (Submitted { id, version, propagates_tags, mut definition }, amends) =
            self.submitted(latest)?;
        let (must_be_latest, is_numbered) =
            (amends || version == Some(-1), version.is_some_and(|it| it != 0));
        let has_tags =
            |it: &Definition| it.schema.contains("confluent") && it.schema.contains("tags");
        let wants_tags = propagates_tags == Some(true) && !amends && latest.is_some_and(has_tags);
        let [id, version] = [id, version].map(|number| number.filter(|it| *it > 0));
        if definition.references.len() > MAX_IMPORTS {
            return Err(InvalidSchema::TooManyImports.into());
        }
        for reference in &mut definition.references {
            let referred =
                self.permitted(Describe, qualified(context_of(subject), &reference.subject))?;
            let found = self.find(&referred, &reference.version.to_string(), reference.version > 0);
            let missing =
                |_| ApiError::MissingReference { subject: referred, version: reference.version };
            reference.version = found.map_err(missing)?.version;
        }
        let config = self.state.config(Some(subject));
        let normalize = self.flag("normalize") || config.normalize == Some(true);
        let mut parsed = self.parse(subject, &definition)?;
        // Java's serializer sends text, and skips the entries of maps in its indexes if it normalizes.
        // Clients that send descriptors always count them.
        if self.flag("normalize")
            && id.is_none()
            && definition.schema.contains("map_entry")
            && let Some(text) = parsed.with_implied_maps()
        {
            definition.schema = text;
            parsed = self.parse(subject, &definition)?;
        }
        // Readers expect text, also if the writer has sent a descriptor in base64.
        let is_descriptor =
            definition.schema_type == Format::Protobuf && !definition.schema.contains([';', '{']);
        // Only Java reads Avro with comments.
        let text = definition.schema.trim_start_matches('\u{feff}');
        let has_comments = definition.schema_type == Format::Avro
            && serde_json::from_str::<serde::de::IgnoredAny>(text).is_err();
        if is_descriptor || ((normalize || has_comments) && id.is_none()) {
            definition.schema = parsed.canonical(normalize);
        } else if let Some(text) = definition.schema.strip_prefix('\u{feff}') {
            definition.schema = text.to_owned();
        }
        let submitted = [&definition.metadata, &definition.rule_set]
            .map(|it| it.clone().filter(|it| amends || !is_blank(it)));
        // An import stays as it is, and so keeps its GUID.
        if id.is_none() {
            let [metadata, rule_set] = submitted.clone();
            let metadata = metadata.or_else(|| latest?.metadata.clone());
            let rule_set = rule_set.or_else(|| latest?.rule_set.clone());
            definition.metadata =
                merged([&config.default_metadata, &metadata, &config.override_metadata]);
            // The registration fills in the number, so the version gets an id of its own.
            let number = is_numbered.then(|| json!({ "properties": { VERSION: "0" } }));
            definition.metadata = merged([&definition.metadata, &number, &None]);
            definition.rule_set =
                merged([&config.default_rule_set, &rule_set, &config.override_rule_set]);
        }
        let stated = annotations::property(&submitted[0], VERSION).and_then(|it| it.parse().ok());
        let version = version.or(stated.filter(|it| *it > 0));
        Ok(Candidate {
            definition,
            submitted,
            must_be_latest,
            wants_tags,
            is_descriptor,
            parsed,
            normalize,
            id,
            version,
        })
    }

    /// The latest version of the subject with the same schema. A request without annotations
    /// matches any: a serializer knows only the text.
    pub(crate) fn equal(
        &self,
        subject: &str,
        candidate: &Candidate,
        deleted: bool,
    ) -> Option<&'a Version> {
        let Candidate { definition: wanted, submitted: [metadata, rule_set], normalize, .. } =
            candidate;
        let fingerprint = Some(wanted.fingerprint(&candidate.parsed, *normalize));
        // Java's generated classes send the referred types written out.
        let written_out = candidate.parsed.written_out().filter(|_| wanted.references.is_empty());
        let is_written_out = |stored: &Definition| {
            written_out.is_some()
                && !stored.references.is_empty()
                && self.shows_imports(subject, stored)
                && self
                    .state
                    .parse(subject, stored, self.budget)
                    .is_ok_and(|it| it.written_out() == written_out)
        };
        let fits = |submitted: &Option<Value>, merged, stored| {
            submitted.is_none() || are_equal(submitted, stored) || are_equal(merged, stored)
        };
        let versions = self.state.versions_of(subject).rev().filter(|it| deleted || !it.deleted);
        versions.take(if candidate.must_be_latest { 1 } else { usize::MAX }).find(|it| {
            let stored = &it.definition;
            stored.schema_type == wanted.schema_type
                && candidate.id.is_none_or(|id| id == it.id)
                && candidate.version.is_none_or(|version| version == it.version)
                && fits(metadata, &wanted.metadata, &stored.metadata)
                && fits(rule_set, &wanted.rule_set, &stored.rule_set)
                && (stored == wanted
                    || self.state.fingerprint(it, *normalize, self.budget) == fingerprint
                    || is_written_out(stored))
        })
    }

    pub(crate) fn look_up(&self, subject: &str) -> Result<super::Outcome, ApiError> {
        let deleted = self.flag("deleted");
        self.in_any_context(subject, &|subject| {
            self.existing(subject, deleted)?;
            let candidate = Candidate {
                id: None,
                version: None,
                must_be_latest: false,
                ..self.candidate(subject)?
            };
            let found = self.equal(subject, &candidate, deleted).ok_or(ApiError::NoSuchSchema)?;
            Ok(self.describe_as(found, candidate.is_descriptor)?.into())
        })
    }

    /// A client that sends a descriptor gets one. Python's deserializer reads the responses that the
    /// serializer of the same client has cached, and cannot parse text.
    pub(crate) fn describe_as(
        &self,
        version: &Version,
        descriptor: bool,
    ) -> Result<Value, ApiError> {
        let mut body = self.describe(version)?;
        if descriptor {
            body["schema"] = self.parse(&version.subject, &version.definition)?.serialized().into();
        }
        Ok(body)
    }
}
