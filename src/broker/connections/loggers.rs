//! The levels of the broker's own log, which clients can change at run time (KIP-412). The caller
//! of [`Broker::start`](super::Broker::start) applies the changes. They last until a restart.

use std::collections::BTreeMap;

use tracing::level_filters::LevelFilter;

use klog_os::sync::Mutex;

/// The name of the root logger, from which all others inherit.
pub const ROOT: &str = "root";

/// Kafka's level names.
const LEVELS: &[(&str, LevelFilter)] = &[
    ("FATAL", LevelFilter::OFF),
    ("ERROR", LevelFilter::ERROR),
    ("WARN", LevelFilter::WARN),
    ("INFO", LevelFilter::INFO),
    ("DEBUG", LevelFilter::DEBUG),
    ("TRACE", LevelFilter::TRACE),
];

type Apply = Box<dyn Fn(&[(&'static str, LevelFilter)]) + Send + Sync>;

/// The reason why a level cannot be changed.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum LevelError {
    /// An unknown logger.
    #[error("unknown logger '{0}'")]
    NoLogger(String),
    /// An unknown level.
    #[error("unknown level '{0}'; use TRACE, DEBUG, INFO, WARN, ERROR or FATAL")]
    NoLevel(String),
    /// The root logger's level cannot be unset, because it has no parent.
    #[error("the root logger's level can be set, but not unset")]
    Root,
}

/// Loggers and their levels. A logger without a level inherits that of its parent: `klog.log`,
/// `klog`, root.
#[derive(Default)]
pub struct Loggers {
    levels: Mutex<BTreeMap<&'static str, Option<LevelFilter>>>,
    apply: Option<Apply>,
}

impl Loggers {
    /// Starts with the current levels. Every change calls `apply` with all explicit levels.
    pub fn new(
        levels: impl IntoIterator<Item = (&'static str, Option<LevelFilter>)>,
        apply: impl Fn(&[(&'static str, LevelFilter)]) + Send + Sync + 'static,
    ) -> Loggers {
        let levels = Mutex::new(levels.into_iter().collect());
        Loggers { levels, apply: Some(Box::new(apply)) }
    }

    /// Every logger with its effective level, and whether that level is its own.
    pub fn all(&self) -> Vec<(&'static str, &'static str, bool)> {
        let levels = self.levels.lock();
        levels
            .iter()
            .map(|(name, own)| (*name, level_name(effective(&levels, name)), own.is_some()))
            .collect()
    }

    /// Validates a change. `None` unsets a level.
    pub fn check(&self, logger: &str, level: Option<&str>) -> Result<(), LevelError> {
        self.parse(logger, level).map(drop)
    }

    /// Sets a level, or unsets it.
    pub fn set(&self, logger: &str, level: Option<&str>) -> Result<(), LevelError> {
        let (name, level) = self.parse(logger, level)?;
        let mut levels = self.levels.lock();
        levels.insert(name, level);
        let own: Vec<_> = levels.iter().filter_map(|(name, own)| Some((*name, (*own)?))).collect();
        if let Some(apply) = &self.apply {
            apply(&own);
        }
        Ok(())
    }

    fn parse(
        &self,
        logger: &str,
        level: Option<&str>,
    ) -> Result<(&'static str, Option<LevelFilter>), LevelError> {
        let known = self.levels.lock().keys().copied().find(|name| *name == logger);
        let name = known.ok_or_else(|| LevelError::NoLogger(logger.into()))?;
        let Some(level) = level else {
            return if name == ROOT { Err(LevelError::Root) } else { Ok((name, None)) };
        };
        let found = LEVELS.iter().find(|(name, _)| name.eq_ignore_ascii_case(level));
        let (_, level) = found.ok_or_else(|| LevelError::NoLevel(level.into()))?;
        Ok((name, Some(*level)))
    }
}

impl std::fmt::Debug for Loggers {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Loggers").field("levels", &*self.levels.lock()).finish_non_exhaustive()
    }
}

fn effective(levels: &BTreeMap<&str, Option<LevelFilter>>, name: &str) -> LevelFilter {
    let mut name = name;
    loop {
        if let Some(Some(level)) = levels.get(name) {
            return *level;
        }
        name = match name.rsplit_once('.') {
            Some((above, _)) => above,
            None if name != ROOT => ROOT,
            None => return LevelFilter::OFF,
        };
    }
}

fn level_name(level: LevelFilter) -> &'static str {
    LEVELS.iter().find(|(_, known)| *known == level).map_or("FATAL", |(name, _)| name)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    type Applied = Arc<Mutex<Vec<(&'static str, LevelFilter)>>>;

    fn loggers() -> (Loggers, Applied) {
        let applied = Applied::default();
        let sink = applied.clone();
        let levels = [
            (ROOT, Some(LevelFilter::WARN)),
            ("klog", Some(LevelFilter::INFO)),
            ("klog.log", None),
        ];
        (Loggers::new(levels, move |all| *sink.lock() = all.to_vec()), applied)
    }

    #[test]
    fn logger_without_a_level_inherits_its_parents() {
        let (loggers, applied) = loggers();
        assert!(loggers.all().contains(&("klog.log", "INFO", false)));
        loggers.set("klog.log", Some("debug")).unwrap();
        assert!(loggers.all().contains(&("klog.log", "DEBUG", true)));
        assert!(applied.lock().contains(&("klog.log", LevelFilter::DEBUG)));
        loggers.set("klog.log", None).unwrap();
        loggers.set("klog", None).unwrap();
        assert!(loggers.all().contains(&("klog.log", "WARN", false)));
        assert_eq!(*applied.lock(), [(ROOT, LevelFilter::WARN)]);
    }

    #[test]
    fn refused_change_leaves_all_levels() {
        let (loggers, applied) = loggers();
        assert_eq!(loggers.set(ROOT, None), Err(LevelError::Root));
        assert_eq!(loggers.set("klog", Some("LOUD")), Err(LevelError::NoLevel("LOUD".into())));
        assert_eq!(loggers.set("kafka", Some("INFO")), Err(LevelError::NoLogger("kafka".into())));
        assert!(applied.lock().is_empty());
    }
}
