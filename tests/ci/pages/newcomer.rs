//! A newcomer's first minutes, with the real ports, on a machine whose `localhost` is `::1` first.

use std::fs;
use std::process::Command;
use std::thread;
use std::time::Duration;

use harness::checkout;
use harness::localhost::{beside, on_own_machine, wrapped};
use harness::process::{Running, run};
use harness::toolkit::reader::Reader;
use harness::wait::PATIENCE;
use harness::{kcat, peers};

const ADDRESS: &str = "localhost:9092";

/// Follows a page as it is. The pauses are the subject here: a person reads before each command.
fn follow(page: &str) -> Reader {
    let page = fs::read_to_string(checkout::root().join(page)).expect("the page");
    let mut reader = Reader::new(|shell| on_own_machine(&shell));
    let blocks = reader.follow(&page, |line| {
        // The doctor's report changes ten seconds after the loss of a node.
        let seconds = if line.starts_with("klog doctor") { 10 } else { 1 };
        thread::sleep(Duration::from_secs(seconds));
    });
    assert!(blocks >= 2, "only {blocks} blocks were found");
    reader
}

#[test]
fn tutorial_works_at_the_pace_of_a_person() {
    follow("docs/tutorial.md");
}

#[test]
fn readme_tour_works_at_the_pace_of_a_person() {
    let mut reader = follow("README.md");
    reader.type_line("klog consume orders -e --format json");
    reader.assert_sees(r#"…"key":"k1"…"#);
}

/// Starts `klog serve` on a machine of its own, after the shell commands `setup`. Returns the pid too.
fn serve(setup: &str, options: &[&str], data: &tempfile::TempDir) -> (Running, u32) {
    let mut klog = checkout::klog();
    klog.arg("serve").args(options).arg("--data-dir").arg(data.path());
    let script = format!(r#"{setup}; echo $$; exec "$@""#);
    let node = wrapped(&["sh", "-ec", &script, "node"], &klog);
    let node = Running::start(&mut on_own_machine(&node), b"");
    node.wait_for_lines(2, PATIENCE);
    let lines = node.lines();
    assert_eq!(lines[1], "listening on 127.0.0.1:9092");
    (node, lines[0].parse().expect("a pid"))
}

/// Whether the broker answers at this address.
fn answers(pid: u32, address: &str) -> bool {
    let mut list = checkout::klog();
    list.args(["topics", "list", "--timeout", "5s", "-b", address]);
    run(&mut beside(pid, &list), b"", PATIENCE).ok
}

#[test]
fn other_clients_reach_a_plain_node_as_localhost() {
    let data = tempfile::tempdir().expect("a folder");
    let (node, pid) = serve("true", &[], &data);
    let on_machine = |client: &Command, input: &str| {
        run(&mut beside(pid, client), input.as_bytes(), PATIENCE).text()
    };
    // librdkafka selects one of the addresses at random.
    for _ in 0..16 {
        on_machine(kcat::command(ADDRESS).args(["-P", "-t", "t"]), "kcat\n");
    }
    let mut java = peers::java();
    java.arg("org.apache.kafka.tools.ConsoleProducer");
    on_machine(java.args(["--bootstrap-server", ADDRESS, "--topic", "t"]), "java\n");
    let mut python = peers::python("peer.py");
    let read = on_machine(python.args(["kafka-python", "consume", ADDRESS, "t", "17"]), "");
    assert_eq!(read.lines().count(), 17);
    node.stop(PATIENCE).output();
}

#[test]
fn node_has_ipv6_unless_it_is_given_an_ipv4_address() {
    let cases: [(&[&str], bool); 3] = [
        (&[], true),
        (&["--controller-listen", "127.0.0.1:10092"], true),
        (&["--listen", "127.0.0.1:9092"], false),
    ];
    for (options, has_ipv6) in cases {
        let data = tempfile::tempdir().expect("a folder");
        let (node, pid) = serve("true", options, &data);
        assert_eq!(answers(pid, "[::1]:9092"), has_ipv6, "{options:?}");
        node.stop(PATIENCE).output();
    }
}

#[test]
fn plain_node_starts_without_ipv6() {
    let data = tempfile::tempdir().expect("a folder");
    let metrics = ["--set", "klog.metrics.listener=localhost:9644"];
    let (node, pid) = serve("echo 1 > /proc/sys/net/ipv6/conf/lo/disable_ipv6", &metrics, &data);
    assert!(answers(pid, ADDRESS));
    let log = node.stop(PATIENCE).stderr;
    assert!(log.contains("does not have the address"), "{log}");
}
