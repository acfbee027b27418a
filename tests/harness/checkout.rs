//! The files of this checkout, and the klog that was built from them.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

/// With root, klog's commands have this group, so that their files differ from those of a test.
pub const COMMANDS_GROUP: u32 = 64_001;
/// Some tests have a `PATH` of their own.
pub const SETPRIV: &str = "/usr/bin/setpriv";

/// The top folder of the repository.
pub fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the package is in the repository")
}

/// The path of the klog that cargo built beside the running program.
pub fn binary() -> &'static str {
    static BINARY: LazyLock<String> = LazyLock::new(|| {
        let running = std::env::current_exe().expect("the program has a path");
        // Tests are in deps/, one folder below the binaries.
        let mut beside = running.ancestors().skip(1).take(2).map(|folder| folder.join("klog"));
        let found = beside.find(|path| path.is_file()).expect("tests/run builds klog");
        found.to_str().expect("a path in UTF-8").to_owned()
    });
    &BINARY
}

/// Whether that klog is the full build, and not the everyday one.
pub fn is_full_build() -> bool {
    let version = klog().arg("--version").output().expect("klog runs").stdout;
    !String::from_utf8_lossy(&version).contains("everyday build")
}

/// A config folder without profiles: the developer's default profile would outrank the variable
/// that names a test's broker.
pub fn no_profiles() -> PathBuf {
    Path::new(binary()).with_file_name("no-profiles")
}

/// Whether the tests have root, and more users than root exist.
pub fn can_switch_users() -> bool {
    static CAN: LazyLock<bool> =
        LazyLock::new(|| in_commands_group("true").output().is_ok_and(|it| it.status.success()));
    *CAN
}

/// `CommandExt::gid` would fork the large process of the tests for each command.
fn in_commands_group(program: &str) -> Command {
    let mut command = Command::new(SETPRIV);
    command.arg(format!("--regid={COMMANDS_GROUP}")).args(["--keep-groups", program]);
    command
}

/// A command of the program under test, without the developer's own settings.
pub fn klog() -> Command {
    if can_switch_users() { without_settings(in_commands_group(binary())) } else { bare_klog() }
}

/// [`klog`] without the time for a change of its group.
pub fn bare_klog() -> Command {
    without_settings(Command::new(binary()))
}

fn without_settings(mut command: Command) -> Command {
    for variable in
        ["KLOG_BOOTSTRAP_SERVERS", "KLOG_PROFILE", "KLOG_REGISTRY_URL", "NO_COLOR", "NOTIFY_SOCKET"]
    {
        command.env_remove(variable);
    }
    command.env("XDG_CONFIG_HOME", no_profiles());
    command
}
