//! Findings, and the commands that they suggest.

use klog_base::quoted;
use klog_client::ConnectionError;
use serde::Serialize;

use super::facts::{Facts, Obstacle};

#[derive(Serialize, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// Clients fail or lose records.
    Error,
    /// The cluster works, but is at risk.
    Warning,
    /// A check could not run.
    Note,
}

#[derive(Serialize, Clone, Debug)]
pub struct Finding {
    pub severity: Severity,
    /// A stable name, for scripts.
    pub check: &'static str,
    pub problem: String,
    pub cause: String,
    /// Safe to paste: a command that changes something has `--dry-run`.
    pub command: String,
}

/// The parts of findings that depend on the caller's options and terminal.
pub struct Wording {
    /// The option that names the examined servers, after a space; may be empty.
    pub servers: String,
    /// The option that names the client's properties, after a space; may be empty.
    pub properties: String,
    /// Writes a time in ms since 1970.
    pub time: fn(i64) -> String,
    /// The option to change after a failed connection.
    pub protocol_hint: fn(&ConnectionError) -> Option<&'static str>,
}

/// Collects findings, and points their commands at the cluster that was examined.
pub(crate) struct Findings {
    all: Vec<Finding>,
    pub wording: Wording,
}

impl Findings {
    pub(crate) fn new(wording: Wording) -> Findings {
        Findings { all: Vec::new(), wording }
    }

    /// `command` is a command line without `klog` and without options for the connection.
    pub(crate) fn add(
        &mut self,
        (severity, check): (Severity, &'static str),
        problem: impl Into<String>,
        cause: impl Into<String>,
        command: &str,
    ) {
        let command = format!("klog {command}{}{}", self.wording.servers, self.wording.properties);
        self.all.push(Finding {
            severity,
            check,
            problem: problem.into(),
            cause: cause.into(),
            command,
        });
    }

    /// Adds a finding whose command examines one address again, with more `options`.
    pub(crate) fn add_for_address(
        &mut self,
        (severity, check): (Severity, &'static str),
        problem: String,
        cause: String,
        (address, options): (&str, &str),
    ) {
        let command =
            format!("klog doctor -b {}{}{options}", quoted(address), self.wording.properties);
        self.all.push(Finding { severity, check, problem, cause, command });
    }

    /// Adds a note for each check that could not run.
    pub(crate) fn add_gaps(&mut self, facts: &Facts) {
        let user = facts.config.security.sasl.as_ref().map_or("NAME", |sasl| &sasl.username);
        for (subject, obstacle) in &facts.gaps {
            let (cause, command) = match obstacle {
                Obstacle::Right { operation, resource } => (
                    format!("this user lacks the permission {operation} on {resource}"),
                    format!(
                        "acls create --allow {} --do {operation} --on {} --dry-run",
                        quoted(format!("User:{user}")),
                        quoted(resource)
                    ),
                ),
                Obstacle::Absent => {
                    (klog_client::Withheld::Absent.to_string(), "cluster".to_owned())
                }
                Obstacle::Failure(cause) => (cause.clone(), "doctor --timeout 30s".to_owned()),
            };
            let problem = format!("cannot check {subject}");
            self.add((Severity::Note, "not-checked"), problem, cause, &command);
        }
    }

    /// The worst first; those of one check stay together.
    pub(crate) fn sorted(self) -> Vec<Finding> {
        let first_of = |check| self.all.iter().position(|it| it.check == check);
        let mut sorted = self.all.clone();
        sorted.sort_by_cached_key(|it| (it.severity, first_of(it.check)));
        sorted
    }
}
