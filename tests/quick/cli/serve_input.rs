//! The files, values and folders that people give to `klog serve`.

use std::fs;
use std::path::Path;

use harness::server::{fresh, klog_assert, stderr};

#[test]
fn values_have_units_in_file_variables_and_options() {
    let home = tempfile::tempdir().expect("a folder");
    let file = home.path().join("server.properties");
    let text = "log.retention.ms=1d\nsome.plugin.ms=5ticks\n";
    fs::write(&file, text).expect("it can be written");
    let mut serve = klog_assert(["serve", "--print-config", "--from-env"]);
    serve
        .arg(&file)
        .env("KAFKA_LOG_SEGMENT_BYTES", "2MB")
        .args(["--set", "message.max.bytes=1MiB"]);
    let printed = serve.assert().success().get_output().stdout.clone();
    let printed = String::from_utf8(printed).expect("it is UTF-8");
    for wanted in [
        ["log.retention.ms", "86400000"],
        ["log.segment.bytes", "2000000"],
        ["message.max.bytes", "1048576"],
    ] {
        let is_wanted = |line: &str| line.split_whitespace().take(2).eq(wanted);
        assert!(printed.lines().any(is_wanted), "{wanted:?} in {printed}");
    }
}

#[test]
fn value_with_an_invalid_unit_gets_examples() {
    let mut serve = klog_assert(["serve", "--check", "--set", "message.max.bytes=1G"]);
    let said = stderr(&serve.assert().code(1));
    assert!(said.contains("message.max.bytes") && said.contains("1MiB"), "{said}");
}

#[test]
fn folder_in_place_of_the_file_gets_a_hint() {
    let said = stderr(&klog_assert(["serve", "."]).assert().code(1));
    assert!(said.contains("hint: --data-dir"), "{said}");
}

/// Asserts that the folder is refused and stays as it is. Returns the error.
fn refusal_of(folder: &Path) -> String {
    let entries = || fs::read_dir(folder).expect("a folder").count();
    let before = entries();
    let mut serve = klog_assert(["serve", "--listen", "127.0.0.1:0", "--data-dir"]);
    let said = stderr(&serve.arg(folder).assert().code(1));
    assert!(said.contains("is not a data directory") && !said.contains("printf"), "{said}");
    assert_eq!(entries(), before);
    said
}

#[test]
fn folder_with_photos_is_not_a_data_directory() {
    let home = tempfile::tempdir().expect("a folder");
    fs::create_dir(home.path().join("photos-2024")).expect("a folder");
    assert!(refusal_of(home.path()).contains("photos-2024"));
}

#[test]
fn backup_and_loose_partitions_are_no_data_directories() {
    let (server, data) = fresh();
    server.produce("t", "one\n");
    let home = tempfile::tempdir().expect("a folder");
    let backup = home.path().join("backup");
    let mut mirror = klog_assert(["mirror", "--from", &server.address, "--to"]);
    mirror.arg(&backup).assert().success();
    assert!(refusal_of(&backup).contains(&format!("klog mirror --from {}", backup.display())));

    assert!(server.stop().success());
    let loose = home.path().join("loose");
    fs::create_dir(&loose).expect("a folder");
    fs::rename(data.path().join("t-0"), loose.join("t-0")).expect("it can be moved");
    assert!(refusal_of(&loose).contains("no metadata log"));
}
