//! `klog profiles`

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use harness::mirror::{assert_fails, json_lines, klog_in};
use harness::server::{fresh, refusing};
use serde_json::{Value, json};
use tempfile::TempDir;

const LOGIN: &str = "security.protocol=SASL_PLAINTEXT\r\nsasl.mechanism=PLAIN\r\n\
                     sasl.username=alice\r\nsasl.password=planted\r\n";

fn home_with(profiles: &[(&str, &str)]) -> TempDir {
    let home = tempfile::tempdir().expect("a folder");
    let folder = home.path().join("klog/profiles");
    fs::create_dir_all(&folder).expect("a new folder");
    for (name, text) in profiles {
        let file = folder.join(format!("{name}.properties"));
        fs::write(&file, text).expect("room");
        fs::set_permissions(file, fs::Permissions::from_mode(0o644)).expect("it is ours");
    }
    home
}

fn column(rows: &[Value], name: &str) -> Value {
    rows.iter().map(|row| row[name].clone()).collect()
}

#[test]
fn profiles_are_listed_and_shown_without_secrets() {
    let other = "sasl.pasword=planted\nsasl.jaas.config=x required password=\"planted\";\n\
                 schema.registry.url=https://me:planted@registry\nclient.id=\\u001b[2J\n";
    let home =
        home_with(&[("login", &format!("bootstrap.servers=a:1,b:2\n{LOGIN}")), ("typo", other)]);
    let klog = |line: &str| klog_in(home.path(), line, "").text();
    let listed = json_lines(&klog("profiles list --format json"));
    assert_eq!(column(&listed, "servers"), json!([["a:1", "b:2"], []]));
    assert_eq!(column(&listed, "protocol"), json!(["SASL_PLAINTEXT", null]));
    assert_eq!(column(&listed, "valid"), json!([true, false]));
    assert!(klog("profiles show login").contains("alice"));
    for format in ["table", "json", "plain"] {
        for name in ["login", "typo"] {
            let shown = klog(&format!("profiles show {name} --format {format}"));
            assert!(!shown.contains("planted") && !shown.contains('\x1b'), "{shown}");
        }
    }
    assert!(klog_in(home_with(&[]).path(), "profiles list", "").stderr.contains("no profiles yet"));
}

#[test]
fn check_tries_each_profile_and_names_each_cause() {
    let ((server, _data), (down, _socket)) = (fresh(), refusing());
    let [up, down] = [&server.address, &down].map(|at| format!("bootstrap.servers={at}"));
    let home = home_with(&[
        ("down", &down),
        ("login", LOGIN),
        ("typo", "bootstrap.server=a:1"),
        ("up", &up),
    ]);
    let klog =
        |line: &str| klog_in(home.path(), &format!("profiles check --format json {line}"), "");
    let good = json_lines(&klog("up login --timeout 1m").text());
    assert_eq!(column(&good, "brokers"), json!([1, null]));
    assert!(good[1]["remark"].as_str().is_some_and(|it| it.contains("chmod 600")), "{good:?}");

    let bad = klog("down typo login --timeout 200ms");
    let rows = json_lines(&String::from_utf8_lossy(&bad.stdout));
    assert_eq!(column(&rows, "ok"), json!([false, false, true]));
    assert_fails(
        bad,
        &["profile down does not work", "profile typo does not", "bootstrap.servers"],
    );
}
