//! The Debian package, installed into a temporary root.

use std::fs;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::Command;

use harness::checkout;
use harness::ports::free_address;
use harness::process::{Running, run};
use harness::wait::PATIENCE;

fn output_of(command: &mut Command) -> String {
    run(command, b"", PATIENCE).text()
}

/// A root with only an empty database of packages and the user root.
fn empty_root(root: &Path) {
    for folder in ["etc", "var/lib/dpkg/updates", "var/lib/dpkg/info"] {
        fs::create_dir_all(root.join(folder)).expect("a new folder");
    }
    let users = [("etc/passwd", "root:x:0:0::/root:/bin/sh\n"), ("etc/group", "root:x:0:\n")];
    for (file, text) in users.into_iter().chain([("var/lib/dpkg/status", "")]) {
        fs::write(root.join(file), text).expect("room");
    }
}

fn dpkg(root: &Path, action: &str, package: &str) -> String {
    let mut dpkg = Command::new("dpkg");
    dpkg.arg("--root").arg(root).arg("--log").arg(root.join("dpkg.log"));
    // Images for containers exclude manual pages.
    dpkg.args(["--force-script-chrootless", "--force-depends", "--force-unsafe-io"]);
    output_of(dpkg.args(["--path-include=*", action, package]))
}

#[test]
fn package_installs_serves_and_keeps_its_data() {
    let home = tempfile::tempdir().expect("a folder");
    fs::set_permissions(home.path(), fs::Permissions::from_mode(0o755)).expect("it is ours");
    let mut build = Command::new(checkout::root().join("packaging/build"));
    build.args(["debian", "--binary", checkout::binary(), "--to"]).arg(home.path());
    let files = output_of(build.env("DPKG_DEB_COMPRESSOR_TYPE", "none"));
    let package = files.lines().next().expect("the path of the package");
    let root = home.path().join("root");
    empty_root(&root);
    assert!(dpkg(&root, "--install", package).contains("systemctl enable --now klog"));

    let users = fs::read_to_string(root.join("etc/passwd")).expect("the users");
    let user = users.lines().find(|line| line.starts_with("klog:")).expect("the user klog");
    let id = |at: usize| user.split(':').nth(at).and_then(|it| it.parse().ok()).expect("an id");
    let (user, group): (u32, u32) = (id(2), id(3));
    let rights = |path: &str| {
        let file = fs::metadata(root.join(path)).unwrap_or_else(|error| panic!("{path}: {error}"));
        (file.uid(), file.gid(), file.mode() & 0o777)
    };
    assert_eq!(rights("etc/klog/klog.yaml"), (0, group, 0o640));
    assert_eq!(rights("var/lib/klog"), (user, group, 0o700));
    for file in
        ["man/man1/klog-serve.1.gz", "bash-completion/completions/klog", "doc/klog/copyright"]
    {
        assert_eq!(rights(&format!("usr/share/{file}")), (0, 0, 0o644));
    }

    // The unit's own command line, as the unit's user.
    let unit =
        fs::read_to_string(root.join("usr/lib/systemd/system/klog.service")).expect("the unit");
    assert!(unit.contains("\nUser=klog\n") && !unit.contains("DynamicUser"), "{unit}");
    let start = unit.lines().find_map(|line| line.strip_prefix("ExecStart=")).expect("a command");
    let in_root = |word: &str| word.strip_prefix('/').map_or(word.into(), |path| root.join(path));
    let words: Vec<_> = start.split(' ').map(in_root).collect();
    let address = free_address();
    let mut serve = Command::new(&words[0]);
    serve.args(&words[1..]).args(["--listen", &address]).current_dir(&root).uid(user).gid(group);
    let broker = Running::start(&mut serve, b"");
    broker.wait_for_lines(1, PATIENCE);
    let klog = |line: &str, input: &[u8]| {
        run(Command::new(&words[0]).args(line.split(' ')).args(["-b", &address]), input, PATIENCE)
            .text()
    };
    klog("produce events", b"hello\n");
    assert_eq!(klog("consume events -e", b""), "hello\n");
    broker.stop(PATIENCE).output();

    fs::write(root.join("etc/klog/klog.yaml"), "node.id: 1 # changed\n").expect("room");
    dpkg(&root, "--install", package);
    assert!(
        fs::read_to_string(root.join("etc/klog/klog.yaml")).is_ok_and(|it| it.contains("changed"))
    );
    assert!(dpkg(&root, "--purge", "klog").contains("the data of klog stays"));
    assert!(root.join("var/lib/klog/events-0").is_dir() && !words[0].exists());
}
