//! Finds out whether ACLs hide topics or groups from a command that has to cover all of them.

use anyhow::anyhow;
use klog_base::TopicName;
use klog_client::Admin;
use klog_survey::settings::is_denied;

use crate::connect::explain;
use crate::exit::advise;
use crate::{cluster, omissions, values};

/// Adds an omission unless the user may describe all topics. `verb` is for example `check`.
///
/// # Errors
/// If no broker answers.
pub async fn omit_topics(admin: &Admin, verb: &str) -> anyhow::Result<()> {
    if !admin.sees_all_topics().await.map_err(explain)? {
        let error = anyhow!("cannot {verb} topics that this user may not describe");
        let hint = crate::connect::Login::current().grant("describe", "topic:*");
        omissions::add(advise(error, hint));
    }
    Ok(())
}

/// [`omit_topics`] for the topics of a pattern. An ACL on their prefix is enough.
///
/// # Errors
/// If no broker answers.
pub async fn omit_matching_topics(admin: &Admin, pattern: &str) -> anyhow::Result<()> {
    if admin.sees_all_topics().await.map_err(explain)? {
        return Ok(());
    }
    let prefixes: Result<Vec<_>, _> =
        values::prefixes(pattern).into_iter().map(TopicName::new).collect();
    if let Ok(prefixes) = prefixes {
        let described = admin.describe_topics(&prefixes).await.map_err(explain)?;
        if !described.iter().any(|(_, it)| it.as_ref().is_err_and(is_denied)) {
            return Ok(());
        }
    }
    omissions::add(unseen("topics", pattern));
    Ok(())
}

/// Adds an omission unless the user may describe all groups that a pattern can match.
pub async fn omit_matching_groups(admin: &Admin, pattern: &str) {
    if !cluster::is_restricted(admin).await {
        return;
    }
    let name = |prefix: &str| if prefix.is_empty() { "*" } else { prefix }.to_owned();
    let prefixes = Vec::from_iter(values::prefixes(pattern).into_iter().map(name));
    let described = admin.describe_groups(&prefixes).await;
    if described.iter().any(|(_, it)| it.as_ref().is_err_and(is_denied)) {
        omissions::add(unseen("groups", pattern));
    }
}

fn unseen(kind: &str, pattern: &str) -> anyhow::Error {
    let error = anyhow!("{pattern} may also match {kind} that this user may not describe");
    advise(error, format!("name the {kind}, or begin the pattern with the prefix of your ACL"))
}
