//! The shared parts of all handlers: parameters, rights, and finding the version that a path names.

use percent_encoding::percent_decode_str;
use serde_json::{Value, json};

use super::{ApiError, Outcome, Request};
use crate::imports::{self, context_of, qualified};
use crate::state::Version;
use crate::{Definition, Mode, State};
use klog_auth::Operation;
use klog_schema::{Schema, StepBudget};

const MAX_SUBJECT_BYTES: usize = 1000;
/// The JSON of a request becomes a tree, which takes up to a hundred times its bytes.
const MAX_BODY_VALUES: usize = 50_000;
pub(super) const HIDDEN_DETAILS: &str =
    "the details need the permission Describe on all referenced subjects";

/// The resource of an ACL for the registry. Kafka's ACLs know no subjects, so topics stand for them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Resource<'a> {
    Cluster,
    Topic(&'a str),
}

impl Resource<'_> {
    /// `orders-key`, `orders-value` and `orders` belong to the topic `orders`.
    fn of(subject: Option<&str>) -> Resource<'_> {
        let topic = |it| ["-key", "-value"].iter().find_map(|end| str::strip_suffix(it, end));
        subject.map_or(Resource::Cluster, |it| Resource::Topic(topic(it).unwrap_or(it)))
    }
}

/// The rights of the client of a request.
pub trait Rights: Send + Sync {
    /// Whether the client may do what it asks for. The audit log gets a refusal.
    fn allows(&self, operation: Operation, resource: Resource<'_>) -> bool;

    /// Whether a list may show the resource to the client.
    fn shows(&self, resource: Resource<'_>) -> bool;
}

pub(super) struct Call<'a> {
    pub state: &'a State,
    pub request: &'a Request,
    /// From the path, as `:.name:`.
    pub context: Option<String>,
    pub budget: &'a StepBudget,
    rights: &'a dyn Rights,
    parameters: Vec<(String, String)>,
}

pub(super) fn decoded(text: &str) -> Result<String, ApiError> {
    let decoded = percent_decode_str(text).decode_utf8().map(String::from);
    decoded.map_err(|_| ApiError::BadRequest("the address is not UTF-8".to_owned()))
}

impl<'a> Call<'a> {
    pub(crate) fn new(
        state: &'a State,
        request: &'a Request,
        rights: &'a dyn Rights,
        budget: &'a StepBudget,
        context: Option<String>,
    ) -> Result<Call<'a>, ApiError> {
        if klog_schema::json::count_signs(&request.body, b"{[,") > MAX_BODY_VALUES {
            return Err(ApiError::RequestTooLarge);
        }
        let parameter = |pair: &str| {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            Ok((decoded(name)?, decoded(&value.replace('+', " "))?))
        };
        let parameters =
            request.query.split('&').map(parameter).collect::<Result<_, ApiError>>()?;
        Ok(Call { state, request, context, budget, rights, parameters })
    }

    pub(crate) fn parameters<'b>(&'b self, name: &'b str) -> impl Iterator<Item = &'b str> {
        self.parameters.iter().filter(move |(it, _)| it == name).map(|(_, value)| value.as_str())
    }

    pub(crate) fn parameter<'b>(&'b self, name: &'b str) -> Option<&'b str> {
        self.parameters(name).next()
    }

    pub(crate) fn flag(&self, name: &str) -> bool {
        self.parameter(name).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    /// The part of a list that `offset` and `limit` select.
    pub(crate) fn paged<T>(&self, items: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
        let number = |name| self.parameter(name).and_then(|text| text.parse::<usize>().ok());
        let (offset, limit) = (number("offset").unwrap_or(0), number("limit").filter(|it| *it > 0));
        items.into_iter().skip(offset).take(limit.unwrap_or(usize::MAX))
    }

    pub(crate) fn page(&self, items: impl IntoIterator<Item = impl Into<Value>>) -> Outcome {
        Value::from_iter(self.paged(items)).into()
    }

    /// `None` is the whole registry.
    pub(crate) fn require(
        &self,
        operation: Operation,
        subject: Option<&str>,
    ) -> Result<(), ApiError> {
        let resource = Resource::of(subject);
        if self.rights.allows(operation, resource) {
            return Ok(());
        }
        let resource = match resource {
            Resource::Cluster => "the cluster".to_owned(),
            Resource::Topic(name) => format!("topic {name}"),
        };
        Err(ApiError::Forbidden { right: format!("{operation:?}"), resource })
    }

    /// Puts a name without a context into that of the path.
    pub(crate) fn qualified(&self, name: &str) -> String {
        qualified(self.context.as_deref().filter(|it| *it != ":.:").unwrap_or_default(), name)
    }

    pub(crate) fn alias_of(&self, subject: &str) -> Option<String> {
        let alias = self.state.own_config(Some(subject))?.alias.as_ref()?;
        (!alias.is_empty() && self.shows_subject(subject))
            .then(|| qualified(context_of(subject), alias))
    }

    /// The subject that a path means. An alias needs the right on both subjects.
    pub(crate) fn subject(&self, operation: Operation, name: &str) -> Result<String, ApiError> {
        let named = self.permitted(operation, self.qualified(name))?;
        self.alias_of(&named).map_or(Ok(named), |meant| self.permitted(operation, meant))
    }

    /// Reads the subject that a path means. A plain name that the default context lacks is tried in
    /// the others: a deserializer that has found an id there knows only the plain name.
    pub(crate) fn in_any_context<T>(
        &self,
        name: &str,
        read: &dyn Fn(&str) -> Result<T, ApiError>,
    ) -> Result<T, ApiError> {
        let subject = self.subject(Operation::Describe, name)?;
        let exists = |subject: &str| self.state.versions_of(subject).next().is_some();
        if self.context.is_some() || subject != name || name.starts_with(":.") || exists(name) {
            return read(&subject);
        }
        let others = self.state.contexts().map(|context| qualified(context, name));
        let mut others = others.filter(|it| exists(it) && self.shows_subject(it));
        others.find_map(|it| read(&it).ok()).map_or_else(|| read(name), Ok)
    }

    /// The subject, if it is valid and the client has the right on it.
    pub(crate) fn permitted(
        &self,
        operation: Operation,
        subject: String,
    ) -> Result<String, ApiError> {
        let is_reserved =
            matches!(&subject[context_of(&subject).len()..], "" | "__GLOBAL" | "__EMPTY");
        if is_reserved || subject.len() > MAX_SUBJECT_BYTES || subject.contains(char::is_control) {
            return Err(ApiError::InvalidSubject);
        }
        self.require(operation, Some(&subject))?;
        Ok(subject)
    }

    pub(crate) fn shows(&self, version: &Version) -> bool {
        self.shows_subject(&version.subject)
    }

    fn shows_subject(&self, subject: &str) -> bool {
        self.rights.shows(Resource::of(Some(subject)))
    }

    /// Whether the client may describe all that a schema refers to. Messages quote those schemas.
    pub(crate) fn shows_imports(&self, subject: &str, definition: &Definition) -> bool {
        let shows_all = std::cell::Cell::new(true);
        let _ =
            imports::collect(context_of(subject), &definition.references, |subject, version| {
                shows_all.set(shows_all.get() && self.shows_subject(subject));
                Some(&self.state.version(subject, version)?.definition)
            });
        shows_all.get()
    }

    pub(crate) fn parse(&self, subject: &str, definition: &Definition) -> Result<Schema, ApiError> {
        self.state
            .parse(subject, definition, self.budget)
            .map_err(|error| self.redacted(subject, definition, error.into()))
    }

    /// The error about a schema, unless it may quote a hidden one.
    pub(crate) fn redacted(
        &self,
        subject: &str,
        definition: &Definition,
        error: ApiError,
    ) -> ApiError {
        match self.shows_imports(subject, definition) {
            true => error,
            false => ApiError::InvalidDefinition(HIDDEN_DETAILS.to_owned()),
        }
    }

    pub(crate) fn require_writable(&self, subject: Option<&str>) -> Result<Mode, ApiError> {
        match self.state.mode(subject) {
            mode @ (Mode::Readonly | Mode::ReadonlyOverride) => {
                Err(ApiError::WrongMode { mode, action: "changes" })
            }
            mode @ (Mode::Readwrite | Mode::Import) => Ok(mode),
        }
    }

    /// The versions of a subject, the oldest first; never empty.
    pub(crate) fn existing(
        &self,
        subject: &str,
        with_deleted: bool,
    ) -> Result<Vec<&'a Version>, ApiError> {
        let all = self.state.versions_of(subject).filter(|it| with_deleted || !it.deleted);
        let all = Some(Vec::from_iter(all)).filter(|all| !all.is_empty());
        all.ok_or_else(|| ApiError::NoSuchSubject { subject: subject.to_owned() })
    }

    /// `at` is a number, or `latest` or -1.
    pub(crate) fn find(
        &self,
        subject: &str,
        at: &str,
        with_deleted: bool,
    ) -> Result<&'a Version, ApiError> {
        let counts = |it: &&Version| with_deleted || !it.deleted;
        let version = match at.parse() {
            _ if at.trim().eq_ignore_ascii_case("latest") => None,
            Ok(-1) => None,
            Ok(version @ 1..) => Some(version),
            _ => return Err(ApiError::InvalidVersion),
        };
        let latest = self.state.versions_of(subject).rfind(counts);
        let latest =
            latest.ok_or_else(|| ApiError::NoSuchSubject { subject: subject.to_owned() })?;
        let Some(version) = version else { return Ok(latest) };
        self.state
            .version(subject, version)
            .filter(counts)
            .ok_or(ApiError::NoSuchVersion { version })
    }

    /// The text in the form that the parameter `format` asks for.
    pub(crate) fn text_of(&self, version: &Version) -> Result<String, ApiError> {
        let Version { subject, definition, .. } = version;
        let serialized = match self.parameter("format") {
            Some("serialized") => self.parse(subject, definition)?.serialized(),
            Some("resolved")
                if !definition.references.is_empty() && self.shows_imports(subject, definition) =>
            {
                self.parse(subject, definition)?.written_out()
            }
            _ => None,
        };
        Ok(serialized.unwrap_or_else(|| definition.schema.clone()))
    }

    /// The definition; with its place only for clients that ignore unknown fields.
    pub(crate) fn definition_of(&self, version: &Version) -> Result<Value, ApiError> {
        let mut body = json!(version.definition);
        body["schema"] = self.text_of(version)?.into();
        if self.request.accepts_new_fields {
            body["guid"] = version.guid.to_string().into();
            body["schemaType"] = json!(version.definition.schema_type);
            body["subject"] = (*version.subject).into();
            body["version"] = version.version.into();
            body["deleted"] = version.deleted.into();
            if let Some(timestamp) = version.timestamp {
                body["ts"] = timestamp.into();
            }
        }
        Ok(body)
    }

    pub(crate) fn describe(&self, version: &Version) -> Result<Value, ApiError> {
        let mut body = self.definition_of(version)?;
        body["subject"] = (*version.subject).into();
        body["version"] = version.version.into();
        body["id"] = version.id.into();
        Ok(body)
    }
}
