//! A bar or spinner on stderr for long work. It appears after half a second, and leaves nothing
//! behind. Without a terminal there is none.

use std::fs::File;
use std::io::{self, IsTerminal as _};
use std::os::fd::AsFd as _;
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle, TermLike};
use parking_lot::Mutex;

use super::{stderr, terminal};

/// Shorter work needs no bar.
const DELAY: Duration = Duration::from_millis(500);
const FRAMES_PER_SECOND: u8 = 10;

/// The progress of a command. A hidden one costs nothing.
pub struct Progress {
    bar: ProgressBar,
}

impl Progress {
    /// Shows nothing.
    pub fn hidden() -> Progress {
        Progress { bar: ProgressBar::hidden() }
    }

    /// For reading stdin. Shows nothing if stdin is a terminal: a bar would disturb typing.
    pub fn for_stdin(shown: bool) -> Progress {
        let stdin = io::stdin();
        if stdin.is_terminal() {
            return Progress::hidden();
        }
        let file = stdin.as_fd().try_clone_to_owned().ok().map(File::from);
        let metadata = file.and_then(|file| file.metadata().ok());
        Progress::bytes(shown, metadata.filter(|m| m.is_file()).map(|m| m.len()))
    }

    /// For reading files of `total` bytes.
    pub fn of_files(shown: bool, total: u64) -> Progress {
        Progress::bytes(shown, Some(total))
    }

    /// For reading files while their contents are printed. Shows nothing if stdout is a terminal,
    /// where lines would push the bar around.
    pub fn between_lines(shown: bool, total: u64) -> Progress {
        Progress::of_files(shown && !io::stdout().is_terminal(), total)
    }

    /// A bar if the number of bytes is known, else a spinner with counts.
    pub fn bytes(shown: bool, total: Option<u64>) -> Progress {
        let progress = match total {
            Some(total) => Progress::draw(
                shown,
                ProgressBar::new(total),
                "{bar:20} {bytes}/{total_bytes} {bytes_per_sec} {msg} {eta}",
            ),
            None => Progress::draw(
                shown,
                ProgressBar::no_length(),
                "{spinner} {bytes} {bytes_per_sec} {msg}",
            ),
        };
        if shown {
            progress.bar.enable_steady_tick(Duration::from_millis(200));
        }
        progress
    }

    /// A bar over the time that the work takes, or a spinner if that is unknown.
    pub fn of_time(shown: bool, total: Option<Duration>) -> Progress {
        match total {
            Some(total) => Progress::draw(shown, ProgressBar::new(millis(total)), "{bar:20} {msg}"),
            None => Progress::draw(shown, ProgressBar::no_length(), "{spinner} {msg}"),
        }
    }

    fn draw(shown: bool, bar: ProgressBar, template: &str) -> Progress {
        if !shown {
            return Progress::hidden();
        }
        let line = Box::new(BarLine { start: Instant::now(), frame: Mutex::default() });
        bar.set_draw_target(ProgressDrawTarget::term_like_with_hz(line, FRAMES_PER_SECOND));
        if let Ok(style) = ProgressStyle::with_template(template) {
            bar.set_style(style);
        }
        Progress { bar }
    }

    /// Shows the elapsed time, and a message that is only made if someone sees it.
    pub fn time_goes(&self, elapsed: Duration, message: impl FnOnce() -> String) {
        if self.bar.is_hidden() {
            return;
        }
        self.bar.set_position(millis(elapsed));
        self.bar.set_message(message());
    }

    /// Adds `bytes`; `records` is the total so far.
    pub fn advance(&self, bytes: u64, records: u64) {
        self.advance_to(bytes, || format!("{records} records"));
    }

    /// Adds `bytes`, and shows a message that is only made if someone sees it.
    pub fn advance_to(&self, bytes: u64, message: impl FnOnce() -> String) {
        if self.bar.is_hidden() {
            return;
        }
        self.bar.inc(bytes);
        self.bar.set_message(message());
    }

    /// Removes the bar.
    pub fn finish(&self) {
        self.bar.finish_and_clear();
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.finish();
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

/// The terminal that indicatif draws on. It passes each frame to [`stderr::draw_bar`], from
/// [`DELAY`] on.
#[derive(Debug)]
struct BarLine {
    start: Instant,
    frame: Mutex<String>,
}

impl TermLike for BarLine {
    fn width(&self) -> u16 {
        // In the last column the cursor would go to the next line.
        let width = terminal::width(&io::stderr()).map_or(80, |width| width - 1);
        u16::try_from(width).unwrap_or(u16::MAX)
    }

    fn move_cursor_up(&self, _: usize) -> io::Result<()> {
        Ok(())
    }

    fn move_cursor_down(&self, _: usize) -> io::Result<()> {
        Ok(())
    }

    fn move_cursor_right(&self, _: usize) -> io::Result<()> {
        Ok(())
    }

    fn move_cursor_left(&self, _: usize) -> io::Result<()> {
        Ok(())
    }

    fn write_line(&self, text: &str) -> io::Result<()> {
        self.write_str(text)
    }

    fn write_str(&self, text: &str) -> io::Result<()> {
        self.frame.lock().push_str(text);
        Ok(())
    }

    fn clear_line(&self) -> io::Result<()> {
        self.frame.lock().clear();
        Ok(())
    }

    fn flush(&self) -> io::Result<()> {
        let frame = std::mem::take(&mut *self.frame.lock());
        if self.start.elapsed() >= DELAY {
            stderr::draw_bar(frame.trim_end());
        }
        Ok(())
    }
}
