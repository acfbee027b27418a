//! Reads and sets the config and the mode, of the registry or of one subject.

use serde_json::{Map, Value, json};

use super::call::Call;
use super::{ApiError, Outcome};
use crate::Mode;
use crate::records::Change;
use crate::settings::Config;
use klog_auth::Operation::{AlterConfigs, Describe};

impl Call<'_> {
    /// Every client may read the registry's own settings: they apply to its subjects.
    fn scope(&self, method: &str, subject: Option<&str>) -> Result<Option<String>, ApiError> {
        match (method, subject) {
            ("GET", None) => Ok(None),
            ("GET", Some(subject)) => self.subject(Describe, subject).map(Some),
            ("PUT" | "DELETE", None) => self.require(AlterConfigs, None).map(|()| None),
            ("PUT" | "DELETE", Some(subject)) => self.subject(AlterConfigs, subject).map(Some),
            _ => Err(ApiError::WrongMethod),
        }
    }

    /// The members of the body that are not null.
    fn members(&self) -> Result<Map<String, Value>, ApiError> {
        let members = serde_json::from_slice(&self.request.body);
        let mut members: Map<String, Value> =
            members.map_err(|_| ApiError::BadRequest("the request is not a JSON object".into()))?;
        members.retain(|_, value| !value.is_null());
        Ok(members)
    }

    pub fn config(&self, method: &str, subject: Option<&str>) -> Result<Outcome, ApiError> {
        let subject = self.scope(method, subject)?;
        let scope = subject.as_deref();
        let (own, applied) = (self.state.own_config(scope), self.state.config(scope));
        if method != "GET" {
            self.require_writable(scope)?;
        }
        match (method, subject) {
            ("GET", Some(subject)) if own.is_none() && !self.flag("defaultToGlobal") => {
                Err(ApiError::NoOwnConfig { subject })
            }
            ("GET", _) => Ok(json!(applied).into()),
            ("DELETE", Some(subject)) if own.is_none() => Err(ApiError::NoSuchSubject { subject }),
            ("DELETE", subject) => {
                Ok(Outcome::new(json!(applied), vec![Change::Config { subject, value: None }]))
            }
            (_, subject) => {
                let members = self.members()?;
                let value = Some(config_of(&members)?.or(own.unwrap_or_default()));
                Ok(Outcome::new(members.into(), vec![Change::Config { subject, value }]))
            }
        }
    }

    pub fn mode(&self, method: &str, subject: Option<&str>) -> Result<Outcome, ApiError> {
        let subject = self.scope(method, subject)?;
        let scope = subject.as_deref();
        let (own, applied) = (self.state.own_mode(scope), self.state.mode(scope));
        let body = |mode: Mode| json!({ "mode": mode });
        match (method, subject) {
            ("GET", Some(subject)) if own.is_none() && !self.flag("defaultToGlobal") => {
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
                let name = members.get("mode").and_then(Value::as_str).unwrap_or_default();
                let mode = name.parse().map_err(ApiError::InvalidMode)?;
                let mut live = self.state.all().filter(|it| !it.deleted);
                let is_switch = mode == Mode::Import && applied != mode && !self.flag("force");
                if is_switch
                    && live.any(|it| subject.as_ref().is_none_or(|one| **one == *it.subject))
                {
                    return Err(ApiError::NotEmpty);
                }
                Ok(Outcome::new(body(mode), vec![Change::Mode { subject, value: Some(mode) }]))
            }
        }
    }
}

/// Refuses the settings that klog would store without obeying them.
fn config_of(members: &Map<String, Value>) -> Result<Config, ApiError> {
    let mut config = Config::default();
    for (key, value) in members {
        let invalid = |fault: &str| {
            ApiError::InvalidConfig(format!("{} {fault}", key.chars().take(50).collect::<String>()))
        };
        match (key.as_str(), value) {
            ("compatibility" | "compatibilityLevel", _) => {
                let level = value.as_str().unwrap_or_default().parse();
                config.compatibility_level = Some(level.map_err(|fault: String| invalid(&fault))?);
            }
            ("normalize", Value::Bool(normalize)) => config.normalize = Some(*normalize),
            ("normalize", _) => return Err(invalid("must be true or false")),
            (_, Value::Bool(false)) => {}
            _ => return Err(invalid("is not supported; klog has compatibility and normalize")),
        }
    }
    match config == Config::default() {
        true => Err(ApiError::InvalidConfig("it has neither compatibility nor normalize".into())),
        false => Ok(config),
    }
}
