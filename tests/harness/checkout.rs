//! The files of this checkout, and the klog that was built from them.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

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

/// The program under test, without the developer's own settings.
pub fn klog() -> Command {
    let mut command = Command::new(binary());
    for variable in
        ["KLOG_BOOTSTRAP_SERVERS", "KLOG_PROFILE", "KLOG_REGISTRY_URL", "NO_COLOR", "NOTIFY_SOCKET"]
    {
        command.env_remove(variable);
    }
    command.env("XDG_CONFIG_HOME", no_profiles());
    command
}
