//! A TCP proxy in front of a server. It loses or holds responses, pauses all traffic, and closes or
//! refuses connections.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::thread;
use std::time::{Duration, Instant};

use klog::client::{Client, ClientConfig};

use crate::wait::within;

const DEADLINE: Duration = Duration::from_secs(20);
const POLL: Duration = Duration::from_millis(1);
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
    refuses: AtomicBool,
    holds_responses: AtomicBool,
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

    /// Starts to forward to `target`.
    pub fn to(target: &str) -> Proxy {
        let proxy = Proxy::start();
        proxy.set_target(target);
        proxy
    }

    /// A client that connects through the proxy, whatever address the broker advertises.
    pub async fn client(&self) -> Client {
        let config = ClientConfig {
            bootstrap: vec![self.address.clone()],
            broker_address: Some(self.address.clone()),
            // Backoffs that grew while the proxy refused must not use up a test's short timeouts.
            retry_backoff: Duration::from_millis(20),
            retry_backoff_max: Duration::from_millis(100),
            reconnect_backoff_max: Duration::from_millis(100),
            ..ClientConfig::default()
        };
        Client::connect(config).await.expect("the broker answers")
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
        let has_sent = || self.shared.sent.load(Ordering::Acquire) >= bytes;
        within(DEADLINE).every(POLL).until("clients send", has_sent);
    }

    /// Closes all connections.
    pub fn disconnect(&self) {
        self.shared.close_all();
    }

    /// Sets whether new connections are refused. A refusal also closes the open ones.
    pub fn refuse(&self, refuses: bool) {
        self.shared.refuses.store(refuses, Ordering::Release);
        if refuses {
            self.disconnect();
        }
    }

    /// Sets whether responses wait in the proxy. Requests still pass.
    pub fn hold_responses(&self, holds: bool) {
        self.shared.holds_responses.store(holds, Ordering::Release);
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
        self.shared.lost.store(0, Ordering::Release);
        let are_lost = || self.shared.lost.load(Ordering::Acquire) >= count;
        self.drop_responses_during(|| {
            within(DEADLINE).every(POLL).until("the broker answers", are_lost)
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
        let clone = |stream: &TcpStream| stream.try_clone().expect("a socket can be cloned");
        // Under the lock, so that no connection slips past the start of a refusal.
        let mut open = self.open.lock().expect("no panic");
        if self.refuses.load(Ordering::Acquire) {
            return;
        }
        for stream in [&client, &broker] {
            stream.set_nodelay(true).ok();
            open.push(clone(stream));
        }
        drop(open);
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
            while shared.holds_responses.load(Ordering::Acquire) {
                thread::sleep(POLL);
            }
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
            thread::sleep(POLL);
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
