//! Errors in responses to administrative requests.

use bytestring::ByteString;

use klog_base::{ErrorCode, shortened};
use klog_image::Refused;
use klog_quorum::SubmitError;

/// Messages repeat the names in a request, which may fill a string by themselves.
const MAX_MESSAGE_BYTES: usize = 1000;

/// An error code, never NONE, with a message for the client (Kafka's class of this name).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ApiError {
    pub code: ErrorCode,
    pub message: String,
}

impl ApiError {
    pub fn new(code: ErrorCode, message: impl Into<String>) -> ApiError {
        ApiError { code, message: message.into() }
    }
}

impl From<Refused> for ApiError {
    fn from(refused: Refused) -> ApiError {
        ApiError::new(refused.code, refused.message)
    }
}

impl From<SubmitError> for ApiError {
    fn from(error: SubmitError) -> ApiError {
        ApiError::new(error.code(), error.to_string())
    }
}

/// The error code and message of a result, as in responses.
pub(crate) fn error_fields<T>(result: &Result<T, ApiError>) -> (i16, Option<ByteString>) {
    match result {
        Ok(_) => (ErrorCode::None.to_wire(), None),
        Err(failure) => (
            failure.code.to_wire(),
            Some(shortened(&failure.message, MAX_MESSAGE_BYTES).as_ref().into()),
        ),
    }
}
