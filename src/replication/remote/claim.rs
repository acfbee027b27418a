//! A node's claim to write to the folder of its cluster.
//!
//! A node that starts from a snapshot cannot know that it is a copy, and has the original's ids and
//! epochs. So each process asks through the bucket whether another one with its node id is running,
//! and writes only if it gets no answer.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Condition, RemoteError, RemoteFolder};
use klog_os::Os;

const FOLDER: &str = "writers";

#[derive(Clone, Debug, Serialize, Deserialize)]
struct ClaimDocument {
    /// A random id of the process.
    holder: String,
    /// Another process takes the claim unless the holder resets this.
    is_asked: bool,
    /// Counts the answers, so that none repeats an earlier content.
    answers: u64,
}

#[derive(Debug)]
pub struct Claim {
    folder: RemoteFolder,
    name: String,
    own: ClaimDocument,
}

impl Claim {
    /// The longest pause between two calls of [`Claim::keep`].
    pub const PERIOD: Duration = Duration::from_secs(1);
    /// The time that a holder has for its answer.
    const PATIENCE: Duration = Duration::from_secs(3);

    pub fn new(cluster: &RemoteFolder, node_id: i32, os: &Os) -> Claim {
        let holder = format!("{:032x}", u128::from_be_bytes(os.random_id()));
        let own = ClaimDocument { holder, is_asked: false, answers: 0 };
        Claim { folder: cluster.join(FOLDER), name: format!("{node_id}.json"), own }
    }

    /// Takes a free claim, or answers a question to this process. Returns whether this process is
    /// the holder.
    pub async fn keep(&self) -> Result<bool, RemoteError> {
        let (document, condition) = match self.folder.read::<ClaimDocument>(&self.name).await {
            Ok(Some((found, _))) if found.holder != self.own.holder => return Ok(false),
            Ok(Some((found, _))) if !found.is_asked => return Ok(true),
            Ok(Some((found, version))) => {
                let answers = found.answers.wrapping_add(1);
                (ClaimDocument { answers, ..self.own.clone() }, Condition::Matches(version))
            }
            Ok(None) => (self.own.clone(), Condition::Absent),
            Err(RemoteError::Damaged { .. }) => (self.own.clone(), Condition::Always),
            Err(error) => return Err(error),
        };
        self.folder.write(&self.name, &document, condition).await.map(|_| true)
    }

    /// Takes the claim from another process, unless that one answers.
    ///
    /// # Errors
    /// `Twin` if it does.
    pub async fn take_over(&self) -> Result<(), RemoteError> {
        let found = self.folder.read::<ClaimDocument>(&self.name).await?;
        let (found, mut version) = found.ok_or(RemoteError::Outdated)?;
        if !found.is_asked {
            let question = ClaimDocument { is_asked: true, ..found };
            version = self.folder.write(&self.name, &question, Condition::Matches(version)).await?;
        }
        tokio::time::sleep(Claim::PATIENCE).await;
        match self.folder.write(&self.name, &self.own, Condition::Matches(version)).await {
            // A write that the store's client has repeated conflicts with itself.
            Err(RemoteError::Conflict { .. }) if self.keep().await? => Ok(()),
            Err(RemoteError::Conflict { url }) => Err(RemoteError::Twin { url }),
            written => written.map(drop),
        }
    }
}
