//! UpdateFeatures (key 57), v0 to v2. Changes the levels of features: all of them or none (KIP-584,
//! KIP-1022). v0 only says whether a downgrade is allowed. v1: the kind of downgrade, and
//! validation without a change. v2: no results for single features.

use bytestring::ByteString;

use super::common::api_error::{ApiError, error_fields};
use crate::authorization::repeated;
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::{Call, Node};
use klog_image::{Command, FeatureChange, Image, raises_kraft_version};
use klog_raft::KRAFT_VERSION;
use klog_wire::update_features::{
    FeatureUpdateKey, UpdatableFeatureResult, UpdateFeaturesRequest, UpdateFeaturesResponse,
};

const UPGRADE: i8 = 1;
const SAFE_DOWNGRADE: i8 = 2;
const UNSAFE_DOWNGRADE: i8 = 3;

pub fn handle(call: Call<UpdateFeaturesRequest>) -> Reply<UpdateFeaturesResponse> {
    let Call { node, version, request, .. } = call;
    Reply::later(async move {
        let names: Vec<ByteString> =
            request.feature_updates.iter().map(|update| update.feature.clone()).collect();
        let outcome = update(&node, version, &request).await;
        let (error_code, error_message) = error_fields(&outcome);
        let succeeded = names.into_iter().filter(|_| version < 2 && outcome.is_ok());
        let result =
            |feature| UpdatableFeatureResult { feature, error_message: None, ..Default::default() };
        let results = succeeded.map(result).collect();
        UpdateFeaturesResponse { results, error_code, error_message, ..Default::default() }
    })
}

async fn update(
    node: &Node,
    version: i16,
    request: &UpdateFeaturesRequest,
) -> Result<(), ApiError> {
    let duplicates = repeated(request.feature_updates.iter().map(|update| update.feature.clone()));
    if let Some(name) = duplicates.iter().next() {
        let message = format!("the request names feature '{name}' twice");
        return Err(ApiError::new(ErrorCode::InvalidUpdateVersion, message));
    }
    let mut changes: Vec<FeatureChange> = request
        .feature_updates
        .iter()
        .map(|update| change(version, update))
        .collect::<Result<_, _>>()?;
    let of_quorum = changes.extract_if(.., |change| change.name == KRAFT_VERSION).last();
    let command =
        Command::UpdateFeatures { changes, min_isr: node.config.topic.min_insync_replicas };
    let mut image = Image::clone(&node.image());
    for record in command.decide(&image)?.1 {
        // The command has made the record for this image.
        let _ = image.replay(&record);
    }
    let current = node.store.status().kraft_version;
    let raises =
        of_quorum.map_or(Ok(false), |it| raises_kraft_version(&image, current, it.level))?;
    let quorum = match &node.controller {
        Some(controller) => Some(&controller.store).filter(|_| raises),
        None if raises => {
            let message =
                "kraft.version 1 needs a listener for controllers: see --controller-listen";
            return Err(ApiError::new(ErrorCode::InvalidUpdateVersion, message));
        }
        None => None,
    };
    if let Some(quorum) = quorum {
        quorum.raise_kraft_version(true).await?;
    }
    if !request.validate_only {
        node.store.submit(command).await?;
        if let Some(quorum) = quorum {
            quorum.raise_kraft_version(false).await?;
        }
    }
    Ok(())
}

fn change(version: i16, update: &FeatureUpdateKey) -> Result<FeatureChange, ApiError> {
    let may_downgrade = match (version, update.upgrade_type) {
        (0, _) => update.allow_downgrade,
        (_, UPGRADE) => false,
        (_, SAFE_DOWNGRADE | UNSAFE_DOWNGRADE) => true,
        (_, other) => {
            let message = format!("unknown upgrade type {other} for feature '{}'", update.feature);
            return Err(ApiError::new(ErrorCode::InvalidRequest, message));
        }
    };
    let name = update.feature.to_string();
    Ok(FeatureChange { name, level: update.max_version_level, may_downgrade })
}
