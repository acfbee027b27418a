use std::io::ErrorKind;
use std::path::Path;
use std::time::Duration;

use klog_os::event_loops::Seat;
use klog_os::sync::Mutex;
use klog_os::thread::exit_with_error;
use klog_os::{ListeningSocket, Os, Socket};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::{sleep, timeout};

use super::*;

const SECOND: Duration = Duration::from_secs(1);

fn simulate(director: impl Future<Output = ()> + 'static) {
    assert_eq!(run(1, Trace::default(), &[], director).finding, None);
}

/// A machine whose process returns each byte, and a connection to it.
async fn echo() -> (Rc<Machine>, Rc<Process>, Socket) {
    let machine = Machine::new("server", [10, 0, 0, 1], 0);
    let address = (machine.address, 7).into();
    let process = Process::start(&machine, async move {
        let (mut socket, _) = ListeningSocket::bind(address, 1).unwrap().accept().await.unwrap();
        while let Ok(byte) = socket.read_u8().await {
            socket.write_u8(byte).await.unwrap();
        }
    });
    let mut socket = Socket::connect_host("server", 7).await.unwrap();
    socket.write_u8(1).await.unwrap();
    assert_eq!(socket.read_u8().await.unwrap(), 1);
    (machine, process, socket)
}

#[test]
fn killed_process_closes_its_connections() {
    simulate(async {
        let (_, process, mut socket) = echo().await;
        process.kill();
        assert_eq!(socket.read_u8().await.unwrap_err().kind(), ErrorKind::UnexpectedEof);
        let refused = Socket::connect_host("server", 7).await.unwrap_err();
        assert_eq!(refused.kind(), ErrorKind::ConnectionRefused);
    });
}

#[test]
fn machine_without_power_is_silent_until_it_boots() {
    simulate(async {
        let (machine, _, mut socket) = echo().await;
        machine.cut_power();
        socket.write_u8(2).await.unwrap();
        assert!(timeout(10 * SECOND, socket.read_u8()).await.is_err());
        machine.boot();
        assert_eq!(socket.read_u8().await.unwrap_err().kind(), ErrorKind::ConnectionReset);
    });
}

#[test]
fn paused_process_answers_after_its_pause() {
    simulate(async {
        let (_, process, mut socket) = echo().await;
        process.pause();
        socket.write_u8(2).await.unwrap();
        assert!(timeout(10 * SECOND, socket.read_u8()).await.is_err());
        process.resume();
        assert_eq!(socket.read_u8().await.unwrap(), 2);
    });
}

#[test]
fn stalled_write_holds_its_loop_and_its_lock() {
    simulate(async {
        let machine = Machine::new("node", [10, 0, 0, 1], 1);
        let drive = machine.drives.borrow()[0].clone();
        drive.change(|it| it.is_stalled = true);
        let (done, mut events) = tokio::sync::mpsc::unbounded_channel();
        Process::start(&machine, async move {
            let lock = Arc::new(Mutex::new(()));
            let held = lock.clone();
            Seat::spawn(|_| async move {
                let _guard = held.lock();
                Os::current().disk.create_dir_all(Path::new("/d0/folder")).unwrap();
            });
            sleep(SECOND).await;
            let on_loop = done.clone();
            Seat::spawn(|_| async move { on_loop.send("loop").unwrap() });
            done.send("other thread").unwrap();
            drop(lock.lock());
            done.send("lock").unwrap();
            std::future::pending().await
        });
        assert_eq!(events.recv().await, Some("other thread"));
        assert!(timeout(10 * SECOND, events.recv()).await.is_err());
        drive.change(|it| it.is_stalled = false);
        let mut rest = [events.recv().await, events.recv().await];
        rest.sort();
        assert_eq!(rest, [Some("lock"), Some("loop")]);
    });
}

#[test]
fn panic_and_busy_loop_of_a_process_are_findings() {
    let invariant = |work: fn() -> bool| {
        let director = async move {
            Process::start(&Machine::new("node", [10, 0, 0, 1], 0), async move {
                while klog_os::blocking(work).await.is_ok() {}
            });
            sleep(SECOND).await;
        };
        run(1, Trace::default(), &[], director).finding.unwrap().invariant
    };
    assert_eq!(invariant(|| Rng::new(1).pick(&[])), "NoPanic");
    let ends_after_panic =
        || std::panic::catch_unwind(|| Rng::new(1).pick(&[])).unwrap_or_else(|_| exit_with_error());
    assert_eq!(invariant(ends_after_panic), "NoPanic");
    assert_eq!(invariant(|| true), "NoBusyLoop");
}
