//! Requests that the active controller serves. It measures the changes of topics, and this broker
//! pauses the client.

use super::{ClientQuotas, Throttle};
use klog_os::Chunk;
use klog_wire::create_partitions::CreatePartitionsRequest;
use klog_wire::create_topics::CreateTopicsRequest;
use klog_wire::delete_topics::DeleteTopicsRequest;
use klog_wire::{Api, Request as _};

/// The requests with a quota at the controller. Their responses begin with `throttle_time_ms`.
const MEASURED: [Api; 3] =
    [CreateTopicsRequest::API, DeleteTopicsRequest::API, CreatePartitionsRequest::API];

impl Throttle {
    /// Pauses the connection if a response of the controller says so.
    pub fn follow_controller(
        &self,
        quotas: &ClientQuotas,
        key: i16,
        version: i16,
        response: &[Chunk],
    ) {
        let api = MEASURED.iter().find(|api| api.key == key);
        if let Some((api, Chunk::Bytes(response))) = api.zip(response.last())
            && let Some(pause_ms @ 1..) = throttle_time(api, version, response)
        {
            self.pause(quotas, pause_ms.into());
        }
    }
}

/// Reads `throttle_time_ms`, which follows the correlation id and, in flexible versions, an empty list
/// of tagged fields.
fn throttle_time(api: &Api, version: i16, response: &[u8]) -> Option<i32> {
    let at = if api.flexible(version) { 5 } else { 4 };
    response.get(at..)?.first_chunk().map(|bytes| i32::from_be_bytes(*bytes))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reply::frame;
    use klog_wire::create_topics::CreateTopicsResponse;

    #[test]
    fn pause_is_read_from_plain_and_flexible_responses() {
        for version in [4, 7] {
            let response = CreateTopicsResponse { throttle_time_ms: 1234, ..Default::default() };
            let chunks = frame::<CreateTopicsRequest>(&response.into(), version, 99);
            let chunks = chunks.expect("can be encoded");
            let Chunk::Bytes(whole) = &chunks[0] else { panic!("no bytes") };
            let found = throttle_time(&CreateTopicsRequest::API, version, &whole[4..]);
            assert_eq!(found, Some(1234), "version {version}");
        }
    }
}
