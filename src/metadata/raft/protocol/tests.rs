use bytes::Bytes;

use super::*;
use crate::{Chunk, Endpoints, Fetch, FetchSnapshot, Fetched, LogEnd, Vote};
use klog_base::Offset;
use klog_record::control::Voter;
use klog_wire::add_raft_voter::AddRaftVoterRequest;
use klog_wire::begin_quorum_epoch::BeginQuorumEpochRequest;
use klog_wire::end_quorum_epoch::EndQuorumEpochRequest;
use klog_wire::fetch::FetchRequest;
use klog_wire::fetch_snapshot::FetchSnapshotRequest;
use klog_wire::remove_raft_voter::RemoveRaftVoterRequest;
use klog_wire::update_raft_voter::UpdateRaftVoterRequest;
use klog_wire::vote::VoteRequest;

fn identity() -> QuorumIdentity {
    QuorumIdentity { cluster_id: "cluster".into(), listener: "CONTROLLER".to_owned() }
}

fn endpoints() -> Endpoints {
    vec![("CONTROLLER".to_owned(), "host".to_owned(), 9093)]
}

fn replica(id: i32) -> ReplicaKey {
    ReplicaKey { id, directory: TopicId([id as u8; 16]) }
}

fn end() -> LogEnd {
    LogEnd { epoch: LeaderEpoch::new(3), offset: Offset::new(40) }
}

/// Sends request and response through the newest version of an API.
fn assert_survives<R: QuorumApi>(request: Request, body: Body) {
    let encoded = R::encode_quorum_request(&request, &identity()).expect("its API");
    let version = R::API.versions.max;
    let mut frame = klog_wire::Encoder::default();
    encoded.encode(version, &mut frame).unwrap();
    let decoded = R::decode(version, frame.into_bytes().expect("no placeholders")).unwrap();
    assert_eq!(decoded.decode_quorum_request(&identity()), Some(request.clone()));
    let other = QuorumIdentity { cluster_id: "other".into(), ..identity() };
    let foreign = R::encode_quorum_request(&request, &other).unwrap();
    assert_eq!(foreign.decode_quorum_request(&identity()), None, "another cluster");

    let response = Response {
        error: ErrorCode::None,
        epoch: LeaderEpoch::new(5),
        leader: Some(2),
        endpoints: Arc::new(endpoints()),
        body,
    };
    let encoded = R::encode_quorum_response(response.clone(), &identity());
    assert_eq!(R::decode_quorum_response(encoded, &identity()), Some(response));
}

#[test]
fn quorum_messages_survive_kafkas_protocol() {
    let (epoch, voter) = (LeaderEpoch::new(5), Some(replica(1)));
    let vote = Vote { candidate: replica(2), epoch, last: end(), pre_vote: true, voter };
    assert_survives::<VoteRequest>(Request::Vote(vote), Body::Vote { granted: true });
    let endpoints = Arc::new(endpoints());
    let begin = Request::BeginQuorumEpoch { leader: 2, epoch, endpoints: endpoints.clone(), voter };
    assert_survives::<BeginQuorumEpochRequest>(begin, Body::Empty);
    let preferred = vec![replica(3), replica(1)];
    let resign =
        Request::EndQuorumEpoch { leader: 2, epoch, endpoints: endpoints.clone(), preferred };
    assert_survives::<EndQuorumEpochRequest>(resign, Body::Empty);
    let voter = Voter {
        id: 4,
        directory_id: TopicId([4; 16]),
        endpoints: endpoints.to_vec(),
        kraft_versions: (0, 1),
    };
    assert_survives::<UpdateRaftVoterRequest>(Request::UpdateVoter { epoch, voter }, Body::Empty);
}

#[test]
fn fetched_data_survive_kafkas_protocol() {
    let fetch = Request::Fetch(Fetch {
        replica: replica(1),
        epoch: LeaderEpoch::new(5),
        last: end(),
        high_watermark: Offset::new(30),
        max_wait_ms: 500,
        max_bytes: 1 << 20,
    });
    let records = Fetched::Records(Bytes::from_static(b"batches"));
    for fetched in [records, Fetched::Diverging(end()), Fetched::Snapshot(end())] {
        let (high_watermark, log_start) = (Some(Offset::new(35)), Offset::new(7));
        let body = Body::Fetch { high_watermark, log_start, fetched };
        assert_survives::<FetchRequest>(fetch.clone(), body);
    }
    let request = Request::FetchSnapshot(FetchSnapshot {
        replica: replica(1),
        epoch: LeaderEpoch::new(5),
        snapshot: end(),
        position: 100,
        max_bytes: 1 << 20,
    });
    let bytes = Bytes::from_static(b"part");
    let chunk = Chunk { snapshot: end(), size: 500, position: 100, bytes };
    assert_survives::<FetchSnapshotRequest>(request, Body::FetchSnapshot(chunk));
}

#[test]
fn administrators_change_voters_with_kafkas_requests() {
    let voter = Voter {
        id: 4,
        directory_id: TopicId([4; 16]),
        endpoints: endpoints(),
        kraft_versions: (0, 0),
    };
    let add = Request::AddVoter { voter, ack_when_committed: false, in_pairs: true };
    let encoded = AddRaftVoterRequest::encode_quorum_request(&add, &identity()).unwrap();
    assert_eq!(encoded.decode_quorum_request(&identity()), Some(add));
    let remove = Request::RemoveVoter(replica(4));
    let encoded = RemoveRaftVoterRequest::encode_quorum_request(&remove, &identity()).unwrap();
    assert_eq!(encoded.decode_quorum_request(&identity()), Some(remove));
}

/// CVE-2026-83525: a request with an empty list ends Kafka's controller.
#[test]
fn requests_without_their_partition_are_refused() {
    macro_rules! assert_refused {
        ($($request:ident),*) => {$(
            let cluster_id = Some((&*identity().cluster_id).into());
            let empty = $request { cluster_id: cluster_id.clone(), ..Default::default() };
            assert_eq!(empty.decode_quorum_request(&identity()), None, stringify!($request));
            let topics = vec![Default::default()];
            let empty = $request { cluster_id, topics, ..Default::default() };
            assert_eq!(empty.decode_quorum_request(&identity()), None, stringify!($request));
        )*};
    }
    assert_refused!(
        FetchRequest,
        FetchSnapshotRequest,
        VoteRequest,
        BeginQuorumEpochRequest,
        EndQuorumEpochRequest
    );
}
