//! The failures of a call to ZooKeeper.

/// The reason why a call to ZooKeeper failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    #[error("zookeeper.connect is not of the form host:port,host:port/chroot")]
    InvalidAddress,
    #[error("no server answers")]
    Unreachable,
    /// The server may or may not have executed the call. The session may survive.
    #[error("lost the connection to the server")]
    ConnectionLoss,
    #[error("session expired")]
    SessionExpired,
    #[error("the server's response is malformed")]
    Malformed,
    #[error("the server's response has {bytes} bytes, more than klog accepts")]
    TooLarge { bytes: usize },
    #[error("the znode does not exist")]
    NoNode,
    #[error("the znode already exists")]
    NodeExists,
    #[error("not authorized")]
    NoAuth,
    #[error("the server requires authentication")]
    AuthFailed,
    /// An error code to which klog has no reaction of its own.
    #[error("{} (error code {code})", meaning(*code))]
    Refused { code: i32 },
}

impl CallError {
    /// Interprets the error code of a response.
    pub(super) fn check(code: i32) -> Result<(), CallError> {
        Err(match code {
            0 => return Ok(()),
            -4 => CallError::ConnectionLoss,
            -101 => CallError::NoNode,
            -102 => CallError::NoAuth,
            -110 => CallError::NodeExists,
            -112 => CallError::SessionExpired,
            -115 | -124 => CallError::AuthFailed,
            code => CallError::Refused { code },
        })
    }

    pub(super) fn ends_session(self) -> bool {
        matches!(self, CallError::SessionExpired | CallError::AuthFailed)
    }
}

fn meaning(code: i32) -> &'static str {
    match code {
        -8 => "the path is invalid",
        -108 => "the parent znode is ephemeral",
        -111 => "the znode has children",
        -114 => "the server refuses the ACL",
        -118 => "the session has moved to another server",
        -119 => "the server is read-only",
        -125 => "a quota is exceeded",
        -127 => "the server is overloaded",
        _ => "the server refuses the request",
    }
}
