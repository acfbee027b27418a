//! The pause between two reads with `--follow`.

use std::time::Duration;

/// Pause if the log has not grown.
const IDLE: Duration = Duration::from_millis(200);
/// Pause if the log has grown.
const BUSY: Duration = Duration::from_millis(20);

pub fn wait(came: bool) {
    std::thread::sleep(if came { BUSY } else { IDLE });
}
