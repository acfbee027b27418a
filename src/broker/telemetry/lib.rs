//! The metrics that clients push (KIP-714): who has to push which, and the newest values. Pure: the
//! caller passes the time of a steady clock.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

mod instances;
mod otlp;
mod subscription;
#[cfg(test)]
mod tests;

use core::net::SocketAddr;
use std::collections::BTreeMap;

pub use self::otlp::{Sample, Series};
pub use self::subscription::{ClientInstance, Subscription};

use self::instances::{Instance, Instances};
use klog_base::{ErrorCode, HashMap, TopicId};
use klog_os::sync::Mutex;
use klog_record::codec::decompress;
use klog_record::{Codec, DecompressError};
use klog_wire::push_telemetry::PushTelemetryRequest;

const MAX_NAME_BYTES: usize = 256;

#[derive(Debug, Default)]
struct State {
    instances: Instances,
    /// The name and the version of each connection's software.
    software: HashMap<SocketAddr, (String, String)>,
    counts: TelemetryCounts,
}

/// Counts since the start.
#[derive(Clone, Copy, Debug, Default)]
pub struct TelemetryCounts {
    pub pushes: u64,
    pub refused_pushes: u64,
    pub dropped_series: u64,
}

#[derive(Debug)]
pub struct Telemetry {
    max_bytes: usize,
    max_series: usize,
    state: Mutex<State>,
}

impl Telemetry {
    pub fn new(max_bytes: usize, max_series: usize) -> Telemetry {
        Telemetry { max_bytes, max_series, state: Mutex::default() }
    }

    pub fn connected(&self, peer: SocketAddr, name: &str, version: &str) {
        if name.len().max(version.len()) <= MAX_NAME_BYTES {
            self.state.lock().software.insert(peer, (name.to_owned(), version.to_owned()));
        }
    }

    pub fn disconnected(&self, peer: SocketAddr) {
        self.state.lock().software.remove(&peer);
    }

    pub fn client(
        &self,
        id: TopicId,
        user: String,
        client_id: &str,
        peer: SocketAddr,
    ) -> ClientInstance {
        let software = self.state.lock().software.get(&peer).cloned().unwrap_or_default();
        ClientInstance { id, user, client_id: client_id.to_owned(), software, peer }
    }

    /// Notes that a client gets its subscription.
    ///
    /// # Errors
    /// THROTTLING_QUOTA_EXCEEDED if it asks too early, or if the node knows too many clients.
    pub fn subscribe(
        &self,
        client: &ClientInstance,
        subscription: &Subscription,
        now: i64,
    ) -> Result<(), ErrorCode> {
        let mut state = self.state.lock();
        // A client without metrics pushes nothing, and needs no memory.
        if subscription.prefixes.is_empty() && !state.instances.contains(client) {
            return Ok(());
        }
        let instance = state.instance(client, subscription, now)?;
        if now < instance.next_get {
            return Err(ErrorCode::ThrottlingQuotaExceeded);
        }
        (instance.next_get, instance.next_push) = (now + i64::from(subscription.interval_ms), now);
        Ok(())
    }

    /// Replaces the metrics of a client.
    ///
    /// # Errors
    /// Kafka's: INVALID_REQUEST; THROTTLING_QUOTA_EXCEEDED; UNKNOWN_SUBSCRIPTION_ID;
    /// UNSUPPORTED_COMPRESSION_TYPE; TELEMETRY_TOO_LARGE; INVALID_RECORD.
    pub fn push(
        &self,
        client: &ClientInstance,
        subscription: &Subscription,
        request: &PushTelemetryRequest,
        now: i64,
    ) -> Result<(), ErrorCode> {
        let codec = self.admit(client, subscription, request, now);
        let samples =
            codec.and_then(|codec| self.decode(client, subscription, codec, &request.metrics));
        let state = &mut *self.state.lock();
        state.counts.pushes += 1;
        let samples = samples.inspect_err(|_| state.counts.refused_pushes += 1)?;
        state.instances.replace_samples(client, samples);
        state.counts.dropped_series += state.instances.trim(self.max_series) as u64;
        Ok(())
    }

    fn admit(
        &self,
        client: &ClientInstance,
        subscription: &Subscription,
        request: &PushTelemetryRequest,
        now: i64,
    ) -> Result<Codec, ErrorCode> {
        if client.id.is_zero() {
            return Err(ErrorCode::InvalidRequest);
        }
        let mut state = self.state.lock();
        let instance = state.instance(client, subscription, now)?;
        if instance.has_terminated {
            return Err(ErrorCode::InvalidRequest);
        }
        instance.has_terminated = request.terminating;
        if now < instance.next_push && !request.terminating {
            return Err(ErrorCode::ThrottlingQuotaExceeded);
        }
        instance.next_push = now + i64::from(subscription.interval_ms);
        // After these two errors, the client asks for its subscription at once.
        instance.next_get = i64::MIN;
        if request.subscription_id != subscription.id {
            return Err(ErrorCode::UnknownSubscriptionId);
        }
        let codec = Codec::from_id(request.compression_type as u8);
        let codec = codec.ok_or(ErrorCode::UnsupportedCompressionType)?;
        instance.next_get = instance.next_push;
        if request.metrics.len() > self.max_bytes {
            Err(ErrorCode::TelemetryTooLarge)
        } else {
            Ok(codec)
        }
    }

    fn decode(
        &self,
        client: &ClientInstance,
        subscription: &Subscription,
        codec: Codec,
        payload: &[u8],
    ) -> Result<BTreeMap<Series, Sample>, ErrorCode> {
        if payload.is_empty() || subscription.prefixes.is_empty() {
            return Ok(BTreeMap::new());
        }
        let mut plain = Vec::new();
        decompress(codec, payload, self.max_bytes, &mut plain).map_err(|error| match error {
            DecompressError::TooLarge { .. } => ErrorCode::TelemetryTooLarge,
            _ => ErrorCode::InvalidRecord,
        })?;
        let samples =
            otlp::samples(plain.into(), client, |name| subscription.has(name), self.max_series);
        samples.map_err(|_| ErrorCode::InvalidRecord)
    }

    /// Forgets the clients that have missed three pushes.
    pub fn expire(&self, now: i64) {
        self.state.lock().instances.expire(now);
    }

    /// The number of clients, the counts, and the newest values, sorted by name.
    pub fn report(&self) -> (usize, TelemetryCounts, BTreeMap<Series, Sample>) {
        let state = self.state.lock();
        (state.instances.count(), state.counts, otlp::without_clashes(state.instances.samples()))
    }
}

impl State {
    fn instance(
        &mut self,
        client: &ClientInstance,
        subscription: &Subscription,
        now: i64,
    ) -> Result<&mut Instance, ErrorCode> {
        let instance = self.instances.find_or_add(client)?;
        if instance.subscription_id != subscription.id {
            (instance.subscription_id, instance.next_get, instance.next_push) =
                (subscription.id, now, now);
        }
        instance.expires_at = now + (3 * i64::from(subscription.interval_ms)).max(60_000);
        Ok(instance)
    }
}
