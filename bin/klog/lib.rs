//! The `klog` command line: reads arguments, calls the library, prints. Only this crate knows clap,
//! indicatif and anyhow.
//!
//! [`cli`] declares the commands, and [`cmd`] runs them. [`values`] parses the values of options,
//! [`output`] prints, [`exit`] turns errors and [`omissions`] into messages and exit codes,
//! [`hints`] adds the cluster's options to the commands in them, and [`connect`] connects a client.

mod admin_args;
mod bucket;
mod byte_formats;
mod cli;
mod client_args;
mod cluster;
mod cmd;
mod complete;
mod config_keys;
mod connect;
mod exit;
mod help;
mod hidden;
mod hints;
mod invocation;
mod logging;
mod moves;
mod named_configs;
mod omissions;
mod other_tools;
mod output;
mod producer_args;
mod profile;
mod reach;
mod refusal;
mod schemas;
mod security;
mod selection;
mod signals;
mod survey;
mod tunnel;
mod values;

use std::path::Path;
use std::process::ExitCode;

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
    exit::install_panic_message();
    match std::panic::catch_unwind(|| cli::run(std::env::args_os())) {
        Ok(code) => code,
        Err(_) => exit::Kind::Internal.into(),
    }
}
