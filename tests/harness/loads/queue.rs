//! Members of a share group that accept, release and reject records, or die with them. Their history
//! shows whether a record was lost, came again after its end, or had two holders.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use klog::base::TopicName;
use klog::client::Acknowledgement::{self, Accept, Reject, Release};
use klog::client::{Client, ShareConfig, ShareConsumer};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use crate::checkout;
use crate::clients::librdkafka::read_to_end;
use crate::history::RecordLocation;
use crate::loads::client_load::ClientLoad;
use crate::loads::cluster_load::PARTITIONS;
use crate::loads::load::number_of;
use crate::process::run;
use crate::records::Record;
use crate::wait::{PATIENCE, until};

pub const JOBS: &str = "jobs";
pub const DEAD_LETTERS: &str = "dlq.jobs";
pub const TAKES_DEAD_LETTERS: (&str, &str) = ("errors.deadletterqueue.group.enable", "true");
pub const GROUP: &str = "workers";
const MEMBERS: usize = 4;
/// Members release each record whose number is a multiple, until the group gives it up.
const POISON: u64 = 211;

/// Settings for a cluster of three brokers, where a dead member's records soon come again.
pub const PROPERTIES: [(&str, &str); 7] = [
    ("share.coordinator.state.topic.num.partitions", "5"),
    ("group.share.heartbeat.interval.ms", "500"),
    ("group.share.min.heartbeat.interval.ms", "500"),
    ("group.share.session.timeout.ms", "3000"),
    ("group.share.min.session.timeout.ms", "3000"),
    ("group.share.record.lock.duration.ms", "3000"),
    ("group.share.min.record.lock.duration.ms", "3000"),
];

/// One delivery of a record.
#[derive(Clone, Copy, Debug)]
struct Hold {
    number: u64,
    asked: Instant,
    received: Instant,
    /// When the member began to acknowledge, or died.
    ended: Instant,
    outcome: Option<Acknowledgement>,
    confirmed: Option<Instant>,
}

#[derive(Default)]
struct Shared {
    stop: AtomicBool,
    commits: AtomicUsize,
}

/// A producer and the members. The topics [`JOBS`] and [`DEAD_LETTERS`] must exist.
pub struct Queue {
    address: String,
    producer: ClientLoad,
    shared: Arc<Shared>,
    members: Vec<JoinHandle<Vec<Hold>>>,
}

impl Queue {
    pub fn start(address: &str, random: &mut StdRng) -> Queue {
        let configs = [
            "share.auto.offset.reset=earliest",
            "errors.deadletterqueue.topic.name=dlq.jobs",
            "errors.deadletterqueue.copy.record.enable=true",
        ];
        klog(address, &format!("groups configs {GROUP} -c {}", configs.join(" -c ")));
        let shared = Arc::<Shared>::default();
        let member = |_| {
            let (address, shared) = (address.to_owned(), shared.clone());
            let random = StdRng::from_rng(random);
            thread::spawn(move || {
                let runtime = klog::client::runtime().expect("a runtime can be made");
                runtime.block_on(work(&address, &shared, random))
            })
        };
        let members = (0..MEMBERS).map(member).collect();
        let producer = ClientLoad::start(address, JOBS, PARTITIONS, None);
        Queue { address: address.to_owned(), producer, shared, members }
    }

    pub fn wait_for_progress(&self) {
        let commits = || self.shared.commits.load(Relaxed);
        let before = commits();
        until("the share group continues", || (commits() > before + 10).then_some(()));
    }

    /// Lets the members finish all records, and checks their history. Returns the number of dead
    /// letters without a copy of their record.
    pub fn finish(self) -> usize {
        let produced = self.producer.finish();
        until("the share group has no lag", || {
            let described = klog(&self.address, &format!("groups describe {GROUP} --format json"));
            (described.matches("\"lag\":0").count() == PARTITIONS as usize).then_some(())
        });
        self.shared.stop.store(true, Relaxed);
        let mut holds: BTreeMap<u64, Vec<Hold>> = BTreeMap::new();
        for hold in self.members.into_iter().flat_map(|it| it.join().expect("a member ends")) {
            holds.entry(hold.number).or_default().push(hold);
        }
        let letters = read_to_end(&self.address, DEAD_LETTERS, PARTITIONS);
        let bare = letters.iter().filter(|letter| letter.value.is_none()).count();
        let letters: BTreeSet<[i64; 2]> = letters.iter().map(source).collect();
        let deliveries: usize = holds.values().map(Vec::len).sum();
        let (records, dead) = (produced.len(), letters.len());
        println!(
            "queue: {records} records, {deliveries} deliveries, {dead} dead letters, {bare} bare"
        );
        for RecordLocation { number, partition, offset } in produced {
            let own = holds.get(&number).map_or(&[][..], Vec::as_slice);
            if let Some(fault) = fault(own, letters.contains(&[partition.into(), offset])) {
                panic!("record {number} {fault}: {own:#?}");
            }
        }
        bare
    }
}

/// The partition and offset that a dead letter names.
fn source(letter: &Record) -> [i64; 2] {
    ["__dlq.errors.partition", "__dlq.errors.offset"].map(|name| {
        let header = letter.headers.iter().find(|it| it.key == name).expect("a header");
        let text = String::from_utf8_lossy(header.value.as_deref().unwrap_or_default());
        text.parse().expect("a number")
    })
}

/// The broken promise in the deliveries of one record.
fn fault(holds: &[Hold], has_letter: bool) -> Option<&'static str> {
    if !has_letter && !holds.iter().any(|it| it.outcome == Some(Accept)) {
        return Some("is neither accepted nor a dead letter");
    }
    // Only a confirmation proves that the member held the record to the end.
    holds.iter().find_map(|hold| {
        let confirmed = hold.confirmed?;
        let is_within = |other: &Hold| hold.received < other.asked && other.received < hold.ended;
        match hold.outcome {
            _ if holds.iter().any(is_within) => Some("had two holders"),
            Some(Accept | Reject) if holds.iter().any(|other| other.asked > confirmed) => {
                Some("came again after its end")
            }
            Some(Accept) if has_letter => Some("is accepted and a dead letter"),
            Some(Reject) if !has_letter => Some("is rejected without a dead letter"),
            _ => None,
        }
    })
}

/// One member after the other.
async fn work(address: &str, shared: &Shared, mut random: StdRng) -> Vec<Hold> {
    let client = Client::connect_to(address).await.expect("a broker answers");
    let topics = [TopicName::new(JOBS).expect("a valid name")];
    let join = || ShareConsumer::subscribe(&client, GROUP, &topics, ShareConfig::default());
    let (mut member, mut history) = (join(), Vec::new());
    while !shared.stop.load(Relaxed) {
        let asked = Instant::now();
        let polled = member.poll(Duration::from_millis(200)).await;
        let (records, received) = (polled.expect("faults are retried"), Instant::now());
        if records.is_empty() {
            continue;
        }
        tokio::time::sleep(Duration::from_millis(random.random_range(0..30))).await;
        let (dies, ended, first) = (random.random_ratio(1, 100), Instant::now(), history.len());
        for record in &records {
            let number = number_of(record.record.value.as_deref().unwrap_or_default());
            let outcome = match random.random_range(0..100) {
                _ if number.is_multiple_of(POISON) => Release,
                0 => Reject,
                1..3 => Release,
                _ => Accept,
            };
            member.acknowledge(record, outcome);
            let outcome = (!dies).then_some(outcome);
            history.push(Hold { number, asked, received, ended, outcome, confirmed: None });
        }
        if dies {
            member = join();
        } else if member.commit().await.is_ok() {
            let confirmed = Some(Instant::now());
            history[first..].iter_mut().for_each(|hold| hold.confirmed = confirmed);
            shared.commits.fetch_add(1, Relaxed);
        }
    }
    history
}

fn klog(address: &str, line: &str) -> String {
    run(checkout::klog().args(line.split(' ')).args(["-b", address]), b"", PATIENCE).text()
}
