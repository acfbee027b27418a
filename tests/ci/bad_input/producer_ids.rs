//! A client that asks for endless producer ids has to wait, and others do not.

use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use klog::wire::init_producer_id::InitProducerIdRequest;

use super::{MIB, assert_memory_below};
use harness::assert_speed;
use harness::klog_only::{KlogOnly, klog_with};
use harness::raw::Raw;

/// The ids that an address gets without waiting.
const BURST: usize = 10_000;
const OTHER: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);

/// Asks for `count` ids in batches of 100. Returns the throttle time of the last one.
fn ask(raw: &mut Raw, count: usize) -> Duration {
    let request = InitProducerIdRequest {
        transactional_id: None,
        producer_id: -1,
        producer_epoch: -1,
        ..Default::default()
    };
    let mut throttled = 0;
    for at in (0..count).step_by(100) {
        let together = (count - at).min(100);
        for _ in 0..together {
            raw.send(4, &request);
        }
        for _ in 0..together {
            let (_, answer) = raw.receive::<InitProducerIdRequest>(4);
            assert_eq!(answer.error_code, 0);
            throttled = answer.throttle_time_ms;
        }
    }
    Duration::from_millis(u64::try_from(throttled).expect("no negative time"))
}

#[test]
fn flood_of_init_producer_id_only_delays_its_client() {
    let settings = [("klog.producer.ids.per.second.per.ip", "1")];
    let broker = klog_with(KlogOnly::Limits, &settings);
    let mut flood = Raw::connect(broker.address());
    assert_memory_below(16 * MIB, &broker, || {
        ask(&mut flood, BURST);
        // On a slow machine, some more ids become available meanwhile.
        let held_up = (0..BURST).find_map(|_| {
            let begun = Instant::now();
            let held_up = ask(&mut flood, 1);
            assert!(begun.elapsed() >= held_up, "the client waited as long as the response says");
            Some(held_up).filter(|held_up| !held_up.is_zero())
        });
        assert!(held_up.is_some(), "no request was throttled");
        let begun = Instant::now();
        let mut other = Raw::connect_from(OTHER, broker.address());
        assert_eq!(ask(&mut other, 1), Duration::ZERO);
        assert_speed!(
            begun.elapsed() < Duration::from_secs(1),
            "another address is served at once"
        );
    });
}
