use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::tests::{Run, join};
use super::*;
use klog_base::ErrorCode;

/// A stream thread.
#[derive(Debug)]
struct Client {
    /// The next heartbeat; `owned` holds the tasks that the thread runs.
    next: StreamsHeartbeat,
    /// The last assignment received, until the thread has followed it.
    told: Option<Tasks>,
}

struct World {
    run: Run,
    clients: Vec<Client>,
    next_id: u32,
}

/// Members join, revoke late, leave, expire and lose replies in random order, while the number of
/// standbys changes. No active task has two owners; no process runs a task twice; a restart finds
/// the stored group; in the end, all tasks run and are spread evenly.
#[test]
fn random_streams_group_has_one_owner_per_active_task() {
    let seed = std::env::var("KLOG_SEED").ok().and_then(|seed| seed.parse().ok());
    let seed: u64 = seed.unwrap_or_else(rand::random);
    println!("KLOG_SEED={seed}");
    let rounds = if std::env::var_os("KLOG_LONG").is_some() { 2_000 } else { 20 };
    for round in 0..rounds {
        random_run(&mut StdRng::seed_from_u64(seed.wrapping_add(round)));
    }
}

fn random_run(random: &mut StdRng) {
    let partitions = random.random_range(1..7);
    let mut world = World { run: Run::new(partitions), clients: Vec::new(), next_id: 0 };
    world.run.settings.initial_delay_ms = random.random_range(0..2) * 3_000;
    world.run.settings.assignment_interval_ms = random.random_range(0..2) * 1_000;
    for _ in 0..200 {
        let which = random.random_range(0..world.clients.len().max(1));
        match random.random_range(0..20) {
            0..2 => world.add(random.random_range(0..4), random.random_ratio(1, 3)),
            2 => world.run.pass(random.random_range(0..8_000)),
            3 => world.run.restart(random.random()),
            4 => world.run.settings.standby_replicas = random.random_range(0..3),
            _ if world.clients.is_empty() => {}
            5 => world.leave(which),
            6..15 => world.heartbeat(which, random.random_ratio(1, 6)),
            _ => world.clients[which].follow(),
        }
        world.check();
    }
    // Long enough for the sessions of paused members to end.
    for _ in 0..60 {
        world.run.pass(1_000);
        for which in 0..world.clients.len() {
            world.heartbeat(which, false);
            world.clients[which].follow();
            world.check();
        }
    }
    if world.clients.is_empty() {
        return;
    }
    assert_eq!(world.run.group.state_name(), "Stable");
    let owned = || world.clients.iter().filter_map(|client| client.next.owned.as_ref());
    let active = || owned().map(|tasks| tasks.active.len());
    assert_eq!(active().sum::<usize>(), 2 * partitions as usize);
    assert!(active().max().unwrap() - active().min().unwrap() <= 1, "{:?}", world.clients);
    let processes: BTreeSet<_> = world.clients.iter().map(|it| &it.next.process_id).collect();
    let replicas = world.run.settings.standby_replicas.min(processes.len() - 1);
    assert_eq!(owned().map(|it| it.standby.len()).sum::<usize>(), replicas * partitions as usize);
}

impl Client {
    fn follow(&mut self) {
        self.next.owned = self.told.take().or(self.next.owned.take());
    }

    fn start_over(&mut self) {
        let StreamsHeartbeat { topology, owned, .. } = join("", "");
        (self.next.epoch, self.next.topology, self.next.owned) = (0, topology, owned);
        self.told = None;
    }
}

impl World {
    fn add(&mut self, process: u32, is_static: bool) {
        self.next_id += 1;
        let instance_id: Option<ByteString> = is_static.then(|| format!("i{process}").into());
        if !is_static || self.clients.iter().all(|it| it.next.instance_id != instance_id) {
            let first = join(&format!("m{}", self.next_id), &format!("p{process}"));
            self.clients
                .push(Client { next: StreamsHeartbeat { instance_id, ..first }, told: None });
        }
    }

    fn leave(&mut self, which: usize) {
        let last = self.clients.remove(which).next;
        let epoch = if last.instance_id.is_some() { -2 } else { -1 };
        let left = self.run.send(StreamsHeartbeat { epoch, topology: None, ..last });
        assert!(matches!(
            left,
            Ok(_) | Err(ErrorCode::UnknownMemberId | ErrorCode::FencedInstanceId)
        ));
    }

    fn heartbeat(&mut self, which: usize, loses_reply: bool) {
        let client = &mut self.clients[which];
        // A thread does not report its tasks while it is changing them.
        let owned = client.next.owned.clone().filter(|_| client.told.is_none());
        match self.run.send(StreamsHeartbeat { owned, ..client.next.clone() }) {
            Ok(_) if loses_reply => {}
            Ok(reply) => {
                (client.next.epoch, client.next.topology) = (reply.epoch, None);
                client.told = reply.tasks.or(client.told.take());
            }
            Err(ErrorCode::UnknownMemberId | ErrorCode::FencedMemberEpoch) => client.start_over(),
            Err(code) => panic!("{code} for {client:?}"),
        }
    }

    /// A removed member may still run tasks, but cannot commit for them.
    fn check(&self) {
        let (mut active, mut in_process) = (BTreeSet::new(), BTreeSet::new());
        let members = &self.run.group.persisted.members;
        for client in self.clients.iter().filter(|it| members.contains_key(&it.next.member_id)) {
            let Some(owned) = &client.next.owned else { continue };
            for task in &owned.active {
                assert!(active.insert(task), "{task:?} has two owners: {:?}", self.clients);
            }
            for task in owned.iter() {
                let is_new = in_process.insert((&client.next.process_id, task));
                assert!(is_new, "a process runs {task:?} twice: {:?}", self.clients);
            }
        }
    }
}
