//! Looks regularly for the topics that a subscription matches.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::super::admin::Admin;
use super::super::subscription::Subscription;
use super::GroupShared;
use klog_base::TopicName;

/// Matches topics periodically, and requests a rebalance if the result changes.
pub(super) async fn watch(shared: Arc<GroupShared>) {
    let Subscription::Matching(takes) = &shared.subscription else { return };
    let admin = Admin::new(&shared.client);
    loop {
        match admin.list_topics().await {
            Ok(topics) => {
                let found: BTreeSet<TopicName> =
                    topics.iter().filter(|topic| takes(topic)).map(|t| t.name.clone()).collect();
                let mut state = shared.state.lock();
                if state.topics.as_ref() != Some(&found) {
                    tracing::debug!(topics = found.len(), "the subscribed topics changed");
                    state.topics = Some(found);
                    state.member.request_rebalance();
                    shared.membership.notify_one();
                }
            }
            Err(cause) => {
                tracing::warn!(%cause, "cannot look for topics that match the subscription")
            }
        }
        tokio::time::sleep(shared.client.config().metadata_max_age).await;
    }
}
