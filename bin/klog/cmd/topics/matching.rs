//! Names of topics that may also be patterns.

use klog_base::TopicName;
use klog_client::Admin;
use klog_mirror::TopicPattern;

use crate::connect::explain;
use crate::exit::advise;
use crate::values;

#[derive(Clone, Debug)]
pub enum NameOrPattern {
    Name(TopicName),
    Pattern(TopicPattern),
}

/// A text is a pattern only if it has an operator that no name has. So a dot in a name stays a dot.
pub fn name_or_pattern(text: &str) -> Result<NameOrPattern, String> {
    match text.contains(['*', '+', '?', '|', '[']) {
        true => values::topic_pattern(text).map(NameOrPattern::Pattern),
        false => values::topic(text).map(NameOrPattern::Name).map_err(|error| error.to_string()),
    }
}

/// The names, and the topics that match the patterns. No pattern matches a topic that holds state.
///
/// # Errors
/// If a pattern matches nothing, unless it `may_miss`.
pub async fn resolve(
    admin: &Admin,
    wanted: &[NameOrPattern],
    may_miss: bool,
) -> anyhow::Result<Vec<TopicName>> {
    let mut names = Vec::new();
    for one in wanted {
        let found = match one {
            NameOrPattern::Name(name) => vec![name.clone()],
            NameOrPattern::Pattern(TopicPattern { text, whole_name }) => {
                let all = admin.list_topics().await.map_err(explain)?.into_iter().map(|it| it.name);
                let brokers = admin.describe_cluster().await.map_err(explain)?.brokers;
                let registries =
                    klog_apply::registry_topics(admin, brokers.iter().map(|it| it.id).collect())
                        .await;
                let all = all.filter(|it| !registries.iter().any(|topic| topic == it.as_str()));
                let found =
                    Vec::from_iter(all.filter(|it| whole_name.is_match(it) && !it.holds_state()));
                if found.is_empty() && !may_miss {
                    let hint = "a pattern is a regular expression for the whole name: 'orders.*'";
                    return Err(advise(anyhow::anyhow!("no topic matches {text}"), hint));
                }
                found
            }
        };
        names.extend(Vec::from_iter(found.into_iter().filter(|it| !names.contains(it))));
    }
    Ok(names)
}
