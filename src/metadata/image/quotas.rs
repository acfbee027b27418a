//! The quotas of users, client ids and addresses.

use core::net::IpAddr;
use std::collections::BTreeSet;

use bytestring::ByteString;

use super::command::{Refused, refuse};
use super::records::security::{ClientQuotaRecord, EntityData};
use super::{Image, MetadataRecord};
use klog_base::{ErrorCode, Order as _, shortened};
use klog_quota::{QuotaEntity, QuotaKey, QuotaLimits};
use klog_wire::alter_client_quotas::{
    self, AlterClientQuotasRequest, AlterClientQuotasResponse, OpData, response,
};

/// The most quotas that one request changes, as in Kafka.
const MAX_CHANGES: usize = 10_000;

impl Image {
    /// The quotas, ordered by entity.
    pub fn quota_records(&self) -> impl Iterator<Item = &ClientQuotaRecord> {
        self.stored.quota_records()
    }

    /// The quotas, ready to look up those of a client.
    pub fn quota_limits(&self) -> QuotaLimits {
        let mut limits = QuotaLimits::default();
        for record in self.quota_records() {
            if let (Ok(entity), Some(key)) = (entity(record), QuotaKey::parse(&record.key)) {
                limits.insert(entity, key, record.value);
            }
        }
        limits
    }

    /// Whether both images have the same quotas.
    pub fn has_quotas_of(&self, other: &Image) -> bool {
        self.stored.is(&other.stored) || self.quota_records().eq(other.quota_records())
    }
}

fn entity(record: &ClientQuotaRecord) -> Result<QuotaEntity, klog_quota::InvalidEntity> {
    QuotaEntity::parse(record.entity.iter().map(|it| (&it.entity_type, it.entity_name.as_ref())))
}

/// Sets and removes quotas. A refused entity does not affect the others.
pub(super) fn alter(
    image: &Image,
    request: &AlterClientQuotasRequest,
) -> Result<(AlterClientQuotasResponse, Vec<MetadataRecord>), Refused> {
    let (mut seen, mut repeated) = (BTreeSet::new(), BTreeSet::new());
    let parsed: Vec<Result<QuotaEntity, String>> = request
        .entries
        .iter()
        .map(|entry| parse(&entry.entity).map_err(|error| error.to_string()))
        .collect();
    for entity in parsed.iter().flatten() {
        if !seen.insert(entity) {
            repeated.insert(entity);
        }
    }
    let (mut entries, mut records) = (Vec::new(), Vec::new());
    for (entry, entity) in request.entries.iter().zip(&parsed) {
        let changed = match entity {
            Err(message) => Err(message.clone()),
            Ok(entity) if repeated.contains(entity) => {
                Err("the request names the entity twice".to_owned())
            }
            Ok(entity) => changes(image, entity, &entry.entity, &entry.ops),
        };
        let message = changed.as_ref().err().cloned();
        let mut entity = entry.entity.clone();
        entity.order_by(|a, b| a.entity_type.cmp(&b.entity_type));
        entries.push(response::EntryData {
            error_code: message
                .as_ref()
                .map_or(ErrorCode::None, |_| ErrorCode::InvalidRequest)
                .to_wire(),
            error_message: message.map(|text| shortened(&text, 1000).as_ref().into()),
            entity,
            ..Default::default()
        });
        records.extend(changed.unwrap_or_default());
    }
    if records.len() > MAX_CHANGES {
        let message = format!(
            "the request changes {} quotas, but the limit is {MAX_CHANGES}: split it into several requests",
            records.len()
        );
        return refuse(ErrorCode::PolicyViolation, message);
    }
    Ok((AlterClientQuotasResponse { entries, ..Default::default() }, records))
}

fn parse(
    entity: &[alter_client_quotas::EntityData],
) -> Result<QuotaEntity, klog_quota::InvalidEntity> {
    QuotaEntity::parse(entity.iter().map(|it| (&it.entity_type, it.entity_name.as_ref())))
}

/// The records that change the quotas of one entity.
fn changes(
    image: &Image,
    parsed: &QuotaEntity,
    entity: &[alter_client_quotas::EntityData],
    ops: &[OpData],
) -> Result<Vec<MetadataRecord>, String> {
    if let QuotaEntity::Ip(Some(address)) = parsed
        && address.parse::<IpAddr>().is_err()
    {
        return Err(format!("{address} is not an IP address"));
    }
    let entity: Vec<EntityData> = entity
        .iter()
        .map(|it| EntityData {
            entity_type: it.entity_type.clone(),
            entity_name: it.entity_name.clone(),
            ..Default::default()
        })
        .collect();
    let mut seen = BTreeSet::new();
    let mut records = Vec::new();
    for OpData { key, value, remove, .. } in ops {
        if !seen.insert(key) {
            return Err(format!("the request names {key} twice"));
        }
        let known = image.stored.quota(&entity, key).map(|record| record.value);
        if *remove {
            if known.is_none() {
                continue;
            }
        } else {
            check(parsed, key, *value)?;
            if known == Some(*value) {
                continue;
            }
        }
        records.push(
            ClientQuotaRecord {
                entity: entity.clone(),
                key: key.clone(),
                value: if *remove { 0.0 } else { *value },
                remove: *remove,
                ..Default::default()
            }
            .into(),
        );
    }
    Ok(records)
}

fn check(entity: &QuotaEntity, key: &ByteString, value: f64) -> Result<(), String> {
    let known = QuotaKey::parse(key).filter(|known| known.applies_to(entity));
    let Some(known) = known else {
        let valid = QuotaKey::ALL.into_iter().filter(|key| key.applies_to(entity));
        let valid: Vec<&str> = valid.map(QuotaKey::name).collect();
        return Err(format!("unknown quota {key}: the quotas here are {}", valid.join(", ")));
    };
    known.check(value)
}

#[cfg(test)]
mod tests {
    use super::*;
    use klog_wire::alter_client_quotas::EntryData;

    fn entry(
        entity: &[(&'static str, Option<&'static str>)],
        ops: &[(&'static str, Option<f64>)],
    ) -> EntryData {
        let part =
            |(kind, name): &(&'static str, Option<&'static str>)| alter_client_quotas::EntityData {
                entity_type: (*kind).into(),
                entity_name: name.map(Into::into),
                ..Default::default()
            };
        let op = |(key, value): &(&'static str, Option<f64>)| OpData {
            key: (*key).into(),
            value: value.unwrap_or_default(),
            remove: value.is_none(),
            ..Default::default()
        };
        EntryData {
            entity: entity.iter().map(part).collect(),
            ops: ops.iter().map(op).collect(),
            ..Default::default()
        }
    }

    /// Applies changes; the error codes, and the number of records.
    fn apply(image: &mut Image, entries: Vec<EntryData>) -> (Vec<i16>, usize) {
        let request = AlterClientQuotasRequest { entries, ..Default::default() };
        let (response, records) = alter(image, &request).expect("few changes");
        records.iter().for_each(|record| image.replay(record).expect("a valid record"));
        (response.entries.iter().map(|it| it.error_code).collect(), records.len())
    }

    #[test]
    fn quotas_are_set_replaced_and_removed() {
        let mut image = Image::default();
        let alice = [("user", Some("alice")), ("client-id", None)];
        let both =
            entry(&alice, &[("producer_byte_rate", Some(1.0)), ("request_percentage", Some(0.5))]);
        assert_eq!(apply(&mut image, vec![both.clone()]), (vec![0], 2));
        assert_eq!(apply(&mut image, vec![both]), (vec![0], 0), "nothing is new");
        // The order of the types does not matter.
        let reversed = [alice[1], alice[0]];
        let next =
            entry(&reversed, &[("producer_byte_rate", Some(2.0)), ("request_percentage", None)]);
        assert_eq!(apply(&mut image, vec![next]), (vec![0], 2));
        let values: Vec<f64> = image.quota_records().map(|record| record.value).collect();
        assert_eq!(values, [2.0]);
        let limits = image.quota_limits();
        let (user, client_id) = ("alice".into(), "any".into());
        let limit = limits.of_client(QuotaKey::ProducerByteRate, &user, &client_id);
        assert_eq!(limit.map(|limit| limit.value), Some(2.0));
        let gone = entry(&alice, &[("producer_byte_rate", None), ("consumer_byte_rate", None)]);
        assert_eq!(apply(&mut image, vec![gone]), (vec![0], 1));
        assert_eq!(image, Image::default());
    }

    #[test]
    fn refused_entities_change_nothing() {
        let mut image = Image::default();
        let rate = [("producer_byte_rate", Some(1.0))];
        let connections = [("connection_creation_rate", Some(1.0))];
        let user = |name| [("user", Some(name))];
        let entries = vec![
            entry(&user("good"), &rate),
            entry(&user("twice"), &rate),
            entry(&user("twice"), &rate),
            entry(&user("zero"), &[("producer_byte_rate", Some(0.0))]),
            entry(&user("same-key"), &[rate[0], rate[0]]),
            entry(&user("half"), &[rate[0], ("unknown", Some(1.0))]),
            entry(&user("ip-key"), &connections),
            entry(&[("ip", Some("10.0.0.7"))], &connections),
            entry(&[("ip", Some("some.host"))], &connections),
            entry(&[("ip", None)], &rate),
            entry(&[], &rate),
        ];
        let codes = vec![0, 42, 42, 42, 42, 42, 42, 0, 42, 42, 42];
        assert_eq!(apply(&mut image, entries), (codes, 2));
    }
}
