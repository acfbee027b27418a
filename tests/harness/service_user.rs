//! Runs klog's nodes as a service user where the tests have root, as klog's package does.
//!
//! Before each start, the service user gets the node's temporary folders, with the files that the
//! test, its tools or Apache Kafka have written there. The files that a klog command has left stay
//! with root, as they do on an operator's machine. [`checkout::COMMANDS_GROUP`] marks them.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs;
use std::io::Write as _;
use std::os::unix::fs::{MetadataExt as _, lchown};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::LazyLock;

use tempfile::TempDir;

use crate::checkout::{self, COMMANDS_GROUP, SETPRIV};
use crate::process::run;
use crate::wait::PATIENCE;

/// The id of the user and of its group. Neither needs an account.
pub const ID: u32 = 64_000;

thread_local! {
    /// Each test has a thread of its own.
    static WANTS_ROOT: Cell<bool> = const { Cell::new(false) };
}

/// Makes the nodes that this test starts from here on run as the user of the commands.
pub fn run_nodes_as_root(reason: &str) {
    println!("the nodes of this test keep root: {reason}");
    WANTS_ROOT.set(true);
}

/// Gives the service user a file or a folder, except for the files of klog's commands. A test needs
/// this call only for a file that it creates for a running node.
pub fn give(path: &Path) {
    // Running nodes remove files meanwhile.
    let Ok(file) = fs::symlink_metadata(path) else { return };
    if file.uid() == 0 && file.gid() != COMMANDS_GROUP {
        lchown(path, Some(ID), Some(ID)).ok();
    }
    if file.is_dir() {
        fs::read_dir(path).into_iter().flatten().flatten().for_each(|entry| give(&entry.path()));
    }
}

/// Gives the service user the folders of a node, and returns the command that starts the node as
/// that user. Wrappers such as `nsenter` keep root. `None` if the command must run as it is.
pub(crate) fn prepare(node: &Command) -> Option<Command> {
    let mut words = Vec::from_iter([node.get_program()].into_iter().chain(node.get_args()));
    let klog = words.iter().position(|word| *word == checkout::binary())?;
    if WANTS_ROOT.get() {
        return None;
    }
    let installed = INSTALLED.as_ref()?;
    temporary_folders(node).iter().for_each(|folder| give(folder));

    let switch = as_service_user(&installed.program);
    words.splice(klog..=klog, [switch.get_program()].into_iter().chain(switch.get_args()));
    let mut command = Command::new(words[0]);
    command.args(&words[1..]).env("HOME", "/nonexistent");
    command.current_dir(node.get_current_dir().unwrap_or(Path::new("/")));
    for (name, value) in node.get_envs() {
        match value {
            Some(value) => command.env(name, value),
            None => command.env_remove(name),
        };
    }
    Some(command)
}

fn as_service_user(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(SETPRIV);
    command.args([format!("--reuid={ID}"), format!("--regid={ID}")]);
    command.arg("--clear-groups").arg(program);
    command
}

/// The folders of `tempfile` that a command or its config file names.
fn temporary_folders(node: &Command) -> BTreeSet<PathBuf> {
    let working = node.get_current_dir().unwrap_or(Path::new(""));
    let variables = node.get_envs().filter_map(|(_, value)| value);
    let words = node.get_args().chain(variables).chain([working.as_os_str()]);
    let mut texts = Vec::from_iter(words.map(|word| word.to_string_lossy().into_owned()));
    let config = node.get_args().skip_while(|word| *word != "--config").nth(1);
    texts.extend(config.and_then(|file| fs::read_to_string(working.join(file)).ok()));

    let prefix = std::env::temp_dir().join(".tmp").display().to_string();
    let folder = |rest: &str| {
        let random = String::from_iter(rest.chars().take_while(char::is_ascii_alphanumeric));
        PathBuf::from(format!("{prefix}{random}"))
    };
    let named = texts.iter().flat_map(|text| text.split(&prefix).skip(1)).map(folder);
    // The checkout may be in such a folder too.
    named.filter(|folder| !Path::new(checkout::binary()).starts_with(folder)).collect()
}

/// klog outside of the checkout, which other users may be unable to enter.
struct Installed {
    program: PathBuf,
    /// Removes the program once this process has ended: Rust drops no static.
    _cleaner: Child,
}

static INSTALLED: LazyLock<Option<Installed>> = LazyLock::new(install);

fn install() -> Option<Installed> {
    if !checkout::can_switch_users() {
        return None;
    }
    let folder = TempDir::with_prefix("klog-").expect("a temporary folder can be made").keep();
    let mut cleaner = Command::new("sh");
    cleaner.args(["-c", r#"read -r _; rm -r "$0""#]).arg(&folder);
    // In a process group of its own, the cleaner outlives Ctrl-C.
    cleaner.process_group(0).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
    let installed =
        Installed { program: folder.join("klog"), _cleaner: cleaner.spawn().expect("sh runs") };

    // A file that this process wrote could be busy: a child of another thread may inherit it.
    let script = r#"ln "$0" klog || cp "$0" klog; chmod a+rx . klog"#;
    let mut copy = Command::new("sh");
    run(copy.args(["-ec", script, checkout::binary()]).current_dir(folder), b"", PATIENCE).output();

    // setpriv still has the permissions of root when it starts a program; env has not.
    let tried = run(as_service_user("env").arg(&installed.program).arg("--version"), b"", PATIENCE);
    if !tried.ok {
        // The test harness hides the output of `eprintln!` in a passed test.
        let line = "NOT TESTED: nodes as a service user. Set TMPDIR to a folder for all users";
        writeln!(std::io::stderr(), "\n*** {line}: {}", tried.stderr).expect("stderr is open");
    }
    tried.ok.then_some(installed)
}
