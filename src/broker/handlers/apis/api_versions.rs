//! ApiVersions (key 18), v0 to v5. Derived from the table of served APIs. An unknown version gets a
//! v0 response with error 35 and the range of this API, so that the client can retry (KIP-511).
//!
//! - v3: software name and version, features (KIP-584). v0 to v3 omit features whose lowest level
//!   is 0
//! - v5: refuses a client that expects another cluster or node (KIP-1242)

use bytestring::ByteString;

use crate::APIS;
use klog_base::{ErrorCode, Order as _};
use klog_connections::{Origin, Reply};
use klog_dispatch::{Call, Node, Served};
use klog_image::BROKER_FEATURES;
use klog_raft::KRAFT_VERSION;
use klog_wire::api_versions::{
    ApiVersion, ApiVersionsRequest, ApiVersionsResponse, FinalizedFeatureKey, SupportedFeatureKey,
};

/// Clients push metrics only to a node that can show them.
const TELEMETRY: [i16; 2] = [71, 72];

pub fn handle(call: Call<ApiVersionsRequest>) -> Reply<ApiVersionsResponse> {
    let request = &call.request;
    let is_valid = call.version < 3
        || is_software_name(&request.client_software_name)
            && is_software_name(&request.client_software_version);
    let refusal = match (&request.cluster_id, request.node_id) {
        _ if !is_valid => ErrorCode::InvalidRequest,
        (None, -1) => ErrorCode::None,
        (None, _) | (Some(_), -1) => ErrorCode::InvalidRequest,
        (Some(cluster), node)
            if **cluster != *call.node.cluster_id || node != call.node.config.node_id =>
        {
            ErrorCode::RebootstrapRequired
        }
        _ => ErrorCode::None,
    };
    if refusal != ErrorCode::None {
        let error_code = refusal.to_wire();
        return Reply::ready(ApiVersionsResponse { error_code, ..Default::default() });
    }
    tracing::debug!(peer = %call.origin.peer, client_id = ?call.client_id, name = &*request.client_software_name,
        version = &*request.client_software_version, "client");
    if call.node.config.metrics_listener.is_some() {
        call.node.telemetry.connected(
            call.origin.peer,
            &request.client_software_name,
            &request.client_software_version,
        );
    }
    let image = call.node.image();
    let status = call.node.store.status();
    let finalized_features = BROKER_FEATURES.iter().filter_map(|(name, ..)| {
        let level = match *name {
            KRAFT_VERSION => Some(status.kraft_version).filter(|level| *level > 0)?,
            name => *image.features().get(name)?,
        };
        Some(FinalizedFeatureKey {
            name: ByteString::from_static(name),
            max_version_level: level,
            min_version_level: level,
            ..Default::default()
        })
    });
    // Older versions cannot express that a feature may have no level (KIP-1022).
    let supported =
        BROKER_FEATURES.iter().filter(|(_, lowest, _)| call.version >= 4 || *lowest > 0);
    let feature = |name: &'static str, min_version: i16, max_version: i16| SupportedFeatureKey {
        name: ByteString::from_static(name),
        min_version,
        max_version,
        ..Default::default()
    };
    let supported_features: Vec<SupportedFeatureKey> =
        supported.map(|(name, lowest, highest)| feature(name, *lowest, *highest)).collect();
    Reply::ready(ApiVersionsResponse {
        api_keys: api_keys(&call.node, &call.origin),
        supported_features,
        finalized_features_epoch: status.high_watermark,
        finalized_features: finalized_features.collect(),
        ..Default::default()
    })
}

/// In a cluster, the active controller handles some of the APIs, in its own versions. A controller that
/// is not active passes on some requests that it does not serve its own clients.
fn api_keys(node: &Node, origin: &Origin) -> Vec<ApiVersion> {
    let api = |served: &Served| range(served.api.key, served.advertised_min, served.max);
    if origin.is_for_controller {
        return Served::by_controllers(APIS).map(api).collect();
    }
    let has_metrics = node.config.metrics_listener.is_some();
    let served =
        Served::by_brokers(APIS).filter(|it| has_metrics || !TELEMETRY.contains(&it.api.key));
    let served = served.map(api).collect();
    match &node.cluster {
        Some(cluster) => with_forwarded(served, &cluster.controller_versions()),
        None => served,
    }
}

/// Replaces the versions of forwarded APIs by those of the active controller. A broker that has not reached
/// a controller yet lists its own ones, as Kafka does: clients would take a missing API for an old broker.
fn with_forwarded(mut served: Vec<ApiVersion>, forwarded: &[(i16, (i16, i16))]) -> Vec<ApiVersion> {
    if !forwarded.is_empty() {
        let is_forwarded = |key: i16| Served::find(APIS, key).is_some_and(Served::is_forwarded);
        served.retain(|api| !is_forwarded(api.api_key));
        let forwarded = forwarded.iter().filter(|(key, _)| is_forwarded(*key));
        served.extend(forwarded.map(|(key, (min, max))| range(*key, *min, *max)));
        served.order_by_key(|api| api.api_key);
    }
    served
}

fn range(api_key: i16, min_version: i16, max_version: i16) -> ApiVersion {
    ApiVersion { api_key, min_version, max_version, ..Default::default() }
}

/// `[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?`
fn is_software_name(text: &str) -> bool {
    let bytes = text.as_bytes();
    let ends = [bytes.first(), bytes.last()];
    ends.iter().all(|end| end.is_some_and(u8::is_ascii_alphanumeric))
        && bytes.iter().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.'))
}

#[cfg(test)]
mod tests {
    use super::{is_software_name, range, with_forwarded};

    #[test]
    fn unreachable_controller_hides_no_api() {
        let (produce, create_topics) = (range(0, 3, 13), range(19, 2, 7));
        let own = vec![produce.clone(), create_topics];
        assert_eq!(with_forwarded(own.clone(), &[]), own);
        assert_eq!(with_forwarded(own, &[(19, (2, 5))]), [produce, range(19, 2, 5)]);
    }

    #[test]
    fn software_names_follow_kip_511() {
        for name in ["a", "librdkafka", "apache-kafka-java", "2.0.2", "a-.b"] {
            assert!(is_software_name(name), "{name}");
        }
        for name in ["", "-a", "a-", ".", "a b", "a_b", "\u{e9}"] {
            assert!(!is_software_name(name), "{name}");
        }
    }
}
