//! Tells the log and `/healthz` what a starting node waits for.

use std::convert::Infallible;
use std::time::Duration;

use klog_net::ConnectionSettings;
use klog_os::Instant;
use klog_os::sync::Mutex;
use klog_quorum::{Heard, Surveyed, survey};

/// Nodes that start together find each other within this time.
const QUIET: Duration = Duration::from_secs(2);
/// The same reason is logged again after this time.
const REPEAT: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub(crate) struct Waiting {
    since: Instant,
    reason: Mutex<Option<String>>,
    logged: Mutex<Option<(String, Instant)>>,
}

impl Waiting {
    pub(crate) fn new() -> Waiting {
        Waiting { since: Instant::now(), reason: Mutex::default(), logged: Mutex::default() }
    }

    /// The reason why the node waits; `None` while it works.
    pub(crate) fn reason(&self) -> Option<String> {
        self.reason.lock().clone()
    }

    /// Notes the reason, with the answers of the other controllers. `cluster` is this node's id of its
    /// cluster, if it has one.
    pub(crate) fn note(&self, what: &str, answers: &[Surveyed], cluster: Option<&str>) {
        let foreign = |heard: &Heard| {
            let (own, other) = cluster.zip(heard.cluster_id())?;
            (own != other).then(|| format!("belongs to another cluster, {other}, not to {own}"))
        };
        let told =
            answers.iter().map(|Surveyed { address, heard, .. }| match (foreign(heard), heard) {
                (Some(foreign), _) => format!("{address} {foreign}"),
                (None, Heard::Member(_)) => format!("{address} answers"),
                (None, Heard::Empty(_)) => format!("{address} is empty"),
                (None, Heard::Nothing(why)) => format!("{address}: {why}"),
            });
        let reason = std::iter::once(what.to_owned()).chain(told).collect::<Vec<_>>().join("; ");
        self.log(reason, answers.iter().any(|answer| foreign(&answer.heard).is_some()));
    }

    /// Notes a reason that only an operator can remove.
    pub(crate) fn note_error(&self, reason: &str) {
        self.log(reason.to_owned(), true);
    }

    fn log(&self, reason: String, is_error: bool) {
        *self.reason.lock() = Some(reason.clone());
        let mut logged = self.logged.lock();
        let is_news = logged
            .as_ref()
            .is_none_or(|(last, at)| at.elapsed() >= if *last == reason { REPEAT } else { QUIET });
        if is_news && self.since.elapsed() >= QUIET {
            match is_error {
                true => tracing::error!("{reason}"),
                false => tracing::warn!("{reason}"),
            }
            *logged = Some((reason, Instant::now()));
        }
    }

    pub(crate) fn end(&self) {
        *self.reason.lock() = None;
    }

    /// Waits for `work`, and meanwhile asks the controllers why it takes so long.
    pub(crate) async fn for_controllers<T>(
        &self,
        (what, cluster): (&str, Option<&str>),
        (controllers, connection): (&[String], &ConnectionSettings),
        work: impl Future<Output = T>,
    ) -> T {
        *self.reason.lock() = Some(what.to_owned());
        let explain = async {
            loop {
                tokio::time::sleep(QUIET).await;
                self.note(what, &survey(controllers, connection).await, cluster);
            }
        };
        let done = tokio::select! {
            biased;
            done = work => done,
            never = explain => { let never: Infallible = never; match never {} }
        };
        self.end();
        done
    }
}
