//! `klog completions`: scripts that let a shell complete klog's command line.

use clap::CommandFactory as _;
use clap_complete::Shell;
use klog_console::output::Stdout;

use crate::cli::Cli;

/// Setup instructions for each shell.
const SETUP: &str = "\
bash: echo 'source <(klog completions bash)' >> ~/.bashrc
zsh:  echo 'source <(klog completions zsh)' >> ~/.zshrc     (after the line with compinit)
fish: klog completions fish > ~/.config/fish/completions/klog.fish
";

/// Set up the completion of commands, topics and groups in a shell
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Without SHELL, klog prints how to set up the completion.

Examples:
  klog completions
  klog completions fish > ~/.config/fish/completions/klog.fish")]
pub struct Args {
    /// The shell
    shell: Option<Shell>,
}

pub fn run(args: &Args) -> anyhow::Result<()> {
    let mut out = Stdout::new();
    match args.shell {
        None => out.buffer().extend_from_slice(SETUP.as_bytes()),
        // These scripts ask klog for candidates, see `complete.rs`.
        Some(Shell::Bash) => {
            out.buffer().extend_from_slice(include_bytes!("../completions/klog.bash"));
        }
        Some(Shell::Zsh) => {
            out.buffer().extend_from_slice(include_bytes!("../completions/_klog"));
        }
        Some(Shell::Fish) => {
            out.buffer().extend_from_slice(include_bytes!("../completions/klog.fish"));
        }
        Some(shell) => {
            // clap writes in small pieces.
            clap_complete::generate(shell, &mut Cli::command(), "klog", out.buffer());
        }
    }
    out.flush()
}
