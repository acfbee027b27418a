//! RemoveRaftVoter (key 81): removes a voter from the metadata quorum (KIP-853).

use bytestring::ByteString;

use super::Uuid;
use super::macros::{message, request};

message! {
    RemoveRaftVoterRequest {
        cluster_id: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        voter_id: i32, [0..];
        voter_directory_id: Uuid, [0..];
    }

    RemoveRaftVoterResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new()), ignorable = true;
    }
}

request!(RemoveRaftVoterRequest => RemoveRaftVoterResponse, "RemoveRaftVoter" 81, [0..=0], flexible 0);
