//! StreamsGroupTopologyDescriptionUpdate (key 93): sends the graph of a Streams group's processors,
//! for display (KIP-1331).

use bytestring::ByteString;

use super::macros::{message, request};

message! {
    StreamsGroupTopologyDescriptionUpdateRequest {
        group_id: ByteString, [0..];
        member_id: ByteString, [0..];
        topology_epoch: i32, [0..];
        topology_description: TopologyDescription, [0..];
    }

    TopologyDescription {
        subtopologies: Vec<TopologyDescriptionSubtopology>, [0..];
        global_stores: Vec<TopologyDescriptionGlobalStore>, [0..];
    }

    TopologyDescriptionSubtopology {
        subtopology_id: ByteString, [0..];
        nodes: Vec<TopologyDescriptionNode>, [0..];
    }

    TopologyDescriptionNode {
        name: ByteString, [0..];
        node_type: i8, [0..];
        source_topics: Vec<ByteString>, [0..];
        sink_topic: Option<ByteString>, [0..], nullable [0..];
        stores: Vec<ByteString>, [0..];
        successors: Vec<ByteString>, [0..];
    }

    TopologyDescriptionGlobalStore {
        source: TopologyDescriptionNode, [0..];
        processor: TopologyDescriptionNode, [0..];
    }

    StreamsGroupTopologyDescriptionUpdateResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..];
    }
}

request!(StreamsGroupTopologyDescriptionUpdateRequest => StreamsGroupTopologyDescriptionUpdateResponse, "StreamsGroupTopologyDescriptionUpdate" 93, [0..=0], flexible 0);
