//! Finds the foreign clients, and runs Kafka's own tools in JVMs that the tests share.

use std::io::{BufRead, BufReader, Read, Write};
use std::path::PathBuf;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::{Mutex, PoisonError};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use crate::checkout;
use crate::process::run;
use crate::wait::PATIENCE;

/// The path of a file that `tests/peers/get` fetched or built.
pub fn fetched(name: &str) -> PathBuf {
    let path = checkout::root().join("target/peers").join(name);
    assert!(path.exists(), "{} is missing; tests/peers/get fetches it", path.display());
    path
}

/// The path of a source file in `tests/peers`.
pub fn source(name: &str) -> PathBuf {
    checkout::root().join("tests/peers").join(name)
}

/// A command that runs a program of `tests/peers/python`.
pub fn python(program: &str) -> Command {
    let mut command = Command::new(fetched("python/bin/python"));
    command.arg(source("python").join(program));
    command
}

/// The version of Apache Kafka that klog is compared with.
pub const KAFKA: &str = "4.4.0";

/// A `java` command with Apache Kafka's jars and the tests' own classes.
pub fn java() -> Command {
    java_of(KAFKA)
}

/// The folder with the jars of a version of Apache Kafka.
pub fn jars(version: &str) -> PathBuf {
    match std::env::var_os("KLOG_KAFKA_LIBS").filter(|_| version == KAFKA) {
        Some(libs) => PathBuf::from(libs),
        None => fetched(&format!("kafka-{version}/libs")),
    }
}

/// Like [`java`], with the jars of another version of Apache Kafka.
pub fn java_of(version: &str) -> Command {
    let libs = jars(version);
    let mut command = Command::new("java");
    command.args(["-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp"]);
    command.arg(format!("{}/*:{}", libs.display(), fetched("java").display()));
    let archive = checkout::root().join(format!("target/peers/kafka-{version}.jsa"));
    if archive.exists() {
        // Another JVM ignores the archive, and would say so on stdout.
        command.arg(format!("-XX:SharedArchiveFile={}", archive.display())).arg("-Xlog:disable");
    }
    command.arg(
        "-Dlog4j2.configurationFile=".to_owned() + &source("java/log4j2.xml").to_string_lossy(),
    );
    // Java's clients and brokers ask only these servers for tokens and keys.
    let issuer = [crate::issuer::keys_url(), crate::issuer::token_url()].join(",");
    command.arg(format!("-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={issuer}"));
    command
}

/// The output and exit code of one of Kafka's tools.
#[derive(Debug)]
pub struct Printed {
    pub code: i32,
    pub text: String,
}

impl Printed {
    /// Returns the output, and fails if the tool failed.
    pub fn ok(self) -> String {
        assert_eq!(self.code, 0, "{}", self.text);
        self.text
    }
}

/// Runs the tool with main class `main` in a shared JVM, with `input` on stdin.
pub fn kafka_tool(main: &str, arguments: &[&str], input: &[u8]) -> Printed {
    // Some tools wait for long, so a call that finds no idle JVM starts another one.
    static IDLE: Mutex<Vec<Jvm>> = Mutex::new(Vec::new());
    let idle = || IDLE.lock().unwrap_or_else(PoisonError::into_inner);
    let found = idle().pop();
    let mut jvm = found.unwrap_or_else(Jvm::start);
    let printed = jvm.call(main, arguments, input);
    idle().push(jvm);
    printed
}

/// Runs the storage tool of a version of Apache Kafka, which must succeed.
pub fn storage_tool(version: &str, arguments: &[&str]) {
    const TOOL: &str = "kafka.tools.StorageTool";
    if version == KAFKA {
        kafka_tool(TOOL, arguments, b"").ok();
    } else {
        run(java_of(version).arg(TOOL).args(arguments), b"", PATIENCE).output();
    }
}

/// A shared JVM. `tests/peers/java/KafkaTools.java` describes the protocol on its pipes.
struct Jvm {
    _child: Child,
    calls: ChildStdin,
    answers: BufReader<ChildStdout>,
}

impl Jvm {
    fn start() -> Jvm {
        let mut child = java()
            .arg("KafkaTools")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("java runs; tests/peers/get installs it");
        let calls = child.stdin.take().expect("stdin is piped");
        let answers = BufReader::new(child.stdout.take().expect("stdout is piped"));
        Jvm { _child: child, calls, answers }
    }

    fn call(&mut self, main: &str, arguments: &[&str], input: &[u8]) -> Printed {
        let mut words = vec![STANDARD.encode(main), STANDARD.encode(input)];
        words.extend(arguments.iter().map(|argument| STANDARD.encode(argument)));
        writeln!(self.calls, "{}", words.join(" ")).expect("the JVM takes calls");
        let mut head = String::new();
        self.answers.read_line(&mut head).expect("the JVM answers");
        let (code, size) =
            head.trim_end().split_once(' ').expect("an answer has a code and a size");
        let mut text = vec![0; size.parse().expect("a size is a number")];
        self.answers.read_exact(&mut text).expect("the answer is complete");
        let text = String::from_utf8_lossy(&text).into_owned();
        Printed { code: code.parse().expect("an exit code is a number"), text }
    }
}
