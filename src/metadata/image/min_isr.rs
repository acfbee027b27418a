//! `min.insync.replicas` beside eligible leaders (KIP-966). Which replicas have all committed records
//! depends on this config, so the controller and all brokers must agree on it: it is a config of the
//! whole cluster or of a topic, and each change makes the eligible leaders of before invalid.

use super::MetadataRecord;
use super::command::{Refused, refuse};
use super::configs::ConfigScope;
use super::image::{ConfigResource, Image, config_record};
use super::records::topics::ClearElrRecord;
use klog_base::ErrorCode;

pub(super) const MIN_ISR: &str = "min.insync.replicas";
pub(super) const ELR_FEATURE: &str = "eligible.leader.replicas.version";

/// Whether the controller tracks eligible leaders.
pub(super) fn tracks_elr(image: &Image) -> bool {
    image.features().get(ELR_FEATURE).is_some_and(|level| *level > 0)
}

/// Sets the config for the whole cluster, if eligible leaders need that and nobody has. `own` is the
/// value in the controller's config file.
pub fn cluster_min_isr(image: &Image, own: i32) -> Option<MetadataRecord> {
    tracks_elr(image).then(|| set_for_all(image, own)).flatten()
}

fn set_for_all(image: &Image, own: i32) -> Option<MetadataRecord> {
    let all = ConfigResource::broker("");
    let record = || config_record(&all, MIN_ISR, Some(&own.to_string())).into();
    (!has_own(image, &all)).then(record)
}

fn has_own(image: &Image, resource: &ConfigResource) -> bool {
    image.configs(resource).is_some_and(|configs| configs.contains_key(MIN_ISR))
}

/// The records that a new level of the feature needs besides its own.
pub(super) fn change_elr_level(image: &Image, level: i16, own: i32) -> Vec<MetadataRecord> {
    if level == 0 {
        return vec![clear("")];
    }
    let of_node = |id: i32| ConfigResource::broker(&id.to_string());
    let mut records: Vec<MetadataRecord> = image
        .brokers()
        .map(|broker| of_node(broker.broker_id))
        .filter(|node| has_own(image, node))
        .map(|node| config_record(&node, MIN_ISR, None).into())
        .collect();
    records.extend(set_for_all(image, own));
    records
}

/// The record that has to follow a change of the config.
///
/// # Errors
/// INVALID_CONFIG: a value for a single broker, or none for the cluster.
pub(super) fn after_change(
    image: &Image,
    scope: &ConfigScope,
    is_set: bool,
) -> Result<Option<MetadataRecord>, Refused> {
    if !tracks_elr(image) {
        return Ok(None);
    }
    let refused = |what: &str| {
        let message = format!("{MIN_ISR} {what} while {ELR_FEATURE} is above 0");
        refuse(ErrorCode::InvalidConfig, message)
    };
    match scope {
        ConfigScope::Broker(id) if !id.is_empty() => refused("cannot differ between brokers"),
        ConfigScope::Broker(_) if !is_set => refused("of the whole cluster cannot be removed"),
        ConfigScope::Broker(_) => Ok(Some(clear(""))),
        ConfigScope::Topic(name) => Ok(Some(clear(name))),
        ConfigScope::Group(_) | ConfigScope::ClientMetrics(_) => Ok(None),
    }
}

/// Forgets the eligible leaders of a topic, or of all topics.
fn clear(topic: &str) -> MetadataRecord {
    ClearElrRecord { topic_name: topic.into(), ..Default::default() }.into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::FeatureChange;
    use crate::features::update_features;

    /// A cluster that tracks eligible leaders, with `min.insync.replicas=2` in the controller's file.
    fn image() -> Image {
        let mut image = Image::default();
        let on = FeatureChange { name: ELR_FEATURE.into(), level: 1, may_downgrade: false };
        let records = update_features(&image, &[on], 2).unwrap();
        records.iter().for_each(|record| image.replay(record).unwrap());
        image
    }

    #[test]
    fn eligible_leaders_need_one_value_for_the_cluster() {
        let image = image();
        let all = image.configs(&ConfigResource::broker("")).unwrap();
        assert_eq!(all.get(MIN_ISR).map(String::as_str), Some("2"));
        assert_eq!(cluster_min_isr(&image, 3), None, "an operator's value stays");
        let after = |scope, is_set| after_change(&image, &scope, is_set);
        assert!(after(ConfigScope::Broker(String::new()), false).is_err());
        assert!(after(ConfigScope::Broker("1".into()), true).is_err());
    }

    /// Programs that know only AlterConfigs replace all configs at once.
    #[test]
    fn replaced_configs_keep_the_value() {
        use crate::configs::{ConfigOp, alter_configs};
        use klog_config::BrokerConfig;
        let (image, all) = (image(), ConfigScope::Broker(String::new()));
        let changes = [("log.retention.ms".to_owned(), ConfigOp::Set("5000000".into()))];
        let records = alter_configs(&image, &BrokerConfig::default(), &all, &changes, true);
        assert_eq!(records.unwrap().len(), 1);
    }

    #[test]
    fn changed_value_ends_the_eligibility_of_leaders() {
        let cleared = |scope| after_change(&image(), &scope, true).unwrap();
        assert_eq!(cleared(ConfigScope::Broker(String::new())), Some(clear("")));
        assert_eq!(cleared(ConfigScope::Topic("t".into())), Some(clear("t")));
        assert_eq!(
            after_change(&Image::default(), &ConfigScope::Topic("t".into()), true),
            Ok(None)
        );
    }
}
