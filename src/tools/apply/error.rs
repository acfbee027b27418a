//! The errors of applying a plan. Mistakes in the files are [`crate::Problem`]s instead.

use klog_client::ClientError;

/// Why a plan was not validated or verified. `step` is a [`crate::Step::summary`].
#[derive(Debug, thiserror::Error)]
pub enum ApplyError {
    #[error("cannot {step}")]
    NotValidated { step: String, source: ClientError },
    #[error("the changes were accepted, but klog cannot verify them")]
    NotVerified(#[source] ClientError),
    #[error("the cluster accepted, but does not show: {step}")]
    NotVisible { step: String },
}
