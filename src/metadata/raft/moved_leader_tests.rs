//! A follower finds a leader whose address has changed.

use super::*;

/// Node 2 leads epoch 5 at port 22, and the voters still name its former port.
fn restart_after_the_leader_has_moved() -> (Node, Arc<Endpoints>) {
    let election = ElectionState { epoch: epoch(5), leader: Some(2), voted: None };
    let node = Node::start(&[1, 2, 3], Some(election), LogSummary::default());
    assert_eq!(leader_port(&node), 2);
    (node, Arc::new(voter(22).endpoints))
}

fn leader_port(node: &Node) -> u16 {
    node.raft.leader_address().expect("a leader").port
}

#[test]
fn leader_that_has_moved_tells_its_address() {
    let (mut node, endpoints) = restart_after_the_leader_has_moved();
    node.ask(Request::BeginQuorumEpoch { leader: 2, epoch: epoch(5), endpoints, voter: None });
    assert_eq!(leader_port(&node), 22);
}

#[test]
fn another_voter_tells_the_address_until_the_leader_has_answered() {
    let (mut node, moved) = restart_after_the_leader_has_moved();
    let fail_and_ask_another = |node: &mut Node, endpoints| {
        let (id, _) = node.sent().swap_remove(0);
        node.now += 100;
        node.step(Input::Response { id, response: Err(Failure::Lost) });
        let (id, _) = node.sent().swap_remove(0);
        let (error, body) = (ErrorCode::NotLeaderOrFollower, Body::Empty);
        let response = Response { error, epoch: epoch(5), leader: Some(2), endpoints, body };
        node.step(Input::Response { id, response: Ok(response) });
    };
    fail_and_ask_another(&mut node, moved.clone());
    assert_eq!(leader_port(&node), 22);

    let (id, _) = node.sent().swap_remove(0);
    let fetched = Fetched::Records(Bytes::new());
    let body = Body::Fetch { high_watermark: None, log_start: Offset::ZERO, fetched };
    let (error, leader) = (ErrorCode::None, Some(2));
    let response = Response { error, epoch: epoch(5), leader, endpoints: moved, body };
    node.step(Input::Response { id, response: Ok(response) });
    fail_and_ask_another(&mut node, Arc::new(voter(2).endpoints));
    assert_eq!(leader_port(&node), 22);
}
