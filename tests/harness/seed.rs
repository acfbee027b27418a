//! Random seeds and the length of randomised tests.

use std::collections::hash_map::RandomState;
use std::hash::BuildHasher;

use rand::SeedableRng;
use rand::rngs::StdRng;

/// A random generator with a printed seed; `KLOG_SEED` sets it.
pub fn chance() -> StdRng {
    let given = std::env::var("KLOG_SEED").ok().map(|text| text.parse().expect("a number"));
    let seed = given.unwrap_or_else(|| RandomState::new().hash_one("seed"));
    println!("KLOG_SEED={seed}");
    StdRng::seed_from_u64(seed)
}

/// True if the long versions of randomised tests run (`KLOG_LONG=1`).
pub fn is_long() -> bool {
    std::env::var_os("KLOG_LONG").is_some_and(|value| value == "1")
}

/// Number of rounds, depending on [`is_long`].
pub fn rounds(long: usize, fraction: usize) -> usize {
    if is_long() { long } else { fraction }
}

/// Asserts a limit that only a quiet machine keeps, and so only in the long form of a test.
#[macro_export]
macro_rules! assert_speed {
    ($holds:expr, $($message:tt)+) => {
        let holds = $holds;
        assert!(holds || !$crate::seed::is_long(), $($message)+);
    };
}
