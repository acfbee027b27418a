//! DescribeClientQuotas (key 48), v0 to v1. Lists the quotas that a filter selects (KIP-546). An
//! unknown entity type is error 35, any other invalid filter error 42.

use bytestring::ByteString;

use super::common::api_error::{ApiError, error_fields};
use klog_base::{ErrorCode, Order as _};
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_image::Image;
use klog_quota::EntityType;
use klog_wire::describe_client_quotas::{
    ComponentData, DescribeClientQuotasRequest, DescribeClientQuotasResponse, EntityData,
    EntryData, ValueData,
};

/// Kafka's order of an entity's values. Some programs compare whole responses.
const KEY_ORDER: [&str; 4] =
    ["consumer_byte_rate", "request_percentage", "producer_byte_rate", "controller_mutation_rate"];

/// The part of a filter for one entity type.
enum Match {
    /// This name, or the default.
    Exact(Option<ByteString>),
    Any,
}

pub fn handle(call: Call<DescribeClientQuotasRequest>) -> Reply<DescribeClientQuotasResponse> {
    let Call { node, request, .. } = call;
    let entries =
        parse(request.components).map(|filter| find(&node.image(), &filter, request.strict));
    let (error_code, error_message) = error_fields(&entries);
    Reply::ready(DescribeClientQuotasResponse {
        error_code,
        error_message,
        entries: entries.ok(),
        ..Default::default()
    })
}

fn parse(components: Vec<ComponentData>) -> Result<Vec<(EntityType, Match)>, ApiError> {
    let invalid = |message: String| Err(ApiError::new(ErrorCode::InvalidRequest, message));
    let mut filter: Vec<(EntityType, Match)> = Vec::new();
    for ComponentData { entity_type, match_type, r#match, .. } in components {
        let Some(kind) = EntityType::parse(&entity_type) else {
            let code = match entity_type.is_empty() {
                true => ErrorCode::InvalidRequest,
                false => ErrorCode::UnsupportedVersion,
            };
            return Err(ApiError::new(code, format!("unknown entity type {entity_type:?}")));
        };
        if filter.iter().any(|(known, _)| *known == kind) {
            return invalid(format!("the filter names {entity_type} twice"));
        }
        let wanted = match (match_type, r#match) {
            (0, Some(name)) => Match::Exact(Some(name)),
            (1, None) => Match::Exact(None),
            (2, None) => Match::Any,
            (0, None) => return invalid(format!("the filter names no {entity_type}")),
            (1 | 2, Some(_)) => {
                return invalid(format!("match type {match_type} cannot have a name"));
            }
            _ => return invalid(format!("unknown match type {match_type}")),
        };
        filter.push((kind, wanted));
    }
    if filter.len() > 1 && filter.iter().any(|(kind, _)| *kind == EntityType::Ip) {
        return invalid("no quota depends on an ip and on a user or client-id".to_owned());
    }
    Ok(filter)
}

/// `strict`: only entities without other types.
fn find(image: &Image, filter: &[(EntityType, Match)], strict: bool) -> Vec<EntryData> {
    let mut entries: Vec<EntryData> = Vec::new();
    for record in image.quota_records() {
        let is_wanted = |(kind, wanted): &(EntityType, Match)| {
            let part = record.entity.iter().find(|part| *part.entity_type == *kind.name());
            part.is_some_and(|part| match wanted {
                Match::Exact(name) => part.entity_name == *name,
                Match::Any => true,
            })
        };
        if !filter.iter().all(is_wanted) || strict && record.entity.len() != filter.len() {
            continue;
        }
        let part = |part: &klog_image::records::security::EntityData| EntityData {
            entity_type: part.entity_type.clone(),
            entity_name: part.entity_name.clone(),
            ..Default::default()
        };
        let mut entity: Vec<EntityData> = record.entity.iter().map(part).collect();
        entity.order_by(|a, b| a.entity_type.cmp(&b.entity_type));
        let value =
            ValueData { key: record.key.clone(), value: record.value, ..Default::default() };
        match entries.last_mut().filter(|last| last.entity == entity) {
            Some(last) => last.values.push(value),
            None => entries.push(EntryData { entity, values: vec![value], ..Default::default() }),
        }
    }
    let rank = |value: &ValueData| KEY_ORDER.iter().position(|key| **key == *value.key);
    entries.iter_mut().for_each(|entry| entry.values.order_by_key(rank));
    entries
}
