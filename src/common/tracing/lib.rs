//! The `tracing` crate, with klog's names of loggers. klog's crates depend on this one under the
//! name `tracing`.
//!
//! A logger has the name of its module below `klog`, such as `klog::log::recovery`, whichever crate
//! holds the module. Operators and embedding programs set levels by these names.

pub use tracing::*;

/// The start of a module's path, and the start of its logger's name. The first match counts.
const PREFIXES: [(&str, &str); 17] = [
    ("klog_cli::", "klog::"),
    ("klog_node::produce", "klog::api::handlers::produce"),
    ("klog_node::quorum_api", "klog::api::handlers::quorum_api"),
    ("klog_node", "klog::api"),
    ("klog_partition::partitions::standing", "klog::partition::partitions::damaged_replica"),
    ("klog_partition::partitions::unopened", "klog::partition::partitions::lost_replica"),
    ("klog_oauth", "klog::net::oauth"),
    ("klog_tls", "klog::net::tls"),
    // The engines of commands log under the names of their commands.
    ("klog_broker::joining::join", "klog::cmd::serve::neighbours"),
    ("klog_broker::joining", "klog::cmd::serve"),
    ("klog_mirror::retries", "klog::cmd::mirror::copy"),
    ("klog_mirror", "klog::cmd::mirror"),
    ("klog_placement::removal", "klog::cmd::cluster::moves::remove"),
    ("klog_placement", "klog::cmd::cluster::moves"),
    ("klog_survey::lag", "klog::cmd::groups::lag"),
    ("klog_survey::lookup", "klog::cluster"),
    ("klog_", "klog::"),
];

/// The name of a module's logger, computed at compile time.
#[doc(hidden)]
pub struct LoggerName {
    bytes: [u8; 96],
    len: usize,
}

impl LoggerName {
    pub const fn of(module: &str) -> LoggerName {
        let mut name = LoggerName { bytes: [0; 96], len: 0 };
        let mut at = 0;
        while at < PREFIXES.len() {
            let (of_module, of_logger) = PREFIXES[at];
            if let Some((start, rest)) = module.split_at_checked(of_module.len())
                && start.eq_ignore_ascii_case(of_module)
            {
                name.push(of_logger);
                name.push(rest);
                return name;
            }
            at += 1;
        }
        name.push(module);
        name
    }

    const fn push(&mut self, text: &str) {
        let free = self.bytes.split_at_mut(self.len).1;
        free.split_at_mut(text.len()).0.copy_from_slice(text.as_bytes());
        self.len += text.len();
    }

    pub const fn as_str(&self) -> &str {
        match str::from_utf8(self.bytes.split_at(self.len).0) {
            Ok(name) => name,
            Err(_) => panic!("a name consists of whole strings"),
        }
    }
}

#[doc(hidden)]
#[macro_export]
macro_rules! logged {
    ($level:ident target: $target:expr, $($event:tt)+) => {
        $crate::event!(target: $target, $crate::Level::$level, { $($event)+ })
    };
    ($level:ident $($event:tt)+) => {{
        const LOGGER: &$crate::LoggerName = &$crate::LoggerName::of(module_path!());
        $crate::logged!($level target: LOGGER.as_str(), $($event)+)
    }};
}

#[macro_export]
macro_rules! error {
    ($($event:tt)+) => { $crate::logged!(ERROR $($event)+) };
}

#[macro_export]
macro_rules! warn {
    ($($event:tt)+) => { $crate::logged!(WARN $($event)+) };
}

#[macro_export]
macro_rules! info {
    ($($event:tt)+) => { $crate::logged!(INFO $($event)+) };
}

#[macro_export]
macro_rules! debug {
    ($($event:tt)+) => { $crate::logged!(DEBUG $($event)+) };
}

#[macro_export]
macro_rules! trace {
    ($($event:tt)+) => { $crate::logged!(TRACE $($event)+) };
}

#[cfg(test)]
mod tests {
    use super::LoggerName;

    #[test]
    fn logger_has_the_name_of_its_module_below_klog() {
        for (module, logger) in [
            ("klog_log::recovery", "klog::log::recovery"),
            ("klog_client", "klog::client"),
            ("klog_node::fetch", "klog::api::fetch"),
            ("klog_node::produce", "klog::api::handlers::produce"),
            ("klog_cli::cmd::serve", "klog::cmd::serve"),
            ("klog_cluster::fetcher", "klog::cluster::fetcher"),
            ("klog_broker::joining::join", "klog::cmd::serve::neighbours"),
            ("klog_broker::joining::peers", "klog::cmd::serve::peers"),
            ("klog::testing", "klog::testing"),
        ] {
            assert_eq!(LoggerName::of(module).as_str(), logger);
        }
    }
}
