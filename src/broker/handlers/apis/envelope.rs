//! Envelope (key 58), v0. A broker forwards the request of a client (KIP-590). The response is the
//! one that the client would get here.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;

use bytes::{Bytes, BytesMut};

use klog_auth::Principal;
use klog_base::ErrorCode;
use klog_connections::{Dispatched, Origin, Proof, Reply, Service};
use klog_dispatch::{Call, Served};
use klog_os::Chunk;
use klog_wire::envelope::{EnvelopeRequest, EnvelopeResponse};
use klog_wire::{Fields as _, SecretBytes};

/// The length in front of each frame.
const LENGTH: usize = 4;

pub fn handle(call: Call<EnvelopeRequest>) -> Reply<EnvelopeResponse> {
    let Call { node, origin, request, .. } = call;
    Reply::later(async move {
        let refused = EnvelopeResponse::failed;
        if node.active_controller().is_none() {
            return refused(ErrorCode::NotController);
        }
        let EnvelopeRequest { request_data, client_host_address, request_principal, .. } = request;
        let request_data = request_data.0;
        let key = request_data.get(..2).map(|key| i16::from_be_bytes([key[0], key[1]]));
        if !key.and_then(|key| Served::find(node.apis, key)).is_some_and(Served::is_forwarded) {
            return refused(ErrorCode::InvalidRequest);
        }
        let Some(address) = ip(&client_host_address) else {
            return refused(ErrorCode::InvalidRequest);
        };
        let forwarded = request_principal.and_then(Principal::from_forwarded);
        let Some((principal, by_token)) = forwarded else {
            return refused(ErrorCode::PrincipalDeserializationFailure);
        };
        // The broker has refused clients without a proof, where one is needed.
        let proof = if by_token { Proof::Token } else { Proof::Own };
        let peer = SocketAddr::new(address, 0);
        // The broker that forwards the request pauses the client.
        let throttle = node.server.quotas.is_active().then(Arc::default);
        let client = Origin { peer, principal, proof, throttle, ..origin };
        let answered =
            match node.server.heavy_pool.advance(node.dispatch(client, request_data)).await {
                Ok(Dispatched::Ready(chunks)) => Ok(chunks),
                Ok(Dispatched::Later(pending)) => pending.await,
                Ok(_) => return refused(ErrorCode::InvalidRequest),
                Err(error) => Err(error),
            };
        answered.map(|chunks| response(&chunks)).unwrap_or_else(|error| {
            tracing::info!(%error, "refused a forwarded request");
            refused(ErrorCode::UnsupportedVersion)
        })
    })
}

fn ip(bytes: &[u8]) -> Option<IpAddr> {
    let v4 = <[u8; 4]>::try_from(bytes).map(|octets| IpAddr::V4(Ipv4Addr::from(octets)));
    let v6 = || <[u8; 16]>::try_from(bytes).map(IpAddr::from);
    v4.or_else(|_| v6()).ok()
}

fn response(chunks: &[Chunk]) -> EnvelopeResponse {
    let mut frame = BytesMut::new();
    for chunk in chunks {
        // Forwarded requests read no records, so their responses hold no file ranges.
        if let Chunk::Bytes(bytes) = chunk {
            frame.extend_from_slice(bytes);
        }
    }
    let frame: Bytes = frame.freeze();
    EnvelopeResponse {
        response_data: Some(SecretBytes(frame.slice(LENGTH.min(frame.len())..))),
        ..Default::default()
    }
}
