//! AddRaftVoter (key 80): adds a voter to the metadata quorum (KIP-853).

use bytestring::ByteString;

use super::Uuid;
use super::macros::{message, request};

message! {
    AddRaftVoterRequest {
        cluster_id: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        timeout_ms: i32, [0..];
        voter_id: i32, [0..];
        voter_directory_id: Uuid, [0..];
        listeners: Vec<Listener>, [0..];
        ack_when_committed: bool, [1..], default true;
    }

    Listener {
        name: ByteString, [0..];
        host: ByteString, [0..];
        port: u16, [0..];
    }

    AddRaftVoterResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new()), ignorable = true;
    }
}

request!(AddRaftVoterRequest => AddRaftVoterResponse, "AddRaftVoter" 80, [0..=1], flexible 0);
