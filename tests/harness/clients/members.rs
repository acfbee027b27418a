//! Members of consumer groups, each a process of some client, and their output: assignments,
//! revocations and records.

use std::io::{BufRead, BufReader, PipeReader};
use std::process::{Child, Command, ExitStatus};
use std::sync::mpsc::Sender;
use std::thread::{self, JoinHandle};

use crate::checkout;
use crate::peers::{fetched, java, source};
use crate::signal::{self, Signal};

/// Each client's name is also its `client.id`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Client {
    Klog,
    Java,
    /// An old librdkafka.
    Kcat,
    /// A new librdkafka.
    ConfluentKafka,
    FranzGo,
    Sarama,
    KafkaPython,
    Aiokafka,
    /// Gives its own assignor the name of a different one.
    Kafkajs,
}

/// A line of a member's output.
#[derive(Debug, PartialEq)]
pub enum MemberOutput {
    Assigned(Vec<i32>),
    Revoked(Vec<i32>),
    Record {
        partition: i32,
        offset: i64,
        value: String,
    },
    /// Any other line.
    Other,
}

/// A member's process, killed on drop.
pub struct Member {
    pub client: Client,
    child: Child,
    reader: Option<JoinHandle<()>>,
}

impl Client {
    pub fn id(self) -> &'static str {
        match self {
            Client::Klog => "klog",
            Client::Java => "java",
            Client::Kcat => "kcat",
            Client::ConfluentKafka => "confluent-kafka",
            Client::FranzGo => "franz-go",
            Client::Sarama => "sarama",
            Client::KafkaPython => "kafka-python",
            Client::Aiokafka => "aiokafka",
            Client::Kafkajs => "kafkajs",
        }
    }

    /// The command of a member of group `g` that reads topic `t` from the start. All peers'
    /// programs do the same.
    fn command(self, address: &str, assignor: &str) -> Command {
        let mut command = match self {
            Client::Klog => return klog(address, assignor),
            Client::Kcat => return kcat(address, assignor),
            Client::Java => java(),
            Client::FranzGo | Client::Sarama => Command::new(fetched("golang")),
            Client::Kafkajs => Command::new("node"),
            _ => Command::new(fetched("python/bin/python")),
        };
        match self {
            Client::Java => command.arg("Member"),
            Client::FranzGo | Client::Sarama => command.args([self.id(), "member"]),
            Client::Kafkajs => {
                command.env("NODE_PATH", fetched("node/node_modules")).arg(source("node/member.js"))
            }
            _ => command.arg(source("python/member.py")).arg(self.id()),
        };
        command.args([address, "g", "t", assignor]);
        command
    }
}

/// Settings for librdkafka that match those of the peers' programs.
const SETTINGS: [&str; 3] =
    ["session.timeout.ms=6000", "heartbeat.interval.ms=100", "auto.offset.reset=earliest"];

fn klog(address: &str, assignor: &str) -> Command {
    let mut command = checkout::klog();
    command.args(["consume", "t", "-g", "g", "-v", "-b", address]);
    command.args(["--template", r"record %p %o %v\n", "-X", "client.id=klog"]);
    if let Some(remote) = assignor.strip_prefix("remote-") {
        command.args(["-X", "group.protocol=consumer", "-X"]);
        command.arg(format!("group.remote.assignor={remote}"));
        return command;
    }
    command.args(["--assignor", assignor]);
    for setting in SETTINGS {
        command.args(["-X", setting]);
    }
    command
}

fn kcat(address: &str, assignor: &str) -> Command {
    let mut command = Command::new("kcat");
    // See kcat.rs.
    command.env_remove("LD_LIBRARY_PATH");
    command.args(["-b", address, "-G", "g", "-u", "-f", r"record %p %o %s\n"]);
    command.args(["-X", "client.id=kcat", "-X"]);
    command.arg(format!("partition.assignment.strategy={assignor}"));
    for setting in SETTINGS {
        command.args(["-X", setting]);
    }
    command.arg("t");
    command
}

impl Member {
    /// Starts a member, whose output lines go to `lines` together with its client. The assignor
    /// `remote-NAME` selects the consumer protocol in klog, Java and confluent-kafka.
    pub fn start(
        client: Client,
        address: &str,
        assignor: &str,
        lines: Sender<(Client, String)>,
    ) -> Member {
        // A common pipe keeps the order of both outputs.
        let (output, both) = std::io::pipe().expect("a pipe can be made");
        let mut command = client.command(address, assignor);
        command.stdin(std::process::Stdio::null());
        command.stdout(both.try_clone().expect("a pipe's end can be cloned")).stderr(both);
        let child = command
            .spawn()
            .unwrap_or_else(|e| panic!("{client:?}: {e}; tests/peers/get fetches what is missing"));
        let reader = thread::spawn(move || forward(output, client, &lines));
        Member { client, child, reader: Some(reader) }
    }

    /// Sends SIGTERM and does not wait.
    pub fn terminate(&self) {
        signal::send(&self.child, Signal::TERM);
    }

    pub fn signal(&self, signal: Signal) {
        signal::send(&self.child, signal);
    }

    /// Sends SIGKILL.
    pub fn kill(&mut self) {
        self.child.kill().expect("a member can be killed");
    }

    /// The exit status, if the process has ended.
    pub fn ended(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().expect("a child can be waited for")
    }

    /// Waits until all output of the ended process was forwarded.
    pub fn finish(&mut self) {
        if let Some(reader) = self.reader.take() {
            reader.join().expect("the reader does not panic");
        }
    }
}

impl Drop for Member {
    fn drop(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
    }
}

fn forward(output: PipeReader, client: Client, lines: &Sender<(Client, String)>) {
    for line in BufReader::new(output).lines() {
        let Ok(line) = line else { return };
        if lines.send((client, line)).is_err() {
            return;
        }
    }
}

/// Parses an output line of any client.
pub fn parse_output(client: Client, line: &str) -> MemberOutput {
    let words: Vec<&str> = line.split_whitespace().collect();
    if let ["record", partition, offset, value] = words[..]
        && let (Ok(partition), Ok(offset)) = (partition.parse(), offset.parse())
    {
        return MemberOutput::Record { partition, offset, value: value.to_owned() };
    }
    match client {
        // INFO klog::…: assigned t[0] t[1]
        Client::Klog => partitions(line, " assigned t", " revoked t"),
        // % Group g rebalanced (memberid …): assigned: t [0], t [1]
        // % Group g rebalanced: incremental assign of 2 partition(s) (memberid …, COOPERATIVE
        // rebalance protocol): t [0], t [1]
        Client::Kcat => partitions(line, "assign", "revoke"),
        _ => match words.split_first() {
            Some((&"assigned", numbers)) => MemberOutput::Assigned(parse(numbers)),
            Some((&"revoked", numbers)) => MemberOutput::Revoked(parse(numbers)),
            _ => MemberOutput::Other,
        },
    }
}

/// Parses partitions written as `t[0]` or `t [0]` after one of these words.
fn partitions(line: &str, assigned: &str, revoked: &str) -> MemberOutput {
    let bracketed = || -> Vec<i32> {
        let pieces = line.split('[').skip(1);
        pieces.filter_map(|piece| piece.split_once(']')?.0.parse().ok()).collect()
    };
    match () {
        () if line.contains(assigned) => MemberOutput::Assigned(bracketed()),
        () if line.contains(revoked) => MemberOutput::Revoked(bracketed()),
        () => MemberOutput::Other,
    }
}

fn parse(numbers: &[&str]) -> Vec<i32> {
    let parse =
        |number: &&str| number.parse().unwrap_or_else(|_| panic!("no partition: {numbers:?}"));
    numbers.iter().map(parse).collect()
}
