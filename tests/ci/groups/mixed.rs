//! Groups with members of many clients at once. Any of them can lead, and the others take over from
//! a member that leaves or dies, without losing a record.

use std::collections::BTreeSet;

use crate::groups::mixed_group::Group;
use harness::clients::members::Client;

#[test]
fn all_clients_share_a_group_by_range() {
    every_client_leads_and_follows("range", 0, &EAGER);
}

#[test]
fn all_clients_share_a_group_by_roundrobin() {
    let with_kafkajs = [&EAGER[..], &[Client::Kafkajs]].concat();
    every_client_leads_and_follows("roundrobin", 1, &with_kafkajs);
}

#[test]
fn all_clients_share_a_group_by_cooperative_sticky() {
    let without_aiokafka = &EAGER[..EAGER.len() - 1];
    every_client_leads_and_follows("cooperative-sticky", 2, without_aiokafka);
}

const EAGER: [Client; 8] = [
    Client::Klog,
    Client::Java,
    Client::Kcat,
    Client::ConfluentKafka,
    Client::FranzGo,
    Client::Sarama,
    Client::KafkaPython,
    Client::Aiokafka,
];

/// All clients join one after the other; klog joins first and leads. After that, the leader always
/// leaves, so that each client leads once, while klog rejoins as a follower. Each client is killed
/// under one of the assignors.
fn every_client_leads_and_follows(assignor: &'static str, turn: usize, clients: &[Client]) {
    let mut group = Group::of(assignor);
    for client in clients {
        group.start(*client);
        assert_eq!(group.wait_until_balanced(), Client::Klog, "the first member leads");
    }
    let mut led = BTreeSet::from([Client::Klog]);
    let mut leader = Client::Klog;
    while led.len() < clients.len() || leader != Client::Klog {
        let at = clients
            .iter()
            .position(|client| *client == leader)
            .expect("the leader is one of the clients");
        if at % 3 == turn {
            group.kill(leader)
        } else {
            group.terminate(leader)
        }
        let next = group.wait_until_balanced();
        group.note(&format!("{next:?} leads, {} in all", group.members.len()));
        if leader == Client::Klog {
            group.start(Client::Klog);
            assert_eq!(group.wait_until_balanced(), next, "a new member does not lead");
        }
        led.insert(next);
        leader = next;
    }
    group.end();
}
