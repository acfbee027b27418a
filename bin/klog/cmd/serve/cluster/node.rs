//! One node of the cluster: a child process that is started again when it dies.

use std::io::Write as _;
use std::path::PathBuf;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use klog_console::output::Stdout;
use klog_startup::joining::local::{config_file, log_dir};
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::{Child, ChildStderr, Command};
use tokio::sync::{mpsc, watch};

/// The pause before a node is started again.
const RESTART: Duration = Duration::from_secs(1);
/// The longest wait for the log of a node that has ended. A child of the node may keep it open.
const LAST_LINES: Duration = Duration::from_secs(5);

pub enum Event {
    /// A node accepts connections for the first time.
    Listens,
    /// A node has ended before it accepted connections.
    NotStarted(u16),
}

pub struct Node {
    pub id: u16,
    /// The path of klog. A node that is started again after an upgrade runs the new version.
    pub program: PathBuf,
    /// The folder of the cluster.
    pub data: PathBuf,
    /// Options of all nodes for their logs.
    pub options: Vec<&'static str>,
    /// The address for other brokers, which is not for clients.
    pub brokers: String,
    /// Settings for all nodes.
    pub settings: Vec<(String, String)>,
    pub events: mpsc::UnboundedSender<Event>,
    pub stopping: watch::Receiver<bool>,
}

impl Node {
    /// Runs the node until the cluster stops.
    pub async fn run(mut self) {
        let mut has_listened = false;
        loop {
            let ended = match self.start() {
                Ok(child) => self.watch(child, &mut has_listened).await,
                Err(error) => Err(error),
            };
            if *self.stopping.borrow() {
                return;
            }
            if !has_listened {
                let _ = self.events.send(Event::NotStarted(self.id)); // the cluster may be stopping
                return;
            }
            let reason = ended.map_or_else(|error| error.to_string(), |status| status.to_string());
            tracing::warn!("node {} has ended ({reason}); restarting it", self.id);
            tokio::select! {
                () = tokio::time::sleep(RESTART) => {}
                _ = self.stopping.changed() => return,
            }
        }
    }

    fn start(&self) -> std::io::Result<Child> {
        let mut command = Command::new(&self.program);
        command.args(["serve", "--supervised", "--config"]).arg(config_file(&self.data, self.id));
        command.arg("--data-dir").arg(log_dir(&self.data, self.id));
        for (key, value) in &self.settings {
            command.arg("--set").arg(format!("{key}={value}"));
        }
        // Ctrl-C reaches the whole process group of a terminal, but the nodes stop by their stdin.
        command.process_group(0).env_remove("NOTIFY_SOCKET").kill_on_drop(true);
        command.args(&self.options);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()
    }

    /// Passes the node's lines on, until it has ended. Closes its stdin when the cluster stops.
    async fn watch(
        &mut self,
        mut child: Child,
        has_listened: &mut bool,
    ) -> std::io::Result<ExitStatus> {
        let mut stdin = child.stdin.take();
        let log = child.stderr.take().map(|log| tokio::spawn(pass_log(self.id, log)));
        let stdout = child.stdout.take();
        let mut lines = stdout.map(|stdout| BufReader::new(stdout).lines());
        loop {
            let next = async {
                match &mut lines {
                    Some(lines) => lines.next_line().await.ok().flatten(),
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                status = child.wait() => {
                    if let Some(log) = log {
                        let _ = tokio::time::timeout(LAST_LINES, log).await; // else they come later
                    }
                    return status;
                }
                line = next => match line {
                    Some(line) if line.ends_with(&format!(" {}", self.brokers)) => {}
                    Some(line) => {
                        print(&line);
                        if !std::mem::replace(has_listened, true) {
                            let _ = self.events.send(Event::Listens); // the cluster may be stopping
                        }
                    }
                    None => lines = None,
                },
                _ = self.stopping.changed(), if stdin.is_some() => drop(stdin.take()),
            }
        }
    }
}

/// Writes the node's log with its id before each line.
async fn pass_log(id: u16, log: ChildStderr) {
    let mut lines = BufReader::new(log).lines();
    while let Ok(Some(line)) = lines.next_line().await {
        let _ = writeln!(std::io::stderr().lock(), "{id} | {line}"); // the cluster runs on without a log
    }
}

/// The cluster runs on if nothing reads its lines.
fn print(line: &str) {
    let _ = Stdout::new().print(format!("{line}\n"));
}
