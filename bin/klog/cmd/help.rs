//! `klog help`: the text of `--help`.

use crate::cli::find_command;
use crate::help;

/// Explain a command
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog help produce
  klog help topics create")]
pub struct Args {
    /// The command and its subcommand; without them, klog itself
    #[arg(value_name = "COMMAND")]
    command: Vec<String>,
}

pub fn run(args: &Args) -> anyhow::Result<()> {
    help::print(&mut find_command(&args.command)?)
}
