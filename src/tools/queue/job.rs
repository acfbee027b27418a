//! Runs the command of `--exec` for one record, in a process group that never outlives klog.

use std::ffi::OsStr;
use std::io::PipeReader;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::process::ExitStatusExt as _;
use std::path::Path;
use std::process::{ExitStatus, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::time::Duration;

use bytes::Bytes;
use klog_client::ShareRecord;
use rustix::io::ioctl_fionread;
use rustix::process::{Pid, Signal, kill_process_group, test_kill_process_group};
use tokio::io::AsyncWriteExt as _;
use tokio::net::unix::pipe;
use tokio::process::{Child, Command};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::QueueError;

/// Leads the group. Its stdin ends without a line if klog dies, also by kill -9.
const GUARD: &str = "trap '' TERM INT HUP; read -r _ || kill -KILL 0";
/// The time to finish after klog is asked to stop, and again between SIGTERM and SIGKILL. Both fit into
/// the five seconds after which klog aborts.
const GRACE: Duration = Duration::from_millis(1800);
/// Keys and headers may fill so much of the environment. Linux allows 128 KiB for one variable.
const ENVIRONMENT_BYTES: usize = 64 << 10;
/// These report a missing script with an exit code that a script may have too.
const INTERPRETERS: [&str; 9] =
    ["sh", "bash", "dash", "zsh", "python", "perl", "ruby", "node", "php"];
/// `EX_DATAERR`.
const BAD_RECORD: i32 = 65;
/// `EX_TEMPFAIL`.
const TRY_AGAIN: i32 = 75;

/// The end of a job. Only the first three are its verdict on the record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    Succeeded,
    TriesAgain,
    Rejects(ExitStatus),
    /// The record is bad, or the command is broken.
    Failed(ExitStatus),
    /// Failed without reading a byte of the value, as a command does that cannot start.
    FailedUnread(ExitStatus),
    /// By this signal.
    Killed(i32),
    TimedOut,
    /// The shell cannot run the command.
    NotRun(ExitStatus),
    /// klog has ended the job, because it stops.
    Stopped,
}

impl Ending {
    fn of(status: ExitStatus) -> Ending {
        match status.code() {
            Some(0) => Ending::Succeeded,
            Some(TRY_AGAIN) => Ending::TriesAgain,
            Some(BAD_RECORD) => Ending::Rejects(status),
            Some(126 | 127) => Ending::NotRun(status),
            // A shell reports the signal that has ended its child so.
            Some(code @ 129..=192) => Ending::Killed(code - 128),
            Some(_) => Ending::Failed(status),
            None => Ending::Killed(status.signal().unwrap_or(0)),
        }
    }
}

/// Dropping it kills its processes.
pub(crate) struct Job {
    guard: Child,
    group: Pid,
    shell: Child,
    /// `None` for an empty value.
    input: Option<JobInput>,
}

/// The pipe with the value.
struct JobInput {
    reader: PipeReader,
    written: Arc<AtomicU64>,
}

impl JobInput {
    fn feed(mut value: Bytes) -> std::io::Result<JobInput> {
        let (reader, writer) = std::io::pipe()?;
        let mut writer = pipe::Sender::from_owned_fd(writer.into())?;
        let input = JobInput { reader, written: Arc::default() };
        let written = input.written.clone();
        tokio::spawn(async move {
            // The command need not read its input.
            while let Ok(bytes @ 1..) = writer.write_buf(&mut value).await {
                written.fetch_add(bytes as u64, SeqCst);
            }
        });
        Ok(input)
    }

    fn is_unread(&self) -> bool {
        ioctl_fionread(&self.reader).is_ok_and(|unread| unread >= self.written.load(SeqCst))
    }
}

impl Job {
    /// # Errors
    /// If the shell cannot parse the command. Its exit code would reject every record.
    pub(crate) async fn check_syntax(command: &str) -> Result<(), QueueError> {
        let mut shell = Command::new("sh");
        shell.args(["-n", "-c", command]).stdin(Stdio::null());
        let status = shell.status().await.map_err(QueueError::Shell)?;
        // A signal, such as Ctrl-C, says nothing about the command.
        if status.code().unwrap_or(0) == 0 { Ok(()) } else { Err(QueueError::Syntax) }
    }

    /// # Errors
    /// If `sh` does not start.
    pub(crate) fn start(command: &str, held: &ShareRecord) -> Result<Job, QueueError> {
        let mut guard = Command::new("sh");
        guard.args(["-c", GUARD]).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        let guard = guard.process_group(0).spawn().map_err(QueueError::Shell)?;
        let group = guard.id().and_then(|id| Pid::from_raw(i32::try_from(id).ok()?));
        let group = group.ok_or(QueueError::ShellEnded)?;
        let value = held.record.value.clone().unwrap_or_default();
        let input = JobInput::feed(value.clone()).map_err(QueueError::Pipe)?;
        let mut shell = Command::new("sh");
        shell
            .args(["-c", command])
            .stdin(input.reader.try_clone().map_err(QueueError::Pipe)?)
            .process_group(group.as_raw_nonzero().get());
        describe(&mut shell, held);
        let shell = shell.spawn().map_err(QueueError::Shell)?;
        Ok(Job { guard, group, shell, input: (!value.is_empty()).then_some(input) })
    }

    /// Waits for the job. Ends it after `limit`, or soon after `stop`.
    pub(crate) async fn finish(
        mut self,
        limit: Option<Duration>,
        stop: CancellationToken,
    ) -> Ending {
        let ending = tokio::select! {
            biased;
            Ok(status) = self.shell.wait() => {
                self.dismiss_guard().await;
                let is_unread = self.input.as_ref().is_some_and(JobInput::is_unread);
                return match Ending::of(status) {
                    Ending::Failed(status) if is_unread => Ending::FailedUnread(status),
                    ending => ending,
                };
            }
            () = sleep(limit.unwrap_or_default()), if limit.is_some() => Ending::TimedOut,
            () = async { stop.cancelled().await; sleep(GRACE).await } => Ending::Stopped,
        };
        // Signals fail only if all processes have ended.
        let (_, deadline) = (kill_process_group(self.group, Signal::TERM), Instant::now() + GRACE);
        drop(tokio::time::timeout_at(deadline, self.shell.wait()).await);
        self.dismiss_guard().await;
        while test_kill_process_group(self.group).is_ok() {
            if Instant::now() >= deadline {
                let _ = kill_process_group(self.group, Signal::KILL);
                break;
            }
            sleep(GRACE / 100).await;
        }
        drop(self.shell.wait().await);
        ending
    }

    async fn dismiss_guard(&mut self) {
        if let Some(mut stdin) = self.guard.stdin.take() {
            // The job may have killed its whole group.
            drop(stdin.write_all(b"\n").await);
        }
        drop(self.guard.wait().await);
    }
}

/// The script of a command such as `python3 job.py`, if the file does not exist.
pub(crate) fn missing_script(command: &str) -> Option<&str> {
    let words = command.trim_start().lines().next()?.split_whitespace();
    let mut words = words.skip_while(|word| *word == "exec");
    let program = words.next()?.rsplit('/').next()?;
    // Other options may take a module or code as their value.
    let script =
        words.find(|word| !["-u", "-B", "-O", "-w", "-x", "-eu", "-eux"].contains(word))?;
    let program = program.trim_end_matches(|it: char| it.is_ascii_digit() || it == '.');
    let is_literal = script.chars().all(|it| it.is_alphanumeric() || "/._-".contains(it));
    // node adds a missing extension.
    let is_file = is_literal && !script.starts_with('-') && Path::new(script).extension().is_some();
    // Some shells also search the PATH.
    let path = std::env::var_os("PATH").unwrap_or_default();
    let mut folders = std::env::split_paths(&path).chain([".".into()]);
    (INTERPRETERS.contains(&program) && is_file && !folders.any(|it| it.join(script).exists()))
        .then_some(script)
}

/// Sets the variables of a record. A key or header that no variable can hold is left out.
fn describe(shell: &mut Command, held: &ShareRecord) {
    let record = &held.record;
    let inherited = std::env::vars_os().map(|(name, _)| name);
    for name in
        inherited.filter(|it| it == "KLOG_KEY" || it.as_bytes().starts_with(b"KLOG_HEADER_"))
    {
        shell.env_remove(name);
    }
    shell.env("KLOG_TOPIC", record.topic.as_str());
    shell.env("KLOG_PARTITION", record.partition.to_string());
    shell.env("KLOG_OFFSET", record.offset.to_string());
    shell.env("KLOG_DELIVERIES", held.deliveries.to_string());
    let letter = |it: &u8| if it.is_ascii_alphanumeric() { it.to_ascii_uppercase() } else { b'_' };
    let headers = record.headers.iter().map(|klog_client::Header { key: name, value }| {
        let name = String::from_iter(name.iter().map(letter).map(char::from));
        (format!("KLOG_HEADER_{name}"), value)
    });
    let mut room = ENVIRONMENT_BYTES;
    for (name, value) in [("KLOG_KEY".to_owned(), &record.key)].into_iter().chain(headers) {
        let Some(value) = value else { continue };
        match room.checked_sub(name.len() + value.len()).filter(|_| !value.contains(&0)) {
            Some(left) => {
                room = left;
                shell.env(name, OsStr::from_bytes(value));
            }
            None => tracing::warn!(
                offset = record.offset,
                "{name:.60} is not set: it is too long, or has a zero byte"
            ),
        }
    }
}
