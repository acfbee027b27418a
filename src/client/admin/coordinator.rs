//! Sends requests to coordinators, and finds them again when they move.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio::time::Instant;

use super::super::coordinator::{self, CoordinatorType, PerKey};
use super::super::error::ClientError;
use super::super::handle::Purpose;
use super::Admin;
use klog_base::{ErrorCode, Order as _};
use klog_net::RequestConnection;

impl Admin {
    /// Calls `ask` with each coordinator and its keys until every key has a result. Retriable
    /// errors are retried within `api_timeout`, with a new lookup. The results are in the order of
    /// `keys`.
    pub(super) async fn call_coordinators<T, F>(
        &self,
        kind: CoordinatorType,
        keys: &[String],
        ask: impl Fn(Arc<RequestConnection>, i32, Vec<String>) -> F,
    ) -> PerKey<T>
    where
        F: Future<Output = Result<PerKey<T>, ClientError>>,
    {
        let give_up_at = Instant::now() + self.client.config().api_timeout;
        let mut done: BTreeMap<String, Result<T, ClientError>> = BTreeMap::new();
        let mut left = keys.to_vec();
        left.order();
        left.dedup();
        let mut failures = 0;
        while !left.is_empty() {
            let (answered, again): (Vec<_>, Vec<_>) = self
                .ask_once(kind, &left, &ask)
                .await
                .into_iter()
                .partition(|(_, result)| !result.as_ref().is_err_and(ClientError::retriable));
            done.extend(answered);
            let Some(cause) = again.first().and_then(|(_, result)| result.as_ref().err().cloned())
            else {
                break;
            };
            self.client.refresh_metadata();
            if !self.client.pause_before_retry(&cause, &mut failures, give_up_at).await {
                done.extend(again);
                break;
            }
            left = again.into_iter().map(|(key, _)| key).collect();
        }
        // Repeated keys have one result.
        keys.iter().filter_map(|key| done.remove_entry(key)).collect()
    }

    /// Makes one attempt; returns a result for each key.
    async fn ask_once<T, F>(
        &self,
        kind: CoordinatorType,
        keys: &[String],
        ask: &impl Fn(Arc<RequestConnection>, i32, Vec<String>) -> F,
    ) -> PerKey<T>
    where
        F: Future<Output = Result<PerKey<T>, ClientError>>,
    {
        let mut out = Vec::new();
        let mut led: BTreeMap<i32, Vec<String>> = BTreeMap::new();
        for (key, found) in coordinator::find_coordinators(&self.client, kind, keys).await {
            match found {
                Ok(node) => led.entry(node).or_default().push(key),
                Err(cause) => out.push((key, Err(cause))),
            }
        }
        for (node, keys) in led {
            let results = match self.client.broker(node, Purpose::General).await {
                Ok(connection) => ask(connection, node, keys.clone()).await,
                Err(cause) => Err(cause.into()),
            };
            match results {
                Ok(results) => {
                    let mut results: BTreeMap<String, _> = results.into_iter().collect();
                    out.extend(keys.into_iter().map(|key| {
                        let message = "the response lacks this key";
                        let none = || Err(kind.error(&key, ErrorCode::UnknownServerError, message));
                        let response = results.remove(&key).unwrap_or_else(none);
                        (key, response)
                    }));
                }
                Err(cause) => out.extend(keys.into_iter().map(|key| (key, Err(cause.clone())))),
            }
        }
        out
    }
}
