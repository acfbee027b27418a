//! A cold page cache, for tests on a real disk.

use std::fs::File;
use std::time::{Duration, Instant};

use rustix::fs::{Advice, fadvise, fstatfs};

/// Takes a file out of the page cache, until `miss` finds something uncached. Returns that, since
/// each miss makes the kernel read the page again. `None` on tmpfs and the like, where the page
/// cache is the file.
pub fn evict<T>(file: &File, miss: impl Fn() -> Option<T>) -> Option<T> {
    if fstatfs(file).unwrap().f_type != 0xef53 {
        return None;
    }
    // The kernel keeps a page that it is just looking at.
    let end = Instant::now() + Duration::from_secs(20);
    loop {
        fadvise(file, 0, None, Advice::DontNeed).unwrap();
        if let Some(missed) = miss() {
            return Some(missed);
        }
        assert!(Instant::now() < end, "the file stays in the page cache");
    }
}
