//! The broker under test: a child process on a free port.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;
use std::time::Duration;

use tempfile::TempDir;

use crate::checkout;
use crate::node_process::NodeProcess;
use crate::peers;
use crate::ports::free_address;
use crate::process::run;
use crate::signal::Signal;
use crate::wait::{PATIENCE, until};

/// A setting that goes to the storage tool, not into the file.
const FEATURE: &str = "--feature";

/// The kind of broker.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Kind {
    Klog,
    /// Apache Kafka of this version.
    Kafka(&'static str),
}

const KAFKA: Kind = Kind::Kafka(peers::KAFKA);

impl Kind {
    /// The broker under test: klog, unless `KLOG_TEST_BROKER=kafka`.
    fn under_test() -> Kind {
        match std::env::var("KLOG_TEST_BROKER").as_deref() {
            Ok("kafka") => KAFKA,
            _ => Kind::Klog,
        }
    }
}

/// A broker. It is killed when dropped, and its log is printed if the test fails.
pub struct Broker {
    kind: Kind,
    /// The kind that [`Broker::hand_over`] starts next.
    other: Kind,
    process: NodeProcess,
    home: TempDir,
    data: PathBuf,
    settings: Vec<(String, String)>,
    address: String,
}

impl Broker {
    pub fn start() -> Broker {
        Broker::with(&[])
    }

    /// Starts a broker with these settings, by Kafka's names.
    pub fn with(settings: &[(&str, &str)]) -> Broker {
        Broker::of(Kind::under_test(), None, settings)
    }

    /// Starts a broker on these data directories, separated by commas.
    pub fn on(data: &Path, settings: &[(&str, &str)]) -> Broker {
        Broker::of(Kind::under_test(), Some(data), settings)
    }

    /// Starts klog with a limit of `descriptors` file descriptors.
    pub fn with_descriptors(descriptors: usize) -> Broker {
        let mut command = Command::new("sh");
        command.arg("-c").arg(format!("ulimit -n {descriptors}; exec \"$0\" \"$@\""));
        command.arg(checkout::binary());
        let home = TempDir::new().expect("a temporary folder can be made");
        let (data, settings) = (home.path().join("data"), Vec::new());
        let address = free_address();
        let command = klog_command(command, &data, &address, &settings);
        let process = launch_klog(command, home.path(), &address);
        Broker { kind: Kind::Klog, other: KAFKA, process, home, data, settings, address }
    }

    /// The growth of the broker's peak memory during `work`, in bytes.
    pub fn memory_for(&self, work: impl FnOnce()) -> usize {
        let before = self.memory("VmRSS:");
        let clear = format!("/proc/{}/clear_refs", self.process.pid());
        // 5 resets the peak to the current value.
        fs::write(clear, "5").expect("a child's peak can be set back");
        work();
        self.memory("VmHWM:").saturating_sub(before)
    }

    fn memory(&self, which: &str) -> usize {
        let status = fs::read_to_string(format!("/proc/{}/status", self.process.pid()));
        let status = status.expect("a running broker has a status");
        let line = status.lines().find_map(|line| line.strip_prefix(which));
        let kib = line.and_then(|line| line.trim().strip_suffix(" kB")?.parse::<usize>().ok());
        kib.expect("its status has the line") << 10
    }

    /// Waits for log lines that contain `part`, and returns them.
    pub fn log_lines(&self, part: &str) -> Vec<String> {
        until(&format!("a log line contains {part:?}"), || {
            let log = self.log();
            let found = log.lines().filter(|line| line.contains(part)).map(str::to_owned);
            Some(found.collect::<Vec<_>>()).filter(|found| !found.is_empty())
        })
    }

    /// Starts Apache Kafka, whatever is under test.
    pub fn kafka() -> Broker {
        Broker::of(KAFKA, None, &[])
    }

    /// Like [`Self::kafka`], with these settings.
    pub fn kafka_with(settings: &[(&str, &str)]) -> Broker {
        Broker::of(KAFKA, None, settings)
    }

    /// Like [`Self::kafka_with`], formatted with these features, each as `NAME=LEVEL`.
    pub fn kafka_with_features(features: &[&str], settings: &[(&str, &str)]) -> Broker {
        let features: Vec<(&str, &str)> = features.iter().map(|it| (FEATURE, *it)).collect();
        Broker::kafka_with(&[&features, settings].concat())
    }

    /// Starts Apache Kafka on these data directories, separated by commas.
    pub fn kafka_on(data: &Path) -> Broker {
        Broker::of(KAFKA, Some(data), &[])
    }

    /// Starts an older Apache Kafka that `tests/peers/get` fetches.
    pub fn older_kafka(version: &'static str, settings: &[(&str, &str)]) -> Broker {
        Broker::of(Kind::Kafka(version), None, settings)
    }

    /// After the broker has ended, starts the other kind on its data: klog on Kafka's, or Kafka on
    /// klog's.
    pub fn hand_over(&mut self) {
        std::mem::swap(&mut self.kind, &mut self.other);
        self.restart();
    }

    /// Starts klog, whatever is under test, on its own data directory or on a given one. See
    /// [`crate::klog_only`].
    pub fn klog(data: Option<&Path>, settings: &[(&str, &str)]) -> Broker {
        Broker::of(Kind::Klog, data, settings)
    }

    /// Whether klog is running, for checks that Kafka would not pass.
    pub fn is_klog(&self) -> bool {
        self.kind == Kind::Klog
    }

    fn of(kind: Kind, data: Option<&Path>, settings: &[(&str, &str)]) -> Broker {
        let home = TempDir::new().expect("a temporary folder can be made");
        let data = data.map_or_else(|| home.path().join("data"), Path::to_path_buf);
        let settings: Vec<(String, String)> =
            settings.iter().map(|(k, v)| (k.to_string(), v.to_string())).collect();
        let address = free_address();
        let process = launch(kind, home.path(), &data, &address, &settings);
        let other = if kind == Kind::Klog { KAFKA } else { Kind::Klog };
        Broker { kind, other, process, home, data, settings, address }
    }

    /// `host:port`, for `bootstrap.servers`.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Creates a topic with `klog topics create`.
    pub fn create_topic(&self, name: &str, partitions: i32, configs: &[(&str, &str)]) {
        let mut create = checkout::klog();
        create.args(["topics", "create", name, "-p", &partitions.to_string(), "-b", &self.address]);
        create.args(configs.iter().map(|(key, value)| format!("--config={key}={value}")));
        run(&mut create, b"", PATIENCE).output();
    }

    /// The data directory.
    pub fn data_dir(&self) -> PathBuf {
        self.data.clone()
    }

    /// The broker's process id.
    pub fn pid(&self) -> u32 {
        self.process.pid()
    }

    /// The broker's log of all its starts so far.
    pub fn log(&self) -> String {
        fs::read_to_string(self.home.path().join("log")).expect("the log can be read")
    }

    /// Fails if klog has logged warnings or errors.
    pub fn assert_no_warnings(&self) {
        let log = self.log();
        let is_complaint = |line: &&str| line.contains(" WARN ") || line.contains(" ERROR ");
        let complaints: Vec<&str> = log.lines().filter(is_complaint).collect();
        let none = complaints.is_empty() || !self.is_klog();
        assert!(none, "the broker logged warnings or errors:\n{}", complaints.join("\n"));
    }

    /// kill -9.
    pub fn kill(&mut self) {
        self.process.kill();
    }

    /// Sends SIGSTOP: the broker stops working, but its sockets still accept data.
    pub fn freeze(&mut self) {
        self.process.signal(Signal::STOP);
    }

    /// Continues after `freeze`.
    pub fn thaw(&mut self) {
        self.process.signal(Signal::CONT);
    }

    /// Sends SIGTERM. The broker must end by itself, with exit code 0 (Kafka: 143).
    pub fn stop(&mut self) {
        let status = self.process.stop();
        assert!(status.success() || !self.is_klog(), "SIGTERM ended in {status}");
    }

    /// Starts the broker again, on the same data and the same port.
    pub fn restart(&mut self) {
        let (home, data) = (self.home.path(), &self.data);
        self.process = launch(self.kind, home, data, &self.address, &self.settings);
    }

    /// Starts the broker again and kills it (-9) after `delay`, ready or not.
    pub fn restart_and_kill_after(&mut self, delay: Duration) {
        let (home, data) = (self.home.path(), &self.data);
        let mut command = match self.kind {
            Kind::Klog => klog_command(checkout::klog(), data, &self.address, &self.settings),
            Kind::Kafka(version) => kafka_command(home, version),
        };
        self.process = NodeProcess::logging(&mut command, &home.join("log"));
        thread::sleep(delay);
        self.kill();
    }
}

type Settings = [(String, String)];

fn launch(kind: Kind, home: &Path, data: &Path, address: &str, settings: &Settings) -> NodeProcess {
    match kind {
        Kind::Klog => {
            launch_klog(klog_command(checkout::klog(), data, address, settings), home, address)
        }
        Kind::Kafka(version) => launch_kafka(version, home, data, address, settings),
    }
}

fn klog_command(mut command: Command, data: &Path, listen: &str, settings: &Settings) -> Command {
    command.args(["serve", "--listen", listen, "--data-dir"]).arg(data);
    for (key, value) in settings {
        command.args(["--set", &format!("{key}={value}")]);
    }
    command
}

fn launch_klog(mut command: Command, home: &Path, address: &str) -> NodeProcess {
    let (process, printed) = NodeProcess::serve(&mut command, Some(&home.join("log")));
    assert_eq!(printed, address);
    process
}

fn kafka_command(home: &Path, version: &str) -> Command {
    let mut command = peers::java_of(version);
    command.arg("kafka.Kafka").arg(home.join("server.properties"));
    command
}

fn launch_kafka(
    version: &str,
    home: &Path,
    data: &Path,
    address: &str,
    settings: &Settings,
) -> NodeProcess {
    let config = home.join("server.properties");
    if !config.exists() {
        // Before 3.9 a quorum is a fixed list of voters.
        let fixed = version.starts_with("3.6");
        let properties = kafka_properties(data, address, settings, fixed);
        fs::write(&config, properties).expect("can be written");
        let config = config.to_str().expect("a path in UTF-8");
        // A directory of klog counts as formatted.
        let mut words = vec!["format", "--ignore-formatted", "--config", config];
        words.extend(["--cluster-id", "a2xvZy1pbnRlcm9wLXRlc3"]);
        words.extend((!fixed).then_some("--standalone"));
        for (_, feature) in settings.iter().filter(|(key, _)| key == FEATURE) {
            words.extend([FEATURE, feature]);
        }
        peers::storage_tool(version, &words);
    }
    let mut process = NodeProcess::logging(&mut kafka_command(home, version), &home.join("log"));
    process.until_listening(address);
    process
}

fn kafka_properties(data: &Path, address: &str, settings: &Settings, fixed: bool) -> String {
    let controller = free_address();
    let quorum = match fixed {
        true => format!("controller.quorum.voters=1@{controller}"),
        false => format!("controller.quorum.bootstrap.servers={controller}"),
    };
    let mut text = format!(
        "process.roles=broker,controller\nnode.id=1\nlisteners=PLAINTEXT://{address},CONTROLLER://{controller}\n\
         controller.listener.names=CONTROLLER\nadvertised.listeners=PLAINTEXT://{address}\n\
         {quorum}\nlog.dirs={}\n\
         log.initial.task.delay.ms=100\nshare.coordinator.state.topic.replication.factor=1\nshare.coordinator.state.topic.min.isr=1\n\
         offsets.topic.replication.factor=1\ntransaction.state.log.replication.factor=1\n\
         transaction.state.log.min.isr=1\n",
        data.display()
    );
    for (key, value) in settings.iter().filter(|(key, _)| key != FEATURE) {
        text.push_str(&format!("{key}={value}\n"));
    }
    text
}
