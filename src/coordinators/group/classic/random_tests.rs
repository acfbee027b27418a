use std::collections::BTreeMap;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::tests::{Run, SESSION_MS, at, committer, settings};
use super::*;
use crate::Ticket;

/// Members join, leave, expire and repeat requests in random order. In each generation, a member
/// has one assignment, which the leader made; only members of the current generation commit; a
/// restart finds the stored group.
#[test]
fn random_classic_group_keeps_its_invariants() {
    let seed = std::env::var("KLOG_SEED").ok().and_then(|seed| seed.parse().ok());
    let seed: u64 = seed.unwrap_or_else(rand::random);
    println!("KLOG_SEED={seed}");
    let rounds = if std::env::var_os("KLOG_LONG").is_some() { 20_000 } else { 150 };
    for round in 0..rounds {
        random_run(seed.wrapping_add(round));
    }
}

fn random_run(seed: u64) {
    let mut random = StdRng::seed_from_u64(seed);
    let delay = if random.random() { 0 } else { 3_000 };
    let mut run =
        Run::new(ClassicGroupSettings { initial_rebalance_delay_ms: delay, ..settings() });
    let mut clients: Vec<(Option<&str>, JoinGroupReply)> = Vec::new();
    let mut asked: Vec<(Ticket, Option<&str>)> = Vec::new();
    let mut assignments: BTreeMap<(i32, ByteString), Bytes> = BTreeMap::new();
    for step in 0..120 {
        let which = if clients.is_empty() { 0 } else { random.random_range(0..clients.len()) };
        match random.random_range(0..9) {
            0 | 1 => {
                let instance = [None, None, Some("s1"), Some("s2")][random.random_range(0..4)];
                let protocols: &[&str] =
                    [&["range"][..], &["sticky", "range"]][random.random_range(0..2)];
                asked.push((run.join("", instance, protocols), instance));
            }
            2 if !clients.is_empty() => {
                let (instance, joined) = clients[which].clone();
                asked.push((run.join(&joined.member_id, instance, &["range"]), instance));
            }
            3 | 4 if !clients.is_empty() => {
                let joined = clients[which].1.clone();
                let ticket = run.sync(&joined);
                if let Some(synced) =
                    run.synced.get(&ticket).filter(|synced| synced.error == ErrorCode::None)
                {
                    let key = (joined.generation, joined.member_id.clone());
                    let earlier =
                        assignments.entry(key).or_insert_with(|| synced.assignment.clone());
                    assert_eq!(
                        *earlier, synced.assignment,
                        "an assignment changed; seed {seed}, step {step}"
                    );
                }
            }
            5 if !clients.is_empty() => {
                let joined = &clients[which].1;
                let (id, generation) = (joined.member_id.clone(), joined.generation);
                if run.group.check_commit(&committer(&id, generation), at(run.now)).is_ok() {
                    assert_eq!(generation, run.group.generation(), "seed {seed}, step {step}");
                }
            }
            6 if !clients.is_empty() => {
                let (_, joined) = clients.swap_remove(which);
                let _ = run.leave(&joined.member_id);
            }
            7 => run.pass(random.random_range(0..4_000)),
            _ => {
                let (_, joined) = match clients.get(which) {
                    Some(client) => client.clone(),
                    None => continue,
                };
                let _ = run.heartbeat(&joined.member_id, joined.generation);
            }
        }
        run.group.assert_invariants();
        asked.retain(|(ticket, instance)| match run.joined.get(ticket) {
            Some(joined) if joined.error == ErrorCode::None => {
                clients.push((*instance, joined.clone()));
                false
            }
            Some(_) => false,
            None => true,
        });
        if run.group.state() == ClassicGroupState::Stable {
            let stored = run.stored.as_ref().expect("a stable group is stored");
            assert_eq!(stored.generation, run.group.generation(), "seed {seed}, step {step}");
            let mut again = ClassicGroup::load("g".into(), settings(), stored, at(run.now));
            let (now, then) = (run.group.describe(), again.describe());
            assert_eq!(now, then, "a restart finds another group; seed {seed}, step {step}");
            again.on_time(at(run.now), &mut Vec::new());
        }
    }
    // Once all members are silent, every pending request is answered and the group becomes empty.
    for _ in 0..20 {
        run.pass(i64::from(SESSION_MS));
    }
    assert_eq!(run.group.state(), ClassicGroupState::Empty, "seed {seed}");
    assert!(asked.iter().all(|(ticket, _)| run.joined.contains_key(ticket)), "seed {seed}");
}
