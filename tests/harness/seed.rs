//! Random seeds and the length of randomised tests.

use std::env;
use std::ops::Range;
use std::process::Command;
use std::sync::LazyLock;

use rand::SeedableRng;
use rand::rngs::StdRng;

use crate::checkout;

/// The seed of a test, which is printed: `KLOG_SEED`, or else the first eight digits of the commit's
/// hash. A campaign draws a new one, and so does a copy of the sources without git.
pub fn seed() -> u64 {
    let seed = first();
    println!("KLOG_SEED={seed}");
    seed
}

/// A random generator that starts with [`seed`].
pub fn chance() -> StdRng {
    StdRng::seed_from_u64(seed())
}

/// `count` seeds from [`seed`] on, or only `KLOG_SEED`. They are not printed: the last
/// `KLOG_SEED=N` in the output of a failed test goes into the command that repeats it.
pub fn seeds(count: u64) -> Range<u64> {
    let first = first();
    first..first.saturating_add(if given().is_some() { 1 } else { count })
}

fn first() -> u64 {
    static OF_COMMIT: LazyLock<Option<u64>> = LazyLock::new(of_commit);
    let usual = || if is_long() { None } else { *OF_COMMIT };
    given().or_else(usual).unwrap_or_else(|| rand::random::<u32>().into())
}

fn given() -> Option<u64> {
    env::var("KLOG_SEED").ok().map(|text| text.parse().expect("KLOG_SEED is a number"))
}

fn of_commit() -> Option<u64> {
    let mut git = Command::new("git");
    let output = git.args(["rev-parse", "HEAD"]).current_dir(checkout::root()).output().ok()?;
    u64::from_str_radix(String::from_utf8(output.stdout).ok()?.get(..8)?, 16).ok()
}

/// True if the long versions of randomised tests run (`KLOG_LONG=1`).
pub fn is_long() -> bool {
    env::var_os("KLOG_LONG").is_some_and(|value| value == "1")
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
