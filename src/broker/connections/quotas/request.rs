//! The use of one request, and the pause that it causes.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::time::Duration;

use bytestring::ByteString;

use super::{ClientQuotas, Throttle, Used};
use crate::reply::Reply;
use klog_auth::Principal;
use klog_os::steady_ms;
use klog_os::sync::Mutex;
use klog_quota::{QuotaKey, Windows};
use klog_wire::add_partitions_to_txn::AddPartitionsToTxnRequest;
use klog_wire::produce::ProduceRequest;
use klog_wire::write_txn_markers::WriteTxnMarkersRequest;
use klog_wire::{Fields, Request as _};

/// From this version on, AddPartitionsToTxn is for brokers.
const BETWEEN_BROKERS_FROM: i16 = 4;

/// The limits of a client, with what has been used of them.
#[derive(Debug)]
pub(crate) struct ClientLimits {
    user: ByteString,
    client_id: ByteString,
    /// The quotas that the limits are from.
    version: u64,
    limits: [Option<(f64, Arc<Mutex<Used>>)>; QuotaKey::ALL.len()],
}

impl ClientLimits {
    pub(super) fn new(
        quotas: &ClientQuotas,
        user: &ByteString,
        client_id: &ByteString,
    ) -> Arc<ClientLimits> {
        let version = *quotas.changes.borrow();
        // Copies the names: slices would keep a whole request in memory.
        let [user, client_id] = [user, client_id].map(|name| ByteString::from(&**name));
        let known = quotas.limits.load();
        let limits = QuotaKey::ALL.map(|key| {
            let limit = known.of_client(key, &user, &client_id)?;
            Some((limit.value, quotas.used_by((key, limit.user, limit.client_id))))
        });
        Arc::new(ClientLimits { user, client_id, version, limits })
    }

    pub(super) fn is_of(
        &self,
        quotas: &ClientQuotas,
        user: &ByteString,
        client_id: &ByteString,
    ) -> bool {
        self.version == *quotas.changes.borrow()
            && self.user == *user
            && self.client_id == *client_id
    }

    fn limit(&self, key: QuotaKey) -> Option<(f64, &Mutex<Used>)> {
        self.limits[key as usize].as_ref().map(|(limit, used)| (*limit, &**used))
    }

    /// Counts time that the broker has spent on the client.
    pub(super) fn count_work(&self, quotas: &ClientQuotas, took: Duration) {
        if let Some((_, used)) = self.limit(QuotaKey::RequestPercentage) {
            let percent = took.as_secs_f64() * 100.0;
            used.lock().rate.record(percent, steady_ms(), quotas.windows);
        }
    }
}

/// The quotas of the client that sent a request.
#[derive(Debug)]
pub struct RequestQuota {
    quotas: Arc<ClientQuotas>,
    throttle: Arc<Throttle>,
    client: Arc<ClientLimits>,
    /// The longest pause so far.
    pause_ms: AtomicI64,
    is_exempt: AtomicBool,
}

impl RequestQuota {
    /// `None` if the client has no quotas.
    pub fn new(
        quotas: &Arc<ClientQuotas>,
        throttle: &Arc<Throttle>,
        principal: &Principal,
        client_id: Option<&ByteString>,
    ) -> Option<Arc<RequestQuota>> {
        // A client cannot escape the quotas for all client ids by sending none.
        let client_id = client_id.cloned().unwrap_or_default();
        let client = throttle.limits(quotas, &principal.name, &client_id);
        client.limits.iter().any(Option::is_some).then(|| {
            Arc::new(RequestQuota {
                quotas: quotas.clone(),
                throttle: throttle.clone(),
                client,
                pause_ms: AtomicI64::default(),
                is_exempt: AtomicBool::default(),
            })
        })
    }

    /// Counts the bytes of a request. Returns false if no quota applies to the API.
    pub fn begin(&self, key: i16, version: i16, bytes: usize) -> bool {
        if key == ProduceRequest::API.key {
            self.count_produced(bytes);
        }
        !(key == WriteTxnMarkersRequest::API.key
            || key == AddPartitionsToTxnRequest::API.key && version >= BETWEEN_BROKERS_FROM)
    }

    /// Takes the request out of all quotas: it is from another broker.
    pub fn exempt(&self) {
        self.is_exempt.store(true, Ordering::Relaxed);
        self.throttle.forget_client();
    }

    /// Counts the bytes of a Produce request.
    fn count_produced(&self, bytes: usize) {
        let key = QuotaKey::ProducerByteRate;
        let (now_ms, windows) = (steady_ms(), self.quotas.windows);
        if let Some((limit, used)) = self.client.limit(key) {
            let pause_ms = {
                let rate = &mut used.lock().rate;
                rate.record(bytes as f64, now_ms, windows);
                rate.pause_ms(limit, now_ms, windows)
            };
            self.pause(key, pause_ms);
        }
    }

    /// The most bytes that a Fetch response can ever have without a pause.
    pub fn most_fetched(&self) -> usize {
        let Windows { count, length_ms } = self.quotas.windows;
        let seconds = (count - 1).max(1) as f64 * length_ms as f64 / 1000.0;
        self.client
            .limit(QuotaKey::ConsumerByteRate)
            .map_or(usize::MAX, |(limit, _)| (limit * seconds) as usize)
    }

    /// Counts the bytes of a Fetch response, unless the client has to pause first: its response is then
    /// empty. Kafka also refuses the response that would exceed the limit. Large fetches then get much
    /// less than the limit, and a single batch may be too large forever.
    pub fn may_fetch(&self, bytes: usize) -> bool {
        let key = QuotaKey::ConsumerByteRate;
        let (now_ms, windows) = (steady_ms(), self.quotas.windows);
        if self.work_pause_ms() > 0 {
            return false;
        }
        let Some((limit, used)) = self.client.limit(key) else { return true };
        let (pause_ms, may_fetch) = {
            let rate = &mut used.lock().rate;
            let may_fetch = rate.pause_ms(limit, now_ms, windows) == 0;
            if may_fetch {
                rate.record(bytes as f64, now_ms, windows);
            }
            (rate.pause_ms(limit, now_ms, windows), may_fetch)
        };
        self.pause(key, pause_ms);
        may_fetch
    }

    /// Counts new or deleted partitions. A client with an old version of the request pauses afterwards.
    ///
    /// # Errors
    /// How long the client has to pause before the change, in ms.
    pub fn change_partitions(&self, partitions: usize, is_strict: bool) -> Result<(), i64> {
        let key = QuotaKey::ControllerMutationRate;
        let (now_ms, windows) = (steady_ms(), self.quotas.mutation_windows);
        let Some((limit, used)) = self.client.limit(key) else { return Ok(()) };
        let changed = {
            let bucket = &mut used.lock().bucket;
            match is_strict {
                true => bucket.try_take(partitions as f64, limit, now_ms, windows),
                false => Err(bucket.take(partitions as f64, limit, now_ms, windows)),
            }
        };
        if let Err(pause_ms) = changed {
            self.pause(key, pause_ms);
        }
        changed.or_else(|pause_ms| if is_strict { Err(pause_ms) } else { Ok(()) })
    }

    /// Counts time that the broker has spent on the request.
    pub fn count_work(&self, took: Duration) {
        if !self.is_exempt.load(Ordering::Relaxed) {
            self.client.count_work(&self.quotas, took);
        }
    }

    /// Counts the time of a handler. As in Kafka, Produce without a response costs none.
    pub fn count_reply<T>(&self, reply: &Reply<T>, took: Duration) {
        if !matches!(reply, Reply::Silent) {
            self.count_work(took);
        }
    }

    /// Names the pause in the response.
    pub fn complete(&self, response: &mut impl Fields) {
        if self.is_exempt.load(Ordering::Relaxed) {
            return;
        }
        self.pause(QuotaKey::RequestPercentage, self.work_pause_ms());
        let pause_ms = self.pause_ms.load(Ordering::Relaxed);
        if pause_ms > 0
            && let Some(throttle_time_ms) = response.throttle_time()
        {
            let pause_ms = i32::try_from(pause_ms).unwrap_or(i32::MAX);
            *throttle_time_ms = pause_ms.max(*throttle_time_ms);
        }
    }

    /// The pause because of the time that the broker has spent on the client: at most one window.
    fn work_pause_ms(&self) -> i64 {
        let (now_ms, windows) = (steady_ms(), self.quotas.windows);
        self.client.limit(QuotaKey::RequestPercentage).map_or(0, |(limit, used)| {
            used.lock().rate.pause_ms(limit, now_ms, windows).min(windows.length_ms)
        })
    }

    fn pause(&self, key: QuotaKey, pause_ms: i64) {
        if pause_ms > 0 {
            self.quotas.pauses(key).add(pause_ms);
            self.pause_ms.fetch_max(pause_ms, Ordering::Relaxed);
            self.throttle.pause(&self.quotas, pause_ms);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::quotas::image_with;
    use klog_config::BrokerConfig;
    use klog_wire::fetch::FetchResponse;

    /// A client's first request, with one quota for each user.
    fn request(key: QuotaKey, limit: f64) -> Arc<RequestQuota> {
        let quotas = ClientQuotas::new(&BrokerConfig::default());
        quotas.refresh(|| image_with("user", None, key, limit));
        assert!(quotas.is_active());
        let request = RequestQuota::new(&quotas, &Arc::default(), &Principal::ANONYMOUS, None);
        request.expect("the user has a quota")
    }

    fn pause_ms(request: &RequestQuota) -> i32 {
        let mut response = FetchResponse::default();
        request.complete(&mut response);
        response.throttle_time_ms
    }

    #[test]
    fn fetch_during_a_pause_costs_nothing() {
        let request = request(QuotaKey::ConsumerByteRate, 1e6);
        assert_eq!(request.most_fetched(), 10_000_000);
        assert!(request.may_fetch(9_000_000));
        assert_eq!(pause_ms(&request), 0);
        assert!(request.may_fetch(3_000_000), "the client pauses afterwards");
        assert!((1000..=2000).contains(&pause_ms(&request)));
        assert!(!request.may_fetch(30_000_000) && !request.may_fetch(1));
        assert!((1000..=2000).contains(&pause_ms(&request)));
    }

    #[test]
    fn pause_for_the_time_of_requests_is_at_most_one_window() {
        let request = request(QuotaKey::RequestPercentage, 1.0);
        request.count_work(Duration::from_secs(5));
        assert_eq!(pause_ms(&request), 1000);
        assert!(!request.may_fetch(1), "its response is empty");
        request.exempt();
        request.count_work(Duration::from_secs(5));
        assert!(request.throttle.client.lock().is_none());
    }

    #[test]
    fn old_client_changes_topics_first_and_pauses_later() {
        let request = request(QuotaKey::ControllerMutationRate, 1.0);
        assert_eq!(request.change_partitions(20, true), Ok(()));
        assert!(request.change_partitions(1, true).is_err_and(|ms| (8000..=9000).contains(&ms)));
        assert_eq!(request.change_partitions(1, false), Ok(()));
        assert!((9000..=10_000).contains(&pause_ms(&request)));
    }

    #[tokio::test]
    async fn changed_quotas_end_the_pause() {
        let request = request(QuotaKey::ProducerByteRate, 1.0);
        request.count_produced(1_000_000);
        let quotas = request.quotas.clone();
        let paused = tokio::spawn(async move { request.throttle.resumed(&request.quotas).await });
        tokio::task::yield_now().await;
        assert!(!paused.is_finished());
        quotas.refresh(|| image_with("user", None, QuotaKey::ProducerByteRate, 2.0));
        paused.await.expect("it resumes");
    }
}
