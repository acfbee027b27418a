//! stderr, shared by messages, the log and the progress bar.
//!
//! While a bar is shown, the cursor stays at the start of its line. A message first clears that
//! line, and the next frame of the bar appears below the message. So a message and a bar never
//! share a line, and a line of another process overwrites the bar.

use std::fmt::Display;
use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use parking_lot::Mutex;

use crate::hints::name_cluster;
use klog_base::printable_message;

const CLEAR_LINE: &str = "\r\x1b[2K";

/// True while the cursor's line shows a progress bar. Its lock also keeps lines whole.
static BAR_SHOWN: Mutex<bool> = Mutex::new(false);

/// True with `--quiet`.
static QUIET: AtomicBool = AtomicBool::new(false);

/// Silences [`note`].
pub fn set_quiet(quiet: bool) {
    QUIET.store(quiet, Relaxed);
}

/// Prints a line that the user has to see.
pub fn message(text: impl Display) {
    write_line(&text.to_string());
}

fn write_line(text: &str) {
    let text = name_cluster(text);
    let mut bar_shown = BAR_SHOWN.lock();
    clear_bar(&mut bar_shown);
    // A closed stderr is no reason to fail.
    let _ = anstream::stderr().write_all(format!("{text}\n").as_bytes());
}

/// Prints a line that helps, unless `--quiet` is given.
pub fn note(text: impl Display) {
    if !QUIET.load(Relaxed) {
        message(printable_message(&text.to_string()));
    }
}

/// Removes the bar, and holds the lock of [`BAR_SHOWN`] for ever: no message or bar follows. For a
/// process that ends at once.
pub fn close() {
    let mut bar_shown = BAR_SHOWN.lock();
    clear_bar(&mut bar_shown);
    std::mem::forget(bar_shown);
}

/// Replaces the bar by its next frame; an empty frame removes the bar.
pub fn draw_bar(frame: &str) {
    let mut bar_shown = BAR_SHOWN.lock();
    if frame.is_empty() {
        return clear_bar(&mut bar_shown);
    }
    // One write per frame: a line of another process cannot split it.
    let _ = io::stderr().write_all(format!("{CLEAR_LINE}{frame}\r").as_bytes());
    *bar_shown = true;
}

fn clear_bar(shown: &mut bool) {
    if std::mem::take(shown) {
        let _ = io::stderr().write_all(CLEAR_LINE.as_bytes());
    }
}

/// Writes the log's lines to stderr. The log writes each line at once.
pub struct LogWriter;

impl Write for LogWriter {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let text = String::from_utf8_lossy(line);
        let text = name_cluster(&text);
        let mut bar_shown = BAR_SHOWN.lock();
        clear_bar(&mut bar_shown);
        io::stderr().write_all(text.as_bytes()).map(|()| line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        io::stderr().flush()
    }
}
