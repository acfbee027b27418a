use super::*;
use crate::records::nodes::RegisterBrokerRecord;
use crate::{Command, DirLoad, NewTopic};
use klog_base::TopicId;

fn image() -> Image {
    let mut image = Image::default();
    let broker = RegisterBrokerRecord { broker_id: 1, fenced: false, ..Default::default() };
    let topic = NewTopic {
        name: "t".into(),
        partitions: 1,
        replication_factor: 1,
        configs: vec![("retention.ms".into(), "5".into())],
        ..NewTopic::default()
    };
    let dirs =
        vec![DirLoad { id: TopicId::ZERO, is_full: false, is_cordoned: false, partitions: 0 }];
    let create = Command::CreateTopics { topics: vec![(topic, TopicId([1; 16]))], dirs };
    let join = crate::ClusterCommand::Join(Box::new(crate::Joining::alone(broker)));
    for command in [Command::Cluster(join), create] {
        let (_, records) = command.decide(&image).unwrap();
        records.iter().for_each(|record| image.replay(record).unwrap());
    }
    image
}

fn changed(name: &str, change: ConfigOp, replace: bool) -> Result<Image, ErrorCode> {
    let mut image = image();
    let changes = [(name.to_owned(), change)];
    let records = alter_configs(
        &image,
        &BrokerConfig::default(),
        &ConfigScope::Topic("t".into()),
        &changes,
        replace,
    )
    .map_err(|refused| refused.code)?;
    records.iter().for_each(|record| image.replay(record).unwrap());
    Ok(image)
}

fn value(image: &Image, name: &str) -> Option<String> {
    image.configs(&ConfigResource::topic("t")).and_then(|configs| configs.get(name)).cloned()
}

#[test]
fn only_replacing_configs_unsets_the_others() {
    let set = ConfigOp::Set("7".into());
    let kept = changed("segment.ms", set.clone(), false).unwrap();
    assert_eq!(value(&kept, "retention.ms").as_deref(), Some("5"));
    assert_eq!(value(&kept, "segment.ms").as_deref(), Some("7"));
    let replaced = changed("segment.ms", set, true).unwrap();
    assert_eq!(value(&replaced, "retention.ms"), None);
    assert_eq!(
        value(&changed("retention.ms", ConfigOp::Unset, false).unwrap(), "retention.ms"),
        None
    );
}

#[test]
fn invalid_changes_get_the_code_invalid_config() {
    let bad = [
        ("segment.ms", ConfigOp::Set("soon".into())),
        ("segment.mss", ConfigOp::Set("7".into())),
        ("segment.ms", ConfigOp::Append("7".into())),
        ("cleanup.policy", ConfigOp::Append("compress".into())),
        ("cleanup.policy", ConfigOp::Set(",".into())),
        ("remote.storage.enable", ConfigOp::Set("perhaps".into())),
    ];
    for (name, wrong) in bad {
        assert_eq!(
            changed(name, wrong.clone(), false).err(),
            Some(ErrorCode::InvalidConfig),
            "{name} {wrong:?}"
        );
    }
    let lags = [("min.compaction.lag.ms", "9"), ("max.compaction.lag.ms", "8")];
    let lags = BTreeMap::from(lags.map(|(key, value)| (key.to_owned(), value.to_owned())));
    assert!(
        check_new_topic(&ConfigScope::Topic("t".into()), &TopicConfig::default(), &lags).is_err()
    );
    let same = changed("cleanup.policy", ConfigOp::Append("delete".into()), false).unwrap();
    assert_eq!(value(&same, "cleanup.policy").as_deref(), Some("delete"));
}

fn store(image: &mut Image, resource: ConfigResource, name: &str, value: &str) {
    let changes = [(name.to_owned(), Some(value.to_owned()))];
    let records = change_configs(image, &resource, &changes);
    records.iter().for_each(|record| image.replay(record).unwrap());
}

#[test]
fn refused_config_is_named_once() {
    let refused = |value: &str| {
        let changes = [("retention.ms".to_owned(), ConfigOp::Set(value.into()))];
        let broker = BrokerConfig::default();
        let scope = ConfigScope::Topic("t".into());
        alter_configs(&image(), &broker, &scope, &changes, false).unwrap_err()
    };
    assert_eq!(refused("soon").message.matches("retention.ms").count(), 1);
    assert_eq!(refused(&"9".repeat(MAX_CONFIG_BYTES + 1)).code, ErrorCode::InvalidConfig);
    assert!(refused(&"9".repeat(MAX_CONFIG_BYTES + 1)).message.len() < 200);
}

#[test]
fn invalid_stored_config_does_not_block_other_changes() {
    for (scope, kept, other) in [
        (ConfigScope::Topic("t".into()), ("some.later.key", "1"), "retention.ms"),
        (ConfigScope::Topic("t".into()), ("segment.ms", "soon"), "retention.ms"),
        (
            ConfigScope::Topic("t".into()),
            ("max.compaction.lag.ms", "soon"),
            "min.compaction.lag.ms",
        ),
        (
            ConfigScope::Group("g".into()),
            ("consumer.later.key", "1"),
            "consumer.session.timeout.ms",
        ),
        (ConfigScope::Broker("1".into()), ("ssl.keystore.type", "PEM"), "log.retention.ms"),
    ] {
        let mut image = image();
        store(&mut image, scope.resource(), kept.0, kept.1);
        // Some tools send all configs again, including the unchanged ones.
        for replace in [false, true] {
            let changes = [
                (other.to_owned(), ConfigOp::Set("50000".into())),
                (kept.0.to_owned(), ConfigOp::Set(kept.1.into())),
            ];
            let broker = BrokerConfig::default();
            let done = alter_configs(&image, &broker, &scope, &changes, replace);
            assert!(done.is_ok(), "{scope:?} {kept:?}: {done:?}");
        }
    }
}
