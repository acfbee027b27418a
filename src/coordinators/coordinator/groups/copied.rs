//! Copies of the texts that a group stores. A decoded request has slices of its frame, and a single
//! one of them would keep the whole frame in memory.

use bytes::Bytes;
use bytestring::ByteString;

use klog_group::{Heartbeat, JoinGroup, ShareHeartbeat, SyncGroup};

pub fn text(text: &ByteString) -> ByteString {
    ByteString::from(&**text)
}

fn bytes(bytes: &Bytes) -> Bytes {
    Bytes::copy_from_slice(bytes)
}

pub(crate) fn heartbeat(heartbeat: Heartbeat) -> Heartbeat {
    Heartbeat {
        member_id: text(&heartbeat.member_id),
        instance_id: heartbeat.instance_id.as_ref().map(text),
        rack_id: heartbeat.rack_id.as_ref().map(text),
        topics: heartbeat.topics.map(|topics| topics.iter().map(text).collect()),
        pattern: heartbeat.pattern.as_ref().map(text),
        assignor: heartbeat.assignor.as_ref().map(text),
        client_id: text(&heartbeat.client_id),
        ..heartbeat
    }
}

pub(crate) fn share_heartbeat(heartbeat: ShareHeartbeat) -> ShareHeartbeat {
    ShareHeartbeat {
        member_id: text(&heartbeat.member_id),
        rack: heartbeat.rack.as_ref().map(text),
        topics: heartbeat.topics.map(|topics| topics.iter().map(text).collect()),
        client_id: text(&heartbeat.client_id),
        ..heartbeat
    }
}

pub(crate) fn join(join: JoinGroup) -> JoinGroup {
    let protocols = join.protocols.iter();
    JoinGroup {
        member_id: text(&join.member_id),
        instance_id: join.instance_id.as_ref().map(text),
        client_id: text(&join.client_id),
        protocol_type: text(&join.protocol_type),
        protocols: protocols.map(|(name, metadata)| (text(name), bytes(metadata))).collect(),
        ..join
    }
}

pub(crate) fn sync(sync: SyncGroup) -> SyncGroup {
    let assignments = sync.assignments.iter();
    let assignments = assignments.map(|(id, assignment)| (text(id), bytes(assignment))).collect();
    SyncGroup { assignments, ..sync }
}
