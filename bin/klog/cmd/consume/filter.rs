//! Selects records by regular expressions.

use regex::bytes::Regex;

use klog_text::RecordView;

/// Patterns that a record must match.
#[derive(Clone, Debug, Default)]
pub struct Filter {
    /// For the key.
    pub key: Option<Regex>,
    /// For the value.
    pub value: Option<Regex>,
    /// For the headers with this name; one matching value is enough.
    pub headers: Vec<(String, Regex)>,
}

impl Filter {
    /// Whether the record matches all patterns. Null matches no pattern.
    pub fn matches(&self, record: &RecordView<'_>) -> bool {
        is_match(self.key.as_ref(), record.key)
            && is_match(self.value.as_ref(), record.value)
            && self.headers.iter().all(|(name, pattern)| {
                let named = record.headers.iter().filter(|(key, _)| *key == name.as_bytes());
                named.into_iter().any(|(_, value)| is_match(Some(pattern), *value))
            })
    }
}

fn is_match(pattern: Option<&Regex>, bytes: Option<&[u8]>) -> bool {
    pattern.is_none_or(|pattern| bytes.is_some_and(|bytes| pattern.is_match(bytes)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn record_must_match_all_patterns_and_null_matches_none() {
        let re = |text| Regex::new(text).expect("it is valid");
        let mut filter = Filter { key: Some(re("^k")), ..Filter::default() };
        let mut record = RecordView { key: Some(b"key"), value: None, ..RecordView::default() };
        assert!(filter.matches(&record));
        filter.value = Some(re(""));
        assert!(!filter.matches(&record));
        record.value = Some(b"");
        assert!(filter.matches(&record));
        filter.headers.push(("h".into(), re("2")));
        assert!(!filter.matches(&record));
        record.headers = vec![(b"h", Some(b"1")), (b"h", Some(b"2"))];
        assert!(filter.matches(&record));
    }
}
