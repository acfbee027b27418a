//! An operator who changes quotas, passwords, the brokers' settings, and the offsets of a group.

use klog_client::{
    Admin, ByteString, ClientError, CommittedOffset, ConfigChange, ConfigOp, ConfigResource,
    GroupOffsets, SaslMechanism, ScramUser, Secret, TopicName,
};
use klog_quota::QuotaEntity;

use super::{Setup, Topic};
use crate::cluster::Invariant;
use crate::cluster::health::PATIENCE;
use crate::cluster::state::{text, until};
use crate::machine::{between, chance, pause, pick, reached};

const WORK: &str = "changes of settings";
const GROUP: &str = "by-hand";

pub(super) async fn run(setup: Setup) {
    let topic = setup.ledger(Topic::new("by-hand", 2)).await.name().clone();
    let cluster = setup.finish(&[WORK]);
    let mut users = Vec::new();
    for round in (0..).take_while(|_| !cluster.is_draining()) {
        let client = cluster.client().await;
        let admin = client.admin();
        let changed = match between(0, 4) {
            0 => add_user(&admin, round).await.map(|user| users.push(user)),
            1 => limit_clients(&admin).await,
            2 => tune_brokers(&admin).await,
            _ => edit_group(&admin, &topic, round).await,
        };
        if changed.is_ok() {
            reached(WORK);
            cluster.succeeded(WORK);
        }
        pause(200, 3000).await;
    }
    // All brokers learn of the last change.
    pause(2000, 2000).await;
    let list = async || cluster.client().await.admin().list_users().await.map_err(text);
    let listed = until("the users are listed", PATIENCE, list).await;
    for name in users {
        let exists = listed.iter().any(|user| user.name == name);
        Invariant::OneCluster.check(exists, || format!("the acknowledged user {name} is gone"));
    }
}

async fn add_user(admin: &Admin, round: i64) -> Result<String, ClientError> {
    let name = format!("user-{round}");
    let user = ScramUser { name, mechanism: SaslMechanism::ScramSha256, iterations: 4096 };
    admin.set_password(&user, &Secret::new("password")).await.map(|()| user.name)
}

/// The other loads must go on under these limits.
async fn limit_clients(admin: &Admin) -> Result<(), ClientError> {
    let kind = ByteString::from_static("client-id");
    let all = QuotaEntity::parse([(&kind, None)]).expect("the entity is valid");
    let key = pick(&["producer_byte_rate", "consumer_byte_rate"]).to_owned();
    admin.alter_quotas(&all, &[(key, pick(&[None, Some(60_000.0), Some(1e6)]))], false).await?;
    admin.list_quotas().await.map(drop)
}

async fn tune_brokers(admin: &Admin) -> Result<(), ClientError> {
    let (name, value) = pick(&[
        ("log.cleaner.backoff.ms", "500"),
        ("log.index.interval.bytes", "100"),
        ("log.roll.ms", "4000"),
    ]);
    let change = if chance(600) {
        ConfigChange { name: name.into(), op: ConfigOp::Set, value: Some(value.into()) }
    } else {
        ConfigChange { name: name.into(), op: ConfigOp::Delete, value: None }
    };
    let changed = admin.alter_configs(&[(ConfigResource::Broker(None), vec![change])], false).await;
    changed?.into_iter().try_for_each(|(_, result)| result)
}

async fn edit_group(admin: &Admin, topic: &TopicName, round: i64) -> Result<(), ClientError> {
    let at = (topic.clone(), between(0, 1) as i32);
    let results = match between(0, 3) {
        0 => return admin.delete_groups(&[GROUP.into()]).await.into_iter().try_for_each(|it| it.1),
        1 => admin.delete_group_offsets(GROUP, &[at]).await?,
        _ => {
            let offsets = GroupOffsets::from([(at, CommittedOffset::at(round))]);
            admin.alter_group_offsets(GROUP, &offsets).await?
        }
    };
    results.into_iter().try_for_each(|(_, result)| result)
}
