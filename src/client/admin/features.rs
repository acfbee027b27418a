//! Changes the levels of the cluster's features (KIP-584).

use super::super::error::ClientError;
use super::{Admin, is_not_controller, refuse_filters};
use klog_wire::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};

/// First version of UpdateFeatures with kinds of downgrades, and with validation (Kafka 3.3).
const WITH_VALIDATION: i16 = 1;

/// A new level of a feature.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FeatureUpdate {
    /// The feature's name, for example `metadata.version`.
    pub name: String,
    /// 0 disables the feature.
    pub level: i16,
    pub downgrade: FeatureDowngrade,
}

/// Whether a feature's level may decrease.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum FeatureDowngrade {
    #[default]
    Refused,
    /// If no metadata is lost.
    Safe,
    /// Even if metadata is lost.
    Unsafe,
}

impl Admin {
    /// Changes the levels of features: all of them or none. With `validate_only` the controller only
    /// checks the request.
    ///
    /// # Errors
    /// If no broker answers, or the controller refuses.
    pub async fn update_features(
        &self,
        updates: &[FeatureUpdate],
        validate_only: bool,
    ) -> Result<(), ClientError> {
        let version = self.client.controller().await?.version::<UpdateFeaturesRequest>()?;
        let is_unsafe = |update: &FeatureUpdate| update.downgrade == FeatureDowngrade::Unsafe;
        let needs =
            [(validate_only, WITH_VALIDATION), (updates.iter().any(is_unsafe), WITH_VALIDATION)];
        refuse_filters(version, needs, || "UpdateFeatures".into())?;
        let update = |update: &FeatureUpdate| {
            let mut key = FeatureUpdateKey {
                feature: update.name.as_str().into(),
                max_version_level: update.level,
                ..FeatureUpdateKey::default()
            };
            if version >= WITH_VALIDATION {
                key.upgrade_type = match update.downgrade {
                    FeatureDowngrade::Refused => 1,
                    FeatureDowngrade::Safe => 2,
                    FeatureDowngrade::Unsafe => 3,
                };
            } else {
                key.allow_downgrade = update.downgrade != FeatureDowngrade::Refused;
            }
            key
        };
        let request = UpdateFeaturesRequest {
            timeout_ms: self.broker_timeout_ms(),
            feature_updates: updates.iter().map(update).collect(),
            validate_only,
            ..UpdateFeaturesRequest::default()
        };
        let response =
            self.client.call_controller(&request, |it| is_not_controller([it.error_code])).await?;
        let message = response.error_message.as_deref();
        let names = || updates.iter().map(|update| update.name.as_str()).collect::<Vec<_>>();
        ClientError::check(response.error_code, message, || names().join(", "))?;
        for result in &response.results {
            let message = result.error_message.as_deref();
            ClientError::check(result.error_code, message, || result.feature.to_string())?;
        }
        Ok(())
    }
}
