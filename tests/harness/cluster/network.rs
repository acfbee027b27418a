//! A network of its own for a test: hosts in network namespaces, joined by a bridge. A test can cut the way
//! from any host to any other, and packets then vanish without an answer. It can also slow a host's link.

use std::fs::File;
use std::io::Write;
use std::os::fd::AsRawFd;
use std::process::{Command, Stdio};
use std::thread;

use rustix::thread::{UnshareFlags, unshare_unsafe};

use crate::ports::free_address;

/// Nobody has this hardware address.
const NOBODY: &str = "02:00:00:00:ff:ff";

/// Place 0 is that of the test itself; the hosts of the nodes follow.
pub struct Network {
    hosts: Vec<Host>,
}

/// A network namespace. It lasts as long as the file is open or a process runs in it.
pub struct Host {
    namespace: File,
    number: usize,
}

impl Network {
    /// Moves the calling thread to a new network with this many other hosts. Threads and processes that it
    /// starts from then on are there too, and nowhere else.
    pub fn enter(hosts: usize) -> Network {
        let own = Host { namespace: leave(), number: 0 };
        let others = (1..=hosts).map(|number| {
            let namespace = thread::spawn(leave).join().expect("a namespace can be made");
            Host { namespace, number }
        });
        let hosts: Vec<Host> = others.collect();
        let mut bridge = vec!["link set lo up".into(), "link add hub type bridge".into()];
        bridge.push(format!("link set hub address {}", own.hardware()));
        bridge.push(format!("address add {}/16 dev hub", own.ip()));
        bridge.push("link set hub up".into());
        for host in &hosts {
            let (number, hardware, path) = (host.number, host.hardware(), host.path());
            let end = format!("name eth0 address {hardware} netns {path}");
            bridge.push(format!("link add host{number} type veth peer {end}"));
            bridge.push(format!("link set host{number} master hub up"));
        }
        own.batch("ip", &bridge);
        for host in &hosts {
            let address = format!("address add {}/16 dev eth0", host.ip());
            host.batch("ip", &["link set lo up".into(), address, "link set eth0 up".into()]);
            host.forget_the_dead();
        }
        let network = Network { hosts: std::iter::once(own).chain(hosts).collect() };
        network.heal();
        network
    }

    pub fn host(&self, number: usize) -> &Host {
        &self.hosts[number]
    }

    /// From now on, nothing that one host sends to the other arrives.
    pub fn cut(&self, from: usize, to: usize) {
        self.hosts[from].reach(&[(&self.hosts[to], NOBODY.to_owned())]);
    }

    /// Cuts both ways between two hosts.
    pub fn part(&self, one: usize, other: usize) {
        self.cut(one, other);
        self.cut(other, one);
    }

    /// Ends the cuts between two hosts.
    pub fn join(&self, one: usize, other: usize) {
        let (one, other) = (&self.hosts[one], &self.hosts[other]);
        one.reach(&[(other, other.hardware())]);
        other.reach(&[(one, one.hardware())]);
    }

    /// Parts a host from all others, and from the test.
    pub fn isolate(&self, number: usize) {
        (0..self.hosts.len()).filter(|other| *other != number).for_each(|it| self.part(number, it));
    }

    /// Lets only this many kbit/s reach a host during `work`. Packets queue for up to 400 ms, and further
    /// ones are lost.
    pub fn slow_during(&self, number: usize, kbit: u32, work: impl FnOnce()) {
        let limit = format!("tbf rate {kbit}kbit burst 8kb latency 400ms");
        self.hosts[0].batch("tc", &[format!("qdisc add dev host{number} root {limit}")]);
        work();
        self.hosts[0].batch("tc", &[format!("qdisc delete dev host{number} root")]);
    }

    /// Ends all cuts.
    pub fn heal(&self) {
        for host in &self.hosts {
            let others = self.hosts.iter().filter(|other| other.number != host.number);
            let others: Vec<_> = others.map(|other| (other, other.hardware())).collect();
            host.reach(&others);
        }
    }
}

impl Host {
    pub fn ip(&self) -> String {
        format!("10.0.0.{}", self.number + 1)
    }

    /// An address of this host where nobody listens.
    pub fn free_address(&self) -> String {
        free_address().replace("127.0.0.1", &self.ip())
    }

    /// The same command on this host. Its process keeps its id.
    pub fn run(&self, command: &Command) -> Command {
        let mut here = Command::new("nsenter");
        here.arg(format!("--net={}", self.path())).arg("--").arg(command.get_program());
        here.args(command.get_args());
        here.envs(command.get_envs().filter_map(|(key, value)| Some((key, value?))));
        here
    }

    fn hardware(&self) -> String {
        format!("02:00:00:00:00:{:02x}", self.number)
    }

    /// Other processes find the namespace here.
    fn path(&self) -> String {
        format!("/proc/{}/fd/{}", std::process::id(), self.namespace.as_raw_fd())
    }

    /// Sends what is for these hosts to these hardware addresses.
    fn reach(&self, others: &[(&Host, String)]) {
        let device = if self.number == 0 { "hub" } else { "eth0" };
        let entry = |(other, hardware): &(&Host, String)| {
            format!("neighbour replace {} lladdr {hardware} dev {device} nud permanent", other.ip())
        };
        self.batch("ip", &others.iter().map(entry).collect::<Vec<_>>());
    }

    /// Makes the kernel give up what a dead process has written to a cut connection. Otherwise the peer would
    /// still get it after a cut of several seconds, as if the machine had lived on.
    fn forget_the_dead(&self) {
        let mut set = Command::new("sh");
        set.args(["-c", "echo 1 > /proc/sys/net/ipv4/tcp_orphan_retries"]);
        assert!(self.run(&set).status().expect("nsenter is installed").success());
    }

    /// Runs these commands of `ip` or `tc` on this host.
    fn batch(&self, program: &str, lines: &[String]) {
        let mut tool = Command::new(program);
        tool.args(["-batch", "-"]);
        let mut tool = self.run(&tool).stdin(Stdio::piped()).spawn().expect("nsenter is installed");
        let mut input = tool.stdin.take().expect("it is piped");
        input.write_all((lines.join("\n") + "\n").as_bytes()).expect("the tool reads its input");
        drop(input);
        assert!(
            tool.wait().expect("the tool ends").success(),
            "{program} refuses one of {lines:#?}"
        );
    }
}

/// Moves the calling thread to a new network namespace.
fn leave() -> File {
    // SAFETY: a network namespace concerns only sockets that are opened later.
    let left = unsafe { unshare_unsafe(UnshareFlags::NEWNET) };
    left.expect("this test needs the right to make network namespaces (root, or CAP_SYS_ADMIN)");
    File::open("/proc/thread-self/ns/net").expect("Linux names the namespaces of a thread")
}

#[test]
fn cut_network_loses_packets_one_way() {
    use std::io::Read;
    use std::net::{TcpListener, TcpStream};
    use std::time::Duration;

    let test = || {
        let network = Network::enter(2);
        // A listener on the test's own host, and a client on another one.
        let listener = TcpListener::bind(format!("{}:0", network.host(0).ip())).expect("a port");
        let port = listener.local_addr().expect("an address").port();
        let mut client = Command::new("bash");
        let to = format!(
            "exec 3<>/dev/tcp/{}/{port}; while read -r it; do echo $it >&3; done",
            network.host(0).ip()
        );
        client.args(["-c", &to]);
        let mut client = network.host(1).run(&client).stdin(Stdio::piped()).spawn().expect("bash");
        let mut input = client.stdin.take().expect("it is piped");
        let (mut stream, _): (TcpStream, _) = listener.accept().expect("the client connects");
        stream.set_read_timeout(Some(Duration::from_millis(500))).expect("it can be set");
        let mut arrives = |line: &[u8]| {
            input.write_all(line).expect("the client reads");
            stream.read(&mut [0; 9]).is_ok_and(|count| count == line.len())
        };
        assert!(arrives(b"a\n"));
        network.cut(2, 0);
        assert!(arrives(b"b\n"), "another host is cut off");
        network.cut(1, 0);
        assert!(!arrives(b"c\n"), "the way is cut");
        network.heal();
        client.kill().expect("it runs");
        client.wait().expect("it ends");
    };
    thread::spawn(test).join().expect("the network does as it is told");
}
