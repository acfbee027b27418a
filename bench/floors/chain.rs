//! The floor of three replicas: three processes that only pass, write and confirm the same bytes.
//!
//! The leader writes what a producer sends to its file and to two followers. They write it to their
//! files and confirm. Then the leader confirms to the producer, and passes the bytes to a consumer.
//! There is no protocol, no checksum and no sync.

use std::collections::VecDeque;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use klog::perf::Histogram;

use crate::clients::BATCH;
use crate::clients::load::filling;
use crate::floors::bare::AT_ONCE;
use crate::usage::{Server, cpu_seconds};

/// Makes the benchmark's program a node of the chain. The value has the followers' addresses.
pub const NODE: &str = "KLOG_BENCH_CHAIN_NODE";
const FILE_BYTES: u64 = 128 << 20;
/// A broker's six partitions keep this many segments on average. With fewer files the chain would
/// reuse its pages sooner than a broker can.
const FILES: usize = 9;
const RECORD: usize = 1024;

/// Serves one producer until it closes its connection. Its first byte says whether a consumer follows.
pub fn serve(followers: &str) -> anyhow::Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    println!("{}", listener.local_addr()?);
    let accept = || listener.accept().and_then(|(stream, _)| without_delay(stream));
    let followers = followers.split_whitespace().map(|address| connect(address, false));
    let mut followers = followers.collect::<anyhow::Result<Vec<_>>>()?;
    let (mut producer, mut has_consumer) = (accept()?, [0]);
    producer.read_exact(&mut has_consumer)?;
    let mut consumer = (has_consumer == [1]).then(accept).transpose()?;
    let (mut file, mut buffer) = (tempfile::tempfile_in(".")?, vec![0; AT_ONCE]);
    let (mut total, mut in_file, mut full) = (0, 0, VecDeque::new());
    loop {
        let count = producer.read(&mut buffer)?;
        if count == 0 {
            return Ok(());
        }
        if in_file >= FILE_BYTES {
            full.push_front(std::mem::replace(&mut file, tempfile::tempfile_in(".")?));
            full.truncate(FILES);
            in_file = 0;
        }
        let bytes = &buffer[..count];
        (total, in_file) = (total + count as u64, in_file + count as u64);
        file.write_all(bytes)?;
        followers.iter_mut().try_for_each(|follower| follower.write_all(bytes))?;
        for follower in &mut followers {
            while confirmed(follower)? < total {}
        }
        producer.write_all(&total.to_be_bytes())?;
        consumer.iter_mut().try_for_each(|consumer| consumer.write_all(bytes))?;
    }
}

fn without_delay(stream: TcpStream) -> std::io::Result<TcpStream> {
    stream.set_nodelay(true).map(|()| stream)
}

fn connect(address: &str, has_consumer: bool) -> anyhow::Result<TcpStream> {
    let mut stream = without_delay(TcpStream::connect(address)?)?;
    stream.write_all(&[has_consumer.into()])?;
    Ok(stream)
}

/// The number of bytes that a node has confirmed so far.
fn confirmed(mut node: &TcpStream) -> std::io::Result<u64> {
    let mut total = [0; 8];
    node.read_exact(&mut total).map(|()| u64::from_be_bytes(total))
}

/// Three running nodes, for one load.
pub struct Chain {
    nodes: Vec<Child>,
    leader: String,
}

impl Chain {
    pub fn start(dir: &Path) -> anyhow::Result<Chain> {
        let mut chain = Chain { nodes: Vec::new(), leader: String::new() };
        let followers = [chain.add(dir, "")?, chain.add(dir, "")?];
        chain.leader = chain.add(dir, &followers.join(" "))?;
        Ok(chain)
    }

    /// Starts a node, and returns its address.
    fn add(&mut self, dir: &Path, followers: &str) -> anyhow::Result<String> {
        let mut command = Command::new(std::env::current_exe()?);
        let mut node =
            command.env(NODE, followers).current_dir(dir).stdout(Stdio::piped()).spawn()?;
        let output = node.stdout.take().context("the node has a pipe")?;
        self.nodes.push(node);
        Ok(BufReader::new(output).lines().next().context("the node prints its address")??)
    }

    /// Sends batches as fast as they are taken. Returns the number of confirmed bytes.
    pub fn bulk(&self, time: Duration) -> anyhow::Result<u64> {
        let batch = filling(BATCH);
        self.produce(connect(&self.leader, false)?, |mut leader| {
            let (begin, mut sent) = (Instant::now(), 0);
            while begin.elapsed() < time {
                leader.write_all(&batch)?;
                sent += batch.len() as u64;
            }
            Ok(sent)
        })
    }

    /// Sends records of 1 KiB at a steady rate. Returns the time of each from when it was due until the
    /// consumer had it, in ns.
    pub fn steady(&self, time: Duration, rate: u64) -> anyhow::Result<Histogram<u64>> {
        let producer = connect(&self.leader, true)?;
        let mut consumer = TcpStream::connect(&self.leader)?;
        let count = (time.as_secs_f64() * rate as f64) as u64;
        let begin = Instant::now();
        let due = move |number: u64| begin + Duration::from_nanos(number * 1_000_000_000 / rate);
        let reader = thread::spawn(move || {
            let (mut seen, mut record) = (Histogram::new(3)?, [0; RECORD]);
            for number in 0..count {
                consumer.read_exact(&mut record)?;
                seen.record(u64::try_from(due(number).elapsed().as_nanos())?)?;
            }
            anyhow::Ok(seen)
        });
        let record = filling(RECORD);
        self.produce(producer, |mut leader| {
            for number in 0..count {
                thread::sleep(due(number).saturating_duration_since(Instant::now()));
                leader.write_all(&record)?;
            }
            Ok(count * RECORD as u64)
        })?;
        reader.join().ok().context("the consumer ended")?
    }

    /// Runs `send`, and waits until the leader has confirmed all its bytes.
    fn produce(
        &self,
        leader: TcpStream,
        send: impl FnOnce(&TcpStream) -> std::io::Result<u64>,
    ) -> anyhow::Result<u64> {
        thread::scope(|scope| {
            let last = scope.spawn(|| std::iter::from_fn(|| confirmed(&leader).ok()).last());
            let sent = send(&leader);
            leader.shutdown(Shutdown::Write)?;
            let (sent, last) = (sent?, last.join().ok().flatten());
            ensure!(last == Some(sent), "the chain confirmed {last:?} of {sent} bytes");
            Ok(sent)
        })
    }
}

impl Server for Chain {
    fn address(&self) -> &str {
        &self.leader
    }

    /// A node that has ended keeps its times until the chain is dropped.
    fn cpu_seconds(&self) -> anyhow::Result<f64> {
        self.nodes.iter().map(|node| cpu_seconds(&format!("/proc/{}/stat", node.id()))).sum()
    }
}

impl Drop for Chain {
    fn drop(&mut self) {
        for node in &mut self.nodes {
            let _ = node.kill();
            let _ = node.wait();
        }
    }
}
