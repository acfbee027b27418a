//! Random well-formed requests of every API and version, on the listeners for clients and controllers.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use klog::base::TopicId;
use klog::wire::Type;
use klog::wire::create_topics::{CreatableTopic, CreateTopicsRequest};
use klog::wire::delete_topics::DeleteTopicsRequest;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use super::guarded_node::GuardedNode;
use harness::process_stats::ProcessStats;
use harness::raw::any_api::{AnyApi, Fill, Place, width};
use harness::raw::{Raw, batch};
use harness::seed::{chance, rounds};

/// The name of a topic, a group, a user and a transactional id.
const EXISTING: &str = "have";
const MISSING: &str = "lack";
const MISSING_ID: TopicId = TopicId([7; 16]);
/// The administrator creates and deletes this topic all the time.
const RACING: &str = "race";

/// The resources that a request may name.
struct Targets {
    name: &'static str,
    ids: [TopicId; 2],
    is_extreme: bool,
}

fn fill(place: &Place, targets: &Targets, random: &mut StdRng) -> Fill {
    if place.is_nullable && random.random_ratio(1, 4) {
        return Fill::Null;
    }
    let is_extreme = targets.is_extreme && random.random_ratio(1, 6);
    match place.ty {
        Type::Array(_) if is_extreme && place.depth == 0 => {
            Fill::Number(random.random_range(17..300))
        }
        Type::Array(_) => Fill::Number(random.random_range(0..4)),
        Type::Uuid => {
            Fill::Id(*[TopicId::ZERO, targets.ids[0], targets.ids[1]].choose(random).unwrap())
        }
        Type::String if is_extreme && random.random_ratio(1, 1 + 8 * place.depth as u32) => {
            "x".repeat(*[32_760, 32_767, 32_767, 40_000].choose(random).unwrap()).as_str().into()
        }
        Type::String => {
            let words = [
                targets.name,
                targets.name,
                targets.name,
                RACING,
                "",
                "*",
                "1",
                "User",
                "User:eve",
                "user",
                "a\nFORGED",
            ];
            (*words.choose(random).unwrap()).into()
        }
        Type::Records => Fill::Bytes(batch(&[b"value"])),
        Type::Bytes => Fill::Bytes(vec![1; random.random_range(0..33)]),
        Type::Bool => Fill::Number(random.random_range(0..2)),
        // Such requests get no response, or a late one.
        _ if place.field == "acks" => Fill::Number(*[1, -1].choose(random).unwrap()),
        _ if place.field.ends_with("timeout_ms") || place.field == "max_wait_ms" => Fill::Number(1),
        number if is_extreme => {
            Fill::Number(*[i64::MAX, i64::MIN].choose(random).unwrap() >> (64 - 8 * width(number)))
        }
        _ => Fill::Number(*[0, 0, 0, 1, 1, -1, 2, 2, 3, 4].choose(random).unwrap()),
    }
}

/// A user's connection to a listener. It opens again after the node has closed it.
struct Sender<'a> {
    address: &'a str,
    user: &'static str,
    raw: Raw,
}

impl Sender<'_> {
    fn new<'a>(address: &'a str, user: &'static str) -> Sender<'a> {
        Sender { address, user, raw: Raw::log_in(address, user) }
    }

    /// Each API of the listener in each version. A second login would end the connection.
    fn apis(&mut self) -> Vec<(AnyApi, i16)> {
        let offered = AnyApi::offered(&mut self.raw)
            .into_iter()
            .filter(|(it, _)| !it.api.name.starts_with("Sasl"));
        offered
            .flat_map(|(api, [oldest, newest])| {
                (oldest..=newest).map(move |version| (api, version))
            })
            .collect()
    }

    fn ask(&mut self, (api, version): (AnyApi, i16), targets: &Targets, seed: u64) -> String {
        let mut random = StdRng::seed_from_u64(seed);
        let body = api.body(version, &mut |place| fill(place, targets, &mut random));
        self.raw.send_any(api.api, version, &body);
        let is_late = targets.is_extreme && self.raw.is_silent_for(Duration::from_secs(1));
        let Some(mut response) = (!is_late).then(|| api.receive(&mut self.raw, version)).flatten()
        else {
            self.raw = Raw::log_in(self.address, self.user);
            return "no response".into();
        };
        for varying in ["finalized_features_epoch", "session_id"] {
            response.as_object_mut().unwrap().remove(varying);
        }
        response.to_string()
    }
}

fn create(admin: &mut Raw, name: &str) -> TopicId {
    let topic = CreatableTopic {
        name: name.into(),
        num_partitions: 1,
        replication_factor: 1,
        ..Default::default()
    };
    let created = admin.call(7, &CreateTopicsRequest { topics: vec![topic], ..Default::default() });
    assert_eq!(created.topics[0].error_code, 0, "{created:?}");
    created.topics[0].topic_id
}

/// Creates and deletes a topic until `is_over`. Returns how often.
fn race(mut admin: Raw, id: &Mutex<TopicId>, is_over: &AtomicBool) -> usize {
    let mut count = 0;
    while !is_over.load(Ordering::Relaxed) {
        *id.lock().unwrap() = create(&mut admin, RACING);
        std::thread::sleep(Duration::from_millis(20));
        assert_eq!(admin.latest(RACING), 0, "another client has written or deleted");
        let request =
            DeleteTopicsRequest { topic_names: vec![RACING.into()], ..Default::default() };
        assert_eq!(admin.call(5, &request).responses[0].error_code, 0);
        count += 1;
    }
    count
}

/// Ends the administrator's work, also after a panic.
struct Finish<'a>(&'a AtomicBool);

impl Drop for Finish<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

fn create_resources(node: &GuardedNode) -> TopicId {
    let mut admin = node.client("admin");
    let id = create(&mut admin, EXISTING);
    assert_eq!(admin.produce(EXISTING, &batch(&[b"value"])).error_code, 0);
    for command in [
        "groups reset have --topic have --to latest",
        "produce have --transactional-id have",
        "acls create --allow User:have --do all --on topic:have --on group:have",
        "quotas set --user have producer_byte_rate=1000",
    ] {
        node.klog("admin", command).text();
    }
    id
}

/// The number of metadata records of each type, and the size of each partition's segment.
fn stored(node: &GuardedNode) -> (BTreeMap<String, usize>, BTreeMap<PathBuf, u64>) {
    let (dir, mut counts) = (node.nodes.dir(1), BTreeMap::new());
    let dump =
        format!("dump-segment {}/__cluster_metadata-0 --records --format json", dir.display());
    for line in node.nodes.klog_alone(&dump).text().lines() {
        let record: serde_json::Value = serde_json::from_str(line).unwrap();
        *counts.entry(record["value"]["name"].as_str().unwrap().to_owned()).or_default() += 1;
    }
    let folders = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let kept = folders.filter(|it| {
        !["race-", "__cluster_metadata"].iter().any(|name| it.to_string_lossy().contains(name))
    });
    let size = |folder: PathBuf| {
        Some((folder.clone(), fs::metadata(folder.join("00000000000000000000.log")).ok()?.len()))
    };
    (counts, kept.filter_map(size).collect())
}

fn assert_unharmed(node: &mut GuardedNode, max_megabytes: u64) {
    assert!(!node.nodes.has_ended(1));
    let log = node.nodes.log(1);
    for line in log.lines() {
        assert!(
            line.starts_with("20") && line.len() < 20_000,
            "{}",
            &line[..line.floor_char_boundary(300)]
        );
        assert!(!line.contains("bug: "), "{line}");
    }
    let peak = ProcessStats::of(node.nodes.pid(1)).peak_kib;
    assert!(peak < max_megabytes << 10, "{peak} KiB of memory");
}

#[test]
fn user_without_rights_changes_and_learns_nothing() {
    let (mut node, mut random) = (GuardedNode::start(""), chance());
    let id = create_resources(&node);
    let (mut records, segments) = stored(&node);
    let (racing_id, is_over) = (Mutex::new(TopicId([8; 16])), AtomicBool::new(false));
    let started = std::time::Instant::now();
    let races = std::thread::scope(|scope| {
        let (admin, finish) = (node.client("admin"), Finish(&is_over));
        let races = scope.spawn(|| race(admin, &racing_id, &is_over));
        for address in [node.nodes.at(1), node.nodes.controller_at(1)] {
            let mut eve = Sender::new(address, "eve");
            for api in eve.apis().repeat(rounds(300, 15)) {
                let (seed, racing_id) = (random.random(), *racing_id.lock().unwrap());
                let [existing, missing] =
                    [(EXISTING, id), (MISSING, MISSING_ID)].map(|(name, id)| {
                        let response = eve.ask(
                            api,
                            &Targets { name, ids: [id, racing_id], is_extreme: false },
                            seed,
                        );
                        response.replace(name, "NAME").replace(&id.to_string(), "ID")
                    });
                assert_eq!(existing, missing, "{} v{}", api.0.api.name, api.1);
            }
        }
        drop(finish);
        races.join().unwrap()
    });
    for kind in ["TopicRecord", "PartitionRecord", "RemoveTopicRecord"] {
        *records.entry(kind.into()).or_default() += races;
    }
    // The entry of each topic in the trash.
    *records.entry("ConfigRecord".into()).or_default() += 5 * races;
    assert_eq!(stored(&node), (records, segments));
    let denials = node.nodes.log(1).matches("denied").count() as u64;
    assert!(denials < 100 + 20 * started.elapsed().as_secs(), "{denials} lines");
    assert_unharmed(&mut node, 200);
}

#[test]
fn super_user_with_extreme_requests_stops_no_node() {
    let (mut node, mut random) =
        (GuardedNode::start("delegation.token.secret.key=secret"), chance());
    let targets =
        Targets { name: EXISTING, ids: [create_resources(&node), MISSING_ID], is_extreme: true };
    for address in [node.nodes.at(1), node.nodes.controller_at(1)] {
        let mut admin = Sender::new(address, "admin");
        // A broker stops when it has no registration.
        let apis = Vec::from_iter(
            admin.apis().into_iter().filter(|(it, _)| it.api.name != "UnregisterBroker"),
        );
        for api in apis.repeat(rounds(100, 5)) {
            admin.ask(api, &targets, random.random());
        }
        if address == node.nodes.at(1) {
            create(&mut node.client("admin"), "afterwards");
        }
    }
    assert_unharmed(&mut node, 600);
}
