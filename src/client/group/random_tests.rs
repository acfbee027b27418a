//! Runs members against klog's group coordinator, with lost and late responses, crashes and
//! programs that do not poll. Checks that no partition has two owners, and that finally every
//! partition has one.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::time::Instant;

use super::super::assignor::{Assignor, Member as Told, Members, TopicInfo, Topics};
use super::super::config::GroupConfig;
use super::member::{Member, MemberConfig, RebalanceEvent, Step};
use super::requests::{self, JoinMetadata, MemberGeneration};
use klog_assignment::protocol::{Assignment, CONSUMER, NEWEST, Subscription};
use klog_base::{ErrorCode, TopicName, TopicPartition};
use klog_group::{
    ClassicGroup, ClassicGroupSettings, Effect, JoinGroup, JoinGroupReply, LeavingMember, Now,
    SyncGroup, SyncGroupReply, Ticket,
};

const PARTITIONS: i32 = 7;
const SESSION: Duration = Duration::from_secs(5);
const MAX_POLL: Duration = Duration::from_secs(8);

/// A member, the response that it waits for, and the partitions that its program owns.
struct Client {
    name: u64,
    member: Member,
    waits: Option<(Ticket, bool)>,
    has: BTreeSet<TopicPartition>,
}

struct World {
    group: ClassicGroup,
    clients: Vec<Client>,
    joined: BTreeMap<Ticket, JoinGroupReply>,
    synced: BTreeMap<Ticket, SyncGroupReply>,
    assignor: Assignor,
    topic: TopicName,
    begun: Instant,
    at_ms: i64,
    next: u64,
    chance: StdRng,
}

impl World {
    fn new(assignor: Assignor, seed: u64) -> World {
        let bounds = ClassicGroupSettings {
            min_session_timeout_ms: 100,
            initial_rebalance_delay_ms: 0,
            ..ClassicGroupSettings::default()
        };
        let now = Now { steady_ms: 0, wall_ms: 0 };
        World {
            group: ClassicGroup::new("g".into(), bounds, now),
            clients: Vec::new(),
            joined: BTreeMap::new(),
            synced: BTreeMap::new(),
            assignor,
            topic: TopicName::new("t").unwrap(),
            begun: Instant::now(),
            at_ms: 0,
            next: 0,
            chance: StdRng::seed_from_u64(seed),
        }
    }

    fn now(&self) -> Now {
        Now { steady_ms: self.at_ms, wall_ms: self.at_ms }
    }

    fn instant(&self) -> Instant {
        self.begun + Duration::from_millis(self.at_ms as u64)
    }

    fn chosen(&mut self, one_in: u32) -> bool {
        self.chance.random_range(0..one_in) == 0
    }

    fn number(&mut self) -> u64 {
        self.next += 1;
        self.next
    }

    fn add(&mut self) {
        let config = MemberConfig {
            cooperative: self.assignor.is_cooperative(),
            is_static: false,
            heartbeat_interval: Duration::from_secs(1),
            max_poll_interval: MAX_POLL,
        };
        let (name, member) = (self.number(), Member::new(config, self.instant()));
        self.clients.push(Client { name, member, waits: None, has: BTreeSet::new() });
    }

    fn take(&mut self, effects: Vec<Effect>) {
        for effect in effects {
            match effect {
                Effect::JoinGroupReply(ticket, joined) => drop(self.joined.insert(ticket, joined)),
                Effect::SyncGroupReply(ticket, synced) => drop(self.synced.insert(ticket, synced)),
                Effect::Store => {
                    let mut more = Vec::new();
                    self.group.stored(Ok(()), self.now(), &mut more);
                    self.take(more);
                }
            }
        }
    }

    /// Advances the clock and runs the coordinator's timers.
    fn pass(&mut self, ms: i64) {
        self.at_ms += ms;
        while self.group.next_deadline().is_some_and(|at| at <= self.at_ms) {
            let mut out = Vec::new();
            self.group.on_time(self.now(), &mut out);
            self.take(out);
        }
    }

    fn member_generation(&self, at: usize) -> MemberGeneration {
        let member = &self.clients[at].member;
        MemberGeneration {
            group_id: "g".into(),
            member_id: member.id.clone(),
            instance_id: None,
            generation: member.generation,
        }
    }

    /// Runs the next step of a member's task. If `lossy`, requests and responses may be lost.
    fn drive(&mut self, at: usize, lossy: bool) {
        for key in self.clients[at].member.partitions_without_offset() {
            self.clients[at].member.on_committed(&key, None);
        }
        if let Some((ticket, is_join)) = self.clients[at].waits {
            if lossy && self.chosen(12) {
                self.clients[at].waits = None;
                let retry_at = self.instant();
                return self.clients[at].member.on_no_response(retry_at);
            }
            return if is_join { self.on_join(at, ticket) } else { self.on_sync(at, ticket) };
        }
        let now = self.instant();
        match self.clients[at].member.step(now) {
            Step::Join => self.join(at),
            Step::Heartbeat if lossy && self.chosen(8) => {
                self.clients[at].member.on_no_response(now)
            }
            Step::Heartbeat => {
                let member = self.member_generation(at);
                match self.group.heartbeat(&member.member_id, None, member.generation, self.now()) {
                    Ok(()) => self.clients[at].member.on_heartbeat(),
                    Err(code) => self.clients[at].member.on_refused(code, now),
                }
            }
            Step::Leave => {
                self.leave(at);
                self.clients[at].member.on_left();
            }
            Step::Wait(_) | Step::Done => {}
        }
    }

    fn leave(&mut self, at: usize) {
        let member =
            LeavingMember { member_id: self.member_generation(at).member_id, instance_id: None };
        let mut out = Vec::new();
        let _ = self.group.leave(&member, self.now(), &mut out); // it may be removed already
        self.take(out);
    }

    fn join(&mut self, at: usize) {
        let (ticket, fresh) = (Ticket(self.number()), self.number());
        let owned = self.clients[at].member.on_join().unwrap();
        let topics = BTreeSet::from([self.topic.clone()]);
        let last_assignment = &self.clients[at].member.last_assignment;
        let joining = JoinMetadata { topics: &topics, owned: &owned, last_assignment, rack: "" };
        let config = GroupConfig {
            assignors: vec![self.assignor],
            session_timeout: SESSION,
            max_poll_interval: MAX_POLL,
            ..GroupConfig::default()
        };
        let request = requests::join(&self.member_generation(at), &config, &joining);
        let join = JoinGroup {
            member_id: request.member_id,
            new_member_id: format!("m{fresh}").into(),
            instance_id: None,
            client_id: "c".into(),
            host: "h".into(),
            rebalance_timeout_ms: request.rebalance_timeout_ms,
            session_timeout_ms: request.session_timeout_ms,
            protocol_type: CONSUMER.into(),
            protocols: request.protocols.into_iter().map(|p| (p.name, p.metadata)).collect(),
            requires_known_member_id: true,
            supports_skipping_assignment: true,
        };
        let mut out = Vec::new();
        self.group.join(join, ticket, self.now(), &mut out);
        self.clients[at].waits = Some((ticket, true));
        self.take(out);
    }

    fn on_join(&mut self, at: usize, ticket: Ticket) {
        let Some(joined) = self.joined.remove(&ticket) else { return };
        self.clients[at].waits = None;
        let now = self.instant();
        let member = &mut self.clients[at].member;
        match joined.error {
            ErrorCode::None => member.on_joined(joined.member_id.clone(), joined.generation),
            ErrorCode::MemberIdRequired => return member.on_member_id(joined.member_id),
            code => return member.on_refused(code, now),
        }
        let leads = joined.leader == joined.member_id && !joined.skip_assignment;
        let assignments = if leads { self.assign_partitions(&joined) } else { Vec::new() };
        let ticket = Ticket(self.number());
        let sync = SyncGroup {
            member_id: joined.member_id,
            instance_id: None,
            generation: joined.generation,
            protocol_type: Some(CONSUMER.into()),
            protocol: joined.protocol,
            assignments: assignments.into_iter().collect(),
        };
        let mut out = Vec::new();
        self.group.sync(sync, ticket, self.now(), &mut out);
        self.clients[at].waits = Some((ticket, false));
        self.take(out);
    }

    fn assign_partitions(
        &self,
        joined: &JoinGroupReply,
    ) -> Vec<(bytestring::ByteString, bytes::Bytes)> {
        let entries = joined.members.iter().map(|member| {
            let subscription = Subscription::read(member.metadata.clone()).unwrap();
            (member.id.clone(), Told { instance_id: None, subscription })
        });
        let members: Members = entries.collect();
        let info = TopicInfo { partitions: PARTITIONS, racks: Vec::new() };
        let topics = Topics::from([(self.topic.as_str().into(), info)]);
        let assignments = self.assignor.assign(&members, &topics);
        let written = assignments.into_iter().map(|(id, partitions)| {
            (id, Assignment { partitions, ..Assignment::default() }.write(NEWEST))
        });
        written.collect()
    }

    fn on_sync(&mut self, at: usize, ticket: Ticket) {
        let Some(synced) = self.synced.remove(&ticket) else { return };
        self.clients[at].waits = None;
        let now = self.instant();
        let member = &mut self.clients[at].member;
        match synced.error {
            ErrorCode::None => {
                member.on_synced(requests::read_assignment(synced.assignment).unwrap(), now)
            }
            code => member.on_refused(code, now),
        }
    }

    fn poll(&mut self, at: usize) {
        let now = self.instant();
        let client = &mut self.clients[at];
        let given_up = client.member.on_poll();
        client.has.retain(|key| !given_up.contains(key));
        match client.member.next_event() {
            Some(RebalanceEvent::Assigned(added)) => {
                for (key, _) in added {
                    assert!(client.has.insert(key.clone()), "{key:?} is assigned twice");
                }
            }
            Some(RebalanceEvent::Lost(gone)) => client.has.retain(|key| !gone.contains(key)),
            Some(RebalanceEvent::Revoked(gone)) => assert!(gone.is_subset(&client.has)),
            None => {}
        }
        client.member.on_poll_end(now);
        let owned = client.has.iter().filter(|key| client.member.owns(key)).count();
        let lost = client.member.next_event_is_loss();
        assert!(
            lost || owned == client.has.len(),
            "the program has a partition that the member does not own"
        );
    }

    /// Checks that no two current members own the same partition.
    fn check(&self) {
        let members = self.group.describe().members;
        let mut readers: BTreeMap<&TopicPartition, u64> = BTreeMap::new();
        for client in &self.clients {
            let member = &client.member;
            if member.generation < 0 || !members.iter().any(|m| m.id == member.id) {
                continue; // the coordinator refuses its commits
            }
            for key in client.has.iter().filter(|key| member.owns(key)) {
                let other = readers.insert(key, client.name);
                assert_eq!(other, None, "{key:?} is also read by {}", client.name);
            }
        }
    }

    fn stir(&mut self) {
        let ms = [0, 1, 20, 300, 1_500][self.chance.random_range(0..5)];
        self.pass(ms);
        if self.clients.len() < 2 || (self.clients.len() < 5 && self.chosen(25)) {
            self.add();
        }
        let at = self.chance.random_range(0..self.clients.len());
        match self.chance.random_range(0..40) {
            0 => drop(self.clients.swap_remove(at)), // the client crashes
            1 => {
                self.leave(at);
                self.clients.swap_remove(at);
            }
            2 => self.clients[at].member.request_rebalance(),
            3..15 => self.poll(at),
            _ => self.drive(at, true),
        }
    }

    /// Runs all members without losses, and checks that every partition has an owner.
    fn calm_down(&mut self) {
        for _ in 0..400 {
            self.pass(100);
            for at in 0..self.clients.len() {
                self.drive(at, false);
                self.poll(at);
                self.check();
            }
        }
        let counts: Vec<usize> = self.clients.iter().map(|client| client.has.len()).collect();
        let all: usize = counts.iter().sum();
        assert_eq!(all, PARTITIONS as usize, "not every partition has an owner: {counts:?}");
    }
}

#[test]
fn partition_never_has_two_owners() {
    let long = std::env::var_os("KLOG_LONG").is_some_and(|value| value == "1");
    let given = std::env::var("KLOG_SEED").ok().and_then(|seed| seed.parse().ok());
    let first: u64 = given.unwrap_or_else(rand::random);
    for seed in first..first.saturating_add(if long { 20_000 } else { 40 }) {
        let assignor = Assignor::ALL[(seed % 4) as usize];
        println!("KLOG_SEED={seed}, {}", assignor.name());
        let mut world = World::new(assignor, seed);
        for _ in 0..600 {
            world.stir();
            world.check();
        }
        world.calm_down();
    }
}
