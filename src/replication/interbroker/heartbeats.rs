//! Heartbeats keep this broker in the cluster. They also carry its target state: to lead partitions, or to
//! be relieved of them before a stop.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;

use super::ClusterContext;
use klog_base::{ErrorCode, TopicId, millis, with_causes};
use klog_config::BrokerConfig;
use klog_image::PROBE_MARK;
use klog_os::{Instant, Os};
use klog_quorum::ControllerLink;
use klog_wire::broker_heartbeat::BrokerHeartbeatRequest;

/// The pause before a failed heartbeat is repeated.
const RETRY: Duration = Duration::from_millis(100);

/// The time between two heartbeats to a controller that probes the machines of silent brokers.
const FREQUENT: Duration = Duration::from_millis(400);

/// Configured timeouts win over probes.
fn wants_probes(config: &BrokerConfig) -> bool {
    config.is_default("broker.heartbeat.interval.ms")
        && config.is_default("broker.session.timeout.ms")
}

/// The id of this process. It tells the controllers whether to probe its machine.
pub fn new_incarnation(config: &BrokerConfig, os: &Os) -> TopicId {
    let mut id = os.random_id();
    if wants_probes(config) {
        id[..PROBE_MARK.len()].copy_from_slice(&PROBE_MARK);
    }
    TopicId(id)
}

/// A broker's request to the controller, sent with each heartbeat.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum TargetState {
    /// To stay fenced while it opens its logs.
    Fence,
    /// To lead partitions.
    Serve,
    /// To hand over its leaders, and stop.
    ShutDown,
}

/// The controller's last answer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct BrokerState {
    pub is_fenced: bool,
    pub should_shut_down: bool,
    pub answered_at: Instant,
}

#[derive(Debug)]
pub(crate) struct Heartbeats {
    targets: watch::Sender<TargetState>,
    states: watch::Receiver<BrokerState>,
}

impl Heartbeats {
    /// Sends heartbeats until the broker stops.
    pub(crate) fn start(context: Arc<ClusterContext>, controller: ControllerLink) -> Heartbeats {
        let (targets, targets_now) = watch::channel(TargetState::Fence);
        let fenced =
            BrokerState { is_fenced: true, should_shut_down: false, answered_at: Instant::now() };
        let (state, states) = watch::channel(fenced);
        context.tasks.spawn(run(context.clone(), controller, targets_now, state));
        Heartbeats { targets, states }
    }

    /// Sends a target state with the next heartbeat, at once.
    pub(crate) fn aim_at(&self, target: TargetState) {
        self.targets.send_replace(target);
    }

    /// Waits for a state, or the end of the heartbeats.
    pub(crate) async fn until(&self, is_reached: impl FnMut(&BrokerState) -> bool) {
        let _ = self.states.clone().wait_for(is_reached).await;
    }

    /// How long the controller has not answered.
    pub(crate) fn unanswered_for(&self) -> Duration {
        self.states.borrow().answered_at.elapsed()
    }
}

async fn run(
    context: Arc<ClusterContext>,
    controller: ControllerLink,
    mut targets_now: watch::Receiver<TargetState>,
    state: watch::Sender<BrokerState>,
) {
    let interval = millis(context.config.broker_heartbeat_ms.max(1));
    let (wants_probes, mut is_failing) = (wants_probes(&context.config), false);
    context.until_registered().await;
    loop {
        let target = *targets_now.borrow_and_update();
        let request = BrokerHeartbeatRequest {
            broker_id: context.config.node_id,
            broker_epoch: context.broker_epoch(),
            current_metadata_offset: context.store.applied().get() - 1,
            want_fence: target == TargetState::Fence,
            want_shut_down: target == TargetState::ShutDown,
            offline_log_dirs: context.partitions.offline_dir_ids(),
            cordoned_log_dirs: context
                .store
                .image()
                .has_cordoned_dirs()
                .then(|| context.partitions.cordoned_dir_ids()),
            ..Default::default()
        };
        let sent = controller.call(&request, interval.max(Duration::from_secs(1))).await;
        let is_probed =
            wants_probes && sent.as_ref().is_ok_and(|it| it.unknown_tags.klog().is_some());
        let failure = match sent {
            Ok(answer) if answer.error_code == 0 => {
                let (is_fenced, should_shut_down) = (answer.is_fenced, answer.should_shut_down);
                let answered_at = Instant::now();
                let next = BrokerState { is_fenced, should_shut_down, answered_at };
                let before = state.send_replace(next);
                if before.is_fenced && !is_fenced {
                    tracing::info!("broker unfenced");
                } else if !before.is_fenced && is_fenced && target == TargetState::Serve {
                    tracing::warn!(
                        "the controller has fenced this broker: its heartbeats came too late"
                    );
                }
                None
            }
            Ok(answer) => Some(ErrorCode::from_wire(answer.error_code).to_string()),
            Err(error) => Some(with_causes(&error)),
        };
        let is_granted = match target {
            TargetState::Fence => true,
            TargetState::Serve => !state.borrow().is_fenced,
            TargetState::ShutDown => state.borrow().should_shut_down,
        };
        let pause = match &failure {
            None if is_granted && is_probed => FREQUENT,
            None if is_granted => interval,
            // The controller answers at once, and others wait for this broker.
            None => interval.min(RETRY),
            Some(error) => {
                if !is_failing {
                    tracing::warn!(error, "the controller did not accept a heartbeat; retrying");
                }
                RETRY
            }
        };
        is_failing = failure.is_some();
        if context.partitions.dirs().iter().all(|dir| dir.is_offline()) {
            context.disks_failed.cancel();
        }
        tokio::select! {
            biased;
            () = tokio::time::sleep(pause) => {}
            changed = targets_now.changed(), if failure.is_none() => if changed.is_err() { return },
        }
    }
}
