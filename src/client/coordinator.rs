//! Finds the brokers that coordinate groups and transactions. Members and transactional producers
//! cache their coordinator, and look it up again after an error.

use std::sync::Arc;

use bytestring::ByteString;

use super::error::ClientError;
use super::handle::{Client, Purpose};
use klog_base::{ErrorCode, HashMap};
use klog_net::RequestConnection;
use klog_os::sync::Mutex;
use klog_wire::find_coordinator::FindCoordinatorRequest;

/// Kafka's coordinator types, as FindCoordinator names them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CoordinatorType {
    /// The key is the group id.
    Group,
    /// The key is the transactional id.
    Transaction,
}

impl CoordinatorType {
    fn key_type(self) -> i8 {
        match self {
            CoordinatorType::Group => 0,
            CoordinatorType::Transaction => 1,
        }
    }

    /// Turns the error code of a response about `key` into a `ClientError`.
    pub(super) fn check(
        self,
        key: &str,
        code: i16,
        message: Option<&str>,
    ) -> Result<(), ClientError> {
        ClientError::check(code, message.filter(|text| !text.is_empty()), || self.describe(key))
    }

    /// An error about `key` with klog's own message.
    pub(super) fn error(self, key: &str, code: ErrorCode, message: &str) -> ClientError {
        ClientError::Refused { what: self.describe(key), code, message: Some(message.to_owned()) }
    }

    fn describe(self, key: &str) -> String {
        match self {
            CoordinatorType::Group => format!("group {key}"),
            CoordinatorType::Transaction => format!("transactional id {key}"),
        }
    }
}

/// First version of FindCoordinator that looks up several keys at once (KIP-699).
const FIRST_BATCHED: i16 = 4;

pub(super) type PerKey<T> = Vec<(String, Result<T, ClientError>)>;

/// The cached coordinator of one group or transactional id.
#[derive(Debug)]
pub(super) struct Coordinator {
    kind: CoordinatorType,
    key: ByteString,
    node: Mutex<Option<i32>>,
}

impl Coordinator {
    pub(super) fn of(kind: CoordinatorType, key: ByteString) -> Coordinator {
        Coordinator { kind, key, node: Mutex::default() }
    }

    pub(super) fn is_for(&self, key: &str) -> bool {
        *self.key == *key
    }

    /// An open connection to the coordinator, which is looked up if it is not known.
    ///
    /// # Errors
    /// [`ClientError::retriable`] tells whether another attempt may succeed.
    pub(super) async fn connection(
        &self,
        client: &Client,
        purpose: Purpose,
    ) -> Result<Arc<RequestConnection>, ClientError> {
        let node = *self.node.lock();
        let id = match node {
            Some(id) => id,
            None => find(client, self.kind, &self.key).await?,
        };
        *self.node.lock() = Some(id);
        match client.broker(id, purpose).await {
            Ok(connection) => Ok(connection),
            Err(cause) => {
                // The metadata may lack this broker, or the broker is gone.
                self.forget();
                client.refresh_metadata();
                Err(cause.into())
            }
        }
    }

    /// Drops the cached node id, so that the next call looks up the coordinator again.
    pub(super) fn forget(&self) {
        *self.node.lock() = None;
    }

    /// Drops the cached node id if `code` means that the coordinator has moved.
    pub(super) fn forget_if_moved(&self, code: ErrorCode) {
        if matches!(code, ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable) {
            self.forget();
        }
    }
}

async fn find(client: &Client, kind: CoordinatorType, key: &str) -> Result<i32, ClientError> {
    let found = find_coordinators(client, kind, &[key.to_owned()]).await.pop();
    let unnamed =
        || kind.error(key, ErrorCode::CoordinatorNotAvailable, "the response names no coordinator");
    found.map_or_else(|| Err(unnamed()), |(_, found)| found)
}

/// Asks one broker for the coordinator of each key; the results are in the order of `keys`.
pub(super) async fn find_coordinators(
    client: &Client,
    kind: CoordinatorType,
    keys: &[String],
) -> PerKey<i32> {
    let found = async {
        let connection = client.any_broker().await?;
        if connection.version::<FindCoordinatorRequest>()? >= FIRST_BATCHED {
            return find_batched(client, &connection, kind, keys).await;
        }
        let mut found = Vec::new();
        for key in keys {
            found.push((key.clone(), find_one(client, &connection, kind, key).await?));
        }
        Ok(found)
    };
    let found: Result<PerKey<i32>, ClientError> = found.await;
    found.unwrap_or_else(|cause| keys.iter().map(|key| (key.clone(), Err(cause.clone()))).collect())
}

async fn find_batched(
    client: &Client,
    connection: &Arc<RequestConnection>,
    kind: CoordinatorType,
    keys: &[String],
) -> Result<PerKey<i32>, ClientError> {
    let request = FindCoordinatorRequest {
        key_type: kind.key_type(),
        coordinator_keys: keys.iter().map(|key| key.as_str().into()).collect(),
        ..FindCoordinatorRequest::default()
    };
    let response = connection.call(&request, client.config().request_timeout).await?;
    let coordinators: HashMap<&str, _> =
        response.coordinators.iter().map(|found| (&*found.key, found)).collect();
    let found = keys.iter().map(|key| {
        let node = match coordinators.get(key.as_str()) {
            Some(coordinator) => kind
                .check(key, coordinator.error_code, coordinator.error_message.as_deref())
                .map(|()| coordinator.node_id),
            None => {
                let message = "the response names no coordinator";
                Err(kind.error(key, ErrorCode::CoordinatorNotAvailable, message))
            }
        };
        (key.clone(), node)
    });
    Ok(found.collect())
}

async fn find_one(
    client: &Client,
    connection: &Arc<RequestConnection>,
    kind: CoordinatorType,
    key: &str,
) -> Result<Result<i32, ClientError>, ClientError> {
    let request = FindCoordinatorRequest {
        key: key.into(),
        key_type: kind.key_type(),
        ..FindCoordinatorRequest::default()
    };
    let response = connection.call(&request, client.config().request_timeout).await?;
    let found = kind.check(key, response.error_code, response.error_message.as_deref());
    Ok(found.map(|()| response.node_id))
}
