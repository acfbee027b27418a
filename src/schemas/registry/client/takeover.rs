//! Reads a whole registry, and lists the schemas and settings that klog's could not serve.

use std::collections::BTreeSet;

use serde::Serialize;
use serde_json::Value;

use super::ids::found;
use super::{RegistryClient, Result, escaped, setting};
use crate::annotations::is_blank;
use crate::api::ApiError;
use crate::records::{Change, VersionValue};
use crate::settings::Config;
use crate::{Mode, State, context_of};

/// One thing that a takeover would lose, or that could not be checked.
#[derive(Debug, Serialize)]
pub struct Obstacle {
    /// `None` for the whole registry.
    pub subject: Option<String>,
    pub version: Option<i32>,
    pub problem: String,
}

#[derive(Debug, Default)]
pub struct Takeover {
    /// The number of checked versions.
    pub versions: usize,
    pub obstacles: Vec<Obstacle>,
}

impl Takeover {
    fn add(&mut self, subject: Option<&str>, version: Option<i32>, problem: String) {
        self.obstacles.push(Obstacle { subject: subject.map(str::to_owned), version, problem });
    }

    /// Lists a refusal; only an outage ends the check.
    fn read<T>(
        &mut self,
        subject: Option<&str>,
        what: &str,
        answer: Result<T>,
    ) -> Result<Option<T>> {
        match answer {
            Err(error) if !error.is_outage() => {
                self.add(subject, None, format!("cannot check {what}: {error}"));
                Ok(None)
            }
            other => other.map(Some),
        }
    }

    fn replay(&mut self, state: &mut State, subject: &str, version: i32, answer: Value) {
        self.versions += 1;
        let mut add = |problem| self.add(Some(subject), Some(version), problem);
        if !is_blank(&answer["metadata"]["sensitive"]) {
            add("klog cannot decrypt the sensitive properties of the metadata".to_owned());
        }
        match serde_json::from_value::<Box<VersionValue>>(answer) {
            Ok(value) => {
                let change =
                    Change::Version { subject: subject.to_owned(), version, value: Some(value) };
                state.warning_about(&change).into_iter().for_each(add);
                state.replay(change);
            }
            Err(error) => add(format!("klog cannot read the version: {error}")),
        }
    }
}

impl RegistryClient {
    /// Checks every visible version, also soft-deleted ones. Changes nothing.
    pub async fn check_takeover(&self) -> Result<Takeover> {
        let (mut report, mut state) = (Takeover::default(), State::default());
        let mut subjects = BTreeSet::from_iter(self.subjects(true).await?);
        let in_contexts =
            self.http.list::<String>("/subjects?deleted=true&subjectPrefix=%3A%2A%3A").await;
        subjects.extend(
            report.read(None, "the contexts", found(in_contexts))?.flatten().unwrap_or_default(),
        );
        for subject in &subjects {
            let versions = self.versions(subject, true).await;
            for version in report.read(Some(subject), "the versions", versions)?.unwrap_or_default()
            {
                let path =
                    format!("/subjects/{}/versions/{version}?deleted=true", escaped(subject));
                let answer = self.http.get(&path).await;
                if let Some(answer) =
                    report.read(Some(subject), &format!("version {version}"), answer)?
                {
                    report.replay(&mut state, subject, version, answer);
                }
            }
        }
        for it in state.all() {
            if let Err(error) =
                state.parse(&it.subject, &it.definition, &klog_schema::StepBudget::default())
            {
                report.add(Some(&it.subject), Some(it.version), ApiError::from(error).to_string());
            }
        }
        let scopes = subjects.iter().flat_map(|it| [it.as_str(), context_of(it)]);
        for scope in BTreeSet::from_iter(scopes.chain([""])) {
            self.check_settings(Some(scope).filter(|it| !it.is_empty()), &mut report).await?;
        }
        for (path, what) in
            [("/exporters", "exporters"), ("/dek-registry/v1/keks", "encryption keys")]
        {
            let listed = report.read(None, what, found(self.http.get::<Value>(path).await))?;
            if let Some(listed) = listed.flatten().filter(|it| !is_blank(it)) {
                report.add(None, None, format!("klog has no {what}: {listed}"));
            }
        }
        Ok(report)
    }

    async fn check_settings(&self, scope: Option<&str>, report: &mut Takeover) -> Result<()> {
        let config = found(self.http.get::<Value>(&setting("config", scope)).await);
        match report
            .read(scope, "the config", config)?
            .flatten()
            .map(serde_json::from_value::<Config>)
        {
            Some(Ok(config)) => {
                for (key, value) in config.without_record_fields().unsupported {
                    report.add(scope, None, format!("klog ignores the setting {key}={value}"));
                }
            }
            Some(Err(error)) => {
                report.add(scope, None, format!("klog cannot read the config: {error}"))
            }
            None => {}
        }
        let mode =
            report.read(scope, "the mode", found(self.mode(scope).await).map(Option::flatten))?;
        if let Some(mode) = mode.flatten().filter(|it| it.parse::<Mode>().is_err()) {
            report.add(scope, None, format!("klog has no mode {mode}"));
        }
        Ok(())
    }
}
