//! Registers controllers (KIP-919). A feature rises only to a level that all of them support.

use super::command::{Refused, refuse};
use super::image::Image;
use super::records::nodes::{
    ControllerEndpoint, ControllerFeature, RegisterControllerRecord, UnregisterControllerRecord,
};
use klog_base::ErrorCode;
use klog_wire::controller_registration::ControllerRegistrationRequest;

/// The metadata.version that introduced the record (3.7-IV0).
const REGISTRATIONS: i16 = 15;
/// The metadata.version that can remove it.
const REMOVALS: i16 = 33;

impl Image {
    /// Whether the metadata has room for the registrations of controllers.
    pub fn registers_controllers(&self) -> bool {
        !self.features().is_empty() && self.metadata_version() >= REGISTRATIONS
    }
}

/// Registers a controller, in place of an earlier process with its id.
///
/// # Errors
/// UNSUPPORTED_VERSION if metadata.version is too low.
pub(super) fn register(
    image: &Image,
    request: &ControllerRegistrationRequest,
) -> Result<RegisterControllerRecord, Refused> {
    if !image.registers_controllers() {
        let message = format!(
            "metadata.version {} has no registrations of controllers",
            image.metadata_version()
        );
        return refuse(ErrorCode::UnsupportedVersion, message);
    }
    let end_points = request.listeners.iter().map(|at| ControllerEndpoint {
        name: at.name.clone(),
        host: at.host.clone(),
        port: at.port,
        security_protocol: at.security_protocol,
        ..Default::default()
    });
    let features = request.features.iter().map(|feature| ControllerFeature {
        name: feature.name.clone(),
        min_supported_version: feature.min_supported_version,
        max_supported_version: feature.max_supported_version,
        ..Default::default()
    });
    Ok(RegisterControllerRecord {
        controller_id: request.controller_id,
        incarnation_id: request.incarnation_id,
        end_points: end_points.collect(),
        features: features.collect(),
        ..Default::default()
    })
}

/// Removes the registration of a controller.
///
/// # Errors
/// UNSUPPORTED_VERSION if metadata.version is too low; CONTROLLER_ID_NOT_REGISTERED.
pub(super) fn unregister(image: &Image, id: i32) -> Result<UnregisterControllerRecord, Refused> {
    if image.metadata_version() < REMOVALS {
        let message = format!("unregistering a controller needs metadata.version {REMOVALS}");
        return refuse(ErrorCode::UnsupportedVersion, message);
    }
    match image.controller(id) {
        Some(_) => Ok(UnregisterControllerRecord { controller_id: id, ..Default::default() }),
        None => refuse(
            ErrorCode::ControllerIdNotRegistered,
            format!("controller {id} is not registered"),
        ),
    }
}
