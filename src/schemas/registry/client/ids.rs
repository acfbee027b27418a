//! Finds the schema behind the id in a record. Contexts may use the same id for different schemas,
//! and a reference means a subject of its schema's context.

use serde::Deserialize;

use super::{Registered, RegistryClient, Result, VersionChoice, escaped};
use crate::{Definition, context_of};
use klog_schema::Schema;
use klog_schema::framing::SchemaId;

#[derive(Deserialize)]
struct ContextId {
    context: String,
    id: i32,
}

#[derive(Deserialize)]
struct Place {
    subject: String,
    version: i32,
}

/// `None` also if the registry lacks the path.
pub(super) fn found<T>(answer: Result<T>) -> Result<Option<T>> {
    match answer {
        Err(error) if matches!(error.status(), Some(404 | 405)) => Ok(None),
        other => other.map(Some),
    }
}

impl RegistryClient {
    /// The parsed schema of an id. `subject` is the likely one, such as `TOPIC-value`, or empty; it
    /// selects among contexts.
    pub async fn schema(&self, id: SchemaId, subject: &str) -> Result<Schema> {
        let (definition, query) = self.hinted(id, subject).await?;
        let owner = match id {
            _ if definition.references.is_empty() => None,
            SchemaId::Number(id) => self.owners(id, &query).await?.pop(),
            SchemaId::Guid(_) => self.owner_of_guid(id, subject).await?,
        };
        self.parse(owner.as_deref().unwrap_or(subject), &definition).await
    }

    /// The definition behind [`Self::schema`].
    pub async fn definition_for(&self, id: SchemaId, subject: &str) -> Result<Definition> {
        Ok(self.hinted(id, subject).await?.0)
    }

    /// The subjects that have the schema of [`Self::schema`], also deleted ones.
    pub async fn subjects_for(&self, id: i32, subject: &str) -> Result<Vec<String>> {
        let (_, query) = self.hinted(SchemaId::Number(id), subject).await?;
        self.http.list(&format!("/schemas/ids/{id}/subjects?deleted=true{query}")).await
    }

    /// The subjects that have a GUID, also deleted ones, each with its id there. Empty with a
    /// registry that lacks this list.
    pub async fn subjects_of_guid(&self, guid: SchemaId) -> Result<Vec<(String, i32)>> {
        let all: Option<Vec<ContextId>> =
            found(self.http.get(&format!("/schemas/guids/{guid}/ids")).await)?;
        let mut subjects = Vec::new();
        for ContextId { context, id } in all.unwrap_or_default() {
            let query = format!("&subject={}", escaped(&format!(":{context}:")));
            subjects.extend(self.owners(id, &query).await?.into_iter().map(|owner| (owner, id)));
        }
        Ok(subjects)
    }

    /// Also returns the part of a query that selects the same context again.
    async fn hinted(&self, id: SchemaId, subject: &str) -> Result<(Definition, String)> {
        if matches!(id, SchemaId::Number(_)) && !subject.is_empty() {
            let query = format!("&subject={}", escaped(subject));
            match self.http.get(&format!("/schemas/ids/{id}?{}", &query[1..])).await {
                // Some registries require that the subject has the id.
                Err(error) if !error.is_outage() && context_of(subject).is_empty() => {}
                other => return Ok((other?, query)),
            }
        }
        Ok((self.definition(id).await?, String::new()))
    }

    /// The version of a subject that has an id, also a soft-deleted one.
    pub async fn version_with_id(&self, id: SchemaId, subject: &str) -> Result<Option<Registered>> {
        let number = match id {
            SchemaId::Number(number) => number,
            SchemaId::Guid(_) => {
                let owners = self.subjects_of_guid(id).await?;
                let own = owners.into_iter().find(|(owner, _)| owner == subject);
                let Some((_, number)) = own else { return self.look_up_guid(id, subject).await };
                number
            }
        };
        let path =
            format!("/schemas/ids/{number}/versions?deleted=true&subject={}", escaped(subject));
        let places: Vec<Place> = found(self.http.get(&path).await)?.unwrap_or_default();
        let Some(place) = places.iter().find(|it| it.subject == subject) else { return Ok(None) };
        self.version(subject, VersionChoice::Number(place.version), true).await.map(Some)
    }

    async fn look_up_guid(&self, guid: SchemaId, subject: &str) -> Result<Option<Registered>> {
        let Some(definition) = found(self.definition(guid).await)? else { return Ok(None) };
        self.look_up(subject, &definition, false).await
    }

    /// Empty with a registry that lacks this list, and so has no contexts.
    async fn owners(&self, id: i32, query: &str) -> Result<Vec<String>> {
        let path = format!("/schemas/ids/{id}/subjects?deleted=true{query}");
        Ok(found(self.http.get(&path).await)?.unwrap_or_default())
    }

    /// `subject` in a context in which it has the schema, or else the first subject that has it.
    async fn owner_of_guid(&self, guid: SchemaId, subject: &str) -> Result<Option<String>> {
        let owners = self.subjects_of_guid(guid).await?;
        let is_meant = |owner: &str| [owner, &owner[context_of(owner).len()..]].contains(&subject);
        let owner = owners.iter().find(|(owner, _)| is_meant(owner)).or(owners.first());
        Ok(owner.map(|(owner, _)| owner.clone()))
    }
}
