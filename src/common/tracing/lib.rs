//! The `tracing` crate, with klog's names of loggers. klog's crates depend on this one under the
//! name `tracing`.
//!
//! A logger has the name of its module below `klog`: `klog_log::recovery` logs as
//! `klog::log::recovery`. Embedding programs set levels by these names.

pub use tracing::*;

/// The name of a module's logger, computed at compile time.
#[doc(hidden)]
pub struct LoggerName {
    bytes: [u8; 96],
    len: usize,
}

impl LoggerName {
    pub const fn of(module: &str) -> LoggerName {
        let mut name = LoggerName { bytes: [0; 96], len: 0 };
        match module.split_at_checked("klog_".len()) {
            Some((start, rest)) if start.eq_ignore_ascii_case("klog_") => {
                name.push("klog::");
                name.push(rest);
            }
            _ => name.push(module),
        }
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
            ("klog::testing", "klog::testing"),
        ] {
            assert_eq!(LoggerName::of(module).as_str(), logger);
        }
    }
}
