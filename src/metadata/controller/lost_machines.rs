//! Fences a broker within two seconds once its machine has lost its power or its network.
//!
//! A broker that asks for it sends frequent heartbeats. If they stop, the active controller probes
//! the machine. A busy or paused broker passes the probe, and keeps its whole session.

use std::sync::Arc;
use std::time::Duration;

use super::{Controller, fence_expired};
use klog_image::asks_for_probes;
use klog_image::records::nodes::RegisterBrokerRecord;
use klog_net::{SUSPECT_AFTER, is_machine_gone};
use klog_os::TaskSet;
use klog_quorum::MetadataStore;

const CHECK: Duration = Duration::from_millis(200);
/// Other brokers send a heartbeat every two seconds by default.
const OTHERS_SUSPECT_AFTER: Duration = Duration::from_secs(3);

pub(super) async fn watch(controller: Arc<Controller>) {
    let mut terms = controller.store.terms();
    loop {
        tokio::select! {
            biased;
            changed = terms.changed() => if changed.is_err() { return },
            () = tokio::time::sleep(CHECK), if controller.is_active() => {}
        }
        if controller.is_active() {
            fence_lost(&controller).await;
        }
    }
}

async fn fence_lost(controller: &Controller) {
    let image = controller.store.image();
    let unfenced = || image.brokers().filter(|broker| !broker.fenced);
    let is_suspect = |broker: &&RegisterBrokerRecord| {
        asks_for_probes(broker) && is_silent(controller, broker) && controller.has_reached(broker)
    };
    let mut probes = TaskSet::default();
    for broker in unfenced().filter(is_suspect).cloned() {
        let addresses: Vec<_> =
            broker.end_points.iter().map(|at| (at.host.to_string(), at.port)).collect();
        probes.spawn(async move { is_machine_gone(addresses).await.then_some(broker) });
    }
    let gone: Vec<_> = probes.join_all().await.into_iter().flatten().collect();
    // If most brokers are silent, the controller itself is more likely cut off.
    let silent = || unfenced().filter(|broker| is_silent(controller, broker)).count();
    if gone.is_empty() || 2 * silent() > unfenced().count() {
        return;
    }
    for broker in gone.iter().filter(|broker| is_silent(controller, broker)) {
        controller.with_sessions(|sessions, _, _| sessions.end(broker.broker_id));
    }
    fence_expired(controller, "its machine does not answer").await;
}

/// A new active controller has heard no broker, and so probes them all at once.
fn is_silent(controller: &Controller, broker: &RegisterBrokerRecord) -> bool {
    let limit = if asks_for_probes(broker) { SUSPECT_AFTER } else { OTHERS_SUSPECT_AFTER };
    controller.heard_at.lock().get(&broker.broker_id).is_none_or(|at| at.elapsed() > limit)
}
