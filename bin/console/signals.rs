//! Handles Ctrl-C, SIGTERM and SIGHUP: the first signal asks the process to stop, the second ends
//! it at once. A command that still runs five seconds after the first signal is aborted; a broker
//! has no such limit.

use std::io::IsTerminal as _;
use std::sync::Arc;
use std::time::Duration;

use klog_os::platform::ignores_hangup;
use parking_lot::Mutex;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

use crate::exit::{Ended, Kind};
use crate::output::message;

/// A command that ends sooner after a signal reports nothing.
const REPORT_AFTER: Duration = Duration::from_millis(300);
/// A command that runs longer after a signal is aborted.
const ABORT_AFTER: Duration = Duration::from_secs(5);

/// Describes unfinished work, such as `3 records not delivered`; `None` if nothing would be lost.
type Unfinished = Box<dyn Fn() -> Option<String> + Send>;

/// The signals that asked this process to stop. Cheap to clone.
#[derive(Clone)]
pub struct Signals {
    first: watch::Receiver<Option<Kind>>,
    unfinished: Arc<Mutex<Option<Unfinished>>>,
}

impl Signals {
    /// Installs handlers for SIGINT, SIGTERM and SIGHUP. Needs a tokio runtime.
    ///
    /// # Errors
    /// If the system refuses a handler.
    pub fn install() -> std::io::Result<Signals> {
        Signals::install_with(None)
    }

    /// [`Self::install`], for a command that is aborted five seconds after the first signal.
    ///
    /// # Errors
    /// As [`Self::install`].
    pub fn install_for_command() -> std::io::Result<Signals> {
        Signals::install_with(Some(ABORT_AFTER))
    }

    fn install_with(abort_after: Option<Duration>) -> std::io::Result<Signals> {
        let (sender, first) = watch::channel(None);
        let mut interrupt = signal(SignalKind::interrupt())?;
        let mut terminate = signal(SignalKind::terminate())?;
        // A handler would undo `nohup`.
        let mut hangup = if ignores_hangup() { None } else { Some(signal(SignalKind::hangup())?) };
        let unfinished = Arc::new(Mutex::new(None));
        let signals = Signals { first, unfinished };
        let watched = signals.clone();
        tokio::spawn(async move {
            let mut next = async || {
                let hung_up = async {
                    match &mut hangup {
                        Some(hangup) => hangup.recv().await,
                        None => std::future::pending().await,
                    }
                };
                tokio::select! {
                    Some(()) = interrupt.recv() => Kind::Interrupted,
                    Some(()) = terminate.recv() => Kind::Terminated,
                    Some(()) = hung_up => Kind::HungUp,
                    else => std::future::pending().await,
                }
            };
            let kind = next().await;
            sender.send_replace(Some(kind));
            let kind = tokio::select! {
                second = next() => second,
                () = watched.report_and_time_out(abort_after) => kind,
            };
            if let Some(unfinished) = watched.unfinished() {
                message(format!("{}klog: aborted: {unfinished}", over_echo()));
            }
            crate::exit::now(kind);
        });
        Ok(signals)
    }

    /// Sets what the user reads about unfinished work after a signal.
    pub fn on_stop(&self, unfinished: impl Fn() -> Option<String> + Send + 'static) {
        *self.unfinished.lock() = Some(Box::new(unfinished));
    }

    fn unfinished(&self) -> Option<String> {
        self.unfinished.lock().as_ref().and_then(|unfinished| unfinished())
    }

    /// Reports the unfinished work, and returns once the command has used up its time.
    async fn report_and_time_out(&self, abort_after: Option<Duration>) {
        let Some(abort_after) = abort_after else { return std::future::pending().await };
        tokio::time::sleep(REPORT_AFTER).await;
        let unfinished = self.unfinished().map_or(String::new(), |text| format!(": {text}"));
        let seconds = abort_after.as_secs();
        message(format!(
            "{}klog: stopping{unfinished}; press Ctrl-C again to abort, else klog aborts in {seconds} s",
            over_echo()
        ));
        tokio::time::sleep(abort_after.saturating_sub(REPORT_AFTER)).await;
    }

    /// Waits for the first signal; returns at once if one has arrived already.
    pub async fn wait(&mut self) -> Kind {
        let first = self.first.wait_for(Option::is_some).await.map(|kind| *kind);
        match first {
            Ok(Some(kind)) => kind,
            // The watching task lives as long as the runtime.
            Ok(None) | Err(_) => std::future::pending().await,
        }
    }

    /// The first signal, if one has arrived.
    pub fn received(&self) -> Option<Kind> {
        *self.first.borrow()
    }

    /// Turns a signal that has arrived into the command's exit code.
    ///
    /// # Errors
    /// [`Ended::Signal`] after a signal.
    pub fn check(&self) -> Result<(), Ended> {
        self.received().map_or(Ok(()), |kind| Err(Ended::Signal(kind)))
    }
}

/// Does blocking work that a signal may interrupt at any moment.
///
/// # Errors
/// Those of the work, and [`Ended::Signal`] after a signal.
pub fn interruptible(
    work: impl FnOnce() -> anyhow::Result<()> + Send + 'static,
) -> anyhow::Result<()> {
    let runtime = klog_client::runtime()?;
    let ended = runtime.block_on(async {
        let mut signals = Signals::install_for_command()?;
        let mut work = tokio::task::spawn_blocking(work);
        tokio::select! {
            done = &mut work => done?,
            kind = signals.wait() => Err(Ended::Signal(kind).into()),
        }
    });
    runtime.shutdown_background();
    ended
}

/// Moves to the start of the line: a terminal shows `^C` there, and the next message overwrites it.
pub fn over_echo() -> &'static str {
    if std::io::stderr().is_terminal() { "\r" } else { "" }
}
