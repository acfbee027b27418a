//! Child processes with a deadline, so that a hanging child fails its test.

use std::io::{Read, Write};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use crate::signal::{self, Signal};
use crate::wait::{ensure, within};

/// The output of a finished child.
#[derive(Debug)]
pub struct Finished {
    pub ok: bool,
    pub stdout: Vec<u8>,
    pub stderr: String,
}

impl Finished {
    /// Returns stdout, and fails if the child failed.
    pub fn output(self) -> Vec<u8> {
        assert!(self.ok, "failed: {}\n{}", self.stderr, String::from_utf8_lossy(&self.stdout));
        self.stdout
    }

    pub fn text(self) -> String {
        String::from_utf8(self.output()).expect("the output is UTF-8")
    }
}

/// Runs `command` with `input` on stdin. Kills it and panics after `deadline`.
pub fn run(command: &mut Command, input: &[u8], deadline: Duration) -> Finished {
    Running::start(command, input).finish(deadline)
}

/// A child whose output is collected in the background.
pub struct Running {
    name: String,
    child: Child,
    stdout: CollectedOutput,
    stderr: CollectedOutput,
}

/// The output of a pipe so far, and the thread that reads it.
struct CollectedOutput(Arc<Mutex<Vec<u8>>>, Option<thread::JoinHandle<()>>);

impl Running {
    pub fn start(command: &mut Command, input: &[u8]) -> Running {
        let name = format!("{command:?}");
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command
            .spawn()
            .unwrap_or_else(|e| panic!("{name}: {e}; tests/peers/get fetches what is missing"));
        let mut stdin = child.stdin.take().expect("stdin is piped");
        let input = input.to_vec();
        // A child that ends early closes its stdin. The test then sees its exit code.
        thread::spawn(move || stdin.write_all(&input).ok());
        let stdout = CollectedOutput::from(child.stdout.take().expect("stdout is piped"));
        let stderr = CollectedOutput::from(child.stderr.take().expect("stderr is piped"));
        Running { name, child, stdout, stderr }
    }

    /// Waits until the child has printed `lines` lines.
    pub fn wait_for_lines(&self, lines: usize, deadline: Duration) {
        let has_printed = || ensure(self.stdout.lines() >= lines, self.stdout.lines());
        let what = format!("{} prints {lines} lines", self.name);
        within(deadline).every(Duration::from_millis(5)).until(&what, has_printed);
    }

    /// The complete lines that the child has printed so far.
    pub fn lines(&self) -> Vec<String> {
        let all = self.stdout.0.lock().expect("nobody panics with the output");
        let text = String::from_utf8_lossy(&all);
        text.split_inclusive('\n')
            .filter_map(|it| Some(it.strip_suffix('\n')?.to_owned()))
            .collect()
    }

    pub fn signal(&self, signal: Signal) {
        signal::send(&self.child, signal);
    }

    /// Sends SIGTERM, and waits for the end.
    pub fn stop(self, deadline: Duration) -> Finished {
        signal::send(&self.child, Signal::TERM);
        self.finish(deadline)
    }

    pub fn finish(mut self, deadline: Duration) -> Finished {
        let end = Instant::now() + deadline;
        let (status, late) = loop {
            if let Some(status) = self.child.try_wait().expect("a child can be waited for") {
                break (status, false);
            }
            if Instant::now() > end {
                self.child.kill().ok();
                break (self.child.wait().expect("a killed child ends"), true);
            }
            thread::sleep(Duration::from_millis(5));
        };
        let stdout = self.stdout.all();
        let stderr = String::from_utf8_lossy(&self.stderr.all()).into_owned();
        assert!(
            !late,
            "{} still ran after {deadline:?}\n{stderr}\n{}",
            self.name,
            String::from_utf8_lossy(&stdout)
        );
        Finished { ok: status.success(), stdout, stderr }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
    }
}

impl CollectedOutput {
    fn from(mut pipe: impl Read + Send + 'static) -> CollectedOutput {
        let all = Arc::new(Mutex::new(Vec::new()));
        let sink = Arc::clone(&all);
        let reader = thread::spawn(move || {
            let mut piece = vec![0; 1 << 16];
            while let Ok(n @ 1..) = pipe.read(&mut piece) {
                sink.lock().expect("nobody panics with the output").extend_from_slice(&piece[..n]);
            }
        });
        CollectedOutput(all, Some(reader))
    }

    fn lines(&self) -> usize {
        let all = self.0.lock().expect("nobody panics with the output");
        all.iter().filter(|byte| **byte == b'\n').count()
    }

    /// The complete output, once the child has ended.
    fn all(&mut self) -> Vec<u8> {
        if let Some(reader) = self.1.take() {
            reader.join().expect("the reader does not panic");
        }
        std::mem::take(&mut *self.0.lock().expect("nobody panics with the output"))
    }
}
