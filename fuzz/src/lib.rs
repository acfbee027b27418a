//! Runs a target of `tests/ci/fuzz/` on one input. KLOG_FUZZ_TARGET names the target; `fuzz/run`
//! sets it.

#[path = "../../tests/ci/memory.rs"]
#[allow(dead_code)]
mod memory;
#[path = "../../tests/ci/fuzz/targets/mod.rs"]
mod targets;

use std::sync::LazyLock;

static TARGET: LazyLock<targets::Target> = LazyLock::new(|| {
    let name = std::env::var("KLOG_FUZZ_TARGET").expect("KLOG_FUZZ_TARGET names a target");
    let found = targets::TARGETS.iter().find(|(known, _)| *known == name);
    let known: Vec<&str> = targets::TARGETS.iter().map(|(name, _)| *name).collect();
    found.unwrap_or_else(|| panic!("no target {name}; there are {known:?}")).1
});

/// Panics if the target finds a bug.
pub fn run(input: &[u8]) {
    TARGET(input);
}
