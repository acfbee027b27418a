//! Reads a new password: from a terminal without echo, from stdin, or from a file.

use std::io::{BufRead, IsTerminal as _};
use std::path::Path;

use anyhow::Context as _;
use klog_base::Secret;
use klog_console::exit::{advise, usage};
use rustix::termios::{LocalModes, OptionalActions, Termios, tcgetattr, tcsetattr};

/// A longer first line is no password.
const MAX_BYTES: u64 = 4096;

/// # Errors
/// The password is empty, or was typed in two different ways.
pub async fn read(user: &str, file: Option<&Path>) -> anyhow::Result<Secret> {
    let password = match file {
        Some(file) => {
            let opened = std::fs::File::open(file);
            let opened = opened.with_context(|| format!("cannot read {}", file.display()))?;
            first_line(std::io::BufReader::new(opened))?
        }
        None if std::io::stdin().is_terminal() => {
            let _silent = Silence::begin()?;
            let first = ask(&format!("new password of {user}: ")).await?;
            anyhow::ensure!(
                ask("the same password again: ").await? == first,
                "the passwords differ"
            );
            first
        }
        None => type_line().await?,
    };
    if password.is_empty() {
        let error = usage("the password is empty");
        return Err(advise(error, "type one, or pass it on stdin or with --password-file"));
    }
    Ok(Secret::new(password))
}

async fn ask(question: &str) -> anyhow::Result<String> {
    anstream::eprint!("{question}");
    let line = type_line().await;
    anstream::eprintln!();
    line
}

/// Reads a line of stdin in its own thread, so that Ctrl-C ends the command meanwhile.
async fn type_line() -> anyhow::Result<String> {
    let (sender, receiver) = tokio::sync::oneshot::channel();
    let read = move || drop(sender.send(first_line(std::io::stdin().lock())));
    std::thread::Builder::new().name("password".into()).spawn(read)?;
    receiver.await.context("cannot read the password")?
}

fn first_line(input: impl BufRead) -> anyhow::Result<String> {
    let mut line = String::new();
    input.take(MAX_BYTES).read_line(&mut line).context("cannot read the password")?;
    if line.ends_with('\n') {
        line.pop();
        if line.ends_with('\r') {
            line.pop();
        }
    }
    Ok(line)
}

/// A terminal that does not show what is typed, until this value is dropped.
struct Silence(Termios);

impl Silence {
    fn begin() -> anyhow::Result<Silence> {
        let usual = tcgetattr(std::io::stdin()).context("cannot set up the terminal")?;
        let mut silent = usual.clone();
        silent.local_modes.remove(LocalModes::ECHO);
        tcsetattr(std::io::stdin(), OptionalActions::Flush, &silent)
            .context("cannot set up the terminal")?;
        Ok(Silence(usual))
    }
}

impl Drop for Silence {
    fn drop(&mut self) {
        // The terminal may be gone.
        let _ = tcsetattr(std::io::stdin(), OptionalActions::Flush, &self.0);
    }
}
