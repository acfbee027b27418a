//! Chooses the id of an empty node of `--peers` that joins a cluster: the id that the cluster knows at
//! its address, else its place in the list, unless that id belongs to another node.

use super::quorum_membership::QuorumMembership;
use klog_config::{BrokerConfig, Listener};
use klog_quorum::{KnownNode, Surveyed, survey};

/// `None` if no answer lists the nodes, or the place is the id.
pub(crate) async fn choose(
    config: &BrokerConfig,
    place: &QuorumMembership,
    answers: &[Surveyed],
) -> Option<i32> {
    let known = answers.iter().filter_map(|answer| answer.facts.as_ref());
    let nodes = &known.max_by_key(|facts| (facts.is_active, facts.nodes.len()))?.nodes;
    let own = config.advertised_listeners.iter().map(Listener::address);
    let own = Vec::from_iter(own.chain(place.own_address()));
    let holder = nodes.iter().find(|node| node.id == config.node_id);
    let unlisted = holder.and_then(|node| node.controller.clone());
    let unlisted = unlisted.filter(|at| !own.contains(at) && !place.addresses().contains(at));
    let answers = survey(unlisted.as_slice(), &place.connection).await;
    let is_replaced = answers.first().is_some_and(|answer| answer.heard.cluster_id().is_none());
    let id = decide(config.node_id, &own, nodes, is_replaced);
    (id != config.node_id).then(|| {
        let place = config.node_id;
        tracing::warn!(
            "this node has the id {id} in its cluster, and not its place {place} in --peers"
        );
        id
    })
}

/// `is_replaced`: the controller with the id `place` is neither listed nor running.
fn decide(place: i32, own: &[String], nodes: &[KnownNode], is_replaced: bool) -> i32 {
    let is_here =
        |node: &&KnownNode| node.controller.iter().chain(&node.broker).any(|at| own.contains(at));
    // An address may also be that of an earlier node.
    if let Some(node) = nodes.iter().filter(is_here).min_by_key(|node| node.id != place) {
        return node.id;
    }
    if is_replaced || nodes.iter().all(|node| node.id != place) {
        return place;
    }
    // Nodes that join at the same time have different places.
    nodes.iter().map(|node| node.id).max().unwrap_or(0).saturating_add(place)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id_at(address: &str, place: i32, is_replaced: bool) -> i32 {
        let node = |id| KnownNode { id, controller: Some(format!("node{id}")), broker: Vec::new() };
        let broker = KnownNode { id: 4, controller: None, broker: vec!["broker4".into()] };
        decide(place, &[address.into()], &[node(1), node(2), node(3), broker], is_replaced)
    }

    #[test]
    fn address_comes_before_the_place_in_the_list() {
        assert_eq!(id_at("node3", 2, false), 3);
        assert_eq!(id_at("broker4", 5, false), 4);
    }

    #[test]
    fn place_is_the_id_unless_another_node_has_it() {
        assert_eq!(id_at("new", 5, false), 5);
        assert_eq!(id_at("new", 3, true), 3, "a new machine replaces a lost one");
        assert_eq!(id_at("new", 3, false), 7);
        assert_eq!(id_at("new", 4, false), 8, "an unlisted broker keeps its id");
    }
}
