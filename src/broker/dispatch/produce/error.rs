//! The reasons for refusing a batch, and the responses that they lead to.

use klog_base::{ErrorCode, with_causes};
use klog_coordinator::TxnRefusal;
use klog_record::{BatchError, InvalidBatch, RecompressError};
use klog_replica::AppendError;
use klog_wire::produce::{BatchIndexAndErrorMessage, PartitionProduceResponse};

/// The reason why a batch was not appended.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ProduceError {
    #[error("{}", .0.name())]
    Code(ErrorCode),
    #[error("{1}")]
    Message(ErrorCode, String),
    #[error(transparent)]
    Batch(#[from] BatchError),
    #[error(transparent)]
    Invalid(#[from] InvalidBatch),
    #[error(transparent)]
    Recompress(#[from] RecompressError),
    #[error(transparent)]
    Append(#[from] AppendError),
    #[error("{1}")]
    Transaction(ErrorCode, TxnRefusal),
    /// Not for clients: the request is served again in the pool for heavy requests.
    #[error("too much work for a network thread")]
    TooHeavy,
    /// Not for clients: the request continues once the transaction's coordinator has answered.
    #[error("the transaction's coordinator has not answered yet")]
    Asked,
}

impl ProduceError {
    pub(crate) fn code(&self) -> ErrorCode {
        match self {
            ProduceError::Code(code)
            | ProduceError::Message(code, _)
            | ProduceError::Transaction(code, _) => *code,
            ProduceError::Batch(error) => error.code(),
            ProduceError::Invalid(error) => error.code(),
            ProduceError::Recompress(_) => ErrorCode::InvalidRecord,
            ProduceError::Append(error) => error.code(),
            ProduceError::TooHeavy | ProduceError::Asked => ErrorCode::UnknownServerError,
        }
    }

    /// Whether the response has the log start offset. As in Kafka, it does if the log refused the
    /// records.
    pub(crate) fn has_log_start(&self) -> bool {
        let others =
            [ErrorCode::MessageTooLarge, ErrorCode::CorruptMessage, ErrorCode::KafkaStorageError];
        matches!(self, ProduceError::Invalid(_) | ProduceError::Append(_))
            && !others.contains(&self.code())
    }

    /// Builds the response. It names up to `nameable` refused records, and lowers that number.
    pub(crate) fn to_response(&self, index: i32, nameable: &mut usize) -> PartitionProduceResponse {
        let mut records = match self {
            ProduceError::Invalid(error) => error.records(),
            _ => Vec::new(),
        };
        records.truncate(*nameable);
        *nameable -= records.len();
        let message = match self {
            ProduceError::Code(_) => None,
            ProduceError::Append(error) => Some(with_causes(error)),
            other => Some(other.to_string()),
        };
        let record_errors = records.into_iter().map(|(batch_index, message)| {
            let batch_index_error_message = Some(message.into());
            BatchIndexAndErrorMessage {
                batch_index,
                batch_index_error_message,
                ..Default::default()
            }
        });
        PartitionProduceResponse {
            index,
            error_code: self.code().to_wire(),
            base_offset: -1,
            record_errors: record_errors.collect(),
            error_message: message.map(Into::into),
            ..Default::default()
        }
    }
}
