//! Names of groups that may also be patterns.

use klog_base::Order as _;
use klog_client::Admin;
use klog_console::connect::explain;
use klog_console::exit::{advise, usage};
use klog_console::{omissions, values};

/// The groups that arguments stand for, each of them once.
#[derive(Default)]
pub struct Groups {
    /// Given by name. They need not exist.
    pub named: Vec<String>,
    /// Only found by one of the `patterns`.
    pub matched: Vec<String>,
    pub patterns: Vec<String>,
}

/// A group's name may have any character, so the name of an existing group is never a pattern. A
/// pattern that matches nothing is an omission.
///
/// # Errors
/// If a pattern is invalid, or the groups cannot be listed.
pub async fn resolve(admin: &Admin, wanted: &[String]) -> anyhow::Result<Groups> {
    let mut groups = Groups::default();
    let mut existing = Vec::new();
    if wanted.iter().any(|text| values::is_pattern(text)) {
        existing = all(admin).await?;
    }
    for text in wanted {
        if !values::is_pattern(text) || existing.contains(text) {
            groups.named.extend((!groups.named.contains(text)).then(|| text.clone()));
            continue;
        }
        let pattern =
            values::whole_name(text).map_err(|why| usage(format!("{text:?} is {why}")))?;
        let found = Vec::from_iter(existing.iter().filter(|it| pattern.is_match(it)).cloned());
        if found.is_empty() {
            let error = anyhow::anyhow!("no group matches {text}");
            omissions::add(advise(error, "`klog groups list` shows all groups"));
        }
        groups.matched.extend(found);
        groups.patterns.push(text.clone());
    }
    groups.matched.order();
    groups.matched.dedup();
    groups.matched.retain(|group| !groups.named.contains(group));
    Ok(groups)
}

/// The names of all groups, sorted.
///
/// # Errors
/// If the groups cannot be listed.
pub async fn all(admin: &Admin) -> anyhow::Result<Vec<String>> {
    let listed = admin.list_groups(&[], &[]).await.map_err(explain)?;
    let mut names = Vec::from_iter(listed.into_iter().map(|it| it.group));
    names.order();
    Ok(names)
}
