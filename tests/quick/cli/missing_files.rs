//! Files removed between two starts. The broker names them and what to do, and never silently
//! starts an empty log.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use harness::server::{Server, klog_assert, stderr};

/// Data of a broker after a clean shutdown: 300 records in several segments.
fn sample_dir() -> tempfile::TempDir {
    let data = tempfile::tempdir().expect("a folder");
    let server = Server::start(data.path());
    server.output_of(["topics", "create", "t", "-p", "1", "-c", "segment.bytes=1500"]);
    for from in [0, 100, 200] {
        server.produce("t", &(from..from + 100).map(|n| format!("{n}\n")).collect::<String>());
    }
    assert!(server.stop().success());
    data
}

/// The partition's segments in offset order.
fn segments(data: &Path) -> Vec<PathBuf> {
    let folder = data.join("t-0");
    let mut segments: Vec<_> = fs::read_dir(&folder)
        .expect("a folder")
        .map(|entry| entry.expect("a name").path())
        .filter(|path| path.extension().is_some_and(|kind| kind == "log"))
        .collect();
    segments.sort();
    segments
}

/// Starts a broker, runs `work`, stops the broker and returns its log.
fn logged(data: &Path, work: impl FnOnce(&Server)) -> String {
    let log = tempfile::NamedTempFile::new().expect("a file");
    let server = Server::start_logging(data, log.path());
    work(&server);
    assert!(server.stop().success());
    fs::read_to_string(log.path()).expect("UTF-8")
}

#[test]
fn start_without_metadata_is_refused_and_changes_nothing() {
    for (name, expected) in [
        ("__cluster_metadata-0", "metadata.log.dir"),
        ("meta.properties", "printf '%s\\n' 'cluster.id="),
    ] {
        let data = sample_dir();
        let away = tempfile::tempdir().expect("a folder");
        let (here, there) = (data.path().join(name), away.path().join(name));
        fs::rename(&here, &there).expect("it is there");
        let path = data.path().to_str().expect("it is UTF-8");
        let serve = ["serve", "--listen", "127.0.0.1:0", "--data-dir", path];
        let printed = stderr(&klog_assert(serve).assert().code(1));
        assert!(
            printed.contains(expected) && printed.contains(path) && printed.contains(name),
            "{printed}"
        );
        let command = printed.rsplit_once("is: ").map(|(_, command)| command);
        match command {
            // Run the suggested command.
            Some(command) => {
                let status = std::process::Command::new("sh").args(["-c", command]).status();
                assert!(status.expect("a shell").success(), "{command}");
            }
            None => fs::rename(&there, &here).expect("it can be put back"),
        }
        let log = logged(data.path(), |server| {
            assert_eq!(server.output_of(["consume", "t", "-e", "-q"]).lines().count(), 300);
        });
        assert!(!log.contains("WARN") && !log.contains("ERROR"), "{log}");
        assert!(
            !log.contains("recovered"),
            "a refused start takes the mark of a clean stop: {log}"
        );
    }
}

#[test]
fn missing_partition_is_reported_and_its_offsets_are_not_reused() {
    let data = sample_dir();
    fs::remove_dir_all(data.path().join("t-0")).expect("it is there");
    let log = logged(data.path(), |server| {
        server.produce("t", "later\n");
        let found = server.output_of(["consume", "t", "-e", "-q", "--format", "json"]);
        assert!(found.contains("\"offset\":300") && found.lines().count() == 1, "{found}");
    });
    let line = log.lines().find(|line| line.contains("ERROR")).expect("a line");
    assert!(line.contains("the log is gone") && line.contains("partition=t-0"), "{line}");
    assert!(line.contains("end=300"), "{line}");
}

#[test]
fn missing_segment_is_reported_before_later_ones_are_read() {
    let data = sample_dir();
    let segments = segments(data.path());
    let base = |at: usize| -> i64 {
        segments[at].file_stem().and_then(|stem| stem.to_str()?.parse().ok()).expect("an offset")
    };
    for end in ["log", "index", "timeindex", "snapshot"] {
        fs::remove_file(segments[1].with_extension(end)).expect("it is there");
    }
    let log = logged(data.path(), |server| {
        let left = 300 - (base(2) - base(1));
        let read = server.output_of(["consume", "t", "-e", "-q"]).lines().count();
        assert_eq!(i64::try_from(read).expect("small"), left);
    });
    let line = log.lines().find(|line| line.contains("records are missing")).expect("a line");
    let expected = format!("from={} up_to={}", base(1), base(2) - 1);
    assert!(line.contains(&expected) && line.contains("klog dump-segment --verify"), "{line}");
    assert_eq!(log.matches("records are missing").count(), 1, "{log}");
}

#[test]
fn topic_with_an_offline_partition_is_described_at_once() {
    let data = sample_dir();
    fs::write(&segments(data.path())[1], "").expect("it can be emptied");
    let server = Server::start(data.path());
    let mut describe = server.klog(["topics", "describe", "t", "--format", "json"]);
    let assert = describe.timeout(Duration::from_secs(10)).assert().success();
    assert_eq!(stderr(&assert), "");
    let described = String::from_utf8_lossy(&assert.get_output().stdout).into_owned();
    assert!(described.contains("\"offline\":[1]"), "{described}");
}

#[test]
fn rebuilt_files_are_named_in_the_log() {
    let data = sample_dir();
    let lost = segments(data.path())[0].with_extension("timeindex");
    fs::remove_file(&lost).expect("it is there");
    let log = logged(data.path(), |server| {
        assert_eq!(server.output_of(["consume", "t", "-e", "-q"]).lines().count(), 300);
    });
    let line = log.lines().find(|line| line.contains("recovered a log")).expect("a line");
    let name = lost.file_name().and_then(|name| name.to_str()).expect("UTF-8");
    assert!(line.contains(&format!("rebuilt={name:?}")), "{line}");
    assert!(line.contains(&format!("folder={}", data.path().join("t-0").display())), "{line}");
}
