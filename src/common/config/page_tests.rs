//! Compares docs/configuration.md with the declared keys. `KLOG_BLESS=1 cargo test --lib config::page`
//! updates the page.

use std::fs;
use std::path::Path;

use super::{BrokerConfig, GROUP_KEYS, Key, TOPIC_KEYS, TopicConfig, broker_key, topic_key};

/// Splits a key's documentation into description and default.
fn split(key: &Key) -> (&'static str, &'static str) {
    let parts = key.doc.strip_suffix('.').and_then(|doc| doc.rsplit_once(" Default: "));
    parts.unwrap_or_else(|| panic!("{} must end with `Default: VALUE.`", key.name))
}

fn default_cell(default: &str) -> String {
    match default.split_once(' ') {
        None if default == "empty" => "empty".to_owned(),
        None => format!("`{default}`"),
        Some(("empty", note)) => format!("empty {note}"),
        Some((value, note)) => format!("`{value}` {note}"),
    }
}

fn broker_table() -> String {
    let own = BrokerConfig::keys().into_iter().filter(|key| topic_key(key.name).is_none());
    let rows = own.map(|key| {
        let (text, default) = split(&key);
        format!("| `{}` | {} | {text} |\n", key.name, default_cell(default))
    });
    format!("| key | default | effect |\n|---|---|---|\n{}", rows.collect::<String>())
}

fn topic_table() -> String {
    let rows = TOPIC_KEYS.iter().map(|key| {
        let (text, default) = split(key);
        let broker_key = broker_key(key.name).map_or("none".into(), |key| format!("`{key}`"));
        format!("| `{}` | {broker_key} | {} | {text} |\n", key.name, default_cell(default))
    });
    let head = "| topic key | broker key for the default | default | effect |\n|---|---|---|---|\n";
    format!("{head}{}", rows.collect::<String>())
}

fn group_table() -> String {
    let broker = BrokerConfig::default();
    let rows = GROUP_KEYS.iter().map(|spec| {
        let Key { name, doc, .. } = spec.key;
        let text = doc.split_once(" Default: ").map_or(doc, |(text, _)| text);
        let broker_key = spec.broker_key.map_or("none".into(), |key| format!("`{key}`"));
        let default = default_cell(spec.default.filter(|it| !it.is_empty()).unwrap_or("empty"));
        let range = match broker.group_bounds(name) {
            (i64::MIN, i64::MAX) => String::new(),
            (i64::MIN, most) => format!("up to {most}"),
            (least, i64::MAX) => format!("from {least}"),
            (least, most) => format!("{least} to {most}"),
        };
        format!("| `{name}` | {broker_key} | {default} | {range} | {text} |\n")
    });
    let head = "| group key | broker key for the default | default | range | effect |\n";
    format!("{head}|---|---|---|---|---|\n{}", rows.collect::<String>())
}

fn dynamic_list() -> String {
    let names = BrokerConfig::keys().into_iter().map(|key| key.name);
    let names = names.filter(|name| BrokerConfig::is_dynamic(name) && topic_key(name).is_none());
    names.map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ") + "\n"
}

#[test]
fn documentation_of_every_key_ends_with_its_default() {
    let (broker, topic) = (BrokerConfig::default(), TopicConfig::default());
    let of_broker = BrokerConfig::keys().into_iter().map(|key| (key, broker.get(key.name)));
    let of_topic = TOPIC_KEYS.iter().map(|key| (*key, topic.get(key.name)));
    for (key, default) in of_broker.chain(of_topic) {
        let default = default.expect("every key has a value");
        let wanted = if default.is_empty() { "empty" } else { &default };
        let stated = split(&key).1;
        assert_eq!(stated.split(' ').next(), Some(wanted), "{}", key.name);
    }
}

#[test]
fn page_lists_every_key_with_its_documentation() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs/configuration.md");
    let mut page = fs::read_to_string(&path).expect("the page can be read");
    for (name, table) in [
        ("broker", broker_table()),
        ("topic", topic_table()),
        ("group", group_table()),
        ("dynamic", dynamic_list()),
    ] {
        let (start, end) =
            (format!("<!-- {name} keys -->\n"), format!("<!-- end of {name} keys -->"));
        let (before, rest) = page.split_once(&start).expect("the page has a mark before the table");
        let (found, after) = rest.split_once(&end).expect("the page has a mark after the table");
        let is_current = found == table;
        page = [before, &start, &table, &end, after].concat();
        if std::env::var_os("KLOG_BLESS").is_some() {
            fs::write(&path, &page).expect("the page can be written");
        } else {
            assert!(is_current, "out of date: KLOG_BLESS=1 cargo test --lib config::page");
        }
    }
}
