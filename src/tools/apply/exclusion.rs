//! Finds exclusions that protect no topic from pruning.

use klog_base::TopicName;
use klog_config::nearest;
use regex::Regex;

/// Shorter parts of a pattern occur in names by chance.
const SHORTEST_WORD: usize = 3;
/// Shorter words are within two letters of too many others.
const SHORTEST_MISSPELT_WORD: usize = 6;

/// An exclusion that matches no topic of the cluster.
pub struct IdleExclusion {
    /// The pattern as typed.
    pub pattern: String,
    /// A topic that the plan deletes, although the pattern seems to mean it.
    pub near_miss: Option<TopicName>,
}

impl IdleExclusion {
    pub(crate) fn new(pattern: &Regex, deleted: &[&TopicName]) -> IdleExclusion {
        let anchored = pattern.as_str();
        let typed = anchored.strip_prefix("^(?:").and_then(|it| it.strip_suffix(")$"));
        let pattern = typed.unwrap_or(anchored).to_owned();
        let near_miss = deleted.iter().find(|topic| resembles(&pattern, topic));
        IdleExclusion { near_miss: near_miss.map(|topic| (*topic).clone()), pattern }
    }
}

/// Whether a word of the pattern is a part of the name, in any case, or a misspelt part.
fn resembles(pattern: &str, topic: &str) -> bool {
    let pattern = pattern.to_ascii_lowercase();
    let topic = topic.to_ascii_lowercase();
    words(&pattern).any(|word| {
        topic.contains(word)
            || word.len() >= SHORTEST_MISSPELT_WORD && nearest(word, words(&topic)).is_some()
    })
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|it: char| !it.is_ascii_alphanumeric()).filter(|it| it.len() >= SHORTEST_WORD)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn part_case_list_and_typo_resemble_a_name() {
        for pattern in ["connect", "Connect-.*", "connect_.*", "a,connect-offsets", "conect-.*"] {
            assert!(resembles(pattern, "connect-offsets"), "{pattern}");
        }
        for pattern in ["tmp-.*", "[a-z]+-dlq", "billing"] {
            assert!(!resembles(pattern, "connect-offsets"), "{pattern}");
        }
    }
}
