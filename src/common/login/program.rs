//! Runs the programs that print credentials. No error quotes their arguments or their output.

use std::io;
use std::process::Stdio;
use std::time::Duration;

use futures_util::future::BoxFuture;
use tokio::io::AsyncReadExt as _;
use tokio::process::Command;

use crate::TOKEN_COMMAND;
use crate::source::{Fetched, MAX_BYTES, bearer, unavailable, unusable};
use klog_base::Secret;
use klog_net::Dialer;
use klog_oauth::{CredentialSource, token_of};

const TIMEOUT: Duration = Duration::from_secs(60);

/// A line for the shell that prints a token.
pub(crate) struct TokenCommand(pub Secret);

impl CredentialSource for TokenCommand {
    fn fetch<'a>(&'a self, _: &'a Dialer) -> BoxFuture<'a, Fetched> {
        Box::pin(async move {
            let token = token_of(&output(TOKEN_COMMAND, shell(self.0.expose())).await?);
            let wrong =
                || unusable(TOKEN_COMMAND, "the program must print one token and nothing else");
            token.map(bearer).ok_or_else(wrong)
        })
    }
}

pub(crate) fn shell(line: &str) -> Command {
    let mut command = Command::new("/bin/sh");
    command.args(["-c", line]);
    command
}

/// The program shares stderr, for its prompts and errors, but not stdin, which may hold records.
pub(crate) async fn output(origin: &str, mut command: Command) -> Fetched<Vec<u8>> {
    let run = async {
        let mut child =
            command.stdin(Stdio::null()).stdout(Stdio::piped()).kill_on_drop(true).spawn()?;
        let (stdout, mut text) = (child.stdout.take().expect("stdout is piped"), Vec::new());
        if stdout.take(MAX_BYTES + 1).read_to_end(&mut text).await? as u64 > MAX_BYTES {
            return Err(io::Error::other("the program printed more than 1 MiB"));
        }
        match child.wait().await? {
            status if status.success() => Ok(text),
            status => Err(io::Error::other(format!("the program ended with {status}"))),
        }
    };
    let late = |_| Err(io::Error::other(format!("the program did not end within {TIMEOUT:?}")));
    let ended = tokio::time::timeout(TIMEOUT, run).await.unwrap_or_else(late);
    ended.map_err(|cause| unavailable(origin, cause))
}
