//! The client's errors, as programs of other projects use them.

use klog::client::{ClientError, ConsumeError, Error, ErrorKind, GroupError, ProduceError};

#[test]
fn every_error_converts_into_one_type() {
    let errors: [Error; 5] = [
        ClientError::Closed.into(),
        ProduceError::Closed.into(),
        ConsumeError::Client(ClientError::Closed).into(),
        GroupError::Client(ClientError::Closed).into(),
        ProduceError::Client(ClientError::Closed).into(),
    ];
    for error in errors {
        assert_eq!(error.kind(), ErrorKind::Closed);
        assert_eq!(error.code(), None);
        assert!(!error.is_retriable());
    }
}
