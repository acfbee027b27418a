//! The width of a terminal.

use std::io::IsTerminal;
use std::os::fd::AsFd;

/// For terminals that do not report a width, or report an impossible one.
const USUAL_WIDTH: usize = 80;
const LEAST_WIDTH: usize = 20;

/// Columns of the terminal behind `stream`; `None` if `stream` is no terminal.
pub fn width(stream: &(impl AsFd + IsTerminal)) -> Option<usize> {
    if !stream.is_terminal() {
        return None;
    }
    let columns = rustix::termios::tcgetwinsize(stream).map_or(0, |size| size.ws_col.into());
    Some(if columns >= LEAST_WIDTH { columns } else { USUAL_WIDTH })
}
