//! A client for any registry with Confluent's REST API.

mod http;
mod ids;
mod settings;
mod takeover;

use std::collections::HashMap;
use std::fmt;
use std::time::Duration;

use hyper::Method;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use serde_json::{Value, json};

pub use self::http::RegistryError;
pub use self::settings::{Settings, SettingsError, is_property, is_supported, tls_property};
pub use self::takeover::{Obstacle, Takeover};

use self::http::Transport;
use super::imports::{self, Unresolved, context_of};
use super::{Definition, Level, Mode, Reference};
use klog_schema::framing::SchemaId;
use klog_schema::{Import, Schema};

const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

type Result<T> = std::result::Result<T, RegistryError>;

/// A version of a subject.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct Registered {
    pub subject: String,
    pub version: i32,
    pub id: i32,
    #[serde(flatten)]
    pub definition: Definition,
}

/// Selects a version of a subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VersionChoice {
    Latest,
    Number(i32),
}

impl fmt::Display for VersionChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            VersionChoice::Latest => f.write_str("latest"),
            VersionChoice::Number(version) => version.fmt(f),
        }
    }
}

/// Every method fails with the registry's answer, or after a few attempts without one.
pub struct RegistryClient {
    http: Transport,
}

fn escaped(text: &str) -> impl fmt::Display {
    utf8_percent_encode(text, ESCAPED)
}

/// `/config` or `/mode`, of the registry or of a subject.
fn setting(kind: &str, subject: Option<&str>) -> String {
    subject.map_or(format!("/{kind}"), |subject| format!("/{kind}/{}", escaped(subject)))
}

/// `None` instead of the registry's "not found".
fn optional<T>(answer: Result<T>) -> Result<Option<T>> {
    match answer {
        Err(RegistryError::Refused { code: 40401..=40409, .. }) => Ok(None),
        other => other.map(Some),
    }
}

impl RegistryClient {
    /// `timeout` limits a request with its retries.
    pub fn new(settings: Settings, timeout: Duration) -> RegistryClient {
        RegistryClient { http: Transport::new(settings, timeout) }
    }

    /// The address, without a login.
    pub fn url(&self) -> &str {
        self.http.url()
    }

    pub async fn subjects(&self, with_deleted: bool) -> Result<Vec<String>> {
        self.http.list(&format!("/subjects?deleted={with_deleted}")).await
    }

    pub async fn versions(&self, subject: &str, with_deleted: bool) -> Result<Vec<i32>> {
        let subject = escaped(subject);
        self.http.list(&format!("/subjects/{subject}/versions?deleted={with_deleted}")).await
    }

    /// The latest version of each subject; `None` if the registry lacks this list.
    pub async fn latest_versions(&self, with_deleted: bool) -> Result<Option<Vec<Registered>>> {
        match self.http.list(&format!("/schemas?latestOnly=true&deleted={with_deleted}")).await {
            Err(error) if matches!(error.status(), Some(404 | 405)) => Ok(None),
            other => other.map(Some),
        }
    }

    pub async fn version(
        &self,
        subject: &str,
        at: VersionChoice,
        deleted: bool,
    ) -> Result<Registered> {
        let found = self.version_in_any_context(subject, at, deleted).await?;
        self.require_own(subject, &found).await.map(|()| found)
    }

    async fn version_in_any_context(
        &self,
        subject: &str,
        at: VersionChoice,
        deleted: bool,
    ) -> Result<Registered> {
        let subject = escaped(subject);
        self.http.get(&format!("/subjects/{subject}/versions/{at}?deleted={deleted}")).await
    }

    pub async fn definition(&self, id: SchemaId) -> Result<Definition> {
        let kind = if matches!(id, SchemaId::Guid(_)) { "guids" } else { "ids" };
        self.http.get(&format!("/schemas/{kind}/{id}")).await
    }

    /// The subjects that have the schema with this id, also deleted ones.
    pub async fn subjects_of(&self, id: i32) -> Result<Vec<String>> {
        self.http.list(&format!("/schemas/ids/{id}/subjects?deleted=true")).await
    }

    /// The schemas behind references of `subject`, also those that they refer to.
    pub async fn imports(&self, subject: &str, references: &[Reference]) -> Result<Vec<Import>> {
        let mut fetched: HashMap<(String, i32), Definition> = HashMap::new();
        loop {
            let find = |subject: &str, version| fetched.get(&(subject.to_owned(), version));
            match imports::collect(context_of(subject), references, find) {
                Ok(imports) => return Ok(imports),
                Err(Unresolved::Invalid(invalid)) => return Err(invalid.into()),
                Err(Unresolved::Missing { subject, version }) => {
                    let found = self
                        .version_in_any_context(&subject, VersionChoice::Number(version), true)
                        .await?;
                    fetched.insert((subject, version), found.definition);
                }
            }
        }
    }

    /// Fetches the references of a definition, and parses it.
    pub async fn parse(&self, subject: &str, definition: &Definition) -> Result<Schema> {
        let imports = self.imports(subject, &definition.references).await?;
        Ok(Schema::parse(definition.schema_type, &definition.schema, &imports)?)
    }

    /// The version of the subject that has this schema.
    pub async fn look_up(
        &self,
        subject: &str,
        it: &Definition,
        normalize: bool,
    ) -> Result<Option<Registered>> {
        let path = format!("/subjects/{}?normalize={normalize}", escaped(subject));
        let found = optional(self.http.call(Method::POST, &path, Some(json!(it))).await)?;
        let Some(found) = found else { return Ok(None) };
        optional(self.require_own(subject, &found).await.map(|()| found))
    }

    /// Whether the subject in a response is the requested one, and not the target of an alias.
    pub fn is_same_subject(&self, requested: &str, answered: &str) -> bool {
        let context =
            self.url().split_once("/contexts/").map_or("", |it| it.1.trim_matches(['/', ':', '.']));
        requested == answered
            || ["", &format!(":.{context}:")]
                .iter()
                .any(|it| crate::qualified(it, requested) == answered)
    }

    /// A registry may answer for a missing subject with that of another context, but lists no
    /// versions for it.
    async fn require_own(&self, subject: &str, found: &Registered) -> Result<()> {
        match context_of(&found.subject) == context_of(subject) {
            true => Ok(()),
            false => self.versions(subject, true).await.map(drop),
        }
    }

    /// Returns the id. `imported` are the id and the version for a subject in the mode IMPORT.
    pub async fn register(
        &self,
        subject: &str,
        definition: &Definition,
        normalize: bool,
        imported: [Option<i32>; 2],
    ) -> Result<i32> {
        #[derive(Deserialize)]
        struct Answer {
            id: i32,
        }
        let mut body = json!(definition);
        for (name, number) in ["id", "version"].into_iter().zip(imported) {
            number.into_iter().for_each(|number| body[name] = number.into());
        }
        let path = format!("/subjects/{}/versions?normalize={normalize}", escaped(subject));
        self.http.call(Method::POST, &path, Some(body)).await.map(|Answer { id }| id)
    }

    /// The reasons against registering a schema; empty if it is compatible. Without `at`, the
    /// subject's level says which versions count.
    pub async fn check(
        &self,
        subject: &str,
        at: Option<VersionChoice>,
        definition: &Definition,
        normalize: bool,
    ) -> Result<Vec<String>> {
        match self.check_at(subject, at, definition, normalize).await {
            // Karapace needs a version in the path.
            Err(RegistryError::Refused { code: 404 | 405, .. }) if at.is_none() => {}
            other => return other,
        }
        let level = match self.level(Some(subject)).await? {
            None => self.level(None).await?,
            own => own,
        };
        let count =
            if level.is_some_and(|it| it.ends_with("_TRANSITIVE")) { usize::MAX } else { 1 };
        let versions = optional(self.versions(subject, false).await)?.unwrap_or_default();
        for version in versions.into_iter().rev().take(count).map(VersionChoice::Number) {
            let reasons = self.check_at(subject, Some(version), definition, normalize).await?;
            if !reasons.is_empty() {
                return Ok(reasons);
            }
        }
        Ok(Vec::new())
    }

    async fn check_at(
        &self,
        subject: &str,
        at: Option<VersionChoice>,
        definition: &Definition,
        normalize: bool,
    ) -> Result<Vec<String>> {
        #[derive(Deserialize)]
        struct Answer {
            is_compatible: bool,
            messages: Option<Vec<String>>,
        }
        let (subject, at) = (escaped(subject), at.map_or(String::new(), |at| format!("/{at}")));
        let path = format!(
            "/compatibility/subjects/{subject}/versions{at}?verbose=true&normalize={normalize}"
        );
        let answer: Answer = self.http.call(Method::POST, &path, Some(json!(definition))).await?;
        Ok(match (answer.is_compatible, answer.messages.unwrap_or_default()) {
            (true, _) => Vec::new(),
            (false, reasons) if reasons.is_empty() => {
                vec!["the registry gives no reason".to_owned()]
            }
            (false, reasons) => reasons,
        })
    }

    /// Deletes one version, or all.
    pub async fn delete(&self, subject: &str, version: Option<i32>, permanent: bool) -> Result<()> {
        let version = version.map_or(String::new(), |version| format!("/versions/{version}"));
        let path = format!("/subjects/{}{version}?permanent={permanent}", escaped(subject));
        self.http.call::<Value>(Method::DELETE, &path, None).await.map(drop)
    }

    /// The compatibility level; `None` for a subject without one of its own.
    pub async fn level(&self, subject: Option<&str>) -> Result<Option<String>> {
        self.read_setting(&setting("config", subject), "compatibilityLevel").await
    }

    /// The mode; `None` for a subject without one of its own.
    pub async fn mode(&self, subject: Option<&str>) -> Result<Option<String>> {
        self.read_setting(&setting("mode", subject), "mode").await
    }

    async fn read_setting(&self, path: &str, name: &str) -> Result<Option<String>> {
        let answer: Option<Value> = optional(self.http.get(path).await)?;
        Ok(answer.and_then(|answer| Some(answer.get(name)?.as_str()?.to_owned())))
    }

    pub async fn set_level(&self, subject: Option<&str>, level: Level) -> Result<()> {
        let body = Some(json!({ "compatibility": level }));
        self.http.call::<Value>(Method::PUT, &setting("config", subject), body).await.map(drop)
    }

    /// `force` allows the mode IMPORT although schemas exist.
    pub async fn set_mode(&self, subject: Option<&str>, mode: Mode, force: bool) -> Result<()> {
        let path = format!("{}?force={force}", setting("mode", subject));
        self.http.call::<Value>(Method::PUT, &path, Some(json!({ "mode": mode }))).await.map(drop)
    }

    /// Lets a subject follow the mode of the registry again.
    pub async fn clear_mode(&self, subject: &str) -> Result<()> {
        let path = setting("mode", Some(subject));
        optional(self.http.call::<Value>(Method::DELETE, &path, None).await).map(drop)
    }

    /// Lets a subject follow the mode and the config of the registry again.
    pub async fn reset(&self, subject: &str) -> Result<()> {
        // The mode first: it may forbid the change of the config.
        for kind in ["mode", "config"] {
            let path = setting(kind, Some(subject));
            optional(self.http.call::<Value>(Method::DELETE, &path, None).await)?;
        }
        Ok(())
    }
}
