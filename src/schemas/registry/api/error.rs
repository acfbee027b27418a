//! The errors of the REST API, with Confluent's codes.

use crate::imports::Unresolved;
use crate::{Level, Mode};
use klog_schema::InvalidSchema;

/// Why a request fails.
#[derive(Debug, thiserror::Error)]
pub enum ApiError {
    #[error("{0}")]
    BadRequest(String),
    #[error("{0}")]
    Unauthorized(String),
    #[error("the client lacks the permission {right} on {resource}")]
    Forbidden { right: String, resource: String },
    #[error("HTTP 404 Not Found")]
    NoSuchPath,
    #[error("HTTP 405 Method Not Allowed")]
    WrongMethod,
    #[error("the request is too large")]
    RequestTooLarge,
    #[error("unfinished requests or unread responses take too much memory; try again later")]
    Overloaded,
    #[error("a browser must address a registry without logins as localhost or by its IP address")]
    WrongHost,
    #[error("the Content-Type must be application/vnd.schemaregistry.v1+json or application/json")]
    WrongContentType,
    #[error("Subject '{subject}' not found.")]
    NoSuchSubject { subject: String },
    #[error("Version {version} not found.")]
    NoSuchVersion { version: i32 },
    #[error("Schema not found")]
    NoSuchSchema,
    #[error("subject '{subject}' is soft-deleted already; permanent=true deletes it for good")]
    SubjectSoftDeleted { subject: String },
    #[error("subject '{subject}' must be soft-deleted before it is deleted permanently")]
    SubjectNotSoftDeleted { subject: String },
    #[error("version {version} is soft-deleted already; permanent=true deletes it for good")]
    VersionSoftDeleted { version: i32 },
    #[error("version {version} must be soft-deleted before it is deleted permanently")]
    VersionNotSoftDeleted { version: i32 },
    #[error("subject '{subject}' has no compatibility level of its own")]
    NoOwnConfig { subject: String },
    #[error("subject '{subject}' has no mode of its own")]
    NoOwnMode { subject: String },
    #[error("the schema is incompatible with subject '{subject}' at level {level}: {}", reasons.join("; "))]
    Incompatible { subject: String, level: Level, reasons: Vec<String> },
    #[error(transparent)]
    InvalidSchema(#[from] InvalidSchema),
    #[error("the schema refers to version {version} of subject '{subject}', which does not exist")]
    MissingReference { subject: String, version: i32 },
    #[error("the request has no valid schema: {0}")]
    InvalidDefinition(String),
    #[error(
        "the request takes too many steps; delete old versions, or use a level that is not transitive"
    )]
    TooCostly,
    #[error("klog does not edit or propagate the tags in a schema; write them into its text")]
    TagEdit,
    #[error("the metadata or the rule set would take more than 1 MiB of memory")]
    LargeAnnotations,
    #[error("version {given} is not the next version of the subject, {next}")]
    NotNextVersion { given: i32, next: i32 },
    #[error("a version is a number from 1 to 2147483647, or \"latest\"")]
    InvalidVersion,
    #[error("invalid config: {0}")]
    InvalidConfig(String),
    #[error("invalid mode: {0}")]
    InvalidMode(String),
    #[error("mode {mode} does not allow {action}")]
    WrongMode { mode: Mode, action: &'static str },
    #[error("schemas exist; force=true switches to IMPORT anyway")]
    NotEmpty,
    #[error("{what} {number} belongs to another schema")]
    Taken { what: &'static str, number: i32 },
    #[error("all ids or versions are used")]
    Exhausted,
    #[error("version {version} of subject '{subject}' is a reference of {}", by.map_or("another schema".to_owned(), |id| format!("the schema with id {id}")))]
    Referenced { subject: String, version: i32, by: Option<i32> },
    #[error("the context still has subjects")]
    ContextNotEmpty,
    #[error(
        "a subject has 1 to 1000 bytes and no control characters, and is not __GLOBAL or __EMPTY"
    )]
    InvalidSubject,
    #[error("the schema is too large for the registry's topic; raise its max.message.bytes")]
    RecordTooLarge,
    #[error("cannot use the registry's topic: {0}")]
    Store(String),
    #[error("the registry's topic is unavailable: {0}")]
    Unavailable(String),
}

impl From<Unresolved> for ApiError {
    fn from(error: Unresolved) -> ApiError {
        match error {
            Unresolved::Missing { subject, version } => {
                ApiError::MissingReference { subject, version }
            }
            Unresolved::Invalid(invalid) => invalid.into(),
        }
    }
}

impl ApiError {
    /// The `error_code`. Its first three digits are the HTTP status.
    pub fn code(&self) -> u32 {
        use ApiError as E;
        match self {
            E::BadRequest(_) => 400,
            E::Unauthorized(_) => 401,
            E::Forbidden { .. } => 40301,
            E::NoSuchPath => 404,
            E::WrongMethod => 405,
            E::RequestTooLarge => 413,
            E::Overloaded => 429,
            E::WrongHost => 403,
            E::WrongContentType => 415,
            E::NoSuchSubject { .. } => 40401,
            E::NoSuchVersion { .. } => 40402,
            E::NoSuchSchema => 40403,
            E::SubjectSoftDeleted { .. } => 40404,
            E::SubjectNotSoftDeleted { .. } => 40405,
            E::VersionSoftDeleted { .. } => 40406,
            E::VersionNotSoftDeleted { .. } => 40407,
            E::NoOwnConfig { .. } => 40408,
            E::NoOwnMode { .. } => 40409,
            E::Incompatible { .. } => 40901,
            E::InvalidSchema(InvalidSchema::TooLarge) | E::RecordTooLarge | E::LargeAnnotations => {
                42209
            }
            E::InvalidSchema(_)
            | E::MissingReference { .. }
            | E::TooCostly
            | E::TagEdit
            | E::InvalidDefinition(_)
            | E::NotNextVersion { .. } => 42201,
            E::InvalidVersion => 42202,
            E::InvalidConfig(_) => 42203,
            E::InvalidMode(_) => 42204,
            E::WrongMode { .. } | E::NotEmpty | E::Taken { .. } | E::Exhausted => 42205,
            E::Referenced { .. } => 42206,
            E::InvalidSubject => 42208,
            E::ContextNotEmpty => 42211,
            E::Store(_) => 50001,
            E::Unavailable(_) => 50002,
        }
    }

    pub fn status(&self) -> u16 {
        let code = self.code();
        (if code > 999 { code / 100 } else { code }) as u16
    }

    /// The JSON of the response.
    pub fn body(&self) -> serde_json::Value {
        serde_json::json!({ "error_code": self.code(), "message": self.to_string() })
    }
}
