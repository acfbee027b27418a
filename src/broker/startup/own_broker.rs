//! Registers the broker of the controller's own process, before the controller listens.

use klog_config::BrokerConfig;
use klog_image::records::nodes::RegisterBrokerRecord;
use klog_image::{
    Answer, ClusterAnswer, ClusterCommand, Command, Joining, claimed_features, proven_epoch,
};
use klog_interbroker::Registered;
use klog_quorum::{ControllerStore, MetadataStore, SubmitError};

/// Registers the broker, and returns its broker epoch.
///
/// # Errors
/// The metadata log failed.
pub(crate) async fn register_own(
    config: &BrokerConfig,
    store: &ControllerStore,
    own: &Registered,
) -> Result<i64, SubmitError> {
    let broker_epoch = store.status().high_watermark;
    let broker = RegisterBrokerRecord {
        broker_id: config.node_id,
        incarnation_id: own.incarnation,
        broker_epoch,
        end_points: own.endpoints.clone(),
        features: claimed_features(config).into_iter().map(Into::into).collect(),
        // The record's default is an empty name.
        rack: config.rack.as_deref().map(Into::into),
        log_dirs: own.log_dirs.clone(),
        ..Default::default()
    };
    let image = store.image();
    let joining = Joining {
        broker,
        previous_epoch: proven_epoch(&image, config.node_id, own.previous_epoch, own.was_killed),
        // The process that was registered before has ended: this one holds the lock of its directories.
        has_session: false,
        least_free_id: None,
        is_only_broker: image.brokers().all(|other| other.broker_id == config.node_id),
    };
    let command = Command::Cluster(ClusterCommand::Join(Box::new(joining)));
    match store.submit(command).await.map(Answer::cluster)? {
        ClusterAnswer::BrokerEpoch(epoch) => Ok(epoch),
        _ => Ok(broker_epoch),
    }
}
