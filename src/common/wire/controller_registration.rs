//! ControllerRegistration (key 70): a controller reports its listeners and features (KIP-919).

use bytestring::ByteString;

pub use super::broker_registration::{Feature, Listener};

use super::Uuid;
use super::macros::{message, request};

message! {
    ControllerRegistrationRequest {
        controller_id: i32, [0..];
        incarnation_id: Uuid, [0..];
        zk_migration_ready: bool, [0..];
        listeners: Vec<Listener>, [0..];
        features: Vec<Feature>, [0..];
    }

    ControllerRegistrationResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
    }
}

request!(ControllerRegistrationRequest => ControllerRegistrationResponse, "ControllerRegistration" 70, [0..=0], flexible 0);
