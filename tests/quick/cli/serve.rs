//! `klog serve`

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::os::unix::net::UnixDatagram;

use harness::node_process::NodeProcess;
use harness::process::Running;
use harness::server::{Server, klog_assert, stderr};
use harness::service_user::run_nodes_as_root;
use harness::signal::{self, Signal};
use harness::wait::PATIENCE;

#[test]
fn data_directory_in_use_is_refused_with_the_pid() {
    let data = tempfile::tempdir().expect("a folder");
    let server = Server::start(data.path());
    let path = data.path().to_str().expect("it is UTF-8");
    let assert =
        klog_assert(["serve", "--listen", "127.0.0.1:0", "--data-dir", path]).assert().code(1);
    let said = stderr(&assert);
    assert!(said.contains(&server.pid().to_string()), "{said}");
    assert!(said.contains(path), "{said}");
}

#[test]
fn relative_data_directory_is_reported_with_its_full_path() {
    let home = tempfile::tempdir().expect("a folder");
    let data = home.path().join("data");
    let _server = Server::start(&data);
    let mut again = klog_assert(["serve", "--listen", "127.0.0.1:0", "--data-dir", "data"]);
    let said = stderr(&again.current_dir(home.path()).assert().code(1));
    assert!(said.contains(&data.display().to_string()), "{said}");
}

#[test]
fn idle_broker_needs_little_memory() {
    let (server, _data) = harness::server::fresh();
    server.produce("t", "one\n");
    let maps = fs::read_to_string(format!("/proc/{}/smaps", server.pid())).expect("it runs");
    let (mut kib, mut is_program) = (0, false);
    for line in maps.lines() {
        match Vec::from_iter(line.split_whitespace())[..] {
            ["Anonymous:", size, _] if !is_program => kib += size.parse::<usize>().expect("a size"),
            [first, ..] if !first.ends_with(':') => is_program = line.ends_with("/klog"),
            _ => {}
        }
    }
    // The fallbacks leave huge pages on.
    let most = if klog::os::platform::IS_LINUX { 5 << 10 } else { 64 << 10 };
    assert!((1..most).contains(&kib), "{kib} KiB besides the program itself");
}

#[test]
fn service_manager_is_notified() {
    let data = tempfile::tempdir().expect("a folder");
    let path = data.path().join("notify");
    let socket = UnixDatagram::bind(&path).expect("a socket");
    let mut serve = harness::server::klog();
    serve
        .args(["serve", "--listen", "127.0.0.1:0", "-q", "--data-dir"])
        .arg(data.path().join("data"))
        .env("NOTIFY_SOCKET", &path);
    let _node = NodeProcess::serve(&mut serve, None);
    let mut buffer = [0; 64];
    let length = socket.recv(&mut buffer).expect("a message");
    assert_eq!(&buffer[..length], b"READY=1");
}

#[test]
fn cluster_id_variable_applies_only_to_a_new_cluster() {
    let data = tempfile::tempdir().expect("a folder");
    let starts = [("first", None), ("second", Some("to cluster first")), ("../x", Some("digits"))];
    for (id, warning) in starts {
        let mut serve = harness::server::klog();
        serve.args(["serve", "--from-env", "--listen", "127.0.0.1:0", "--data-dir"]);
        let node = Running::start(serve.arg(data.path()).env("CLUSTER_ID", id), b"");
        node.wait_for_lines(1, PATIENCE);
        let log = node.stop(PATIENCE).stderr;
        assert!(log.contains("Transitioning from RECOVERY to RUNNING"), "{log}");
        assert!(warning.map_or(!log.contains("CLUSTER_ID"), |it| log.contains(it)), "{log}");
        let stored = fs::read_to_string(data.path().join("meta.properties")).expect("the file");
        assert!(stored.contains("cluster.id=first\n"), "{stored}");
    }
}

#[test]
fn misspelt_variable_is_refused_only_if_it_can_cost_records() {
    let check = |variable| {
        let mut serve = harness::server::klog();
        serve.args(["serve", "--from-env", "--check"]).env(variable, "1").output().expect("it runs")
    };
    let harmless = check("KAFKA_MAX_MESSAGE_BYTES");
    assert!(harmless.status.success());
    assert!(String::from_utf8_lossy(&harmless.stderr).contains("max.message.bytes"));
    assert!(!check("KAFKA_RETENTION_MS").status.success());
}

#[test]
fn data_dir_that_overrides_the_file_gets_a_warning() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("klog.yaml");
    fs::write(&file, "log.dirs: disk1,disk2\n").expect("it can be written");
    let path = file.to_str().expect("it is UTF-8");
    let mut check = klog_assert(["serve", "--config", path, "--data-dir", "other", "--check"]);
    assert!(stderr(&check.assert().success()).contains("overrides log.dirs=disk1,disk2"));
}

#[test]
fn invalid_config_file_is_refused_with_all_its_problems() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("klog.yaml");
    fs::write(&file, "node.id: 1\nlog.segment.byte: 5\nnum.partitions: none\nlog:\n  dirs: /a\n")
        .expect("it can be written");
    let path = file.to_str().expect("it is UTF-8");
    let said = stderr(&klog_assert(["serve", "--config", path, "--check"]).assert().code(1));
    for part in [
        "line 2: log.segment.byte:",
        "log.segment.bytes?",
        "line 3: num.partitions",
        "line 4: log:",
    ] {
        assert!(said.contains(part), "{part}: {said}");
    }
}

#[test]
fn valid_config_file_passes_the_check() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("server.properties");
    fs::write(&file, "num.partitions=3\nlog.segment.bytes=1048576\n").expect("it can be written");
    let path = file.to_str().expect("it is UTF-8");
    let valid = format!(
        "{path}: the configuration is valid\nnode 1 is a single node, broker and controller\n"
    );
    klog_assert(["serve", "--config", path, "--check"]).assert().success().stdout(valid);
    let output =
        klog_assert(["serve", "--config", path, "--set", "num.partitions=5", "--print-config"])
            .assert()
            .success()
            .get_output()
            .stdout
            .clone();
    let printed = String::from_utf8(output).expect("it is UTF-8");
    let line = |key: &str| {
        let found = printed.lines().find(|line| line.split_whitespace().next() == Some(key));
        found.unwrap_or_else(|| panic!("{key} is missing:\n{printed}"))
    };
    assert!(
        line("num.partitions").contains(" 5 ") && line("num.partitions").contains("command line"),
        "{printed}"
    );
    assert!(line("log.segment.bytes").contains("line 2"), "{printed}");
    assert!(
        line("log.retention.ms").contains("default")
            || line("log.retention.hours").contains("default")
    );
}

#[test]
fn refused_start_keeps_the_mark_of_a_clean_stop() {
    let data = tempfile::tempdir().expect("a folder");
    let path = data.path().to_str().expect("it is UTF-8");
    assert!(Server::start(data.path()).stop().success());
    let mark = fs::read(data.path().join(".kafka_cleanshutdown")).expect("it was stopped cleanly");
    let properties = data.path().join("meta.properties");
    let valid = fs::read(&properties).expect("it is there");
    let look = format!("klog dump-segment --verify {path}");
    for (options, hint, content) in
        [(&["--node-id", "7"][..], "--node-id", &valid[..]), (&[], &look, b"rubbish")]
    {
        fs::write(&properties, content).expect("it can be written");
        let all = [&["serve", "--listen", "127.0.0.1:0", "--data-dir", path][..], options].concat();
        let said = stderr(&klog_assert(all).assert().code(1));
        assert!(said.contains(hint), "{said}");
        let left = fs::read(data.path().join(".kafka_cleanshutdown"));
        assert_eq!(left.ok().as_ref(), Some(&mark), "{said}");
    }
}

#[test]
fn listener_open_to_other_machines_is_refused() {
    let data = tempfile::tempdir().expect("a folder");
    let path = data.path().to_str().expect("it is UTF-8");
    let said = stderr(
        &klog_assert(["serve", "--listen", "0.0.0.0:0", "--data-dir", path, "--check"])
            .assert()
            .code(1),
    );
    assert!(said.contains("klog.allow.anonymous.listeners"), "{said}");
}

#[test]
fn server_properties_of_a_single_kafka_node_are_valid() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("server.properties");
    // Kafka's own example file, with another folder.
    let text = "process.roles=broker,controller\nnode.id=1\n\
        controller.quorum.bootstrap.servers=localhost:9093\n\
        listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093\n\
        inter.broker.listener.name=PLAINTEXT\n\
        advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093\n\
        controller.listener.names=CONTROLLER\n\
        listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT\n\
        num.network.threads=3\nnum.io.threads=8\nsocket.send.buffer.bytes=102400\n\
        socket.receive.buffer.bytes=102400\nsocket.request.max.bytes=104857600\nlog.dirs=data\n\
        num.partitions=1\nnum.recovery.threads.per.data.dir=1\noffsets.topic.replication.factor=1\n\
        share.coordinator.state.topic.replication.factor=1\nshare.coordinator.state.topic.min.isr=1\n\
        transaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1\n\
        log.retention.hours=168\nlog.segment.bytes=1073741824\nlog.retention.check.interval.ms=300000\n";
    fs::write(&file, text).expect("it can be written");
    let path = file.to_str().expect("it is UTF-8");
    let said = stderr(&klog_assert(["serve", "--config", path, "--check"]).assert().success());
    let warned = said.lines().filter(|line| line.contains("WARN")).count();
    assert_eq!(warned, 1, "one warning for all keys without effect: {said}");
    assert!(said.contains("num.io.threads") && !said.contains("controller.listener"), "{said}");
}

#[test]
fn check_of_a_broker_names_its_controllers() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("broker.properties");
    // Kafka's own example file for a broker, with another folder.
    let text = "process.roles=broker\nnode.id=2\n\
        controller.quorum.bootstrap.servers=localhost:9093\nlisteners=PLAINTEXT://localhost:9092\n\
        inter.broker.listener.name=PLAINTEXT\nadvertised.listeners=PLAINTEXT://localhost:9092\n\
        controller.listener.names=CONTROLLER\n\
        listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT\n\
        num.network.threads=3\nlog.dirs=data\nnum.partitions=1\noffsets.topic.replication.factor=1\n\
        transaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1\n\
        share.coordinator.state.topic.replication.factor=1\nlog.retention.hours=168\n";
    fs::write(&file, text).expect("it can be written");
    let path = file.to_str().expect("it is UTF-8");
    let checked = klog_assert(["serve", "--config", path, "--check"]).assert().success();
    let printed = String::from_utf8_lossy(&checked.get_output().stdout).into_owned();
    let role = "node 2 is a broker in the cluster of the controllers localhost:9093\n";
    assert!(printed.ends_with(role), "{printed}");
    let warned = stderr(&checked);
    assert!(warned.contains("num.network.threads"), "{warned}");
    assert!(!warned.contains("offsets.topic.replication.factor"), "it has an effect: {warned}");
    let printed = klog_assert(["serve", "--config", path, "--print-config"]).assert().success();
    let printed = String::from_utf8_lossy(&printed.get_output().stdout).into_owned();
    for (key, value) in
        [("process.roles", "broker"), ("controller.quorum.bootstrap.servers", "localhost:9093")]
    {
        let mut words = printed.lines().map(|line| line.split_whitespace());
        let row = words.find(|row| row.clone().next() == Some(key));
        assert_eq!(row.and_then(|mut row| row.nth(1)), Some(value), "{key}: {printed}");
    }
}

#[test]
fn clients_leave_no_line_in_the_log() {
    let folder = tempfile::tempdir().expect("a folder");
    let log = folder.path().join("log");
    let server = Server::start_logging(&folder.path().join("data"), &log);
    server.output_of(["topics", "create", "t"]);
    server.produce("t", "a\nb\n");
    assert_eq!(server.output_of(["consume", "t", "-e"]), "a\nb\n");
    // Consumers that a signal ends while they wait for records.
    for how in [Signal::INT, Signal::KILL] {
        let mut waiting = server.process(["consume", "t"]);
        let mut waiting = waiting.stdout(std::process::Stdio::piped()).spawn().expect("klog runs");
        let mut lines = BufReader::new(waiting.stdout.take().expect("a pipe")).lines();
        assert_eq!(lines.nth(1).expect("two lines").expect("UTF-8"), "b");
        signal::send(&waiting, how);
        waiting.wait().expect("it ends");
        // Completes the fetch of the consumer that has gone.
        server.produce("t", "a\nb\n");
    }
    assert!(server.stop().success());
    let log = fs::read_to_string(&log).expect("it can be read");
    let lines: Vec<&str> = log.lines().collect();
    let expected = [
        "started node 1 with 0 topics in ",
        "created topic",
        "stopping",
        "stopped node 1 with 1 topic in ",
    ];
    assert_eq!(lines.len(), expected.len(), "{log}");
    assert!(lines.iter().zip(expected).all(|(line, part)| line.contains(part)), "{log}");
}

#[test]
fn closed_terminal_stops_the_broker_cleanly() {
    let data = tempfile::tempdir().expect("a folder");
    let server = Server::start_with_hangup(data.path());
    server.produce("t", "a\n");
    assert!(server.stop_with(Signal::HUP).success());
    assert!(data.path().join(".kafka_cleanshutdown").exists());
}

/// Starts `klog serve` with a data directory that it must refuse, and returns the error.
fn refused(data: &std::path::Path, options: &[&str]) -> String {
    let mut klog = klog_assert(["serve", "--listen", "127.0.0.1:0", "--data-dir"]);
    stderr(&klog.arg(data).args(options).assert().code(1))
}

#[test]
fn directory_with_two_names_is_refused_unchanged() {
    let home = tempfile::tempdir().expect("a folder");
    let (data, link) = (home.path().join("data"), home.path().join("link"));
    let server = Server::start(&data);
    server.produce("orders", "one\n");
    assert!(server.stop().success());
    std::os::unix::fs::symlink(&data, &link).expect("a link can be made");
    let names = |folder: &std::path::Path| {
        let entries = fs::read_dir(folder).expect("it can be listed");
        let mut names: Vec<_> = entries.map(|entry| entry.expect("an entry").file_name()).collect();
        names.sort();
        names
    };
    let before = names(&data);
    let [data_name, link_name] = [&data, &link].map(|path| path.to_str().expect("it is UTF-8"));
    let around = format!("{}/../data", data_name);
    for other in [link_name, &around] {
        let both = format!("log.dirs={data_name},{other}");
        let said = stderr(
            &klog_assert(["serve", "--listen", "127.0.0.1:0", "--set", &both]).assert().code(1),
        );
        assert!(said.contains(data_name) && said.contains(other), "{said}");
        let said = refused(&data, &["--set", &format!("metadata.log.dir={other}")]);
        assert!(said.contains("are the same directory"), "{said}");
        assert_eq!(names(&data), before);
    }
    let slash = format!("log.dirs={data_name},{data_name}/");
    let said = stderr(&klog_assert(["serve", "--set", &slash, "--check"]).assert().code(1));
    assert!(said.contains("twice"), "{said}");

    let copy = home.path().join("copy");
    fs::create_dir(&copy).expect("it can be made");
    fs::copy(data.join("meta.properties"), copy.join("meta.properties")).expect("it can be copied");
    let both = format!("log.dirs={data_name},{}", copy.display());
    let said =
        stderr(&klog_assert(["serve", "--listen", "127.0.0.1:0", "--set", &both]).assert().code(1));
    assert!(said.contains("the same directory.id"), "{said}");
    assert_eq!(names(&data), before);
    assert_eq!(Server::start(&data).output_of(["consume", "orders", "-e"]), "one\n");
}

#[test]
fn directory_of_kafka_3_6_gets_a_directory_id() {
    run_nodes_as_root("a refused `klog serve` leaves a lock file of root");
    let data = tempfile::tempdir().expect("a folder");
    let file = data.path().join("meta.properties");
    let text = "#\n#Tue Mar 05 09:12:33 UTC 2024\nnode.id=1\nversion=1\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\n";
    fs::write(&file, text).expect("it can be written");
    let read = || fs::read_to_string(&file).expect("it can be read");
    let said = refused(data.path(), &["--node-id", "2"]);
    assert!(said.contains("belongs to node 1"), "{said}");
    assert_eq!(read(), text, "a refused start changes nothing");
    assert!(Server::start(data.path()).stop().success());
    let given = read();
    assert!(given.contains("directory.id=") && given.contains("cluster.id=MkU3OEVBNTcwNTJENDM2Qg"));
    assert!(Server::start(data.path()).stop().success());
    assert_eq!(read(), given, "the id stays");
}

#[test]
fn directory_of_a_kafka_with_zookeeper_is_refused() {
    let data = tempfile::tempdir().expect("a folder");
    let file = data.path().join("meta.properties");
    fs::write(&file, "#\nversion=0\nbroker.id=1001\n").expect("it can be written");
    let said = refused(data.path(), &[]);
    assert!(said.contains("ZooKeeper") && said.contains("zookeeper.connect"), "{said}");
}

#[test]
fn config_files_may_have_any_common_encoding() {
    let folder = tempfile::tempdir().expect("a folder");
    let utf16 = |text: &str| -> Vec<u8> {
        [0xfeff].into_iter().chain(text.encode_utf16()).flat_map(u16::to_le_bytes).collect()
    };
    let (properties, yaml) = ("num.partitions=3\r\n\r\n", "num.partitions: 3\r\n\r\n");
    for (name, bytes) in [
        ("bom.properties", format!("\u{feff}{properties}").into_bytes()),
        ("utf16.properties", utf16(properties)),
        ("latin1.properties", [b"# \xe9t\xe9\r\n", properties.as_bytes()].concat()),
        ("bom.yaml", format!("\u{feff}{yaml}").into_bytes()),
        ("utf16.yml", utf16(yaml)),
    ] {
        let file = folder.path().join(name);
        fs::write(&file, bytes).expect("it can be written");
        let path = file.to_str().expect("it is UTF-8");
        let printed = klog_assert(["serve", "--config", path, "--print-config"]).assert().success();
        let printed = String::from_utf8_lossy(&printed.get_output().stdout).into_owned();
        let line = printed.lines().find(|line| line.starts_with("num.partitions"));
        assert!(line.is_some_and(|line| line.contains(" 3 ")), "{name}: {line:?}");
    }
    let file = folder.path().join("large.properties");
    fs::write(&file, vec![b'\n'; (1 << 20) + 1]).expect("it can be written");
    let path = file.to_str().expect("it is UTF-8");
    let said = stderr(&klog_assert(["serve", "--config", path, "--check"]).assert().code(1));
    assert!(said.contains("larger than 1 MiB"), "{said}");
}
