//! The common parts of the requests about delegation tokens.

use std::sync::Arc;

use bytestring::ByteString;
use subtle::ConstantTimeEq as _;

use klog_auth::{Principal, token_hmac};
use klog_base::ErrorCode;
use klog_config::Topology;
use klog_connections::Origin;
use klog_dispatch::Node;
use klog_image::records::security::DelegationTokenRecord;
use klog_image::{
    Answer, ClusterAnswer, ClusterCommand, Command, TokenChange, TokenRules, is_token_expired,
};

/// The time in responses with an error.
pub(crate) const NO_TIME: i64 = -1;

/// Only a client that has proved who it is can have tokens, and a token cannot make others.
pub(crate) fn check_client(origin: &Origin) -> Result<(), ErrorCode> {
    if origin.may_use_tokens() { Ok(()) } else { Err(ErrorCode::DelegationTokenRequestNotAllowed) }
}

fn command(node: &Node, change: TokenChange) -> Command {
    let rules = TokenRules {
        is_enabled: node.config.token_secret.is_some(),
        max_lifetime_ms: node.config.token_max_lifetime_ms,
        lifetime_ms: node.config.token_lifetime_ms,
    };
    Command::Cluster(ClusterCommand::Tokens { change, rules, now: node.now() })
}

/// Commits a change of a token.
pub async fn submit(node: &Node, change: TokenChange) -> Result<DelegationTokenRecord, ErrorCode> {
    match node.store.submit(command(node, change)).await.map(Answer::cluster) {
        Ok(ClusterAnswer::Token(token)) => Ok(*token),
        Ok(_) => Err(ErrorCode::UnknownServerError),
        Err(error) => Err(error.code()),
    }
}

/// Deletes the tokens that have expired, if this node decides for the cluster.
pub async fn delete_expired(node: Arc<Node>) {
    let decides = match &node.controller {
        Some(controller) => controller.is_active(),
        None => node.config.topology() == Topology::Standalone,
    };
    let has_expired = || node.image().tokens().any(|token| is_token_expired(token, node.now()));
    while decides && has_expired() {
        if let Err(error) = node.store.submit(command(&node, TokenChange::DeleteExpired)).await {
            tracing::warn!(%error, "cannot delete expired delegation tokens; retrying later");
            return;
        }
    }
}

/// Changes when the token with this HMAC expires. Returns the error code and the new time.
pub(crate) async fn set_expiry(
    node: &Node,
    origin: Origin,
    hmac: &[u8],
    change: impl FnOnce(Option<ByteString>, Principal) -> TokenChange,
) -> (i16, i64) {
    let changed = match check_client(&origin) {
        Ok(()) => submit(node, change(find(node, hmac), origin.principal)).await,
        Err(code) => Err(code),
    };
    changed.map_or_else(|code| (code.to_wire(), NO_TIME), |token| (0, token.expiration_timestamp))
}

/// The id of the token with this HMAC.
fn find(node: &Node, hmac: &[u8]) -> Option<ByteString> {
    let secret = node.config.token_secret.as_ref()?;
    let has_hmac = |token: &&DelegationTokenRecord| {
        bool::from(token_hmac(secret, &token.token_id).as_slice().ct_eq(hmac))
    };
    node.image().tokens().find(has_hmac).map(|token| token.token_id.clone())
}

/// Type and name of a principal in a record.
pub fn principal(text: &str) -> Principal {
    Principal::parse(text).unwrap_or(Principal { kind: "".into(), name: text.into() })
}
