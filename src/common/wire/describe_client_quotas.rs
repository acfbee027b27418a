//! DescribeClientQuotas (key 48): lists the quotas of users, client ids and addresses (KIP-546).

use bytestring::ByteString;

pub use super::alter_client_quotas::EntityData;

use super::macros::{message, request};

message! {
    DescribeClientQuotasRequest {
        components: Vec<ComponentData>, [0..];
        strict: bool, [0..];
    }

    ComponentData {
        entity_type: ByteString, [0..];
        /// 0: the name in `match`; 1: the default; 2: any of them.
        match_type: i8, [0..];
        r#match: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
    }

    DescribeClientQuotasResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        entries: Option<Vec<EntryData>>, [0..], nullable [0..], default Some(Vec::new());
    }

    EntryData {
        entity: Vec<EntityData>, [0..];
        values: Vec<ValueData>, [0..];
    }

    ValueData {
        key: ByteString, [0..];
        value: f64, [0..];
    }
}

request!(DescribeClientQuotasRequest => DescribeClientQuotasResponse, "DescribeClientQuotas" 48, [0..=1], flexible 1);
