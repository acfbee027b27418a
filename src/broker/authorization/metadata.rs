//! APIs that tell clients about topics and brokers. Without the right to describe a topic, a client
//! does not learn whether it exists.

use bytestring::ByteString;

use super::rights::{
    AUTO_CREATE, AUTO_CREATE_ANY, DESCRIBE_TOPIC, FIND_CONTROLLERS, SEE_CONTROLLERS, SEE_TOPIC,
};
use super::{Access, Checked, Guarded, Pass, take_refused};
use crate::auth::{CLUSTER_NAME, ResourceType};
use crate::base::ErrorCode;
use crate::broker::handlers::metadata::refuse_malformed;
use crate::wire::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use crate::wire::describe_cluster::{DescribeClusterRequest, DescribeClusterResponse};
use crate::wire::describe_topic_partitions::{
    DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse,
    DescribeTopicPartitionsResponseTopic, TopicRequest,
};
use crate::wire::expire_delegation_token::{
    ExpireDelegationTokenRequest, ExpireDelegationTokenResponse,
};
use crate::wire::metadata::{
    MetadataRequest, MetadataRequestTopic, MetadataResponse, MetadataResponseTopic,
};
use crate::wire::renew_delegation_token::{
    RenewDelegationTokenRequest, RenewDelegationTokenResponse,
};
use crate::wire::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use crate::wire::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};

/// The value of `authorized_operations` that says nothing.
const UNSET: i32 = i32::MIN;

/// Requests that everyone may send.
macro_rules! open_requests {
    ($($request:ident => $response:ident;)*) => {$(
        impl Guarded for $request {
            fn authorize(&mut self, _: &Access) -> Checked<$response> {
                Checked::Allowed
            }
        }
    )*};
}

open_requests! {
    ApiVersionsRequest => ApiVersionsResponse;
    SaslHandshakeRequest => SaslHandshakeResponse;
    SaslAuthenticateRequest => SaslAuthenticateResponse;
    RenewDelegationTokenRequest => RenewDelegationTokenResponse;
    ExpireDelegationTokenRequest => ExpireDelegationTokenResponse;
}

impl Guarded for MetadataRequest {
    fn authorize(&mut self, access: &Access) -> Checked<MetadataResponse> {
        if let Some(response) = refuse_malformed(access.version, self) {
            return Checked::Refused(response);
        }
        let is_for_all = match &self.topics {
            None => true,
            Some(topics) => access.version == 0 && topics.is_empty(),
        };
        let by_client = access.version < 4 || self.allow_auto_topic_creation;
        let may_create = by_client && access.node.config.auto_create_topics;
        let refused = match &mut self.topics {
            Some(topics) if !is_for_all => {
                take_refused(topics, |topic| check_topic(access, topic, may_create))
            }
            _ => Vec::new(),
        };
        // In version 0, no topics would mean all.
        let is_refused =
            access.version == 0 && !is_for_all && self.topics.as_ref().is_some_and(Vec::is_empty);
        let (access, of_topics) = (access.clone(), self.include_topic_authorized_operations);
        Checked::partly(move |response: &mut MetadataResponse| {
            if is_refused {
                response.topics.clear();
            }
            if is_for_all {
                let is_seen =
                    |topic: &MetadataResponseTopic| access.permits(SEE_TOPIC, name(&topic.name));
                response.topics.retain(is_seen);
            }
            if of_topics {
                for topic in &mut response.topics {
                    let operations = access.operations(ResourceType::Topic, name(&topic.name));
                    topic.topic_authorized_operations = operations;
                }
            }
            if response.cluster_authorized_operations != UNSET {
                response.cluster_authorized_operations = access.cluster_operations();
            }
            response.topics.extend(refused.into_iter().map(refusal));
        })
    }
}

fn name(name: &Option<ByteString>) -> &str {
    name.as_deref().unwrap_or_default()
}

/// The name of an entry with an id does not count.
fn check_topic(
    access: &Access,
    topic: &MetadataRequestTopic,
    may_create: bool,
) -> Result<Pass, ErrorCode> {
    let (by_id, name) = (!topic.topic_id.is_zero(), name(&topic.name));
    let pass = access.check_topic(SEE_TOPIC, by_id, name, topic.topic_id)?;
    let would_create = may_create && !by_id && access.image.topic(name).is_none();
    match would_create && !access.permits(AUTO_CREATE_ANY, CLUSTER_NAME) {
        true => access.check(AUTO_CREATE, name),
        false => Ok(pass),
    }
}

fn refusal((topic, error_code): (MetadataRequestTopic, i16)) -> MetadataResponseTopic {
    MetadataResponseTopic {
        error_code,
        name: topic.name.filter(|_| topic.topic_id.is_zero()),
        topic_id: topic.topic_id,
        ..Default::default()
    }
}

impl Guarded for DescribeTopicPartitionsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<DescribeTopicPartitionsResponse> {
        let mut refused = Vec::new();
        if self.topics.is_empty() {
            let seen = access.image.topics().map(|topic| topic.name.as_str());
            let seen = seen.filter(|name| access.permits(DESCRIBE_TOPIC, name));
            let request = |name: &str| TopicRequest { name: name.into(), ..Default::default() };
            self.topics = seen.map(request).collect();
        } else {
            refused =
                take_refused(&mut self.topics, |topic| access.check(DESCRIBE_TOPIC, &topic.name));
        }
        let refusal =
            |(topic, error_code): (TopicRequest, i16)| DescribeTopicPartitionsResponseTopic {
                error_code,
                name: Some(topic.name),
                ..Default::default()
            };
        // To the handler, no topics would mean all.
        if self.topics.is_empty() {
            let topics = refused.into_iter().map(refusal).collect();
            return Checked::Refused(DescribeTopicPartitionsResponse {
                topics,
                ..Default::default()
            });
        }
        let access = access.clone();
        Checked::partly(move |response: &mut DescribeTopicPartitionsResponse| {
            for topic in &mut response.topics {
                let operations = access.operations(ResourceType::Topic, name(&topic.name));
                topic.topic_authorized_operations = operations;
            }
            response.topics.extend(refused.into_iter().map(refusal));
        })
    }
}

impl Guarded for DescribeClusterRequest {
    fn authorize(&mut self, access: &Access) -> Checked<DescribeClusterResponse> {
        // Nodes ask for the controllers before they join.
        let may_ask = || {
            access.permits(FIND_CONTROLLERS, CLUSTER_NAME) || access.allows_cluster(SEE_CONTROLLERS)
        };
        if access.for_controller && !may_ask() {
            return Checked::Refused(DescribeClusterResponse {
                error_code: SEE_CONTROLLERS.error().to_wire(),
                ..Default::default()
            });
        }
        if !self.include_cluster_authorized_operations {
            return Checked::Allowed;
        }
        let access = access.clone();
        Checked::partly(move |response: &mut DescribeClusterResponse| {
            response.cluster_authorized_operations = access.cluster_operations();
        })
    }
}
