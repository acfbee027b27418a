//! The `klog` command line: reads arguments, calls the library, prints. `cli` declares the commands,
//! and `cmd` runs them. [`klog_console`] has the parts that they share.

mod cli;
mod cmd;
mod complete;
mod help;
mod refusal;

use std::path::Path;
use std::process::ExitCode;

use clap::CommandFactory as _;
use klog_console::{exit, hints};

pub use cli::{Cli, find_command};

/// Runs the command of this process's arguments.
pub fn main() -> ExitCode {
    // The allocator asks for huge pages, and each occupies 2 MiB from its first byte on. Only
    // clients get them: their large buffers are faster that way.
    if !std::env::args_os().any(|arg| arg == "serve" || Path::new(&arg).ends_with("klog-serve")) {
        klog_os::platform::restore_huge_pages();
    }
    if std::env::var_os("KRB5_CONFIG").is_none()
        && let Some(path) = klog_kerberos::java_option("java.security.krb5.conf")
    {
        // SAFETY: the process has no second thread yet.
        unsafe { std::env::set_var("KRB5_CONFIG", path) };
    }
    hints::set_commands(Cli::command);
    exit::install_panic_message();
    match std::panic::catch_unwind(|| cli::run(std::env::args_os())) {
        Ok(code) => code,
        Err(_) => exit::Kind::Internal.into(),
    }
}
