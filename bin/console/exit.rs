//! Error messages and exit codes. The exit code follows from the chain of causes.

use std::fmt;
use std::process::ExitCode;

use clap::builder::styling::{AnsiColor, Style};

use crate::output::{close_stderr, message};
use klog_base::printable_message;

/// How a command ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// The reader of the output has closed the pipe. This is no error.
    BrokenPipe,
    /// The command failed.
    Failed,
    /// The command line is wrong.
    Usage,
    /// klog has a bug.
    Internal,
    /// Ctrl-C.
    Interrupted,
    /// SIGTERM.
    Terminated,
    /// SIGHUP: the terminal was closed.
    HungUp,
}

impl Kind {
    /// The process's exit code.
    pub fn code(self) -> u8 {
        match self {
            Kind::BrokenPipe => 0,
            Kind::Failed => 1,
            Kind::Usage => 2,
            Kind::Internal => 70,
            Kind::Interrupted => 130,
            Kind::Terminated => 143,
            Kind::HungUp => 129,
        }
    }
}

impl From<Kind> for ExitCode {
    fn from(kind: Kind) -> ExitCode {
        kind.code().into()
    }
}

/// Ends the process at once, without a progress bar left behind.
pub fn now(kind: Kind) -> ! {
    close_stderr();
    std::process::exit(kind.code().into())
}

/// A cause that decides the [`Kind`]. An error without such a cause is [`Kind::Failed`].
#[derive(Debug, thiserror::Error)]
pub enum Ended {
    /// A mistake in the command line that clap cannot find.
    #[error("{0}")]
    Usage(String),
    /// The reader of stdout has closed the pipe.
    #[error("the reader of the output has closed the pipe")]
    BrokenPipe,
    /// A signal stopped the command.
    #[error("{}", match .0 { Kind::Terminated => "stopped by SIGTERM", Kind::HungUp => "stopped by SIGHUP", _ => "interrupted" })]
    Signal(Kind),
}

/// An error in the command line, for example in the combination of two options.
pub fn usage(message: impl Into<String>) -> anyhow::Error {
    Ended::Usage(message.into()).into()
}

/// An error with a hint. It displays as the error alone.
#[derive(Debug)]
struct Advised {
    error: anyhow::Error,
    hint: String,
}

impl fmt::Display for Advised {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.error, f)
    }
}

impl std::error::Error for Advised {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        self.error.source()
    }
}

/// Adds a hint to the error of a result.
pub trait Hint<T> {
    /// `hint` says what to try next: a command, or a sentence without a full stop.
    fn hint(self, hint: impl Into<String>) -> anyhow::Result<T>;
}

impl<T, E: Into<anyhow::Error>> Hint<T> for Result<T, E> {
    fn hint(self, hint: impl Into<String>) -> anyhow::Result<T> {
        self.map_err(|error| advise(error.into(), hint))
    }
}

/// [`Hint`] for a bare error.
pub fn advise(error: impl Into<anyhow::Error>, hint: impl Into<String>) -> anyhow::Error {
    let error: anyhow::Error = error.into();
    let kind = kind_of(&error);
    let advised = anyhow::Error::new(Advised { error, hint: hint.into() });
    match kind {
        // `Advised` hides the error that it wraps, and `kind_of` has to find a usage error.
        Kind::Usage => advised.context(UsageMark),
        _ => advised,
    }
}

/// Marks a chain as a usage error. It is never printed.
#[derive(Debug)]
struct UsageMark;

impl fmt::Display for UsageMark {
    fn fmt(&self, _: &mut fmt::Formatter<'_>) -> fmt::Result {
        Ok(())
    }
}

fn kind_of(error: &anyhow::Error) -> Kind {
    if error.downcast_ref::<UsageMark>().is_some() {
        return Kind::Usage;
    }
    let ended = error.chain().find_map(|cause| cause.downcast_ref::<Ended>());
    match ended {
        Some(Ended::Usage(_)) => Kind::Usage,
        Some(Ended::BrokenPipe) => Kind::BrokenPipe,
        Some(Ended::Signal(kind)) => *kind,
        None => Kind::Failed,
    }
}

/// Prints a command's error and then its omissions, and returns the exit code.
pub fn conclude(result: anyhow::Result<()>) -> ExitCode {
    let code = result.map_or_else(|error| report(&error), |()| ExitCode::SUCCESS);
    let omissions = crate::omissions::take();
    for omission in &omissions {
        message(styled(&lines(omission)));
    }
    if code == ExitCode::SUCCESS && !omissions.is_empty() { Kind::Failed.into() } else { code }
}

/// Prints a command's error to stderr, and returns the exit code.
pub fn report(error: &anyhow::Error) -> ExitCode {
    let kind = kind_of(error);
    match kind {
        // An interrupted command has already reported its unfinished work.
        Kind::BrokenPipe | Kind::Interrupted | Kind::Terminated | Kind::HungUp => {}
        Kind::Failed | Kind::Usage | Kind::Internal => message(styled(&lines(error))),
    }
    kind.into()
}

/// `klog: what failed`, a line per cause, `hint: what to try`.
fn lines(error: &anyhow::Error) -> Vec<String> {
    let mut out: Vec<String> = Vec::new();
    let mut last = String::new();
    for text in error.chain().map(ToString::to_string).filter(|text| !text.is_empty()) {
        // Some errors contain the text of their source.
        if last.contains(&text) {
            continue;
        }
        out.push(if out.is_empty() {
            format!("klog: {text}")
        } else {
            format!("  because {text}")
        });
        last = text;
    }
    let hint = error.chain().find_map(|cause| cause.downcast_ref::<Advised>());
    out.extend(hint.map(|advised| format!("hint: {}", advised.hint)));
    out.iter().map(|line| printable_message(line)).collect()
}

/// Colours `klog:` and `hint:`. anstream removes the colours where they are not wanted.
pub fn styled(lines: &[String]) -> String {
    const RED: Style = AnsiColor::Red.on_default().bold();
    const CYAN: Style = AnsiColor::Cyan.on_default().bold();
    let paint = |style: Style, word: &str, rest: &str| format!("{style}{word}{style:#}{rest}");
    let line = |line: &String| match (line.strip_prefix("klog:"), line.strip_prefix("hint:")) {
        (Some(rest), _) => paint(RED, "klog:", rest),
        (_, Some(rest)) => paint(CYAN, "hint:", rest),
        _ => line.clone(),
    };
    lines.iter().map(line).collect::<Vec<_>>().join("\n")
}

/// Lets a panic in any thread print one line and ask for a bug report.
pub fn install_panic_message() {
    std::panic::set_hook(Box::new(|panic| {
        let payload = panic.payload();
        let text = payload.downcast_ref::<&str>().map(|s| (*s).to_owned());
        let text = text.or_else(|| payload.downcast_ref::<String>().cloned()).unwrap_or_default();
        let place = panic.location().map(ToString::to_string).unwrap_or_default();
        message(styled(&[format!("klog: bug at {place}: {text}")]));
        if std::env::var_os("RUST_BACKTRACE").is_some() {
            message(std::backtrace::Backtrace::force_capture());
        } else {
            let hint = "hint: please report this bug, with the output of RUST_BACKTRACE=1";
            message(styled(&[hint.to_owned()]));
        }
    }));
}

#[cfg(test)]
mod tests {
    use super::*;
    use anyhow::Context as _;

    #[test]
    fn error_shows_failure_then_causes_then_hint() {
        let error = Err::<(), _>(std::io::Error::other("connection refused"))
            .context("no broker answers at 127.0.0.1:9092")
            .hint("start one with `klog serve`")
            .unwrap_err();
        assert_eq!(
            lines(&error),
            [
                "klog: no broker answers at 127.0.0.1:9092",
                "  because connection refused",
                "hint: start one with `klog serve`"
            ]
        );
        assert_eq!(kind_of(&error), Kind::Failed);
    }

    #[test]
    fn kind_survives_hints_and_context() {
        assert_eq!(kind_of(&advise(usage("-p twice"), "once will do")), Kind::Usage);
        assert_eq!(lines(&advise(usage("-p twice"), "once")), ["klog: -p twice", "hint: once"]);
        let pipe = anyhow::Error::from(Ended::BrokenPipe).context("cannot write");
        assert_eq!(kind_of(&pipe), Kind::BrokenPipe);
    }
}
