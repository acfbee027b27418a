//! A command on a pseudo-terminal, and an emulator that shows what a user would see.

use std::fs::File;
use std::io::{Read as _, Write as _};
use std::process::{Child, Command};
use std::time::Instant;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{Mode, OFlags};
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use rustix::termios::{LocalModes, Winsize, tcgetattr, tcsetwinsize};

use crate::signal::{self, Signal};
use crate::wait::{PATIENCE, until};

pub struct Screen {
    keyboard: File,
    /// The command's side. Linux may lose the last output when the last stream closes.
    held: File,
    emulator: vt100::Parser,
    child: Child,
    /// All that the command has written.
    pub bytes: Vec<u8>,
}

impl Screen {
    pub fn start(klog: &Command, columns: u16, rows: u16) -> Screen {
        let flags = OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC;
        let keyboard = openpt(flags).expect("a terminal");
        grantpt(&keyboard).and_then(|()| unlockpt(&keyboard)).expect("it opens");
        tcsetwinsize(&keyboard, size(columns, rows)).expect("it has a size");
        let path = ptsname(&keyboard, Vec::new()).expect("it has a name");
        let flags = OFlags::RDWR | OFlags::NOCTTY | OFlags::CLOEXEC;
        let held = File::from(rustix::fs::open(&path, flags, Mode::empty()).expect("it opens"));
        // Only a controlling terminal signals a new size.
        let mut command = Command::new("setsid");
        command.arg("--ctty").arg(klog.get_program()).args(klog.get_args());
        klog.get_envs().for_each(|(name, _)| _ = command.env_remove(name));
        let stream = || held.try_clone().expect("a terminal can be shared");
        command.env("TERM", "xterm-256color").stdin(stream()).stdout(stream()).stderr(stream());
        let (child, emulator) =
            (command.spawn().expect("setsid runs"), vt100::Parser::new(rows, columns, 0));
        Screen { keyboard: keyboard.into(), held, emulator, child, bytes: Vec::new() }
    }

    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    pub fn press(&mut self, keys: &str) {
        self.keyboard.write_all(keys.as_bytes()).expect("the terminal accepts input");
    }

    pub fn signal(&self, signal: Signal) {
        signal::send(&self.child, signal);
    }

    /// Sends SIGHUP, as a closed terminal does, and waits for the end.
    pub fn hang_up(&mut self) {
        while self.child.try_wait().is_ok_and(|status| status.is_none()) {
            self.signal(Signal::HUP);
            self.read();
        }
    }

    pub fn resize(&mut self, columns: u16, rows: u16) {
        self.emulator.screen_mut().set_size(rows, columns);
        tcsetwinsize(&self.keyboard, size(columns, rows)).expect("it has a size");
    }

    pub fn lines(&self) -> Vec<String> {
        let screen = self.emulator.screen();
        screen.rows(0, screen.size().1).collect()
    }

    /// The screen as one text, in which a line that the terminal has wrapped is whole.
    pub fn text(&self) -> String {
        self.emulator.screen().contents()
    }

    /// Waits until the lines of the screen fulfil a condition.
    #[track_caller]
    pub fn until(&mut self, what: &str, condition: impl Fn(&[String]) -> bool) {
        let end = Instant::now() + PATIENCE;
        while !condition(&self.lines()) {
            let is_running = self.read() || self.child.try_wait().is_ok_and(|it| it.is_none());
            assert!(is_running && Instant::now() < end, "not {what}:\n{}", self.lines().join("\n"));
        }
    }

    /// Waits for a line that has all these parts.
    #[track_caller]
    pub fn until_line(&mut self, parts: &[&str]) {
        let has_all = |line: &String| parts.iter().all(|part| line.contains(part));
        self.until(&format!("a line with {parts:?}"), |lines| lines.iter().any(has_all));
    }

    /// Waits for the end, asserts that the terminal is as before, and returns the exit code.
    #[track_caller]
    pub fn until_clean_end(&mut self) -> Option<i32> {
        let status = until("the command ends", || {
            self.read();
            self.child.try_wait().expect("a child can be waited for")
        });
        const END: &str = "[end of the output]";
        self.held.write_all(END.as_bytes()).expect("the terminal can be written");
        until("the output ends", || {
            self.read();
            self.bytes.ends_with(END.as_bytes()).then_some(())
        });
        let screen = self.emulator.screen();
        assert!(!screen.alternate_screen() && !screen.hide_cursor());
        assert_eq!(screen.contents().trim(), END);
        let modes = tcgetattr(&self.held).expect("it has modes").local_modes;
        assert!(modes.contains(LocalModes::ECHO | LocalModes::ICANON | LocalModes::ISIG));
        status.code()
    }

    /// Shows more output; false if none came within a moment.
    fn read(&mut self) -> bool {
        let moment = Timespec { tv_sec: 0, tv_nsec: 50_000_000 };
        if poll(&mut [PollFd::new(&self.keyboard, PollFlags::IN)], Some(&moment)) != Ok(1) {
            return false;
        }
        let mut buffer = vec![0; 1 << 16];
        let read = self.keyboard.read(&mut buffer).expect("the terminal can be read");
        self.emulator.process(&buffer[..read]);
        self.bytes.extend_from_slice(&buffer[..read]);
        true
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
    }
}

fn size(columns: u16, rows: u16) -> Winsize {
    Winsize { ws_col: columns, ws_row: rows, ws_xpixel: 0, ws_ypixel: 0 }
}
