//! BrokerRegistration (key 62), v0 to v4. Answers once the registration is committed. The broker is
//! fenced until its first heartbeat that asks for more.
//!
//! klog's tags: the first one in a request says that the broker was killed, and the second that it has
//! seen metadata that the controller lacks. A refusal has the ms since the registered process was heard.

use bytes::Bytes;

use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_controller::Controller;
use klog_dispatch::Call;
use klog_image::records::nodes::{BrokerEndpoint, BrokerFeature, RegisterBrokerRecord};
use klog_image::{ClusterAnswer, ClusterCommand, Joining, proven_epoch};
use klog_quorum::MetadataStore;
use klog_wire::broker_registration::{BrokerRegistrationRequest, BrokerRegistrationResponse};
use klog_wire::{Fields as _, UnknownTags};

pub fn handle(call: Call<BrokerRegistrationRequest>) -> Reply<BrokerRegistrationResponse> {
    let Call { node, request, .. } = call;
    Reply::later(async move {
        let refused = BrokerRegistrationResponse::failed;
        let Some(controller) = node.active_controller() else {
            return refused(ErrorCode::NotController);
        };
        if *request.cluster_id != *controller.cluster_id {
            return refused(ErrorCode::InconsistentClusterId);
        }
        let id = request.broker_id;
        let has_session = !controller.replaces(&request)
            && controller.with_sessions(|sessions, image, now| sessions.is_alive(image, id, now));
        if request.unknown_tags.klog_detail().is_some() && !has_session {
            tracing::warn!(
                broker = id,
                "a broker has seen newer metadata than the controllers have: beginning a generation with new producer ids"
            );
            if let Err(error) = controller.store.fork().await {
                return refused(error.code());
            }
        }
        let image = node.image();
        let is_new = image.broker(id).is_none() && image.brokers().next().is_some();
        let was_killed = request.unknown_tags.klog().is_some();
        let previous_epoch = proven_epoch(&image, id, request.previous_broker_epoch, was_killed);
        let broker = record(request, controller.store.status().high_watermark);
        let least_free_id = match id {
            0.. => None,
            _ => Some(first_id_after_controllers(controller).await),
        };
        let joining =
            Joining { broker, previous_epoch, has_session, least_free_id, is_only_broker: false };
        match controller.submit(ClusterCommand::Join(Box::new(joining))).await {
            // The node has only reserved an id.
            Ok(ClusterAnswer::BrokerEpoch(broker_epoch)) if id < 0 => {
                BrokerRegistrationResponse { broker_epoch, ..Default::default() }
            }
            Ok(ClusterAnswer::BrokerEpoch(broker_epoch)) => {
                tracing::info!(broker = id, epoch = broker_epoch, "registered a broker");
                if is_new && image.topics().any(|topic| !topic.name.is_internal()) {
                    tracing::info!(
                        "the new broker {id} hosts no replicas yet; move some there with `klog cluster move TOPIC --spread`"
                    );
                }
                BrokerRegistrationResponse { broker_epoch, ..Default::default() }
            }
            Ok(_) => refused(ErrorCode::UnknownServerError),
            Err(error) if has_session && controller.hears_from(id) => {
                tracing::error!(broker = id, %error, "refused a second node with the same id");
                let silence = controller.silence_of(id).map(|time| time.as_millis() as u64);
                let silence = silence.map(|ms| Bytes::copy_from_slice(&ms.to_be_bytes()));
                let unknown_tags = UnknownTags::of_klog(silence);
                BrokerRegistrationResponse { unknown_tags, ..refused(error.code()) }
            }
            Err(error) => {
                tracing::info!(broker = id, %error, "refused a broker");
                refused(error.code())
            }
        }
    })
}

/// `klog serve --join` asks for an id with this request: two nodes may join at the same time.
async fn first_id_after_controllers(controller: &Controller) -> i32 {
    let quorum = controller.store.describe().await.unwrap_or_default();
    let replicas = quorum.voters.iter().chain(&quorum.observers);
    replicas.map(|replica| replica.key.id).max().unwrap_or(0).saturating_add(1)
}

fn record(request: BrokerRegistrationRequest, broker_epoch: i64) -> RegisterBrokerRecord {
    let end_points = request.listeners.into_iter().map(|at| BrokerEndpoint {
        name: at.name,
        host: at.host,
        port: at.port,
        security_protocol: at.security_protocol,
        ..Default::default()
    });
    let features = request.features.into_iter().map(|feature| BrokerFeature {
        name: feature.name,
        min_supported_version: feature.min_supported_version,
        max_supported_version: feature.max_supported_version,
        ..Default::default()
    });
    RegisterBrokerRecord {
        broker_id: request.broker_id,
        incarnation_id: request.incarnation_id,
        broker_epoch,
        end_points: end_points.collect(),
        features: features.collect(),
        rack: request.rack,
        log_dirs: request.log_dirs,
        ..Default::default()
    }
}
