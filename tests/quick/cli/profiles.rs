//! `--profile`: several clusters at hand.

use std::fs;

use harness::mirror::{assert_fails, command, json_lines, klog_in};
use harness::process::{Finished, run};
use harness::server::{Server, fresh, klog_assert};
use harness::wait::PATIENCE;
use tempfile::TempDir;

use super::terminal::Terminal;

#[test]
fn profile_names_servers_and_security() {
    let home = tempfile::tempdir().expect("a folder");
    let data = tempfile::tempdir().expect("a folder");
    let server = Server::start(data.path());
    server.output_of(["topics", "create", "of-test"]);
    let profiles = home.path().join("klog/profiles");
    fs::create_dir_all(&profiles).expect("a new folder");
    let text = format!("bootstrap.servers={}\r\nsecurity.protocol=PLAINTEXT\r\n", server.address);
    fs::write(profiles.join("test.properties"), text).expect("can be written");

    let run = |args: &[&str]| {
        let mut klog = klog_assert(args);
        // The variable names another cluster.
        klog.env("XDG_CONFIG_HOME", home.path()).env("KLOG_BOOTSTRAP_SERVERS", "127.0.0.1:1");
        klog.assert()
    };
    for args in [["--profile", "test", "topics", "list"], ["topics", "list", "--profile", "test"]] {
        let listed = run(&args).success();
        assert!(String::from_utf8_lossy(&listed.get_output().stdout).contains("of-test"));
    }
    let typed = ["topics", "list", "--profile", "test", "-b", "127.0.0.1:1", "--timeout", "1s"];
    run(&typed).failure();

    let missing = run(&["topics", "list", "--profile", "prod"]).code(2);
    let said = String::from_utf8_lossy(&missing.get_output().stderr).into_owned();
    assert!(said.contains("no profile prod") && said.contains("profiles are test"), "{said}");
    run(&["topics", "list", "--profile", "../test"]).code(2);
}

#[test]
fn typed_servers_win_over_the_variable() {
    let (server, data) = harness::server::fresh();
    let (servers, file) = (format!("bootstrap.servers={}", server.address), data.path().join("a"));
    fs::write(&file, &servers).expect("can be written");
    for option in [["-X", &servers], ["--command-config", file.to_str().expect("text")]] {
        let mut klog = klog_assert(["topics", "list", "--timeout", "10s"].iter().chain(&option));
        klog.env("KLOG_BOOTSTRAP_SERVERS", "127.0.0.1:1").assert().success();
    }
}

#[test]
fn unreachable_advertised_address_is_named_as_such() {
    let data = tempfile::tempdir().expect("a folder");
    let server = Server::start_with(data.path(), &["--advertise", "127.0.0.1:1"]);
    let failed = server.klog(["groups", "list", "--timeout", "1s"]).assert().failure();
    let said = harness::server::stderr(&failed);
    assert!(said.contains("hint: the cluster advertises 127.0.0.1:1"), "{said}");
}

/// A broker with one topic, and a config folder whose default profile `prod` leads to it.
fn with_default_profile() -> (Server, TempDir, TempDir) {
    let (prod, data) = fresh();
    prod.output_of(["topics", "create", "of-prod"]);
    let home = tempfile::tempdir().expect("a folder");
    klog_in(home.path(), &format!("profiles create prod -b {}", prod.address), "").output();
    klog_in(home.path(), "profiles use prod", "").output();
    (prod, data, home)
}

/// Runs a command with `KLOG_BOOTSTRAP_SERVERS`.
fn with_variable(server: &Server, home: &TempDir, line: &str) -> Finished {
    run(server.process(line.split(' ')).env("XDG_CONFIG_HOME", home.path()), b"", PATIENCE)
}

#[test]
fn default_profile_counts_until_none_is_chosen() {
    let (prod, _data, home) = with_default_profile();
    let klog = |line: &str| klog_in(home.path(), line, "");
    let is_default =
        || json_lines(&klog("profiles list --format json").text())[0]["default"].take();
    assert!(klog("topics list").text().contains("of-prod"));
    assert_eq!(is_default(), true);
    assert_fails(klog("consume nope -e"), &["`klog topics create nope --profile prod`"]);

    let mut terminal = Terminal::open();
    let mut delete = command("topics delete of-prod");
    delete.env("XDG_CONFIG_HOME", home.path());
    let delete = terminal.spawn(delete);
    assert!(terminal.read_until("[y/N]").contains(&prod.address));
    terminal.type_text("y\n");
    terminal.read_to_end(delete);

    assert_fails(klog("profiles use nope"), &["no profile nope"]);
    klog("profiles create login -X client.id=a").output();
    assert_fails(klog("profiles use login"), &["names no servers"]);
    fs::remove_file(home.path().join("klog/profiles/login.properties")).expect("it exists");
    assert_eq!(is_default(), true);
    klog("profiles use --none").output();
    assert_eq!(is_default(), false);
}

#[test]
fn typed_servers_get_no_login_of_the_default_profile() {
    let (other, _data) = fresh();
    let home = tempfile::tempdir().expect("a folder");
    let klog = |line: &str| klog_in(home.path(), line, "");
    let login = "-X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=PLAIN \
                 -X sasl.username=alice -X sasl.password=secret";
    klog(&format!("profiles create prod -b {} {login}", other.address)).output();
    klog("profiles use prod").output();
    assert_fails(klog("topics list"), &["without a login"]);
    for option in ["-b ", "-X bootstrap.servers="] {
        klog(&format!("topics list {option}{}", other.address)).output();
    }
}

#[test]
fn variable_against_the_default_profile_deletes_nothing() {
    let (prod, _data, home) = with_default_profile();
    let (other, _other_data) = fresh();
    let listed = with_variable(&other, &home, "topics list");
    assert!(listed.stderr.contains("default profile prod, not KLOG_BOOT"), "{listed:?}");
    assert!(listed.text().contains("of-prod"));
    let delete = "topics delete of-prod --yes";
    assert_fails(with_variable(&other, &home, delete), &["--profile prod or -b"]);
    with_variable(&prod, &home, delete).output();
}

#[test]
fn deleted_default_profile_leads_to_no_other_cluster() {
    let (prod, _data, home) = with_default_profile();
    fs::remove_file(home.path().join("klog/profiles/prod.properties")).expect("it exists");
    let words = ["the default profile prod does not exist", "`klog profiles use --none`"];
    assert_fails(with_variable(&prod, &home, "topics list"), &words);
    assert_fails(with_variable(&prod, &home, "profiles list"), &words);
    with_variable(&prod, &home, "profiles use --none").output();
    with_variable(&prod, &home, "topics list").output();
}
