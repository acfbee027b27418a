//! Registers this broker with the controllers.

use std::time::Duration;

use klog_base::{ErrorCode, TopicId, millis, with_causes};
use klog_config::BrokerConfig;
use klog_image::records::nodes::BrokerEndpoint;
use klog_image::{BROKER_FEATURES, Image, claimed_features};
use klog_os::Instant;
use klog_quorum::{ControllerLink, MetadataStore};
use klog_wire::UnknownTags;
use klog_wire::broker_registration::BrokerRegistrationRequest;

const TIMEOUT: Duration = Duration::from_secs(10);
/// The pause between two attempts.
const RETRY: Duration = Duration::from_millis(500);
/// A busy controller may read a heartbeat so late that its sender has ended.
const LATE: Duration = Duration::from_secs(1);

/// Why the controllers did not accept this broker.
#[derive(Debug, thiserror::Error)]
pub enum RegisterError {
    /// The cluster uses features that klog does not have.
    #[error("the cluster uses features that klog does not support; if no client needs them, disable them and start klog again: klog cluster features -b HOST:PORT {}", .0.iter().map(|(name, level)| format!("--set {name}={level}")).collect::<Vec<_>>().join(" "))]
    Features(Vec<(String, i16)>),
    /// The cluster uses a feature at a level that klog does not have, and the metadata do not tell
    /// which one: it may be below klog's range.
    #[error("the cluster uses a feature at a level that klog does not support; compare the levels that `klog cluster features -b HOST:PORT` shows with klog's: {}", BROKER_FEATURES.map(|(name, min, max)| format!("{name} {min} to {max}")).join(", "))]
    FeatureLevel,
    #[error("the controller refused this broker: {0}")]
    Refused(ErrorCode),
    /// Another process has registered with the same node id and is still running.
    #[error("another broker with node.id {0} is running")]
    Duplicate(i32),
    /// That process has sent heartbeats while this one waited, so it is no earlier run of this node.
    #[error("another broker with node.id {0} is running")]
    Twin(i32),
    #[error(
        "no controller answered within {after:?} (initial.broker.registration.timeout.ms): {cause}"
    )]
    TimedOut { after: Duration, cause: String },
}

/// The fields of a registration that are not in the configuration.
#[derive(Debug)]
pub struct Registered {
    pub cluster_id: String,
    pub endpoints: Vec<BrokerEndpoint>,
    pub log_dirs: Vec<TopicId>,
    pub incarnation: TopicId,
    /// The broker epoch at the last clean stop; -1 after a crash. It proves that no acked record was
    /// lost.
    pub previous_epoch: i64,
    /// Whether the directories look like those of a killed process, with all records in the page cache.
    pub was_killed: bool,
    /// Whether this broker has seen metadata that the controllers lack.
    pub has_seen_more: bool,
}

/// Registers the broker, and returns its broker epoch once the metadata of this node contain it.
///
/// # Errors
/// See [`RegisterError`].
pub async fn register(
    config: &BrokerConfig,
    store: &dyn MetadataStore,
    controller: &ControllerLink,
    broker: &Registered,
) -> Result<i64, RegisterError> {
    let epoch = send(config, store, controller, broker).await?;
    let is_known = |image: &Image| {
        image.brokers().any(|it| it.broker_id == config.node_id && it.broker_epoch >= epoch)
    };
    let mut changes = store.changes();
    while !is_known(&store.image()) {
        if changes.changed().await.is_err() {
            break;
        }
    }
    Ok(epoch)
}

async fn send(
    config: &BrokerConfig,
    store: &dyn MetadataStore,
    controller: &ControllerLink,
    broker: &Registered,
) -> Result<i64, RegisterError> {
    let request = BrokerRegistrationRequest {
        broker_id: config.node_id,
        cluster_id: broker.cluster_id.as_str().into(),
        incarnation_id: broker.incarnation,
        listeners: broker.endpoints.iter().map(Into::into).collect(),
        features: claimed_features(config).into_iter().map(Into::into).collect(),
        rack: config.rack.as_deref().map(Into::into),
        log_dirs: broker.log_dirs.clone(),
        previous_broker_epoch: broker.previous_epoch,
        unknown_tags: UnknownTags::klog_flag(broker.was_killed)
            .with_klog_detail(broker.has_seen_more.then(Default::default)),
        ..Default::default()
    };
    let limit = millis(config.registration_timeout_ms);
    let begun = Instant::now();
    let (mut is_first, mut refused_at) = (true, None);
    loop {
        let cause = match controller.call(&request, TIMEOUT).await {
            Ok(response) => match ErrorCode::from_wire(response.error_code) {
                ErrorCode::None => return Ok(response.broker_epoch),
                ErrorCode::UnsupportedVersion => {
                    return Err(unsupported(&store.image()));
                }
                ErrorCode::DuplicateBrokerRegistration if begun.elapsed() < limit => {
                    let waited = refused_at.get_or_insert_with(Instant::now).elapsed();
                    let silence = response.unknown_tags.klog().and_then(|ms| ms.first_chunk());
                    let silence = silence.map(|ms| Duration::from_millis(u64::from_be_bytes(*ms)));
                    if silence.is_some_and(|silence| silence < waited.saturating_sub(LATE)) {
                        return Err(RegisterError::Twin(config.node_id));
                    }
                    if is_first {
                        tracing::warn!(
                            "waiting for the end of this broker's last session; or another node has this node.id"
                        );
                    }
                    ErrorCode::DuplicateBrokerRegistration.to_string()
                }
                ErrorCode::DuplicateBrokerRegistration => {
                    return Err(RegisterError::Duplicate(config.node_id));
                }
                code if code.is_retriable() => code.to_string(),
                code => return Err(RegisterError::Refused(code)),
            },
            Err(error) => {
                if is_first {
                    tracing::warn!(error = %with_causes(&error), "cannot register with the controller; retrying");
                }
                with_causes(&error)
            }
        };
        if begun.elapsed() >= limit {
            return Err(RegisterError::TimedOut { after: limit, cause });
        }
        is_first = false;
        tokio::time::sleep(RETRY).await;
    }
}

/// Names the finalized features above what klog supports, with the level to downgrade them to.
fn unsupported(image: &Image) -> RegisterError {
    let supported = |name: &str| BROKER_FEATURES.iter().find(|(known, ..)| *known == name);
    let features = image.features().iter();
    let missing = features.filter_map(|(name, level)| {
        let most = supported(name).map_or(0, |(.., max)| *max);
        (*level > most).then(|| (name.clone(), most))
    });
    match missing.collect::<Vec<_>>() {
        missing if missing.is_empty() => RegisterError::FeatureLevel,
        missing => RegisterError::Features(missing),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refused_features_without_a_name_suggest_no_downgrade() {
        let message = unsupported(&Image::default()).to_string();
        assert!(message.contains("eligible.leader.replicas.version 0 to 1"), "{message}");
        assert!(!message.contains("downgrade"), "{message}");
    }
}
