//! Findings, and how they are printed.

use std::fmt::Write as _;

use clap::builder::styling::{AnsiColor, Style};
use klog_base::quoted;
use serde::Serialize;
use unicode_width::UnicodeWidthStr as _;

use super::facts::{Facts, Obstacle};
use crate::client_args::{ClientArgs, names_servers};
use crate::output::{ListFormat, Row, Rows, Stdout};
use klog_base::{printable};

/// A person sees so many findings of one check. More would hide the other checks.
const SHOWN: usize = 3;
const WIDTH: usize = 80;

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

impl Severity {
    fn word_and_style(self) -> (&'static str, Style) {
        match self {
            Severity::Error => ("error", AnsiColor::Red.on_default().bold()),
            Severity::Warning => ("warning", AnsiColor::Yellow.on_default().bold()),
            Severity::Note => ("note", AnsiColor::Cyan.on_default().bold()),
        }
    }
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

impl Row for Finding {
    const HEADER: &'static [&'static str] = &["severity", "check", "problem", "cause", "command"];

    fn cells(&self) -> Vec<String> {
        let (severity, _) = self.severity.word_and_style();
        [severity, self.check, &self.problem, &self.cause, &self.command].map(str::to_owned).into()
    }
}

/// Collects findings, and points their commands at the cluster that was examined.
pub struct Findings {
    all: Vec<Finding>,
    servers: String,
    /// The option that names the client's properties. -X is not repeated: it may hold a password.
    properties: String,
}

impl Findings {
    pub fn new(client: &ClientArgs) -> Findings {
        let servers = match client.bootstrap_server.is_empty() {
            true => String::new(),
            false => format!(" -b {}", quoted(client.bootstrap_server.join(","))),
        };
        let properties = match (&client.command_config, &client.profile) {
            (Some(file), _) => format!(" --command-config {}", quoted(file)),
            (None, Some(name)) => format!(" --profile {}", quoted(name)),
            (None, None) => String::new(),
        };
        // The variable ranks below a file; as -b it would outrank the file.
        let is_typed = std::env::args_os().any(|word| names_servers(&word));
        Findings {
            all: Vec::new(),
            servers: if is_typed { servers } else { String::new() },
            properties,
        }
    }

    /// `command` is a command line without `klog` and without options for the connection.
    pub fn add(
        &mut self,
        (severity, check): (Severity, &'static str),
        problem: impl Into<String>,
        cause: impl Into<String>,
        command: &str,
    ) {
        let command = format!("klog {command}{}{}", self.servers, self.properties);
        self.all.push(Finding {
            severity,
            check,
            problem: problem.into(),
            cause: cause.into(),
            command,
        });
    }

    /// Adds a finding whose command examines one address again, with more `options`.
    pub fn add_for_address(
        &mut self,
        (severity, check): (Severity, &'static str),
        problem: String,
        cause: String,
        (address, options): (&str, &str),
    ) {
        let command = format!("klog doctor -b {}{}{options}", quoted(address), self.properties);
        self.all.push(Finding { severity, check, problem, cause, command });
    }

    /// Adds a note for each check that could not run.
    pub fn add_gaps(&mut self, facts: &Facts) {
        let user = facts.config.security.sasl.as_ref().map_or("NAME", |sasl| &sasl.username);
        for (subject, obstacle) in &facts.gaps {
            let (cause, command) = match obstacle {
                Obstacle::Right { operation, resource } => (
                    format!("this user lacks the right {operation} on {resource}"),
                    format!(
                        "acls create --allow {} --do {operation} --on {} --dry-run",
                        quoted(format!("User:{user}")),
                        quoted(resource)
                    ),
                ),
                Obstacle::Failure(cause) => (cause.clone(), "doctor --timeout 30s".to_owned()),
            };
            let problem = format!("cannot check {subject}");
            self.add((Severity::Note, "not-checked"), problem, cause, &command);
        }
    }

    /// The worst first; those of one check stay together.
    pub fn sorted(self) -> Vec<Finding> {
        let first_of = |check| self.all.iter().position(|it| it.check == check);
        let mut sorted = self.all.clone();
        sorted.sort_by_cached_key(|it| (it.severity, first_of(it.check)));
        sorted
    }
}

/// # Errors
/// If stdout cannot be written.
pub fn print(findings: &[Finding], format: ListFormat) -> anyhow::Result<()> {
    if format != ListFormat::Table {
        let mut rows = Rows::new(format);
        findings.iter().cloned().try_for_each(|finding| rows.push(finding))?;
        return rows.finish();
    }
    let is_coloured =
        anstream::AutoStream::choice(&std::io::stdout()) != anstream::ColorChoice::Never;
    let mut text = String::new();
    for alike in findings.chunk_by(|a, b| (a.severity, a.check) == (b.severity, b.check)) {
        let shown = if alike[0].severity == Severity::Note { usize::MAX } else { SHOWN };
        for finding in alike.iter().take(shown) {
            let (word, style) = finding.severity.word_and_style();
            let style = if is_coloured { style } else { Style::new() };
            let (problem, cause) = (wrapped(&finding.problem), wrapped(&finding.cause));
            let command = printable(finding.command.as_bytes());
            writeln!(text, "{style}{word:<8}{style:#} {problem}")?;
            writeln!(text, "  cause  {cause}\n  try    {command}\n")?;
        }
        if let Some(next) = alike.get(shown) {
            let more = alike.len() - shown;
            writeln!(text, "and {more} more of {}: --format plain shows all\n", next.check)?;
        }
    }
    let mut out = Stdout::new();
    out.buffer().extend_from_slice(text.as_bytes());
    out.flush()
}

/// Breaks a text at its spaces, for the column behind the labels.
fn wrapped(text: &str) -> String {
    const INDENT: &str = "\n         ";
    let (mut out, mut used) = (String::new(), 0);
    for word in printable(text.as_bytes()).split(' ') {
        if used > 0 {
            let fits = INDENT.len() + used + word.width() <= WIDTH;
            out.push_str(if fits { " " } else { INDENT });
            used = if fits { used + 1 } else { 0 };
        }
        out.push_str(word);
        used += word.width();
    }
    out
}
