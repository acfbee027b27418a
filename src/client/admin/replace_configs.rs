//! Changes a topic's configs on a cluster without IncrementalAlterConfigs. AlterConfigs removes every
//! config that the request omits, so the request repeats the topic's other configs.

use super::super::error::ClientError;
use super::Admin;
use super::configs::{ConfigChange, ConfigEntry, ConfigOp, ConfigResource, ConfigSource};
use klog_base::ErrorCode;
use klog_wire::alter_configs::{AlterConfigsRequest, AlterConfigsResource, AlterableConfig};

impl Admin {
    /// The inner error concerns only this topic.
    pub(super) async fn replace_configs(
        &self,
        topic: &ConfigResource,
        changes: &[ConfigChange],
        validate_only: bool,
    ) -> Result<Result<(), ClientError>, ClientError> {
        let (resource_type, name) = topic.wire();
        let refused = |unknown| ClientError::Refused {
            what: name.clone(),
            code: ErrorCode::UnsupportedVersion,
            message: Some(format!(
                "without IncrementalAlterConfigs, a change would drop {unknown}, which the cluster does not show"
            )),
        };
        let described = self.describe_configs(std::slice::from_ref(topic), false).await?.pop();
        let current = described.map_or(Ok(Vec::new()), |(_, entries)| entries);
        let configs = match current.and_then(|current| merged(current, changes).map_err(refused)) {
            Ok(configs) => configs,
            Err(cause) => return Ok(Err(cause)),
        };
        let resource_name = name.as_str().into();
        let resources = vec![AlterConfigsResource {
            resource_type,
            resource_name,
            configs,
            ..Default::default()
        }];
        let request = AlterConfigsRequest { resources, validate_only, ..Default::default() };
        // No retry: by then, the configs that were read may be outdated.
        let connection = self.client.any_broker().await?;
        let response = connection.call(&request, self.client.config().request_timeout).await?;
        let code = ErrorCode::UnknownServerError;
        Ok(match response.responses.first() {
            Some(it) => ClientError::check(it.error_code, it.error_message.as_deref(), || name),
            None => Err(ClientError::Refused { what: name, code, message: None }),
        })
    }
}

/// The topic's own configs after the changes. The error names a config whose value or source is
/// unknown.
fn merged(
    mut current: Vec<ConfigEntry>,
    changes: &[ConfigChange],
) -> Result<Vec<AlterableConfig>, String> {
    if current.is_empty() {
        return Err("the topic's configs".into());
    }
    let mut configs = Vec::new();
    let mut set = |name: &str, value: Option<&str>| {
        let (name, value) = (name.into(), value.map(Into::into));
        configs.push(AlterableConfig { name, value, ..Default::default() });
    };
    for ConfigChange { name, op, value } in changes {
        let old = current.iter().position(|it| it.name == *name).map(|at| current.remove(at));
        match op {
            ConfigOp::Delete => {}
            ConfigOp::Set => set(name, value.as_deref()),
            ConfigOp::Append | ConfigOp::Subtract => {
                let mut list = items(old.as_ref().and_then(shown).ok_or(name)?);
                for item in items(value.as_deref().unwrap_or_default()) {
                    if *op == ConfigOp::Subtract {
                        list.retain(|it| *it != item);
                    } else if !list.contains(&item) {
                        list.push(item);
                    }
                }
                set(name, Some(&list.join(",")));
            }
        }
    }
    for entry in &current {
        match entry.source {
            ConfigSource::Topic => set(&entry.name, Some(shown(entry).ok_or(&entry.name)?)),
            ConfigSource::Other(_) => return Err(format!("any override of {}", entry.name)),
            _ => {}
        }
    }
    Ok(configs)
}

fn shown(entry: &ConfigEntry) -> Option<&str> {
    entry.value.as_deref().filter(|_| !entry.sensitive)
}

fn items(list: &str) -> Vec<&str> {
    list.split(',').map(str::trim).filter(|item| !item.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use ConfigOp::{Append, Delete, Set, Subtract};
    use ConfigSource::{Other, StaticBroker, Topic};

    #[test]
    fn unknown_configs_are_never_dropped() {
        // The state of the config `a`, a change with the value `y`, and the request's configs.
        for (source, value, sensitive, op, name, wanted) in [
            (Topic, Some("x"), false, Set, "b", Some("b=y a=x")),
            (Topic, Some("x, y"), false, Subtract, "a", Some("a=x")),
            (Topic, Some("y,x"), false, Append, "a", Some("a=y,x")),
            (StaticBroker, Some("x"), false, Append, "a", Some("a=x,y")),
            (StaticBroker, None, true, Set, "b", Some("b=y")),
            (Topic, None, true, Set, "a", Some("a=y")),
            (Topic, None, true, Delete, "a", Some("")),
            (Topic, None, true, Append, "a", None),
            (Topic, None, false, Set, "b", None),
            (Topic, Some("***"), true, Delete, "b", None),
            (Other(0), Some("x"), false, Set, "b", None),
        ] {
            let (value, read_only, documentation) = (value.map(Into::into), false, None);
            let a = ConfigEntry {
                name: "a".into(),
                value,
                source,
                read_only,
                sensitive,
                documentation,
            };
            let change = [ConfigChange { name: name.into(), op, value: Some("y".into()) }];
            let pair = |it: AlterableConfig| format!("{}={}", it.name, it.value.unwrap());
            let got = merged(vec![a.clone()], &change).ok();
            let got = got.map(|all| Vec::from_iter(all.into_iter().map(pair)).join(" "));
            assert_eq!(got.as_deref(), wanted, "{a:?} {change:?}");
            assert!(merged(Vec::new(), &change).is_err());
        }
    }
}
