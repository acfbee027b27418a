//! Connects a client as the options say, and explains a long wait.

mod failure;
mod permissions;
mod properties;

use std::error::Error;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use klog_client::{Client, ClientConfig, ClientError, ConnectionError};
use tokio::time::Instant;

pub use self::failure::{Failure, explain, explain_at};
pub use self::permissions::Login;
pub use self::properties::Properties;
use crate::client_args;
use crate::output::note;

/// A running broker answers sooner. Later klog looks for the cause.
const USUAL: Duration = Duration::from_millis(300);
/// A longer wait is explained to the user.
const PATIENCE: Duration = Duration::from_secs(1);

static BOOTSTRAP: OnceLock<Vec<String>> = OnceLock::new();

/// Connects to the cluster. A long wait is explained on stderr. If all brokers refuse connections,
/// klog says so at once, and retries: a script may have just started its broker. A person waits
/// for a shorter time than `config` allows.
///
/// # Errors
/// If no broker answers in time.
pub async fn connect(config: ClientConfig) -> anyhow::Result<Client> {
    let started = Instant::now();
    let patience = client_args::patience();
    let within = config.api_timeout;
    let connecting = Client::connect(config.clone());
    tokio::pin!(connecting);
    let usual = USUAL.min(within);
    let connected = match tokio::time::timeout(usual, &mut connecting).await {
        Ok(connected) => connected,
        Err(_) if within <= PATIENCE => connecting.await,
        Err(_) => match refusal(&config).await {
            Some(cause) => {
                let within = patience.map_or(within, |patience| patience.min(within));
                tracing::warn!("{}; retrying for {within:?}", in_one_line(&cause));
                let refused = ClientError::Unreachable {
                    addresses: config.bootstrap.join(", "),
                    cause: Some(cause),
                };
                if let Some(hint) = Failure::from(refused.clone()).hint(&Login::current(), None) {
                    note(format!("hint: {hint}"));
                }
                let left = within.saturating_sub(started.elapsed());
                match patience {
                    Some(_) => tokio::time::timeout(left, connecting).await.unwrap_or(Err(refused)),
                    None => connecting.await,
                }
            }
            None => explain_wait(connecting, &config).await,
        },
    };
    let client = connected.map_err(explain)?;
    BOOTSTRAP.get_or_init(|| config.bootstrap.clone());
    permissions::add_login(&config);
    Ok(client)
}

/// The bootstrap servers of the cluster that the command has connected to.
pub fn connected_servers() -> Option<&'static [String]> {
    BOOTSTRAP.get().map(Vec::as_slice)
}

async fn explain_wait(
    connecting: impl Future<Output = Result<Client, ClientError>>,
    config: &ClientConfig,
) -> Result<Client, ClientError> {
    tokio::pin!(connecting);
    if let Ok(connected) = tokio::time::timeout(PATIENCE - USUAL, &mut connecting).await {
        return connected;
    }
    let (servers, within) = (config.bootstrap.join(", "), config.api_timeout);
    tracing::warn!("no answer from {servers} yet; waiting up to {within:?}");
    connecting.await
}

/// The error of the first server if all servers refuse connections, or have unknown names.
async fn refusal(config: &ClientConfig) -> Option<ConnectionError> {
    let mut first = None;
    for address in &config.bootstrap {
        let connecting = config.security.dialer.connect(address);
        let refused = match tokio::time::timeout(PATIENCE, connecting).await {
            Ok(Err(error)) => error,
            Ok(Ok(_)) | Err(_) => return None,
        };
        let (address, cause) = (address.clone(), Arc::new(refused));
        first.get_or_insert(ConnectionError::Connect { address, cause });
    }
    first
}

/// An error with its causes, for the log.
fn in_one_line(error: &dyn Error) -> String {
    let causes = std::iter::successors(Some(error), |error| (*error).source());
    causes.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}
