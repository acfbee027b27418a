//! The random choices of a run.

use std::time::Duration;

use super::this_run;

/// A seed for a part with a generator of its own.
pub(crate) fn seed() -> u64 {
    this_run().rng.borrow_mut().next_u64()
}

/// True with a probability of `permille` / 1000.
pub(crate) fn chance(permille: u32) -> bool {
    permille > 0 && this_run().rng.borrow_mut().chance(permille)
}

/// A number from `least` to `most`.
pub(crate) fn between(least: u64, most: u64) -> u64 {
    least + seed() % (most - least + 1)
}

/// One of `choices`, which must not be empty.
pub(crate) fn pick<T: Clone>(choices: &[T]) -> T {
    choices[between(0, choices.len() as u64 - 1) as usize].clone()
}

/// Sleeps for a time in ms. Short times are as likely as long ones are, by their magnitude.
pub(crate) async fn pause(least_ms: u64, most_ms: u64) {
    let span = most_ms - least_ms;
    let ms = least_ms + between(0, span >> pick(&[0, 0, 1, 2, 4]));
    tokio::time::sleep(Duration::from_millis(ms)).await;
}
