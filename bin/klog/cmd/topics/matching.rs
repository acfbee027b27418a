//! Names of topics that may also be patterns.

use klog_base::TopicName;
use klog_client::Admin;
use klog_console::connect::explain;
use klog_console::exit::advise;
use klog_console::{hidden, omissions, values};
use klog_mirror::TopicPattern;

#[derive(Clone, Debug)]
pub enum NameOrPattern {
    Name(TopicName),
    Pattern(TopicPattern),
}

pub fn name_or_pattern(text: &str) -> Result<NameOrPattern, String> {
    if values::is_pattern(text) {
        return values::topic_pattern(text).map(NameOrPattern::Pattern);
    }
    values::topic(text).map(NameOrPattern::Name).map_err(|error| error.to_string())
}

/// The purpose of a command, which decides what its patterns match.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// The topics of `klog topics list`.
    Show,
    /// No topic that holds state.
    Change,
    /// The same, and a pattern may match nothing.
    ChangeIfExists,
}

/// The names, and the topics that match the patterns. A pattern that matches nothing is an omission.
///
/// # Errors
/// If no broker answers.
pub async fn resolve(
    admin: &Admin,
    wanted: &[NameOrPattern],
    purpose: Purpose,
) -> anyhow::Result<Vec<TopicName>> {
    let mut names = Vec::new();
    for one in wanted {
        let found = match one {
            NameOrPattern::Name(name) => vec![name.clone()],
            NameOrPattern::Pattern(pattern) => matches(admin, pattern, purpose).await?,
        };
        names.extend(Vec::from_iter(found.into_iter().filter(|it| !names.contains(it))));
    }
    Ok(names)
}

async fn matches(
    admin: &Admin,
    TopicPattern { text, whole_name }: &TopicPattern,
    purpose: Purpose,
) -> anyhow::Result<Vec<TopicName>> {
    let mut found = admin.list_topics().await.map_err(explain)?;
    found.retain(|it| !it.internal && whole_name.is_match(&it.name));
    if purpose != Purpose::Show {
        let brokers = admin.describe_cluster().await.map_err(explain)?.brokers;
        let brokers = brokers.iter().map(|it| it.id).collect();
        let registries = klog_apply::registry_topics(admin, brokers).await;
        let is_registry = |name: &str| registries.iter().any(|topic| topic == name);
        found.retain(|it| !it.name.holds_state() && !is_registry(&it.name));
        hidden::omit_matching_topics(admin, text).await?;
    }
    if found.is_empty() && purpose != Purpose::ChangeIfExists {
        let hint = "a pattern is a regular expression for the whole name: 'orders.*'";
        omissions::add(advise(anyhow::anyhow!("no topic matches {text}"), hint));
    }
    Ok(found.into_iter().map(|it| it.name).collect())
}
