//! A cold page cache, for tests on a real disk.

use std::fs::File;
use std::time::{Duration, Instant};

use crate::platform::drop_cached;

/// Takes a file out of the page cache, until `miss` finds something uncached. Returns that, since
/// each miss makes the kernel read the page again. `None` on tmpfs and the like, where the page
/// cache is the file.
pub fn evict<T>(file: &File, miss: impl Fn() -> Option<T>) -> Option<T> {
    // The kernel keeps a page that it is just looking at.
    let end = Instant::now() + Duration::from_secs(20);
    while drop_cached(file) {
        if let Some(missed) = miss() {
            return Some(missed);
        }
        assert!(Instant::now() < end, "the file stays in the page cache");
    }
    None
}
