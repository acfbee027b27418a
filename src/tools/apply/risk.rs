//! Recognises the changes of configs that delete records.

/// The warning for a config that changes `from` the value that applies, if that is known, `to`
/// another value, or to the inherited one.
pub fn loss(key: &str, from: Option<&str>, to: Option<&str>) -> Option<String> {
    if key == "remote.storage.enable" {
        let is_on = |value: Option<&str>| value.is_some_and(|it| it.eq_ignore_ascii_case("true"));
        let turns_off = is_on(from) && !is_on(to);
        return turns_off.then(|| "deletes records: all that are only in the bucket".to_owned());
    }
    let name = key.strip_prefix("log.").unwrap_or(key);
    let is_limit = matches!(
        name,
        "retention.ms" | "retention.bytes" | "retention.minutes" | "retention.hours"
    );
    if !is_limit && name != "cleanup.policy" {
        return None;
    }
    let Some(to) = to else {
        return Some("may delete records: the brokers' default applies instead".to_owned());
    };
    let effect = if is_limit {
        // A negative limit is none.
        let limit = |text: &str| text.parse::<u64>().unwrap_or(u64::MAX);
        let is_shorter = limit(to) < from.map_or(u64::MAX, limit);
        is_shorter.then_some("the retention becomes shorter")?
    } else {
        let gains = |policy| to.contains(policy) && !from.is_some_and(|it| it.contains(policy));
        match (gains("delete"), gains("compact")) {
            (true, _) => "retention begins to apply",
            (false, true) => "compaction keeps only the last record of each key",
            (false, false) => return None,
        }
    };
    Some(match from {
        Some(_) => format!("deletes records: {effect}"),
        None => "may delete records in topics without a value of their own".to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_stricter_cleanup_deletes_records() {
        for (key, from, to, deletes) in [
            ("retention.ms", Some("10"), Some("9"), true),
            ("retention.ms", Some("9"), Some("10"), false),
            ("retention.bytes", Some("-1"), Some("1000"), true),
            ("retention.bytes", Some("1000"), Some("-1"), false),
            ("retention.ms", Some("10"), None, true),
            ("log.retention.ms", None, Some("10"), true),
            ("log.retention.ms", None, Some("-1"), false),
            ("cleanup.policy", Some("delete"), Some("compact"), true),
            ("cleanup.policy", Some("compact"), Some("compact,delete"), true),
            ("cleanup.policy", Some("compact,delete"), Some("compact"), false),
            ("remote.storage.enable", Some("true"), Some("false"), true),
            ("remote.storage.enable", Some("true"), None, true),
            ("remote.storage.enable", Some("false"), Some("true"), false),
            ("segment.ms", Some("10"), Some("9"), false),
        ] {
            assert_eq!(loss(key, from, to).is_some(), deletes, "{key}: {from:?} to {to:?}");
        }
    }
}
