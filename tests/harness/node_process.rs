//! Starts, watches and stops the process of a node: klog, Apache Kafka or another server.

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, ExitStatus, Stdio};
use std::time::Duration;

use crate::service_user;
use crate::signal::{self, Signal};
use crate::wait::{PATIENCE, until, within};

/// A node's process. It is killed when dropped, and its log is printed if the test fails, so it
/// must be dropped before its directory.
pub struct NodeProcess {
    child: Child,
    log: Option<PathBuf>,
    /// Stays open: klog stops if it cannot print its address.
    stdout: Option<BufReader<ChildStdout>>,
}

impl NodeProcess {
    /// Starts a command. klog runs as the [`service_user`].
    pub fn spawn(command: &mut Command, stdout: Stdio, stderr: Stdio) -> NodeProcess {
        let mut as_service = service_user::prepare(command);
        let command = as_service.as_mut().unwrap_or(command);
        let child = command.stdin(Stdio::null()).stdout(stdout).stderr(stderr).spawn();
        let mut child = child.unwrap_or_else(|error| panic!("{command:?}: {error}"));
        let stdout = child.stdout.take().map(BufReader::new);
        NodeProcess { child, log: None, stdout }
    }

    /// Starts a command, and appends all its output to `log`.
    pub fn logging(command: &mut Command, log: &Path) -> NodeProcess {
        let mut node = NodeProcess::spawn(command, append(log), append(log));
        node.log = Some(log.to_owned());
        node
    }

    /// Starts a `klog serve`, appends its stderr to `log`, and returns its address once it listens.
    pub fn serve(command: &mut Command, log: Option<&Path>) -> (NodeProcess, String) {
        let stderr = log.map_or_else(Stdio::inherit, append);
        let mut node = NodeProcess::spawn(command, Stdio::piped(), stderr);
        node.log = log.map(Path::to_owned);
        let address = node.next_address();
        (node, address)
    }

    /// Waits for the next address that klog prints, after [`NodeProcess::serve`].
    pub fn next_address(&mut self) -> String {
        let mut line = String::new();
        let stdout = self.stdout.as_mut().expect("stdout is a pipe");
        stdout.read_line(&mut line).expect("stdout can be read");
        let Some(address) = line.trim_end().strip_prefix("listening on ") else {
            self.kill();
            panic!("klog printed {line:?} in place of its address\n{}", self.log());
        };
        address.to_owned()
    }

    /// Waits until `address` accepts connections. Fails if the process ends before.
    pub fn until_listening(&mut self, address: &str) {
        until(&format!("a node listens on {address}"), || {
            assert_eq!(self.ended(), None, "the node has ended\n{}", self.log());
            TcpStream::connect(address)
        });
    }

    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// The log file's text, with that of earlier starts.
    pub fn log(&self) -> String {
        self.log.iter().flat_map(fs::read_to_string).collect()
    }

    /// The exit status, if the process has ended.
    pub fn ended(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().expect("a child can be waited for")
    }

    pub fn until_ended(&mut self) -> ExitStatus {
        within(PATIENCE).every(Duration::from_millis(2)).until("the node ends", || self.ended())
    }

    pub fn signal(&self, signal: Signal) {
        signal::send(&self.child, signal);
    }

    /// Sends SIGTERM, and waits for the end.
    pub fn stop(&mut self) -> ExitStatus {
        self.signal(Signal::TERM);
        self.until_ended()
    }

    /// kill -9.
    pub fn kill(&mut self) {
        self.child.kill().expect("the node can be killed");
        self.child.wait().expect("a killed node ends");
    }
}

impl Drop for NodeProcess {
    fn drop(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
        if let Some(log) = &self.log {
            print_if_failing(&log.display().to_string(), || self.log());
        }
    }
}

/// Prints the end of a node's log if the test is failing.
pub fn print_if_failing(node: &str, log: impl FnOnce() -> String) {
    if std::thread::panicking() {
        let log = log();
        let lines = Vec::from_iter(log.lines());
        eprintln!("--- {node} ends with\n{}", lines[lines.len().saturating_sub(60)..].join("\n"));
    }
}

fn append(log: &Path) -> Stdio {
    File::options().create(true).append(true).open(log).expect("the log file can be opened").into()
}
