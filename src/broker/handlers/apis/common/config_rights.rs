//! APIs of configs. The rights are checked before any value, because a value may name a file.

use super::{config_effects, trash};
use crate::authorization::{
    Access, Checked, Guarded, Right, count_repetitions, repeated, take_refused, unless_repeated,
};
use crate::table::{
    ALTER_CLUSTER_CONFIGS, ALTER_GROUP_CONFIGS, ALTER_TOPIC_CONFIGS, DESCRIBE_CLUSTER_CONFIGS,
    DESCRIBE_GROUP_CONFIGS, DESCRIBE_TOPIC_CONFIGS, SEE_TOPIC,
};
use klog_auth::CLUSTER_NAME;
use klog_base::HashMap;
use klog_image::ResourceKind;
use klog_wire::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResponse, DescribeConfigsResult,
};
use klog_wire::{alter_configs, incremental_alter_configs};

const TOPIC: i8 = ResourceKind::Topic as i8;
const GROUP: i8 = ResourceKind::Group as i8;
const SET: i8 = 0;
/// The most groups whose configs one request describes.
const MAX_GROUPS: usize = 2000;

/// The right on a resource with configs, and the name to ask about. Brokers, their loggers and client
/// metrics belong to the cluster, and so does what klog does not know.
fn right(rights: [Right; 3], kind: i8, name: &str) -> (Right, &str) {
    let [topic, group, cluster] = rights;
    match kind {
        TOPIC => (topic, name),
        GROUP => (group, name),
        _ => (cluster, CLUSTER_NAME),
    }
}

const DESCRIBE: [Right; 3] =
    [DESCRIBE_TOPIC_CONFIGS, DESCRIBE_GROUP_CONFIGS, DESCRIBE_CLUSTER_CONFIGS];
const ALTER: [Right; 3] = [ALTER_TOPIC_CONFIGS, ALTER_GROUP_CONFIGS, ALTER_CLUSTER_CONFIGS];

impl Guarded for DescribeConfigsRequest {
    /// A broker's id has many spellings, and groups have configs without existing.
    fn repetitions(&self) -> usize {
        let groups = self.resources.iter().filter(|it| it.resource_type == GROUP).count();
        let keys = self
            .resources
            .iter()
            .map(|it| (it.resource_type, right(DESCRIBE, it.resource_type, &it.resource_name).1));
        count_repetitions(keys) + groups.saturating_sub(MAX_GROUPS)
    }

    fn authorize(&mut self, access: &Access) -> Checked<DescribeConfigsResponse> {
        let refused = take_refused(&mut self.resources, |resource| {
            let (right, name) = right(DESCRIBE, resource.resource_type, &resource.resource_name);
            access.check(right, name)
        });
        let access = access.clone();
        let is_seen = move |topic: &str| {
            access.permits(SEE_TOPIC, topic) || access.permits(DESCRIBE_TOPIC_CONFIGS, topic)
        };
        let refusal =
            |(resource, error_code): (DescribeConfigsResource, i16)| DescribeConfigsResult {
                error_code,
                resource_type: resource.resource_type,
                resource_name: resource.resource_name,
                ..Default::default()
            };
        Checked::partly(move |response: &mut DescribeConfigsResponse| {
            for result in &mut response.results {
                result.configs.retain(|it| {
                    trash::listed_topic(&it.name, it.value.as_deref()).is_none_or(&is_seen)
                });
            }
            response.results.extend(refused.into_iter().map(refusal));
        })
    }
}

/// Both APIs that alter configs, each with the value that it gives a config.
macro_rules! alter {
    ($($module:ident::$request:ident => $response:ident, |$config:ident| $value:expr;)*) => {$(
        impl Guarded for $module::$request {
            fn authorize(&mut self, access: &Access) -> Checked<$module::$response> {
                let key = |resource: &$module::AlterConfigsResource| {
                    (resource.resource_type, resource.resource_name.clone())
                };
                let repeated = repeated(self.resources.iter().map(key));
                let mut messages = HashMap::default();
                let refused = take_refused(&mut self.resources, |resource| {
                    let (right, name) = right(ALTER, resource.resource_type, &resource.resource_name);
                    let checked = access.check(right, name).and_then(|pass| {
                        let changes = resource.configs.iter().map(|$config| (&*$config.name, $value.unwrap_or("")));
                        let effects = match resource.resource_type {
                            TOPIC => config_effects::check_topic,
                            GROUP => config_effects::check_group,
                            _ => return Ok(pass),
                        };
                        effects(access, name, &Vec::from_iter(changes)).map(|()| pass).map_err(|(code, message)| {
                            messages.insert(key(resource), message);
                            code
                        })
                    });
                    checked.map_err(|code| unless_repeated(repeated.contains(&key(resource)), code))
                });
                let refusal = move |(resource, error_code): ($module::AlterConfigsResource, i16)| $module::AlterConfigsResourceResponse {
                    error_code,
                    error_message: Some(messages.remove(&key(&resource)).unwrap_or_default().into()),
                    resource_type: resource.resource_type,
                    resource_name: resource.resource_name,
                    ..Default::default()
                };
                Checked::except(refused, refusal, |response| &mut response.responses)
            }
        }
    )*};
}

alter! {
    alter_configs::AlterConfigsRequest => AlterConfigsResponse, |config| config.value.as_deref();
    incremental_alter_configs::IncrementalAlterConfigsRequest => IncrementalAlterConfigsResponse,
        |config| config.value.as_deref().filter(|_| config.config_operation == SET);
}
