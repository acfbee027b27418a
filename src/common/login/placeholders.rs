//! The placeholders of Kafka's config providers (KIP-297), in the files of clients and brokers.

use std::path::Path;

use crate::source::MAX_BYTES;
use klog_base::{decode_properties, parse_properties};

const FORMS: &str = "${env:NAME}, ${file:PATH:KEY} or ${dir:PATH:FILE}";
const PROVIDERS: [(&str, &str); 3] = [
    ("env", "EnvVarConfigProvider"),
    ("file", "FileConfigProvider"),
    ("dir", "DirectoryConfigProvider"),
];

/// The file that has the placeholders.
pub enum Placeholders<'a> {
    /// Each `${…}` must be a placeholder.
    OfBroker,
    /// These entries may give the providers other names. A `${…}` without a provider stays, as in
    /// Java's clients: it may be part of a password.
    OfClient(&'a [(String, String)]),
}

impl Placeholders<'_> {
    /// A value with its placeholders replaced.
    ///
    /// # Errors
    /// The fault of the first placeholder that has no value.
    pub fn fill(&self, mut text: &str) -> Result<String, String> {
        let mut out = String::new();
        while let Some((before, rest)) = text.split_once("${")
            && let Some((placeholder, after)) = rest.split_once('}')
        {
            let (name, argument) = placeholder.split_once(':').unwrap_or_default();
            (out, text) = match self.provider(name) {
                Some(provider) => (out + before + &value_of(provider, argument)?, after),
                None => (out + before + "${", rest),
            };
        }
        Ok(out + text)
    }

    /// klog's name for the provider, or its class if klog does not have it.
    fn provider<'a>(&'a self, name: &'a str) -> Option<&'a str> {
        let Placeholders::OfClient(entries) = self else { return Some(name) };
        let key = format!("config.providers.{name}.class");
        let Some((_, class)) = entries.iter().rfind(|(known, _)| *known == key) else {
            return PROVIDERS.iter().any(|(own, _)| *own == name).then_some(name);
        };
        let known = PROVIDERS.iter().find(|(_, it)| class.rsplit('.').next() == Some(it));
        Some(known.map_or(class, |(own, _)| own))
    }
}

fn value_of(provider: &str, rest: &str) -> Result<String, String> {
    match (provider, rest.rsplit_once(':')) {
        ("env", None) => std::env::var(rest).map_err(|_| format!("the variable {rest} is not set")),
        ("file", Some((path, key))) => {
            let entries = parse_properties(&read(Path::new(path))?);
            let found = entries.into_iter().rfind(|entry| entry.name == key);
            let found = found.ok_or_else(|| format!("{path} has no key {key}"))?;
            Ok(found.value.unwrap_or_default())
        }
        // Editors end the only line of such a file.
        ("dir", Some((path, name))) => {
            Ok(read(&Path::new(path).join(name))?.trim_end_matches(['\r', '\n']).to_owned())
        }
        _ => Err(format!("klog cannot fill in a placeholder here; write {FORMS}")),
    }
}

fn read(path: &Path) -> Result<String, String> {
    let failed = |error: &dyn std::fmt::Display| format!("cannot read {}: {error}", path.display());
    let bytes = klog_os::read_whole_file(path, MAX_BYTES).map_err(|error| failed(&error))?;
    decode_properties(&bytes).map(|text| text.to_string()).map_err(|error| failed(&error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn placeholders_are_filled_in_or_refused() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("secret"), "a=b\r\n").unwrap();
        let at = folder.path().display();
        let both = format!("<${{file:{at}/secret:a}}|${{dir:{at}:secret}}> ${{");
        assert_eq!(Placeholders::OfBroker.fill(&both).as_deref(), Ok("<b|a=b> ${"));
        for wrong in ["${HOSTNAME}", "${vault:a:b}", "${env:KLOG_NOT_SET}", "${file:/none:a}"] {
            assert!(Placeholders::OfBroker.fill(wrong).is_err(), "{wrong}");
        }
    }
}
