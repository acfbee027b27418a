//! AlterClientQuotas (key 49): sets and removes quotas of users, client ids and addresses (KIP-546).
//! Kafka calls the entries of request and response by the same name, so the response has a module of
//! its own.

use bytestring::ByteString;

use super::macros::{message, request};

message! {
    AlterClientQuotasRequest {
        entries: Vec<EntryData>, [0..];
        validate_only: bool, [0..];
    }

    EntryData {
        entity: Vec<EntityData>, [0..];
        ops: Vec<OpData>, [0..];
    }

    EntityData {
        entity_type: ByteString, [0..];
        entity_name: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
    }

    OpData {
        key: ByteString, [0..];
        value: f64, [0..];
        remove: bool, [0..];
    }
}

pub mod response {
    use bytestring::ByteString;

    use super::EntityData;
    use crate::macros::message;

    message! {
        AlterClientQuotasResponse {
            throttle_time_ms: i32, [0..];
            entries: Vec<EntryData>, [0..];
        }

        EntryData {
            error_code: i16, [0..];
            error_message: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
            entity: Vec<EntityData>, [0..];
        }
    }
}

pub use response::AlterClientQuotasResponse;

request!(AlterClientQuotasRequest => AlterClientQuotasResponse, "AlterClientQuotas" 49, [0..=1], flexible 1);
