//! Producer ids, from blocks that the metadata store reserves (KIP-730).

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use klog_auth::Principal;
use klog_base::{ErrorCode, with_causes};
use klog_image::Command;
use klog_net::ClientRateLimiter;
use klog_quorum::{MetadataStore, SubmitError};

/// Ids per block, as in Kafka.
const BLOCK: i64 = 1000;

/// Ids that one client gets without waiting: enough for many producers that start at once.
const BURST: u32 = 10_000;

/// Whom a limit counts for.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Client {
    /// All connections of a user.
    User(Principal),
    /// Those without a login.
    Address(IpAddr),
}

impl Client {
    fn of(principal: &Principal, address: IpAddr) -> Client {
        match *principal == Principal::ANONYMOUS {
            true => Client::Address(address),
            false => Client::User(principal.clone()),
        }
    }
}

/// The current block.
#[derive(Debug)]
pub struct ProducerIds {
    broker_id: i32,
    metadata: Arc<dyn MetadataStore>,
    remaining: tokio::sync::Mutex<std::ops::Range<i64>>,
    rate_limiter: ClientRateLimiter<Client>,
}

impl ProducerIds {
    /// Starts without a block. Each client gets `per_second` ids.
    pub fn new(broker_id: i32, metadata: Arc<dyn MetadataStore>, per_second: u32) -> ProducerIds {
        ProducerIds {
            broker_id,
            metadata,
            remaining: Default::default(),
            rate_limiter: ClientRateLimiter::new(per_second, BURST),
        }
    }

    /// Takes note of a request. Returns how long it has to wait.
    pub fn throttle(&self, principal: &Principal, address: IpAddr) -> Duration {
        self.rate_limiter.take_token(Client::of(principal, address))
    }

    /// Returns a new producer id. Ids of a block that a crash left unused are never used.
    ///
    /// # Errors
    /// COORDINATOR_LOAD_IN_PROGRESS, which clients retry, if the metadata cannot be written.
    pub async fn next(&self) -> Result<i64, ErrorCode> {
        self.take().await.map_err(|error| {
            tracing::error!(error = %with_causes(&error), "could not allocate producer ids");
            ErrorCode::CoordinatorLoadInProgress
        })
    }

    async fn take(&self) -> Result<i64, SubmitError> {
        // Held while the store reserves a block: the requests that arrive meanwhile share the
        // block.
        let mut remaining = self.remaining.lock().await;
        if let Some(id) = remaining.next() {
            return Ok(id);
        }
        let (broker_id, image) = (self.broker_id, self.metadata.image());
        let broker_epoch = image.broker(broker_id).map_or(-1, |broker| broker.broker_epoch);
        let reserve = Command::AllocateProducerIds { broker_id, broker_epoch, count: BLOCK };
        *remaining = self.metadata.submit(reserve).await?.producer_ids();
        remaining.next().ok_or(SubmitError::Stopped)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn user_has_one_limit_wherever_it_connects_from() {
        let [here, there]: [IpAddr; 2] = [[10, 0, 0, 1].into(), [10, 0, 0, 2].into()];
        let (alice, bob) = (Principal::user("alice"), Principal::user("bob"));
        assert_eq!(Client::of(&alice, here), Client::of(&alice, there));
        assert_ne!(Client::of(&alice, here), Client::of(&bob, here));
        let nobody = &Principal::ANONYMOUS;
        assert_ne!(Client::of(nobody, here), Client::of(nobody, there));
    }
}
