//! Sorts failures into those that another attempt may overcome and those that stop the mirror.

use anyhow::anyhow;
use klog_base::{ErrorCode, TopicName, with_causes};
use klog_client::{ClientError, ConnectionError};

use crate::connect::explain;
use crate::exit::advise;
use crate::output::note;

/// A failure after which the mirror opens both sides again.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Transient(pub String);

pub fn transient(text: String) -> anyhow::Error {
    Transient(text).into()
}

/// Turns the error of a request into a failure. `what` is like `cannot list the topics`.
pub fn failed(what: impl Into<String>) -> impl FnOnce(ClientError) -> anyhow::Error {
    move |error| match error.retriable() {
        true => transient(format!("{}: {}", what.into(), with_causes(&error))),
        false => explain(error).context(what.into()),
    }
}

/// Whether a connection has failed because a broker is down, and not because of its protocol, the
/// login or an unknown name.
pub fn is_outage(error: &anyhow::Error) -> bool {
    let mut causes = error.chain().filter_map(|cause| cause.downcast_ref::<ConnectionError>());
    causes.any(|cause| {
        !matches!(cause, ConnectionError::Foreign { .. } | ConnectionError::Resolve { .. })
            && cause.retriable()
            && cause.security().is_none()
    })
}

/// The error code of a response as an error of the client.
pub fn refused(what: String, code: ErrorCode, message: Option<&str>) -> ClientError {
    ClientError::Refused { what, code, message: message.map(str::to_owned) }
}

/// Whether an ACL is missing.
pub fn is_denied(error: &ClientError) -> bool {
    use ErrorCode::*;
    matches!(
        error.code(),
        Some(TopicAuthorizationFailed | GroupAuthorizationFailed | ClusterAuthorizationFailed)
    )
}

/// The source has another topic of this name than the one that was copied.
pub fn source_recreated(topic: &TopicName, remedy: String) -> anyhow::Error {
    let error = anyhow!("topic {topic} was deleted and created again on the source");
    advise(error, format!("the target has the records of the earlier topic; {remedy}"))
}

/// Says each thing once, also in a mirror that runs for weeks.
pub fn note_once(text: String) {
    use std::collections::BTreeSet;
    static SAID: parking_lot::Mutex<BTreeSet<String>> = parking_lot::Mutex::new(BTreeSet::new());
    if SAID.lock().insert(text.clone()) {
        note(text);
    }
}
