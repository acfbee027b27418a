//! `klog produce` without a reachable leader: the broker answers, but advertises an address that
//! refuses connections.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use tempfile::TempDir;
use tokio::net::TcpSocket;

use harness::server::{Server, refusing, with_hangup};
use harness::signal::{self, Signal};

struct Stuck {
    server: Server,
    address: String,
    _held: TcpSocket,
    _data: TempDir,
}

fn stuck() -> Stuck {
    let data = tempfile::tempdir().expect("a folder");
    let (address, held) = refusing();
    let server = Server::start_with(data.path(), &["--advertise", &address]);
    Stuck { server, address, _held: held, _data: data }
}

/// Starts a producer with one line of input.
fn producer(server: &Server, options: &[&str]) -> Child {
    let args = ["produce", "t"].into_iter().chain(options.iter().copied());
    let mut command = with_hangup(&server.process(args));
    let mut child =
        command.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("klog runs");
    child.stdin.take().expect("a pipe").write_all(b"a line\n").expect("it reads");
    child
}

#[test]
fn timeout_ends_the_search_for_an_unreachable_leader() {
    let stuck = stuck();
    let started = Instant::now();
    let mut child = producer(&stuck.server, &["--timeout", "10s"]);
    let mut said = BufReader::new(child.stderr.take().expect("a pipe"));
    let mut first = String::new();
    said.read_line(&mut first).expect("it speaks");
    assert!(first.contains(&stuck.address) && first.contains("retrying"), "{first}");
    let mut rest = String::new();
    said.read_to_string(&mut rest).expect("it ends");
    assert_eq!(child.wait().expect("it ends").code(), Some(1), "{rest}");
    assert!(
        rest.contains("0 records delivered, 1 not") && rest.contains("advertised.listeners"),
        "{rest}"
    );
    // Far below delivery.timeout.ms, two minutes.
    assert!(started.elapsed() < Duration::from_secs(60), "{:?}", started.elapsed());
}

#[test]
fn signal_reports_undelivered_records_and_ends_the_command() {
    let stuck = stuck();
    for (sent, code) in [(Signal::TERM, 143), (Signal::HUP, 129)] {
        let mut child = producer(&stuck.server, &[]);
        let mut said = BufReader::new(child.stderr.take().expect("a pipe")).lines();
        // The first warning shows that klog has read its input and handles signals.
        let first = said.next().expect("a line").expect("UTF-8");
        assert!(first.contains("retrying"), "{first}");
        signal::send(&child, sent);
        let first = said.next().expect("a line").expect("UTF-8");
        assert_eq!(
            first,
            "klog: stopping: 1 record not delivered; press Ctrl-C again to abort, else klog aborts in 5 s"
        );
        let last = said.next().expect("a line").expect("UTF-8");
        assert_eq!(last, "klog: aborted: 1 record not delivered");
        assert_eq!(child.wait().expect("it ends").code(), Some(code));
    }
}
