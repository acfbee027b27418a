//! Text input: configuration files, JAAS lines, and JSON lines for `klog produce --input json`.

use bytes::Bytes;
use klog::auth::{parse_jaas, parse_jaas_file};
use klog::config::{BrokerConfig, parse_properties, parse_yaml};

/// Every file is accepted or refused with an error message.
pub fn configs(data: &[u8]) {
    let Ok(text) = str::from_utf8(data) else { return };
    for fault in parse_jaas(text).err().into_iter().chain(parse_jaas_file(text).err()) {
        assert!(fault.column > 0 && !fault.wanted.is_empty());
    }
    for (entries, mut problems) in [parse_yaml(text), (parse_properties(text), Vec::new())] {
        match BrokerConfig::load(&entries) {
            Ok(loaded) => {
                for key in BrokerConfig::names() {
                    loaded.config.get(key).expect("every key has a value");
                }
            }
            Err(refused) => {
                assert!(!refused.is_empty());
                problems.extend(refused);
            }
        }
        assert!(problems.iter().all(|problem| !problem.to_string().is_empty()));
    }
}

pub fn json(data: &[u8]) {
    if let Err(words) = klog_text::parse_json(&Bytes::copy_from_slice(data)) {
        assert!(!words.is_empty());
    }
}
