//! The harness runs nodes as a service user where the tests have root, and else as their own user.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use harness::checkout::can_switch_users;
use harness::server::{Server, fresh};
use harness::service_user::{self, run_nodes_as_root};

fn owner(path: &Path) -> u32 {
    fs::symlink_metadata(path).expect("the file exists").uid()
}

fn own_user() -> u32 {
    owner(tempfile::tempdir().expect("a folder").path())
}

fn node_user() -> u32 {
    if can_switch_users() { service_user::ID } else { own_user() }
}

#[test]
fn node_gets_the_files_of_the_test_but_not_of_a_command() {
    let (server, data) = fresh();
    assert_eq!(owner(&data.path().join("meta.properties")), node_user());
    let [edited, bundle] = ["edited", "bundle"].map(|name| data.path().join(name));
    fs::write(&edited, "").expect("room");
    server.klog(["doctor", "--bundle"]).arg(&bundle).assert().success();
    drop(server);

    let _server = Server::start(data.path());
    assert_eq!(owner(&edited), node_user());
    assert_eq!(owner(&bundle), own_user());
}

#[test]
fn node_keeps_the_user_of_a_test_that_asks_for_it() {
    run_nodes_as_root("this call is under test");
    let (_server, data) = fresh();
    assert_eq!(owner(&data.path().join("meta.properties")), own_user());
}
