//! Registers this controller with the active one (KIP-919).

use std::sync::Arc;
use std::time::Duration;

use super::Controller;
use klog_image::ClusterCommand;
use klog_quorum::MetadataStore;
use klog_wire::controller_registration::ControllerRegistrationRequest;

/// The pause between two attempts.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Keeps this controller registered. The registration can get lost: another process may have taken the
/// node's id, or a tool may have removed it.
pub(crate) async fn keep(controller: Arc<Controller>) {
    let registration = registration(&controller);
    let mut changes = controller.store.changes();
    let is_registered = || {
        let image = controller.store.image();
        let known = image.controller(registration.controller_id);
        !image.registers_controllers()
            || known.is_some_and(|it| it.incarnation_id == registration.incarnation_id)
    };
    while changes.wait_for(|_| !is_registered()).await.is_ok() {
        let command = ClusterCommand::RegisterController(registration.clone());
        if let Err(error) = controller.submit(command).await {
            tracing::debug!(%error, "cannot register this controller; retrying");
        }
        // The registration takes effect here once this node has its record.
        let registered = changes.wait_for(|_| is_registered());
        let _ = tokio::time::timeout(RETRY_PAUSE, registered).await;
    }
}

fn registration(controller: &Controller) -> ControllerRegistrationRequest {
    ControllerRegistrationRequest {
        controller_id: controller.store.node(),
        incarnation_id: controller.store.new_id(),
        listeners: vec![(&controller.endpoint).into()],
        features: controller.features.iter().copied().map(Into::into).collect(),
        ..Default::default()
    }
}
