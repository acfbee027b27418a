//! File descriptors. A process has a limited number, and connections must leave enough of them to
//! the log.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Descriptors that are neither connections nor segments: directories, locks, new indexes, and
/// those of the runtime.
const OTHERS: usize = 128;
/// The descriptors of an event loop; a node has up to one loop per core.
const PER_LOOP: usize = 4;

/// A split of the descriptors.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DescriptorLimits {
    /// The most connections.
    pub connections: usize,
    /// The most segment files held open.
    pub files: usize,
}

/// Raises the process's soft limit to its hard limit. Returns the new limit.
pub fn raise_descriptor_limit() -> usize {
    if let Some(host) = klog_os::host::simulated() {
        return host.descriptor_limit();
    }
    let limit = getrlimit(Resource::Nofile);
    // macOS reports no hard limit, but may refuse more than its OPEN_MAX.
    let wanted = [limit.maximum, limit.current.map(|current| current.max(10_240))];
    let is_set = |&current: &_| setrlimit(Resource::Nofile, Rlimit { current, ..limit }).is_ok();
    let now = wanted.into_iter().find(is_set).unwrap_or(limit.current);
    now.and_then(|now| usize::try_from(now).ok()).unwrap_or(usize::MAX)
}

/// Splits `limit` descriptors: as configured if they suffice, else a quarter for segments and the
/// rest for connections.
pub fn split_descriptors(limit: usize, configured: DescriptorLimits) -> DescriptorLimits {
    let files = configured.files.min(limit / 4).max(16);
    let loops = klog_os::thread::processors();
    let others = (OTHERS + PER_LOOP * loops).min(limit / 4);
    let left = limit.saturating_sub(files).saturating_sub(others).max(1);
    DescriptorLimits { connections: configured.connections.min(left), files }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connections_leave_enough_descriptors_to_the_log() {
        let configured = DescriptorLimits { connections: 10_000, files: 4096 };
        assert_eq!(split_descriptors(1 << 20, configured), configured);
        let few = DescriptorLimits { connections: 256, files: 128 };
        assert_eq!(split_descriptors(512, configured), few);
        for limit in 64..30_000 {
            let split = split_descriptors(limit, configured);
            assert!(split.connections + split.files + 16 <= limit, "{limit}: {split:?}");
        }
    }
}
