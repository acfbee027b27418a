//! A store that is away, and objects that are damaged or lost.

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::sync::mpsc::Receiver;

use harness::service_user;
use harness::tiered::*;
use harness::wait::until;
use klog::base::ErrorCode;

use super::{bucket, start, url, with_records};

#[test]
fn outage_keeps_local_segments_and_offsets() {
    let (mut nodes, _) = with_records(100);
    nodes.kill(1);
    fs::rename(bucket(&nodes), nodes.path("away")).unwrap();
    let mut raw = start(&mut nodes, 1, "");
    raw.fill(100..200);
    nodes.until_logged(1, "does not exist");
    assert_eq!(raw.fetch_from(0, 700), Ok(Vec::new()));
    assert_eq!(raw.offset_at(EARLIEST), Err(ErrorCode::KafkaStorageError));
    assert_eq!(raw.offset_at(FIRST_MS), Err(ErrorCode::KafkaStorageError));
    assert_eq!(raw.offset_at(EARLIEST_LOCAL), Ok(80));
    assert_eq!(raw.fetch_from(80, 0).unwrap().len(), 120);
    let doctor =
        until("doctor finds the outage", || Some(nodes.klog("doctor")).filter(|it| !it.ok));
    let said = String::from_utf8(doctor.stdout).unwrap();
    assert!(said.contains("stalled on node 1") && said.contains("does not exist"), "{said}");
    fs::rename(nodes.path("away"), bucket(&nodes)).unwrap();
    raw.until_local_start(180);
    until("the cluster is healthy", || nodes.klog("cluster").ok.then_some(()));
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..200));
}

/// As after a mistake in `klog.remote.url`, or with a disk that is not mounted.
#[test]
fn empty_bucket_is_no_reason_to_skip_records() {
    let (mut nodes, _) = with_records(100);
    nodes.kill(1);
    fs::rename(bucket(&nodes), nodes.path("away")).unwrap();
    fs::create_dir(bucket(&nodes)).unwrap();
    let mut raw = start(&mut nodes, 1, "");
    nodes.until_logged(1, "write the id into that object");
    let id = files_below(&nodes.path("away")).into_iter().find(|it| it.ends_with("bucket.id"));
    let id = id.unwrap();
    let copy = bucket(&nodes).join(id.strip_prefix(nodes.path("away")).unwrap());
    fs::create_dir(copy.parent().unwrap()).unwrap();
    service_user::give(&bucket(&nodes));
    fs::copy(id, copy).unwrap();
    nodes.until_logged(1, "partition.json is missing");
    raw.fill(100..150);
    assert_eq!(
        until("the fetch fails", || raw.fetch_from(0, 5000).err()),
        ErrorCode::KafkaStorageError
    );
    assert_eq!(raw.offset_at(EARLIEST_LOCAL), Ok(80));
    assert!(nodes.log(1).contains("klog topics trim t -p 0 --before 80"), "{}", nodes.log(1));
    nodes.klog("topics trim t -p 0 --before 80 --yes --timeout 2s").text();
    raw.until_local_start(130);
    assert_eq!(nodes.klog("consume t -e").text(), lines(80..150));
}

#[test]
fn earlier_manifest_is_a_gap_and_no_retention() {
    let mut nodes = harness::nodes::Nodes::new();
    let mut raw = start(&mut nodes, 1, "");
    nodes.klog(&format!("topics create t {SMALL_TOPIC}")).text();
    let manifest = until("the leader writes a manifest", || {
        files_below(&bucket(&nodes)).into_iter().find(|it| it.ends_with("partition.json"))
    });
    let empty = fs::read(&manifest).unwrap();
    raw.fill(0..100);
    raw.until_local_start(80);
    nodes.kill(1);
    let blocks = logs_below(&bucket(&nodes));
    fs::write(&manifest, empty).unwrap();
    let mut raw = start(&mut nodes, 1, "");
    nodes.until_logged(1, "ends at offset 0, but the local log starts at 80");
    let failure = until("the fetch fails", || raw.fetch_from(0, 5000).err());
    assert_eq!((failure, raw.offset_at(EARLIEST)), (ErrorCode::KafkaStorageError, Ok(0)));
    assert_eq!(logs_below(&bucket(&nodes)), blocks);

    nodes.klog_alone(&format!("dump-segment --repair --in-place {}", url(&nodes))).text();
    raw.fill(100..150);
    raw.until_local_start(130);
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..150));
}

#[test]
fn lost_manifest_is_rebuilt_from_the_segments() {
    let (mut nodes, _) = with_records(100);
    nodes.kill(1);
    let blocks = logs_below(&bucket(&nodes));
    let manifest = blocks[0].ancestors().nth(2).unwrap().join("partition.json");
    let repair = format!("dump-segment --repair --in-place {}", url(&nodes));

    fs::write(&manifest, "damaged").unwrap();
    fs::rename(blocks[2].parent().unwrap(), nodes.path("aside")).unwrap();
    let with_hole = nodes.klog_alone(&format!("{repair} --dry-run"));
    assert!(!with_hole.ok && with_hole.stderr.contains("offsets 0..20"), "{}", with_hole.stderr);
    assert_eq!(fs::read(&manifest).unwrap(), b"damaged");

    fs::rename(nodes.path("aside"), blocks[2].parent().unwrap()).unwrap();
    fs::remove_file(&manifest).unwrap();
    assert!(nodes.klog_alone(&repair).text().contains("with the offsets 0..90"));
    nodes.klog_alone(&format!("dump-segment --verify --deep {}", url(&nodes))).text();
    let mut raw = start(&mut nodes, 1, "");
    raw.fill(100..150);
    raw.until_local_start(130);
    assert_eq!(raw.offset_at(FIRST_MS + 45), Ok(45));
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..150));
}

#[test]
fn lost_folder_keeps_the_records_in_the_bucket() {
    // The log continues at the end in its checkpoint.
    let (mut nodes, _) = with_records(100);
    nodes.stop(1);
    fs::remove_dir_all(nodes.dir(1).join("t-0")).unwrap();
    let mut raw = start(&mut nodes, 1, "");
    nodes.until_logged(1, "from offset 90 to 100 are neither on this disk nor in");
    raw.fill(100..150);
    raw.until_local_start(130);
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..90) + &lines(100..150));
    nodes.klog_alone(&format!("dump-segment --verify --deep {}", url(&nodes))).text();

    // Without a checkpoint, it continues at the end of the bucket.
    nodes.stop(1);
    fs::remove_dir_all(nodes.dir(1).join("t-0")).unwrap();
    for checkpoint in ["recovery-point-offset-checkpoint", "log-start-offset-checkpoint"] {
        fs::remove_file(nodes.dir(1).join(checkpoint)).unwrap();
    }
    start(&mut nodes, 1, "").fill(140..160);
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..90) + &lines(100..160));
}

/// One server on loopback plays the cloud's metadata service and a bucket that refuses everything.
/// Returns its address, and the heads of its requests.
fn cloud() -> (SocketAddr, Receiver<String>) {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let (address, (heard, requests)) = (server.local_addr().unwrap(), std::sync::mpsc::channel());
    std::thread::spawn(move || {
        for mut stream in server.incoming().flatten() {
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let head = Vec::from_iter(lines.take_while(|line| !line.is_empty())).join("\n");
            let keys = r#"{"AccessKeyId":"ROLEKEY","SecretAccessKey":"s","Token":"t","Expiration":"2999-01-01T00:00:00Z"}"#;
            let (status, body) = match head.split(' ').nth(1).unwrap_or_default() {
                path if path.ends_with("/security-credentials/role") => (200, keys),
                path if path.starts_with("/latest/") => (200, "role"),
                _ => (403, "<Error><Code>AccessDenied</Code><Message>no</Message></Error>"),
            };
            heard.send(head).unwrap();
            let length = body.len();
            write!(
                stream,
                "HTTP/1.1 {status} X\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{body}"
            )
            .unwrap();
        }
    });
    (address, requests)
}

/// The errors of a command that lists the bucket.
fn dump(cloud: SocketAddr, home: &Path, options: &[&str]) -> String {
    let mut command = harness::checkout::klog();
    command.env_clear().env("HOME", home).args(["dump-segment", "s3://b/klog"]).args(options);
    for variable in ["AWS_ENDPOINT_URL", "AWS_EC2_METADATA_SERVICE_ENDPOINT"] {
        command.env(variable, format!("http://{cloud}"));
    }
    harness::process::run(&mut command, b"", harness::wait::PATIENCE).stderr
}

#[test]
fn role_of_the_machine_is_used_only_on_request() {
    let (address, requests) = cloud();
    let home = tempfile::tempdir().unwrap();
    assert!(dump(address, home.path(), &[]).contains("there are no credentials"));
    assert_eq!(requests.try_iter().count(), 0);
    let said = dump(address, home.path(), &["--set", "klog.remote.machine.role=true"]);
    assert!(said.contains("cannot list s3://b/klog: AccessDenied: no"), "{said}");
    assert!(requests.try_iter().last().unwrap().contains("Credential=ROLEKEY/"));
}

#[test]
fn profile_in_the_home_gives_a_bucket_its_key() {
    let (address, requests) = cloud();
    let home = tempfile::tempdir().unwrap();
    let profile = "[default]\naws_access_key_id: HOMEKEY\naws_secret_access_key: s\n";
    fs::create_dir(home.path().join(".aws")).unwrap();
    fs::write(home.path().join(".aws/credentials"), profile).unwrap();
    let said = dump(address, home.path(), &[]);
    assert!(said.contains("cannot list s3://b/klog: AccessDenied: no"), "{said}");
    assert!(requests.try_iter().all(|head| head.contains("Credential=HOMEKEY/")));
}

#[test]
fn damaged_object_is_reported_and_never_served() {
    let (mut nodes, _) = with_records(100);
    nodes.kill(1);
    let blocks = logs_below(&bucket(&nodes));
    let change = |path: &Path, at: usize| {
        let mut bytes = fs::read(path).unwrap();
        bytes[at] ^= 1;
        fs::write(path, bytes).unwrap();
    };
    // A batch's own checksum does not cover its offset.
    change(&blocks[1], 7);
    change(&blocks[3].with_file_name("index.json"), 20);
    fs::remove_file(&blocks[5]).unwrap();
    let verified =
        nodes.klog_alone(&format!("dump-segment --verify --format plain {}", url(&nodes)));
    let found = String::from_utf8(verified.stdout).unwrap();
    let found = Vec::from_iter(
        found.lines().map(|line| line.split('\t').skip(1).take(2).collect::<Vec<_>>()),
    );
    assert_eq!(found, [["damaged", "10"], ["damaged", "30"], ["missing", "50"]]);
    assert!(
        !verified.ok && !nodes.klog_alone(&format!("dump-segment --records {}", url(&nodes))).ok
    );

    let mut raw = start(&mut nodes, 1, "");
    for offset in (0..80).step_by(10) {
        let fetched = until("the fetch has an outcome", || {
            Some(raw.fetch_from(offset, 5000).map(|all| all.first().cloned()))
                .filter(|it| *it != Ok(None))
        });
        match offset {
            10 | 30 | 50 => assert_eq!(fetched, Err(ErrorCode::KafkaStorageError)),
            _ => assert_eq!(fetched, Ok(Some((offset, value(offset))))),
        }
    }
    nodes.until_logged(1, &format!("{} is damaged", blocks[1].display()));
    nodes.until_logged(1, "`klog topics trim t -p 0 --before 20` gives up its segment");
    assert!(!nodes.klog("doctor").ok);
    nodes.klog("topics trim t --before 60 --yes").text();
    until("the cluster is healthy", || nodes.klog("cluster").ok.then_some(()));
}

#[test]
fn bad_settings_are_refused_with_their_reason() {
    let nodes = harness::nodes::Nodes::new();
    let refusal = |line: &str| {
        let mut command = harness::checkout::klog();
        command
            .env_clear()
            .env("HOME", nodes.path(""))
            .current_dir(nodes.path(""))
            .args(line.split(' '));
        let finished = harness::process::run(&mut command, b"", harness::wait::PATIENCE);
        assert!(!finished.ok, "{line}");
        finished.stderr
    };
    let local = "--set klog.remote.endpoint=http://127.0.0.1:1";
    let serve = format!("serve --listen {} {local} --set klog.remote", nodes.at(1));
    for (line, reason) in [
        (format!("{serve}.url=bucket"), "s3://BUCKET/PREFIX"),
        (format!("{serve}.url=s3://b/../c"), "no `..`"),
        (format!("{serve}.url=s3://b"), "there are no credentials"),
        (format!("{serve}.access.key.id=a"), "needs klog.remote.secret.access.key"),
        (format!("dump-segment s3://b {local}"), "there are no credentials"),
        (format!("dump-segment s3://b {local} --set log.dirs=x"), "is none of"),
        ("dump-segment file:///no/such/folder".to_owned(), "does not exist"),
        (format!("dump-segment file://{}", nodes.path("").display()), "has no tiered topics"),
        ("dump-segment --repair --to copy s3://b".to_owned(), "only on files"),
    ] {
        let said = refusal(&line);
        assert!(said.contains(reason), "{line}: {said}");
    }
}
