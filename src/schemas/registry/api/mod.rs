//! Confluent's REST API as a function: a request and a state give an answer, and the records that
//! must be in the topic before the client gets that answer.

mod call;
mod candidate;
mod compatibility;
mod config;
mod delete;
mod error;
mod read;
mod register;
#[cfg(test)]
mod tests;

use bytes::Bytes;
use serde_json::{Value, json};

pub use self::call::{Resource, Rights};
pub use self::error::ApiError;

use self::call::{Call, decoded};
use super::State;
use super::records::Change;
use klog_schema::StepBudget;

/// An HTTP request.
#[derive(Clone, Debug, Default)]
pub struct Request {
    pub method: String,
    /// With percent escapes, like the query.
    pub path: String,
    pub query: String,
    pub body: Bytes,
    /// The cluster of the node that has received the request.
    pub cluster_id: String,
    /// Whether the client says that it ignores unknown fields. Old Java clients fail on them.
    pub accepts_new_fields: bool,
}

impl Request {
    /// Whether the request asks for the schema of an id. That answer never becomes wrong.
    pub fn is_by_id(&self) -> bool {
        let segments = Vec::from_iter(self.path.split('/').filter(|it| !it.is_empty()));
        self.method == "GET"
            && matches!(split_context(&segments).1, ["schemas", "ids" | "guids", _])
    }
}

#[derive(Debug, PartialEq)]
pub enum Body {
    Json(Value),
    /// The text of a schema.
    Text(String),
}

/// The answer to a request that succeeds once `changes` are in the topic.
#[derive(Debug)]
pub struct Outcome {
    pub body: Body,
    pub changes: Vec<Change>,
}

impl Outcome {
    fn new(body: Value, changes: Vec<Change>) -> Outcome {
        Outcome { body: Body::Json(body), changes }
    }
}

impl From<Value> for Outcome {
    fn from(body: Value) -> Outcome {
        Outcome::new(body, Vec::new())
    }
}

/// Splits `/contexts/NAME` off a path. Clients that know no contexts have it in their address.
fn split_context<'a>(segments: &'a [&'a str]) -> (Option<String>, &'a [&'a str]) {
    match segments {
        ["contexts", name, rest @ ..] => {
            let name = name.trim_matches(':');
            (Some(format!(":.{}:", name.strip_prefix('.').unwrap_or(name))), rest)
        }
        all => (None, all),
    }
}

/// # Errors
/// See [`ApiError`].
pub fn answer(state: &State, request: &Request, rights: &dyn Rights) -> Result<Outcome, ApiError> {
    answer_within(state, request, rights, &StepBudget::default())
}

/// As [`answer`], with a budget that the caller can cancel.
///
/// # Errors
/// See [`ApiError`].
pub fn answer_within(
    state: &State,
    request: &Request,
    rights: &dyn Rights,
    budget: &StepBudget,
) -> Result<Outcome, ApiError> {
    let outcome = route(state, request, rights, budget);
    // A search that has ended early proves nothing.
    if budget.left() == 0 { Err(ApiError::TooCostly) } else { outcome }
}

/// The table of what is served.
fn route(
    state: &State,
    request: &Request,
    rights: &dyn Rights,
    budget: &StepBudget,
) -> Result<Outcome, ApiError> {
    let segments = request.path.split('/').filter(|segment| !segment.is_empty());
    let segments: Vec<String> = segments.map(decoded).collect::<Result<_, _>>()?;
    let segments: Vec<&str> = segments.iter().map(String::as_str).collect();
    let (context, segments) = split_context(&segments);
    let call = Call::new(state, request, rights, budget, context)?;
    let method = if request.method == "HEAD" { "GET" } else { request.method.as_str() };
    match (method, segments) {
        ("GET" | "POST", []) => Ok(json!({}).into()),
        ("DELETE", []) if call.context.is_some() => call.delete_context(),
        ("GET", ["v1", "metadata", "id"]) => {
            let clusters = json!({ "kafka-cluster": request.cluster_id, "schema-registry-cluster": "schema-registry" });
            Ok(json!({ "id": "", "scope": { "path": [], "clusters": clusters } }).into())
        }
        ("GET", ["v1", "metadata", "version"]) => {
            Ok(json!({ "version": env!("CARGO_PKG_VERSION"), "commitId": "klog" }).into())
        }
        ("GET", ["contexts"]) => call.contexts(),
        ("GET", ["schemas"]) => call.schemas(),
        ("GET", ["schemas", "types"]) => Ok(json!(["JSON", "PROTOBUF", "AVRO"]).into()),
        ("GET", ["schemas", "guids", guid]) => call.by_guid(guid),
        ("GET", ["schemas", "guids", guid, "ids"]) => call.ids_of_guid(guid),
        ("GET", ["schemas", "ids", id]) => call.by_id(id),
        ("GET", ["schemas", "ids", id, "schema"]) => call.text_by_id(id),
        ("GET", ["schemas", "ids", id, "subjects"]) => call.subjects_of_id(id),
        ("GET", ["schemas", "ids", id, "versions"]) => call.versions_of_id(id),
        ("GET", ["subjects"]) => call.subjects(),
        ("POST", ["subjects", subject]) => call.look_up(subject),
        ("DELETE", ["subjects", subject]) => call.delete_subject(subject),
        ("GET", ["subjects", subject, "metadata"]) => call.latest_with_metadata(subject),
        ("GET", ["subjects", subject, "versions"]) => call.versions(subject),
        ("POST", ["subjects", subject, "versions"]) => call.register(subject),
        ("GET", ["subjects", subject, "versions", at]) => call.version(subject, at),
        ("DELETE", ["subjects", subject, "versions", at]) => call.delete_version(subject, at),
        ("GET", ["subjects", subject, "versions", at, "schema"]) => call.text(subject, at),
        ("GET", ["subjects", subject, "versions", at, "referencedby"]) => {
            call.referrers(subject, at)
        }
        ("POST", ["compatibility", "subjects", subject, "versions", at @ ..]) if at.len() < 2 => {
            call.check(subject, at.first().copied())
        }
        (_, ["config", subject @ ..]) if subject.len() < 2 => {
            call.config(method, subject.first().copied())
        }
        (_, ["mode", subject @ ..]) if subject.len() < 2 => {
            call.mode(method, subject.first().copied())
        }
        (_, ["subjects" | "schemas"] | ["subjects", _] | ["subjects", _, "versions"]) => {
            Err(ApiError::WrongMethod)
        }
        _ => Err(ApiError::NoSuchPath),
    }
}
