//! Settings from outside the config file: `KAFKA_*` variables, and the placeholders of Kafka's config
//! providers (KIP-297).

use std::path::Path;

use klog_base::Order as _;
use klog_config::{ConfigError, Entry, Source};
use klog_login::Placeholders;

use super::args::Args;

const PREFIX: &str = "KAFKA_";
/// Variables for Kafka's scripts and its JVM, by the end of their names.
const OF_JAVA: [&str; 6] = ["_OPTS", "_HOME", "_LOGLEVEL", "_LOGGERS", "JMX_HOSTNAME", "JMX_PORT"];

/// The variables that are settings, sorted by name.
fn variables() -> Vec<(String, String)> {
    let all = std::env::vars_os();
    let texts =
        all.filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    let is_setting = |name: &str| {
        name.starts_with(PREFIX)
            && name != "KAFKA_VERSION"
            && !OF_JAVA.iter().any(|end| name.ends_with(end))
    };
    let mut found: Vec<_> = texts.filter(|(name, _)| is_setting(name)).collect();
    found.order();
    found
}

fn key_of(variable: &str) -> String {
    let name = variable.strip_prefix(PREFIX).unwrap_or(variable).to_lowercase();
    name.replace('_', ".").replace("...", "-").replace("..", "_")
}

/// The settings in variables, with `--from-env`. Container platforms add variables of their own, so
/// an unknown one is no error.
pub fn entries(args: &Args) -> Vec<Entry> {
    let entry = |(name, value): (String, String)| Entry {
        key: key_of(&name),
        value,
        source: Source::Environment,
        shared: true,
    };
    if args.from_env { variables().into_iter().map(entry).collect() } else { Vec::new() }
}

/// The id for a new cluster, with `--from-env`.
pub fn cluster_id(args: &Args) -> Option<String> {
    let id = std::env::var("CLUSTER_ID").ok().filter(|id| args.from_env && !id.is_empty())?;
    // The id becomes a line of meta.properties, and a directory in a bucket.
    let is_plain = |it: char| it.is_ascii_alphanumeric() || "-_+=".contains(it);
    if id.len() > 255 || !id.chars().all(is_plain) {
        tracing::warn!("CLUSTER_ID is ignored: it may have up to 255 letters, digits and -_+=");
        return None;
    }
    Some(id)
}

/// Logs the words of Apache Kafka that Testcontainers and scripts wait for. `wanted` is from
/// [`cluster_id`].
pub fn announce_start(wanted: Option<String>, metadata_dir: &Path) {
    let found = klog_startup::joining::properties_in(metadata_dir).map(|it| it.cluster_id);
    if let Some((wanted, found)) = wanted.zip(found).filter(|(wanted, found)| wanted != found) {
        tracing::warn!("CLUSTER_ID {wanted} is ignored: this node belongs to cluster {found}");
    }
    tracing::info!("ready (Transitioning from RECOVERY to RUNNING; Kafka Server started)");
}

pub fn warn_if_ignored(args: &Args) {
    let names: Vec<String> = variables().into_iter().map(|(name, _)| name).collect();
    if !args.from_env && !args.supervised && !names.is_empty() {
        tracing::warn!(
            variables = names.join(", "),
            "these variables have no effect without --from-env"
        );
    }
}

/// Replaces the placeholders in all values. Entries whose placeholder is not valid are removed.
pub fn fill_in(entries: &mut Vec<Entry>) -> Vec<ConfigError> {
    let mut problems = Vec::new();
    // klog has these providers built in.
    entries.retain(|entry| !entry.key.starts_with("config.providers"));
    entries.retain_mut(|entry| match Placeholders::OfBroker.fill(&entry.value) {
        Ok(value) => {
            entry.value = value;
            true
        }
        Err(message) => {
            let (key, origin) = (entry.key.clone(), entry.source.clone());
            problems.push(ConfigError { key, origin, message });
            false
        }
    });
    problems
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn underscores_stand_for_dots_underscores_and_dashes() {
        assert_eq!(key_of("KAFKA_LOG_RETENTION_HOURS"), "log.retention.hours");
        let variable = "KAFKA_LISTENER_NAME_SASL__SSL_SCRAM___SHA___256_SASL";
        assert_eq!(key_of(variable), "listener.name.sasl_ssl.scram-sha-256.sasl");
    }
}
