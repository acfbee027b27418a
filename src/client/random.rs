//! Random numbers for jitter and partitioning.

use std::time::Duration;

use bytestring::ByteString;

use klog_base::TopicId;

pub(super) fn random_u32() -> u32 {
    let mut bytes = [0; 4];
    klog_os::fill_random(&mut bytes);
    u32::from_ne_bytes(bytes)
}

/// The id of a new member of a consumer or share group, in the form of Kafka's UUIDs.
pub(super) fn member_id() -> ByteString {
    let id = (0..4).fold(0, |id, _| id << 32 | u128::from(random_u32()));
    TopicId(id.to_be_bytes()).to_string().into()
}

/// Doubles `base` per failure, up to `max`, with a jitter of 20 %, so that clients do not retry in
/// step.
pub(super) fn backoff(base: Duration, max: Duration, failures: u32) -> Duration {
    let factor = 0.8 + 0.4 * f64::from(random_u32()) / f64::from(u32::MAX);
    klog_base::backoff(base, max, failures).mul_f64(factor).min(max)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backoff_doubles_up_to_its_maximum_with_jitter() {
        let (base, max) = (Duration::from_millis(100), Duration::from_secs(1));
        for (failures, low, high) in [(0, 80, 120), (1, 160, 240), (3, 640, 960), (40, 800, 1000)] {
            for _ in 0..100 {
                let got = backoff(base, max, failures).as_millis();
                assert!((low..=high).contains(&got), "{failures}: {got}");
            }
        }
    }
}
