//! A pseudo-terminal: klog behaves there as for a user who types.

use std::fs::File;
use std::io::{Read as _, Write as _};
use std::os::fd::OwnedFd;
use std::process::{Child, Command};
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::retry_on_intr;
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};

/// A test fails if klog prints nothing new for this long.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The user's side of a terminal.
pub struct Terminal {
    screen: File,
    path: String,
    /// Output that no call has returned yet.
    unread: Vec<u8>,
    /// Linux may lose the last output when the last stream closes, so this one stays open.
    held: File,
}

impl Terminal {
    /// Opens a terminal of 80 columns.
    pub fn open() -> Terminal {
        let terminal = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).expect("a terminal");
        grantpt(&terminal).and_then(|()| unlockpt(&terminal)).expect("it opens");
        let path = ptsname(&terminal, Vec::new()).expect("it has a name");
        let path = path.into_string().expect("its name is UTF-8");
        let held = File::options().read(true).write(true).open(&path);
        let held = held.expect("the terminal can be opened");
        Terminal { screen: File::from(terminal), path, unread: Vec::new(), held }
    }

    /// Runs a command with stdin, stdout and stderr on this terminal.
    pub fn spawn(&self, mut command: Command) -> Child {
        command.stdin(self.stream()).stdout(self.stream()).stderr(self.stream());
        command.spawn().expect("klog runs")
    }

    /// The command's side of this terminal, for a single stream.
    pub fn stream(&self) -> OwnedFd {
        let file = File::options().read(true).write(true).open(&self.path);
        file.expect("the terminal can be opened").into()
    }

    /// Types text; `\x04` is Ctrl-D.
    pub fn type_text(&mut self, text: &str) {
        self.screen.write_all(text.as_bytes()).expect("the terminal accepts input");
    }

    /// Waits for `wanted`, and returns all output up to its end.
    pub fn read_until(&mut self, wanted: &str) -> String {
        loop {
            let text = String::from_utf8_lossy(&self.unread).into_owned();
            if let Some(at) = text.find(wanted) {
                let length = at + wanted.len();
                self.unread = text.as_bytes()[length..].to_vec();
                return text[..length].to_owned();
            }
            assert!(self.read(), "{wanted:?} is missing in {text:?}");
        }
    }

    /// Waits until a command succeeds, and returns its remaining output.
    pub fn read_to_end(&mut self, mut child: Child) -> String {
        const END: &str = "[end of the output]";
        let mut held = self.held.try_clone().expect("the terminal can be written");
        let waiting = std::thread::spawn(move || {
            let status = child.wait();
            held.write_all(END.as_bytes()).expect("the terminal can be written");
            status.expect("it ends")
        });
        let output = self.read_until(END);
        assert!(waiting.join().expect("no panic").success(), "{output}");
        output[..output.len() - END.len()].to_owned()
    }

    /// Reads more output. False after the last command has closed the terminal.
    fn read(&mut self) -> bool {
        let deadline = Instant::now() + TIMEOUT;
        let timeout = Timespec { tv_sec: TIMEOUT.as_secs() as i64, tv_nsec: 0 };
        let mut watched = [PollFd::new(&self.screen, PollFlags::IN)];
        let ready = retry_on_intr(|| poll(&mut watched, Some(&timeout)));
        let ready = ready.expect("the terminal can be polled");
        assert!(ready > 0 && Instant::now() < deadline, "no output: {:?}", self.unread);
        let mut buffer = [0; 4096];
        // Linux reports EIO once no process has the terminal open.
        let read = self.screen.read(&mut buffer).unwrap_or(0);
        self.unread.extend_from_slice(&buffer[..read]);
        read > 0
    }
}
