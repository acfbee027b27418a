//! Connections for `klog mirror`, which moves whole batches and so writes its own requests. Not
//! part of the stable API.

use std::sync::Arc;

use super::error::ClientError;
use super::handle::{Client, Purpose};
use klog_net::RequestConnection;

#[doc(hidden)]
impl Client {
    /// The connection to a broker for Fetch requests.
    pub async fn fetch_connection(&self, id: i32) -> Result<Arc<RequestConnection>, ClientError> {
        // Consumers count their connections from 0.
        self.connection_for(id, Purpose::Fetch(u32::MAX)).await
    }

    /// The connection to a broker for Produce requests. It is not the one of the producers, whose
    /// requests would wait behind these.
    pub async fn batch_connection(&self, id: i32) -> Result<Arc<RequestConnection>, ClientError> {
        self.connection_for(id, Purpose::Fetch(u32::MAX - 1)).await
    }

    /// A connection to any broker.
    pub async fn any_connection(&self) -> Result<Arc<RequestConnection>, ClientError> {
        self.any_broker().await
    }

    async fn connection_for(
        &self,
        id: i32,
        purpose: Purpose,
    ) -> Result<Arc<RequestConnection>, ClientError> {
        // After a failure the broker may have another address.
        Ok(self.broker(id, purpose).await.inspect_err(|_| self.refresh_metadata())?)
    }
}
