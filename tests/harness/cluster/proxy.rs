//! A TCP proxy at the broker's advertised address. It can lose the broker's responses, like a
//! broken network, pause all traffic, like a stalled one, and cut the link.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::thread;
use std::time::{Duration, Instant};

const DEADLINE: Duration = Duration::from_secs(20);
/// Longer than any test.
const FOR_EVER: Duration = Duration::from_secs(86_400);

pub struct Proxy {
    address: String,
    shared: Arc<ProxyState>,
}

#[derive(Default)]
struct ProxyState {
    target: OnceLock<String>,
    open: Mutex<Vec<TcpStream>>,
    drops_responses: AtomicBool,
    lost: AtomicUsize,
    sent: AtomicUsize,
    /// The end of the current pause.
    held_until: Mutex<Option<Instant>>,
}

impl Proxy {
    /// Starts to listen. It has no target yet.
    pub fn start() -> Proxy {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port is free");
        let address = listener.local_addr().expect("a bound socket has an address").to_string();
        let shared = Arc::<ProxyState>::default();
        let own = shared.clone();
        thread::spawn(move || listener.incoming().flatten().for_each(|client| own.serve(client)));
        Proxy { address, shared }
    }

    /// The proxy's address.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Sets the broker's address.
    pub fn set_target(&self, target: &str) {
        self.shared.target.set(target.to_owned()).expect("the target is set once");
    }

    /// Waits until clients have sent this many bytes.
    pub fn wait_until_sent(&self, bytes: usize) {
        let end = Instant::now() + DEADLINE;
        while self.shared.sent.load(Ordering::Acquire) < bytes {
            assert!(Instant::now() < end, "clients send nothing");
            thread::sleep(Duration::from_millis(1));
        }
    }

    /// Pauses all traffic for `duration`, and loses nothing.
    pub fn stall(&self, duration: Duration) {
        *self.shared.held_until.lock().expect("no panic") = Some(Instant::now() + duration);
    }

    /// Cuts the link until [`Proxy::heal`]: connections stay open, but nothing arrives.
    pub fn cut(&self) {
        self.stall(FOR_EVER);
    }

    /// Ends [`Proxy::cut`]. As after a short cut, connections continue; as after a long one, they
    /// may be lost.
    pub fn heal(&self, loses_connections: bool) {
        if loses_connections {
            self.shared.close_all();
        }
        *self.shared.held_until.lock().expect("no panic") = None;
    }

    /// Forwards requests and drops responses until `count` pieces of them are lost. Then closes all
    /// connections.
    pub fn drop_responses(&self, count: usize) {
        let (shared, end) = (&self.shared, Instant::now() + DEADLINE);
        shared.lost.store(0, Ordering::Release);
        self.drop_responses_during(|| {
            while shared.lost.load(Ordering::Acquire) < count {
                assert!(Instant::now() < end, "the broker does not answer");
                thread::sleep(Duration::from_millis(1));
            }
        });
    }

    /// Forwards requests and drops responses during `work`. Then closes all connections.
    pub fn drop_responses_during(&self, work: impl FnOnce()) {
        self.shared.drops_responses.store(true, Ordering::Release);
        work();
        self.shared.close_all();
        self.shared.drops_responses.store(false, Ordering::Release);
    }
}

impl ProxyState {
    fn serve(self: &Arc<ProxyState>, client: TcpStream) {
        let Some(broker) = self.target.get().and_then(|to| TcpStream::connect(to).ok()) else {
            return;
        };
        for stream in [&client, &broker] {
            stream.set_nodelay(true).ok();
            let own = stream.try_clone().expect("a socket can be cloned");
            self.open.lock().expect("no panic").push(own);
        }
        let clone = |stream: &TcpStream| stream.try_clone().expect("a socket can be cloned");
        let (to_client, to_broker) = (clone(&client), clone(&broker));
        let shared = self.clone();
        let count = move |bytes: &[u8]| {
            shared.sent.fetch_add(bytes.len(), Ordering::AcqRel);
            shared.hold();
            true
        };
        thread::spawn(move || copy(client, to_broker, count));
        let shared = self.clone();
        let forwards = move |bytes: &[u8]| {
            shared.hold();
            let drops_responses = shared.drops_responses.load(Ordering::Acquire);
            shared
                .lost
                .fetch_add(usize::from(drops_responses && !bytes.is_empty()), Ordering::AcqRel);
            !drops_responses
        };
        thread::spawn(move || copy(broker, to_client, forwards));
    }

    fn close_all(&self) {
        for stream in self.open.lock().expect("no panic").drain(..) {
            stream.shutdown(Shutdown::Both).ok();
        }
    }

    /// Waits while traffic is paused.
    fn hold(&self) {
        let is_held = |until: Option<Instant>| until.is_some_and(|until| Instant::now() < until);
        while is_held(*self.held_until.lock().expect("no panic")) {
            thread::sleep(Duration::from_millis(1));
        }
    }
}

/// Copies bytes until either side ends, then closes both.
fn copy(mut from: TcpStream, mut to: TcpStream, forwards: impl Fn(&[u8]) -> bool) {
    let mut buffer = vec![0; 64 << 10];
    while let Ok(count @ 1..) = from.read(&mut buffer) {
        let bytes = &buffer[..count];
        if forwards(bytes) && to.write_all(bytes).is_err() {
            break;
        }
    }
    from.shutdown(Shutdown::Both).ok();
    to.shutdown(Shutdown::Both).ok();
}
