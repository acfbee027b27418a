//! Records do not control a terminal, secrets stay hidden, and links redirect no write.

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};

use super::terminal::Terminal;
use harness::server::{Server, fresh, klog_assert};

#[test]
fn controls_are_escaped_in_json_and_on_a_terminal() {
    let ((server, _data), line) = (fresh(), "\x1b[2J\u{9b}\u{202e}\n");
    server.produce("t", line);
    assert_eq!(server.output_of("consume t -e".split(' ')), line);
    assert!(
        server
            .output_of("consume t -e --format json".split(' '))
            .contains(r"\u001b[2J\u009b\u202e")
    );
    let mut terminal = Terminal::open();
    let mut child = terminal.spawn(server.process("consume t -e".split(' ')));
    terminal.read_until(r"\x1b[2J\u{9b}\u{202e}");
    assert!(child.wait().unwrap().success());
}

#[test]
fn password_in_a_url_is_hidden() {
    let setting = "klog.remote.endpoint=http://alice:hunter2@127.0.0.1:1";
    let printed = klog_assert(["serve", "--print-config", "--set", setting]).assert().success();
    let data = tempfile::tempdir().unwrap();
    let server = Server::start_with(data.path(), &["--set", setting]);
    let described = server.output_of("cluster configs --node 1 --all".split(' '));
    for text in [str::from_utf8(&printed.get_output().stdout).unwrap(), &described] {
        assert!(text.contains("klog.remote.endpoint") && !text.contains("hunter2"), "{text}");
    }
}

#[test]
fn own_files_follow_no_link_and_a_bundle_is_private() {
    let [data, other] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let outside = other.path().join("file");
    fs::write(&outside, "kept").unwrap();
    symlink(&outside, data.path().join("meta.properties.tmp")).unwrap();
    let server = Server::start(data.path());
    assert_eq!(fs::read_to_string(&outside).unwrap(), "kept");
    server.klog(["doctor", "--bundle", outside.to_str().unwrap()]).output().unwrap();
    assert_eq!(outside.metadata().unwrap().permissions().mode() & 0o777, 0o600);
}
