//! Configs of topics and brokers, and quotas of clients and addresses.

use std::collections::BTreeMap;

use bytestring::ByteString;
use serde::Deserialize;

use super::old_cluster::{InvalidZnode, OldCluster, Znodes};
use klog_image::ResourceKind;
use klog_image::records::cluster::ConfigRecord;
use klog_image::records::security::{ClientQuotaRecord, EntityData};
use klog_quota::{EntityType, QuotaKey};

/// The name of a znode that is for all names without one of their own.
const DEFAULT: &str = "<default>";

#[derive(Deserialize)]
struct Configs {
    config: BTreeMap<String, String>,
}

/// The configs in a znode.
pub(crate) fn configs_in(
    znodes: &Znodes,
    path: &str,
) -> Result<BTreeMap<String, String>, InvalidZnode> {
    Ok(znodes.json::<Configs>(path)?.map(|(found, _)| found.config).unwrap_or_default())
}

pub(crate) fn read(znodes: &Znodes, cluster: &mut OldCluster) -> Result<(), InvalidZnode> {
    for name in znodes.children("/config/topics") {
        // Configs of deleted topics may remain.
        let exists = znodes.contains(&format!("/brokers/topics/{name}"));
        if exists && !cluster.deleted_topics.contains(name) {
            let configs = configs_in(znodes, &format!("/config/topics/{name}"))?;
            add_configs(cluster, ResourceKind::Topic, name, configs);
        }
    }
    for id in znodes.children("/config/brokers") {
        let configs = configs_in(znodes, &format!("/config/brokers/{id}"))?;
        let (encrypted, plain): (BTreeMap<_, _>, _) =
            configs.into_iter().partition(|(key, _)| is_encrypted(key));
        let of_broker = if id == DEFAULT { "all brokers".into() } else { format!("broker {id}") };
        cluster.left_out.extend(encrypted.keys().map(|key| {
            format!("{key} of {of_broker}: Kafka encrypted it, so set it in the config file")
        }));
        add_configs(cluster, ResourceKind::Broker, if id == DEFAULT { "" } else { id }, plain);
    }
    for (folder, kind) in [("clients", EntityType::ClientId), ("ips", EntityType::Ip)] {
        let folder = format!("/config/{folder}");
        for name in znodes.children(&folder) {
            let configs = configs_in(znodes, &format!("{folder}/{name}"))?;
            add_quotas(cluster, &[(kind, name)], &configs);
        }
    }
    Ok(())
}

fn add_configs(
    cluster: &mut OldCluster,
    kind: ResourceKind,
    name: &str,
    configs: BTreeMap<String, String>,
) {
    cluster.records.extend(configs.into_iter().map(|(key, value)| {
        let (resource_type, resource_name) = (kind as i8, name.into());
        let (name, value) = (key.into(), Some(value.into()));
        ConfigRecord { resource_type, resource_name, name, value, ..ConfigRecord::default() }.into()
    }));
}

fn is_encrypted(key: &str) -> bool {
    key.ends_with("password")
        || key.ends_with("sasl.jaas.config")
        || key.ends_with("ssl.keystore.key")
}

/// Adds the quotas among the configs of an entity. Its names are those of the znodes.
pub(crate) fn add_quotas(
    cluster: &mut OldCluster,
    entity: &[(EntityType, &str)],
    configs: &BTreeMap<String, String>,
) {
    let part = |(kind, name): &(EntityType, &str)| EntityData {
        entity_type: ByteString::from_static(kind.name()),
        entity_name: (*name != DEFAULT).then(|| decoded(name).into()),
        ..EntityData::default()
    };
    let entity: Vec<EntityData> = entity.iter().map(part).collect();
    for (key, value) in configs {
        match value.trim().parse() {
            Ok(value) if QuotaKey::parse(key).is_some() => {
                let (entity, key) = (entity.clone(), key.as_str().into());
                let record =
                    ClientQuotaRecord { entity, key, value, ..ClientQuotaRecord::default() };
                cluster.records.push(record.into());
            }
            _ => cluster.left_out.push(format!("the quota {key}={value}: klog does not know it")),
        }
    }
}

/// The name of a user, client or address. In paths, Kafka writes some letters as in URLs.
pub(crate) fn decoded(name: &str) -> String {
    percent_encoding::percent_decode_str(name).decode_utf8_lossy().into_owned()
}
