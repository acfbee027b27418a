//! The common part of the administrative commands: options, connection, confirmation.

use std::io::IsTerminal as _;
use std::pin::Pin;

use anyhow::Context as _;
use klog_client::{Admin, Client, Role};

use crate::client_args::ClientArgs;
use crate::connect::{self, Properties};
use crate::exit::{Ended, advise, usage};
use crate::logging::{self, LogArgs};
use crate::output::ListFormat;
use crate::signals::Signals;
use klog_base::printable_message;

/// Options of every subcommand.
#[derive(clap::Args, Debug, Clone)]
pub struct Common {
    /// How to print the result
    #[arg(long, value_enum, default_value = "table", display_order = 700)]
    pub format: ListFormat,
    #[command(flatten)]
    pub client: ClientArgs,
}

/// Options of every subcommand that changes something.
#[derive(clap::Args, Debug, Clone)]
pub struct Change {
    /// Print the planned changes, but change nothing
    #[arg(long, display_order = 600)]
    pub dry_run: bool,
}

/// Options of every subcommand that deletes something.
#[derive(clap::Args, Debug, Clone)]
pub struct Destroy {
    #[command(flatten)]
    pub change: Change,
    /// Do not ask for confirmation
    ///
    /// Required if stdin or stderr is not a terminal.
    #[arg(short, long, display_order = 601)]
    pub yes: bool,
}

/// Runs an administrative command until it ends or a signal arrives.
///
/// # Errors
/// The error of the command, or the signal.
pub fn run(log: &LogArgs, work: impl Future<Output = anyhow::Result<()>>) -> anyhow::Result<()> {
    run_boxed(log, Box::pin(work))
}

fn run_boxed(
    log: &LogArgs,
    work: Pin<Box<dyn Future<Output = anyhow::Result<()>> + '_>>,
) -> anyhow::Result<()> {
    logging::start(log);
    klog_client::runtime()?.block_on(async {
        let mut signals = Signals::install_for_command()?;
        tokio::select! {
            done = work => done,
            kind = signals.wait() => Err(Ended::Signal(kind).into()),
        }
    })
}

/// Connects to the cluster.
///
/// # Errors
/// If a property is refused, or no broker answers in time.
pub async fn client(args: &ClientArgs) -> anyhow::Result<Client> {
    let properties = Properties::gather(args, Role::Admin)?;
    let (config, ()) = properties.configs(Role::Admin, args.timeout(), |_| Ok(()))?;
    connect::connect(config).await
}

/// [`client`] for commands that only need its administrative requests.
///
/// # Errors
/// As [`client`].
pub async fn admin(common: &Common) -> anyhow::Result<Admin> {
    Ok(Admin::new(&client(&common.client).await?))
}

/// Whether a person can answer a question.
pub fn can_ask() -> bool {
    std::io::stdin().is_terminal() && std::io::stderr().is_terminal()
}

impl Destroy {
    /// Asks for confirmation, unless --yes was given. `action` is for example `delete topic
    /// events`.
    ///
    /// # Errors
    /// If the answer is no, or there is no terminal to ask on.
    pub async fn confirm(&self, action: &str) -> anyhow::Result<()> {
        if self.yes {
            return Ok(());
        }
        if !can_ask() {
            let error = usage(format!("no terminal to ask on: {action}?"));
            return Err(advise(error, "--yes confirms this; --dry-run only shows the changes"));
        }
        let servers = connect::connected_servers().and_then(<[_]>::first);
        let place = servers.map_or(String::new(), |server| format!("cluster at {server}: "));
        anstream::eprint!("{place}{}? [y/N] ", printable_message(action));
        let answer = read_answer().await.context("cannot read the answer")?;
        match answer.trim() {
            "y" | "Y" | "yes" => Ok(()),
            _ => Err(anyhow::anyhow!("nothing was changed")),
        }
    }
}

/// Reads a line of stdin in its own thread, so that Ctrl-C ends the command meanwhile.
async fn read_answer() -> std::io::Result<String> {
    let (sender, receiver) = tokio::sync::oneshot::channel();
    std::thread::Builder::new().name("answer".into()).spawn(move || {
        let mut answer = String::new();
        let _ = sender.send(std::io::stdin().read_line(&mut answer).map(|_| answer));
    })?;
    receiver.await.unwrap_or_else(|_| Ok(String::new()))
}
