//! SaslHandshake (key 17), v0 to v1. Only reached where a login is not possible: on a listener without
//! SASL, and on a connection that has logged in. `connections/authentication` answers the others.

use klog_base::ErrorCode;
use klog_connections::{Origin, Reply};
use klog_dispatch::{Call, Node};
use klog_wire::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};

pub fn handle(call: Call<SaslHandshakeRequest>) -> Reply<SaslHandshakeResponse> {
    log_listeners(&call.node, &call.origin);
    let error_code = ErrorCode::IllegalSaslState.to_wire();
    Reply::ready(SaslHandshakeResponse { error_code, ..Default::default() })
}

/// The response has no room for a message, and clients print an empty list of mechanisms.
fn log_listeners(node: &Node, origin: &Origin) {
    let with_sasl: Vec<&str> = node.server.sasl.iter().map(|(name, _)| &**name).collect();
    if with_sasl.iter().any(|name| origin.listener.is(name)) {
        return;
    }
    let Some(suppressed) = node.server.log_limiter.allow() else { return };
    let others = match &*with_sasl {
        [] => "none".to_owned(),
        names => names.join(", "),
    };
    tracing::info!(
        peer = %origin.peer,
        suppressed,
        "login refused: listener {} has no SASL; listeners with SASL: {others}",
        origin.listener.as_str()
    );
}
