//! BrokerRegistration (key 62): a broker joins the cluster (KIP-631).

use bytestring::ByteString;

use super::Uuid;
use super::macros::{message, request};

message! {
    BrokerRegistrationRequest {
        broker_id: i32, [0..];
        cluster_id: ByteString, [0..];
        incarnation_id: Uuid, [0..];
        listeners: Vec<Listener>, [0..];
        features: Vec<Feature>, [0..];
        rack: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        is_migrating_zk_broker: bool, [1..];
        log_dirs: Vec<Uuid>, [2..], ignorable = true;
        previous_broker_epoch: i64, [3..], default -1, ignorable = true;
    }

    Listener {
        name: ByteString, [0..];
        host: ByteString, [0..];
        port: u16, [0..];
        security_protocol: i16, [0..];
    }

    Feature {
        name: ByteString, [0..];
        min_supported_version: i16, [0..];
        max_supported_version: i16, [0..];
    }

    BrokerRegistrationResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [0..];
        broker_epoch: i64, [0..], default -1;
    }
}

request!(BrokerRegistrationRequest => BrokerRegistrationResponse, "BrokerRegistration" 62, [0..=4], flexible 0);

impl From<(&str, i16, i16)> for Feature {
    fn from((name, min_supported_version, max_supported_version): (&str, i16, i16)) -> Self {
        let name = name.into();
        Self { name, min_supported_version, max_supported_version, ..Default::default() }
    }
}
