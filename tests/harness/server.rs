//! A broker for one test, and klog commands that connect to it.

use std::path::Path;
use std::process::{Command, ExitStatus};

use tempfile::TempDir;
use tokio::net::TcpSocket;

pub use crate::checkout::klog;
use crate::node_process::NodeProcess;
use crate::ports::free_address;
use crate::signal::Signal;

/// [`klog`] with assertions on its output.
pub fn klog_assert<S: AsRef<std::ffi::OsStr>>(
    args: impl IntoIterator<Item = S>,
) -> assert_cmd::Command {
    let mut command = assert_cmd::Command::from_std(klog());
    command.args(args).timeout(std::time::Duration::from_secs(120));
    command
}

/// The same command, with SIGHUP enabled: under `nohup`, klog would inherit an ignored SIGHUP.
pub fn with_hangup(klog: &Command) -> Command {
    let mut command = Command::new("env");
    command.arg("--default-signal=HUP").arg(klog.get_program()).args(klog.get_args());
    for (name, value) in klog.get_envs() {
        match value {
            Some(value) => command.env(name, value),
            None => command.env_remove(name),
        };
    }
    command
}

/// A broker that ends with the test.
pub struct Server {
    process: NodeProcess,
    /// `127.0.0.1:PORT`
    pub address: String,
}

impl Server {
    /// Starts a broker with the data in `data` on a free port, and waits until it listens.
    pub fn start(data: &Path) -> Server {
        Server::start_with(data, &[])
    }

    /// [`Self::start`] with more options.
    pub fn start_with(data: &Path, options: &[&str]) -> Server {
        Server::start_at_with(data, &free_address(), options)
    }

    /// [`Self::start`] with SIGHUP enabled, see [`with_hangup`].
    pub fn start_with_hangup(data: &Path) -> Server {
        let mut command = klog();
        command.args(["serve", "--data-dir"]).arg(data);
        Server::spawn(&free_address(), &mut with_hangup(&command), None)
    }

    /// [`Self::start`] on a given address.
    pub fn start_at(data: &Path, address: &str) -> Server {
        Server::start_at_with(data, address, &[])
    }

    /// [`Self::start_at`] with more options.
    pub fn start_at_with(data: &Path, address: &str, options: &[&str]) -> Server {
        Server::spawn(address, klog().args(["serve", "--data-dir"]).arg(data).args(options), None)
    }

    /// [`Self::start`], with its log in a file.
    pub fn start_logging(data: &Path, log: &Path) -> Server {
        Server::spawn(&free_address(), klog().args(["serve", "--data-dir"]).arg(data), Some(log))
    }

    fn spawn(address: &str, command: &mut Command, log: Option<&Path>) -> Server {
        let (process, address) = NodeProcess::serve(command.args(["--listen", address]), log);
        Server { process, address }
    }

    /// A klog command that connects to this broker.
    pub fn klog<'a>(&self, args: impl IntoIterator<Item = &'a str>) -> assert_cmd::Command {
        let mut command = klog_assert(args);
        command.env("KLOG_BOOTSTRAP_SERVERS", &self.address);
        command
    }

    /// The same as a plain process, for tests that need its pipes.
    pub fn process<'a>(&self, args: impl IntoIterator<Item = &'a str>) -> Command {
        let mut command = klog();
        command.args(args).env("KLOG_BOOTSTRAP_SERVERS", &self.address);
        command
    }

    /// Runs a command that must succeed, and returns its output.
    pub fn output_of<'a>(&self, args: impl IntoIterator<Item = &'a str>) -> String {
        let output = self.klog(args).assert().success().get_output().stdout.clone();
        String::from_utf8(output).expect("it prints UTF-8")
    }

    /// Runs `klog perf-test` and returns its JSON.
    pub fn perf_test(&self, args: &[&str]) -> serde_json::Value {
        let args = ["perf-test"].iter().chain(args).chain(&["--format", "json"]).copied();
        serde_json::from_str(&self.output_of(args)).expect("it prints one object")
    }

    /// Writes lines to a topic.
    pub fn produce(&self, topic: &str, lines: &str) {
        self.klog(["produce", topic]).write_stdin(lines).assert().success();
    }

    /// The broker's process id.
    pub fn pid(&self) -> u32 {
        self.process.pid()
    }

    /// Sends SIGTERM and waits for the end.
    pub fn stop(self) -> ExitStatus {
        self.stop_with(Signal::TERM)
    }

    /// Sends a signal and waits for the end.
    pub fn stop_with(mut self, signal: Signal) -> ExitStatus {
        self.process.signal(signal);
        self.process.until_ended()
    }
}

/// An address that refuses connections. The socket reserves the port without listening.
pub fn refusing() -> (String, TcpSocket) {
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.bind(([127, 0, 0, 1], 0).into()).expect("a port is free");
    let address = socket.local_addr().expect("a bound socket has an address");
    (address.to_string(), socket)
}

/// A broker with an empty data directory.
pub fn fresh() -> (Server, TempDir) {
    let data = tempfile::tempdir().expect("a folder");
    (Server::start(data.path()), data)
}

/// The stderr of a command.
pub fn stderr(assert: &assert_cmd::assert::Assert) -> String {
    String::from_utf8_lossy(&assert.get_output().stderr).into_owned()
}
