//! The quotas of users, client ids and addresses (KIP-546).

use super::super::error::ClientError;
use super::{Admin, is_not_controller};
use klog_base::Order as _;
use klog_quota::QuotaEntity;
use klog_wire::alter_client_quotas::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, EntityData, EntryData, OpData,
};
use klog_wire::describe_client_quotas::DescribeClientQuotasRequest;

/// A quota of some clients.
#[derive(Clone, Debug, PartialEq)]
pub struct ClientQuota {
    pub entity: QuotaEntity,
    /// Kafka's name, such as `producer_byte_rate`.
    pub key: String,
    pub value: f64,
}

impl Admin {
    /// Lists all quotas, ordered by entity.
    ///
    /// # Errors
    /// If no broker answers, or the broker refuses.
    pub async fn list_quotas(&self) -> Result<Vec<ClientQuota>, ClientError> {
        let response = self.client.call_any_broker(&DescribeClientQuotasRequest::default()).await?;
        let message = response.error_message.as_deref();
        ClientError::check(response.error_code, message, || "quotas".to_owned())?;
        let mut quotas = Vec::new();
        for entry in response.entries.into_iter().flatten() {
            let pairs = entry.entity.iter().map(|it| (&it.entity_type, it.entity_name.as_ref()));
            // A later version of Kafka may have other types.
            let Ok(entity) = QuotaEntity::parse(pairs) else { continue };
            quotas.extend(entry.values.iter().map(|it| ClientQuota {
                entity: entity.clone(),
                key: it.key.to_string(),
                value: it.value,
            }));
        }
        quotas.order_by(|a, b| (&a.entity, &a.key).cmp(&(&b.entity, &b.key)));
        Ok(quotas)
    }

    /// Changes quotas of some clients; `None` removes a quota.
    ///
    /// # Errors
    /// If the controller refuses, or does not answer.
    pub async fn alter_quotas(
        &self,
        entity: &QuotaEntity,
        changes: &[(String, Option<f64>)],
        validate_only: bool,
    ) -> Result<(), ClientError> {
        let part =
            |(kind, name): (klog_quota::EntityType, Option<&bytestring::ByteString>)| EntityData {
                entity_type: kind.name().into(),
                entity_name: name.cloned(),
                ..Default::default()
            };
        let op = |(key, value): &(String, Option<f64>)| OpData {
            key: key.as_str().into(),
            value: value.unwrap_or_default(),
            remove: value.is_none(),
            ..Default::default()
        };
        let entry = EntryData {
            entity: entity.pairs().into_iter().map(part).collect(),
            ops: changes.iter().map(op).collect(),
            ..Default::default()
        };
        let request =
            AlterClientQuotasRequest { entries: vec![entry], validate_only, ..Default::default() };
        let refuses = |response: &AlterClientQuotasResponse| {
            is_not_controller(response.entries.iter().map(|entry| entry.error_code))
        };
        let response = self.client.call_controller(&request, refuses).await?;
        for entry in &response.entries {
            let message = entry.error_message.as_deref();
            ClientError::check(entry.error_code, message, || format!("quotas of {entity}"))?;
        }
        Ok(())
    }
}
