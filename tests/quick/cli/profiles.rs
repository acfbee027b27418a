//! `--profile`: several clusters at hand.

use std::fs;

use harness::server::{Server, klog_assert};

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
