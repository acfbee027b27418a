//! `klog doctor`, `export`, `apply` and `top` as a user runs them, against klog or Apache Kafka.

pub mod cluster;
pub mod reader;
pub mod screen;
pub mod secured;

use std::collections::BTreeSet;
use std::process::Command;

use serde_json::Value;

use crate::checkout::klog;
use crate::wait::{PATIENCE, until};

/// A user of a cluster.
#[derive(Clone)]
pub struct User {
    /// The options for the connection.
    pub options: Vec<String>,
}

#[derive(Debug)]
pub struct Said {
    pub code: i32,
    pub stdout: String,
    pub stderr: String,
}

impl Said {
    #[track_caller]
    pub fn ok(self) -> String {
        assert_eq!(self.code, 0, "{}{}", self.stdout, self.stderr);
        self.stdout
    }

    pub fn json(&self) -> Vec<Value> {
        self.stdout.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect()
    }

    /// Asserts the exit code, and that the output has each of the `parts`.
    #[track_caller]
    pub fn has(&self, code: i32, parts: &[&str]) {
        let all = format!("{}{}", self.stdout, self.stderr);
        assert_eq!(self.code, code, "{all}");
        parts.iter().for_each(|part| assert!(all.contains(part), "{part:?} is missing in\n{all}"));
    }
}

impl User {
    pub fn at(servers: &str) -> User {
        User { options: vec!["-b".into(), servers.into()] }
    }

    pub fn with(&self, options: &str) -> User {
        let more = options.split_whitespace().map(str::to_owned);
        User { options: self.options.iter().cloned().chain(more).collect() }
    }

    pub fn command(&self, line: &str) -> Command {
        let mut command = klog();
        command.args(line.split_whitespace()).args(&self.options);
        command
    }

    pub fn run(&self, line: &str) -> Said {
        self.feed(line, "")
    }

    pub fn feed(&self, line: &str, input: impl AsRef<[u8]>) -> Said {
        finish(self.command(line), input.as_ref())
    }

    /// The findings of `klog doctor`. The free space of the test's machine is no subject.
    pub fn findings(&self) -> Vec<Value> {
        // On a busy machine, a healthy broker may exceed the default.
        let has_limit = self.options.iter().any(|option| option == "--timeout");
        let limit = if has_limit { "" } else { "--timeout 60s" };
        let said = self.run(&format!("doctor --format json {limit}"));
        let mut findings = said.json();
        let fails = |it: &Value| {
            let is_absent = it["cause"].to_string().contains("does not offer");
            it["severity"] == "error" || it["severity"] == "note" && !is_absent
        };
        assert_eq!(said.code, i32::from(findings.iter().any(fails)), "{said:?}");
        findings.retain(|it| it["check"] != "disk-full");
        findings
    }

    /// Waits until `klog doctor` reports exactly these checks, and returns their findings.
    #[track_caller]
    pub fn until_found(&self, checks: &[&str]) -> Vec<Value> {
        let mut last = Vec::new();
        until(&format!("doctor finds exactly {checks:?}"), || {
            let findings = self.findings();
            let found = BTreeSet::from_iter(findings.iter().filter_map(|it| it["check"].as_str()));
            if found == BTreeSet::from_iter(checks.iter().copied()) {
                return Some(findings);
            }
            if findings != last {
                eprintln!("doctor finds {}", Value::from(findings.clone()));
                last = findings;
            }
            None
        })
    }

    /// Pastes the command of each finding into a shell, and asserts that klog understands it.
    pub fn paste(findings: &[Value]) {
        for command in BTreeSet::from_iter(findings.iter().filter_map(|it| it["command"].as_str()))
        {
            let mut shell = Command::new("sh");
            let script = format!("klog() {{ \"$0\" \"$@\"; }}; {command}");
            shell.env_clear().args(["-c", &script, crate::checkout::binary()]);
            let said = finish(shell, b"");
            assert!(matches!(said.code, 0 | 1), "{command}: {said:?}");
        }
    }
}

pub fn finish(command: Command, input: &[u8]) -> Said {
    let mut command = assert_cmd::Command::from_std(command);
    let output = command.write_stdin(input).timeout(PATIENCE).output().expect("klog runs");
    let text = |bytes| String::from_utf8(bytes).expect("klog prints UTF-8");
    let code = output.status.code().expect("it ends by itself");
    Said { code, stdout: text(output.stdout), stderr: text(output.stderr) }
}

/// The text of a field in the first finding of a check.
#[track_caller]
pub fn field<'a>(findings: &'a [Value], check: &str, name: &str) -> &'a str {
    let finding = findings.iter().find(|it| it["check"] == check).expect("the check has a finding");
    finding[name].as_str().expect("the field is a text")
}
