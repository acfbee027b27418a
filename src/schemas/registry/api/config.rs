//! Reads and sets the config and the mode, of the registry, a context or a subject.

use serde_json::{Map, Value, json};

use super::call::Call;
use super::{ApiError, Outcome};
use crate::records::Change;
use crate::settings::Config;
use crate::{Level, Mode, context_of};
use klog_auth::Operation::{AlterConfigs, Describe};

impl Call<'_> {
    /// Every client may read the registry's own settings: they apply to its subjects.
    fn scope(&self, method: &str, subject: Option<&str>) -> Result<Option<String>, ApiError> {
        let operation = match method {
            "GET" => Describe,
            "PUT" | "DELETE" => AlterConfigs,
            _ => return Err(ApiError::WrongMethod),
        };
        let mut name = self.qualified(subject.unwrap_or_default());
        if name.strip_prefix(":.").is_some_and(|rest| !rest.is_empty() && !rest.contains(':')) {
            name.push(':');
        }
        if name != context_of(&name) {
            return self.permitted(operation, name).map(Some);
        }
        let uses_it =
            || name.is_empty() || self.state.all().any(|it| it.context() == name && self.shows(it));
        if method != "GET" || !uses_it() {
            self.require(operation, None)?;
        }
        Ok(Some(name).filter(|it| !it.is_empty()))
    }

    fn members(&self) -> Result<Map<String, Value>, ApiError> {
        serde_json::from_slice(&self.request.body)
            .map_err(|_| ApiError::BadRequest("the request is not a JSON object".into()))
    }

    pub(crate) fn config(&self, method: &str, subject: Option<&str>) -> Result<Outcome, ApiError> {
        let inherits = subject.is_none() || self.flag("defaultToGlobal");
        let subject = self.scope(method, subject)?;
        let scope = subject.as_deref();
        let (own, applied) = (self.state.own_config(scope), self.state.config(scope));
        if method != "GET" {
            self.require_writable(scope)?;
        }
        match (method, subject) {
            ("GET", Some(subject)) if own.is_none() && !inherits => {
                Err(ApiError::NoOwnConfig { subject })
            }
            ("GET", _) => Ok(json!(applied).into()),
            ("DELETE", Some(subject)) if own.is_none() => Err(ApiError::NoSuchSubject { subject }),
            ("DELETE", subject) => {
                Ok(Outcome::new(json!(applied), vec![Change::Config { subject, value: None }]))
            }
            (_, subject) => {
                let mut members = self.members()?;
                members.retain(|_, value| !value.is_null());
                let own = own.cloned().unwrap_or_default();
                let config = config_of(members.clone())?.or(&own);
                let value = Some(Box::new(Config { unsupported: own.unsupported, ..config }));
                Ok(Outcome::new(members.into(), vec![Change::Config { subject, value }]))
            }
        }
    }

    pub(crate) fn mode(&self, method: &str, subject: Option<&str>) -> Result<Outcome, ApiError> {
        let inherits = subject.is_none() || self.flag("defaultToGlobal");
        let subject = self.scope(method, subject)?;
        let scope = subject.as_deref();
        let (own, applied) = (self.state.own_mode(scope), self.state.mode(scope));
        let body = |mode: Mode| json!({ "mode": mode });
        match (method, subject) {
            ("GET", Some(subject)) if own.is_none() && !inherits => {
                Err(ApiError::NoOwnMode { subject })
            }
            ("GET", _) => Ok(body(applied).into()),
            ("DELETE", Some(subject)) if own.is_none() => Err(ApiError::NoSuchSubject { subject }),
            ("DELETE", subject) => {
                let changes = vec![Change::Mode { subject, value: None }];
                Ok(Outcome::new(body(own.unwrap_or(applied)), changes))
            }
            (_, subject) => {
                let members = self.members()?;
                if members.get("mode") == Some(&Value::Null) {
                    return Ok(Outcome::new(
                        json!({}),
                        vec![Change::Mode { subject, value: None }],
                    ));
                }
                let name = members.get("mode").and_then(Value::as_str).unwrap_or_default();
                let mode = name.parse().map_err(ApiError::InvalidMode)?;
                let mut live = self.state.all().filter(|it| !it.deleted);
                let is_switch = mode == Mode::Import && applied != mode && !self.flag("force");
                if is_switch
                    && live.any(|it| {
                        subject
                            .as_ref()
                            .is_none_or(|one| **one == *it.subject || one == it.context())
                    })
                {
                    return Err(ApiError::NotEmpty);
                }
                Ok(Outcome::new(body(mode), vec![Change::Mode { subject, value: Some(mode) }]))
            }
        }
    }
}

/// Refuses the settings that klog would store without obeying them.
fn config_of(mut members: Map<String, Value>) -> Result<Config, ApiError> {
    let invalid = |fault: String| ApiError::InvalidConfig(fault.chars().take(300).collect());
    if let Some(level) = members.remove("compatibility").or(members.remove("compatibilityLevel")) {
        let level = level.as_str().unwrap_or_default().parse::<Level>();
        let level = level.map_err(|fault| invalid(format!("compatibility {fault}")))?;
        members.insert("compatibilityLevel".to_owned(), json!(level));
    }
    let config = serde_json::from_value(members.into()).map(Config::without_record_fields);
    let config = config.map_err(|error| invalid(error.to_string()))?;
    let annotations = [
        &config.default_metadata,
        &config.override_metadata,
        &config.default_rule_set,
        &config.override_rule_set,
    ];
    if !annotations.into_iter().flatten().all(Value::is_object) {
        return Err(invalid("metadata and rule sets must be objects".to_owned()));
    }
    if annotations.into_iter().flatten().any(crate::annotations::is_too_large) {
        return Err(ApiError::LargeAnnotations);
    }
    match config.unsupported.keys().next() {
        Some(key) => Err(invalid(format!("{key} is not supported"))),
        None if config == Config::default() => Err(invalid("it has no setting".to_owned())),
        None => Ok(config),
    }
}
