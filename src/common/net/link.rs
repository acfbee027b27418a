//! A connection to another node that opens on demand, and again after it has failed.

use std::sync::Arc;

use tokio::sync::Mutex;

use super::{ConnectionError, ConnectionSettings, RequestConnection};

#[derive(Debug)]
pub struct Link {
    pub settings: ConnectionSettings,
    /// Locked while connecting: one caller connects, and the others wait for the result.
    connection: Mutex<Option<Arc<RequestConnection>>>,
}

impl Link {
    pub fn new(settings: ConnectionSettings) -> Link {
        Link { settings, connection: Mutex::default() }
    }

    /// The open connection to `address`, or a new one.
    ///
    /// # Errors
    /// The connection cannot be opened.
    pub async fn to(&self, address: &str) -> Result<Arc<RequestConnection>, ConnectionError> {
        let mut connection = self.connection.lock().await;
        match connection.as_ref().filter(|it| it.is_open() && it.address() == address) {
            Some(open) => Ok(open.clone()),
            None => {
                let opened = RequestConnection::open(address, &self.settings).await?;
                Ok(connection.insert(opened).clone())
            }
        }
    }

    /// Closes the connection: a late response would delay those of later requests.
    pub async fn close(&self) {
        if let Some(connection) = self.connection.lock().await.take() {
            connection.close();
        }
    }
}
