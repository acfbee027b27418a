//! The requests of Streams groups (KIP-1071).

use klog::wire::streams_group_describe::StreamsGroupDescribeRequest;
use klog::wire::streams_group_heartbeat::StreamsGroupHeartbeatRequest;
use klog::wire::streams_group_topology_description_update::StreamsGroupTopologyDescriptionUpdateRequest;

use super::{CLIENT, Names, SETTINGS, Side, answer};
use crate::groups::streams::{QUICK, counting, join, reading};
use harness::broker::Broker;
use harness::wait::until;
use klog::auth::{Operation, ResourceType};

/// Returns each request's name and its answer.
pub fn ask_all(side: &mut Side, names: &Names) -> Vec<(String, String)> {
    let group = format!("streams-{}", names.group);
    let first = join(&group, "admin", reading(&names.topic));
    assert_eq!(answer(&mut side.admin, 1, &first, |_| String::new()), "[0] ");
    let second = StreamsGroupHeartbeatRequest { member_id: "client".into(), ..first };
    let unknown =
        StreamsGroupHeartbeatRequest { member_epoch: 5, topology: None, ..second.clone() };
    let describe = StreamsGroupDescribeRequest {
        group_ids: vec![group.as_str().into()],
        include_authorized_operations: true,
        ..Default::default()
    };
    let update = StreamsGroupTopologyDescriptionUpdateRequest {
        group_id: group.as_str().into(),
        ..Default::default()
    };
    let described = side.ask(1, &describe, |response| {
        let group = &response.groups[0];
        format!("{} {}", group.members.len(), group.topology.is_some())
    });
    let answers = [
        ("StreamsGroupDescribe", described),
        ("StreamsGroupHeartbeat of a stranger", side.ask(1, &unknown, |_| String::new())),
        ("StreamsGroupHeartbeat that joins", side.ask(1, &second, |_| String::new())),
        ("StreamsGroupTopologyDescriptionUpdate", side.ask(0, &update, |_| String::new())),
    ];
    answers.map(|(what, answer)| (what.to_owned(), answer)).into()
}

#[test]
fn internal_topics_need_the_right_to_create_them() {
    let broker = Broker::with(&[&SETTINGS[..], &QUICK].concat());
    let mut side = Side::new(broker.address());
    let names = side.prepare(0);
    let client = CLIENT.to_string();
    side.allow(&client, Operation::Read, ResourceType::Group, "*");
    side.allow(&client, Operation::Describe, ResourceType::Topic, "*");
    let request = join("app", "member", counting("app", &names.topic));
    let details = |side: &Side| {
        side.ask(1, &request, |response| {
            response.status.iter().flatten().map(|it| it.status_detail.to_string()).collect()
        })
    };
    for topic in ["app-repartition", "app-changelog"] {
        assert!(details(&side).contains("authorized"), "{}", details(&side));
        side.allow(&client, Operation::Create, ResourceType::Topic, topic);
    }
    until("the topics exist", || (details(&side) == "[0] ").then_some(()));
}
