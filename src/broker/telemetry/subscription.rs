//! The metrics that a client has to push: the union of all subscriptions that match it.

use core::net::SocketAddr;
use std::collections::{BTreeMap, BTreeSet};

use klog_base::TopicId;
use klog_config::{DEFAULT_PUSH_INTERVAL_MS, client_patterns};

const ALL: &str = "*";

/// A running client.
#[derive(Clone, Debug)]
pub struct ClientInstance {
    pub id: TopicId,
    /// The principal.
    pub user: String,
    pub client_id: String,
    /// Its name and version.
    pub software: (String, String),
    pub peer: SocketAddr,
}

impl ClientInstance {
    fn property(&self, name: &str) -> String {
        match name {
            "client_instance_id" => self.id.to_string(),
            "client_id" => self.client_id.clone(),
            "client_software_name" => self.software.0.clone(),
            "client_software_version" => self.software.1.clone(),
            "client_source_address" => self.peer.ip().to_string(),
            _ => self.peer.port().to_string(),
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Subscription {
    /// Changes with the other fields.
    pub id: i32,
    /// Of the names of metrics.
    pub prefixes: BTreeSet<String>,
    pub interval_ms: i32,
}

impl Subscription {
    /// `configured` has the configs of each subscription.
    pub fn of<'a>(
        client: &ClientInstance,
        configured: impl Iterator<Item = &'a BTreeMap<String, String>>,
    ) -> Subscription {
        let (mut prefixes, mut interval_ms) = (BTreeSet::new(), DEFAULT_PUSH_INTERVAL_MS);
        for configs in configured {
            let value = |key: &str| configs.get(key).map_or("", |value| value.trim());
            let matches = client_patterns(value("match")).is_ok_and(|patterns| {
                patterns.iter().all(|(name, pattern)| pattern.is_match(&client.property(name)))
            });
            if matches {
                let names = value("metrics").split(',').map(str::trim).filter(|it| !it.is_empty());
                prefixes.extend(names.map(str::to_owned));
                interval_ms = interval_ms.min(value("interval.ms").parse().unwrap_or(i32::MAX));
            }
        }
        if prefixes.contains(ALL) {
            prefixes = [ALL.to_owned()].into();
        }
        let id = crc32fast::hash(format!("{} {interval_ms} {prefixes:?}", client.id).as_bytes());
        Subscription { id: id as i32, prefixes, interval_ms }
    }

    pub fn has(&self, metric: &str) -> bool {
        self.prefixes.iter().any(|prefix| prefix == ALL || metric.starts_with(prefix))
    }
}
