//! Forwards requests to the active controller (KIP-590). klog passes them on as the client sent them,
//! and the response as the controller wrote it, so it needs no knowledge of them.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use bytes::{BufMut, Bytes, BytesMut};

use super::Cluster;
use klog_base::{ErrorCode, with_causes};
use klog_os::Chunk;
use klog_quorum::ControllerLink;
use klog_wire::SecretBytes;
use klog_wire::envelope::EnvelopeRequest;

/// The time for a request that waits for other brokers, as Kafka's tools allow it.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The versions in which the active controller serves its APIs, by key.
pub(crate) type ControllerVersions = ArcSwap<Vec<(i16, (i16, i16))>>;

/// Asks the active controller for its versions.
pub(crate) async fn refresh_versions(controller: &ControllerLink, versions: &ControllerVersions) {
    match controller.api_versions(TIMEOUT).await {
        Ok(known) => versions.store(Arc::new(known.into_iter().collect())),
        Err(error) => {
            tracing::debug!(error = %with_causes(&error), "cannot ask the controller for its APIs")
        }
    }
}

impl Cluster {
    /// The versions in which the active controller serves its APIs, by key.
    pub fn controller_versions(&self) -> Arc<Vec<(i16, (i16, i16))>> {
        self.controller_versions.load_full()
    }

    /// Sends a client's request to the active controller, and returns the response as a frame.
    ///
    /// # Errors
    /// The reason, if no controller answered or it does not know the request.
    pub async fn forward(
        &self,
        request: Bytes,
        principal: Bytes,
        client: IpAddr,
    ) -> Result<Vec<Chunk>, String> {
        let envelope = EnvelopeRequest {
            request_data: SecretBytes(request),
            request_principal: Some(principal),
            client_host_address: match client {
                IpAddr::V4(address) => Bytes::copy_from_slice(&address.octets()),
                IpAddr::V6(address) => Bytes::copy_from_slice(&address.octets()),
            },
            ..Default::default()
        };
        let answer = self.controller.call(&envelope, TIMEOUT).await;
        let answer = answer.map_err(|error| with_causes(&error))?;
        match (ErrorCode::from_wire(answer.error_code), answer.response_data) {
            (ErrorCode::None, Some(SecretBytes(response))) => {
                let mut length = BytesMut::with_capacity(4);
                length.put_i32(i32::try_from(response.len()).unwrap_or(i32::MAX));
                Ok(vec![Chunk::Bytes(length.freeze()), Chunk::Bytes(response)])
            }
            (code, _) => Err(format!("the controller answered {code}")),
        }
    }
}
