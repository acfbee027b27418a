//! The long help, for `klog help` and for `klog man` without a pager.

use crate::output::Stdout;

/// Prints the long help of a command.
///
/// # Errors
/// If stdout cannot be written.
pub fn print(command: &mut clap::Command) -> anyhow::Result<()> {
    let help = command.render_long_help();
    let is_coloured =
        anstream::AutoStream::choice(&std::io::stdout()) != anstream::ColorChoice::Never;
    let text = if is_coloured { help.ansi().to_string() } else { help.to_string() };
    let mut out = Stdout::new();
    out.buffer().extend_from_slice(text.as_bytes());
    out.flush()
}
