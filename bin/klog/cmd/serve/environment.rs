//! Settings from outside the config file: `KAFKA_*` variables, and the placeholders of Kafka's config
//! providers (KIP-297).

use std::io::Read as _;
use std::path::Path;

use klog_base::{Order as _, decode_properties};
use klog_config::{ConfigError, Entry, Source, parse_properties};

use super::args::Args;

const PREFIX: &str = "KAFKA_";
/// Variables for Kafka's scripts and its JVM, by the end of their names.
const OF_JAVA: [&str; 6] = ["_OPTS", "_HOME", "_LOGLEVEL", "_LOGGERS", "JMX_HOSTNAME", "JMX_PORT"];
/// A larger file holds no value of a setting.
const MAX_BYTES: u64 = 1 << 20;
const FORMS: &str = "${env:NAME}, ${file:PATH:KEY} or ${dir:PATH:FILE}";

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
    entries.retain_mut(|entry| match filled(&entry.value) {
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

fn filled(mut text: &str) -> Result<String, String> {
    let mut out = String::new();
    while let Some((before, rest)) = text.split_once("${")
        && let Some((placeholder, after)) = rest.split_once('}')
    {
        out = out + before + &value_of(placeholder)?;
        text = after;
    }
    Ok(out + text)
}

fn value_of(placeholder: &str) -> Result<String, String> {
    let unknown = || format!("klog cannot fill in a placeholder here; write {FORMS}");
    let (provider, rest) = placeholder.split_once(':').ok_or_else(unknown)?;
    match (provider, rest.rsplit_once(':')) {
        ("env", None) => std::env::var(rest).map_err(|_| format!("the variable {rest} is not set")),
        ("file", Some((path, key))) => {
            let entries = parse_properties(&read(Path::new(path))?);
            let found = entries.into_iter().rfind(|entry| entry.key == key);
            found.map(|entry| entry.value).ok_or_else(|| format!("{path} has no key {key}"))
        }
        // Editors end the only line of such a file.
        ("dir", Some((path, name))) => {
            Ok(read(&Path::new(path).join(name))?.trim_end_matches(['\r', '\n']).to_owned())
        }
        _ => Err(unknown()),
    }
}

fn read(path: &Path) -> Result<String, String> {
    let failed = |error: &dyn std::fmt::Display| format!("cannot read {}: {error}", path.display());
    let mut bytes = Vec::new();
    let file = std::fs::File::open(path).map_err(|error| failed(&error))?;
    file.take(MAX_BYTES + 1).read_to_end(&mut bytes).map_err(|error| failed(&error))?;
    if bytes.len() as u64 > MAX_BYTES {
        return Err(failed(&"it is larger than 1 MiB"));
    }
    decode_properties(&bytes).map(|text| text.to_string()).map_err(|error| failed(&error))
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

    #[test]
    fn placeholders_are_filled_in_or_refused() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("secret"), "a=b\r\n").unwrap();
        let at = folder.path().display();
        let both = format!("<${{file:{at}/secret:a}}|${{dir:{at}:secret}}> ${{");
        assert_eq!(filled(&both).as_deref(), Ok("<b|a=b> ${"));
        for wrong in ["${HOSTNAME}", "${vault:a:b}", "${env:KLOG_NOT_SET}", "${file:/none:a}"] {
            assert!(filled(wrong).is_err(), "{wrong}");
        }
    }
}
