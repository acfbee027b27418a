use super::*;
use klog_base::{BrokerId, TopicId};
use klog_image::MetadataRecord;
use klog_image::records::topics::TopicRecord;
use klog_raft::{Body, Fetched, LogEnd};
use klog_record::{BatchBuilder, BatchOptions};

/// An observer of the controllers at the hosts a and b. Node 0 at a leads.
struct Node {
    follower: Follower,
    now_ms: i64,
    sent: Option<(RequestId, Address, Request)>,
}

impl Node {
    /// Has applied offset 0, and holds offsets 1 and 2.
    fn with_uncommitted_records() -> Node {
        let settings = ObserverSettings {
            probes_machines: false,
            os: klog_os::Os::real(),
            node: BrokerId::new(7),
            directory_id: TopicId::ZERO,
            cluster_id: None,
            controllers: vec!["a:1".into(), "b:1".into()],
            connection: Default::default(),
        };
        let follower = Follower::new(&settings, "one", Published::new());
        let mut node = Node { follower, now_ms: 0, sent: None };
        if node.next().1.host != "a" {
            node.answer(ErrorCode::NotLeaderOrFollower, 0, Fetched::Records(Bytes::new())).unwrap();
        }
        node.answer(ErrorCode::None, 1, Fetched::Records(batches(&[0, 1, 2]))).unwrap();
        node
    }

    fn next(&mut self) -> (RequestId, Address, Request) {
        while self.sent.is_none() {
            self.now_ms += 10;
            self.follower
                .step(self.now_ms, None, |id, to, it| self.sent = Some((id, to, it)))
                .unwrap();
        }
        self.sent.clone().unwrap()
    }

    /// Answers as a controller before Kafka 3.9, which names no address.
    fn answer(
        &mut self,
        error: ErrorCode,
        committed: i64,
        fetched: Fetched,
    ) -> Result<(), StartError> {
        let (high_watermark, log_start) = (Some(Offset::new(committed)), Offset::ZERO);
        let body = Body::Fetch { high_watermark, log_start, fetched };
        let (epoch, endpoints) = (LeaderEpoch::new(1), Arc::default());
        self.deliver(Ok(Response { error, epoch, leader: Some(0), endpoints, body }))
    }

    fn deliver(&mut self, response: Result<Response, Failure>) -> Result<(), StartError> {
        let event = Some(PeerEvent::Answered(self.next().0, response));
        self.sent = None;
        self.follower.step(self.now_ms, event, |id, to, it| self.sent = Some((id, to, it)))
    }

    /// The number of applied records, and the offset of the next fetch.
    fn progress(&mut self) -> (usize, i64) {
        let Request::Fetch(fetch) = self.next().2 else { panic!("no fetch") };
        (self.follower.published.applied.load().image.topics().count(), fetch.last.offset.get())
    }
}

/// Each batch creates a topic.
fn batches(offsets: &[i64]) -> Bytes {
    let batch = |base_offset: &i64| {
        let (name, topic_id) =
            (format!("t{base_offset}").into(), TopicId([*base_offset as u8 + 1; 16]));
        let record = MetadataRecord::from(TopicRecord { name, topic_id, ..Default::default() });
        let options =
            BatchOptions { base_offset: *base_offset, leader_epoch: 1, ..Default::default() };
        let mut builder = BatchBuilder::new(options);
        builder.append(0, None, Some(&record.encode().unwrap()), []).unwrap();
        builder.build().unwrap()
    };
    offsets.iter().flat_map(batch).collect()
}

fn end(offset: i64) -> LogEnd {
    LogEnd { epoch: LeaderEpoch::new(1), offset: Offset::new(offset) }
}

#[test]
fn only_records_below_the_high_watermark_are_applied() {
    let mut node = Node::with_uncommitted_records();
    assert_eq!(node.progress(), (1, 3));
    node.answer(ErrorCode::None, 4, Fetched::Records(Bytes::new())).unwrap();
    assert_eq!((node.progress(), node.follower.is_caught_up()), ((3, 3), false));
}

#[test]
fn server_that_answers_is_the_leader() {
    let node = Node::with_uncommitted_records();
    assert_eq!(node.follower.published.leader.borrow().as_ref().unwrap().address, "a:1");
}

#[test]
fn failure_of_the_leader_leads_to_another_server() {
    let mut node = Node::with_uncommitted_records();
    node.deliver(Err(Failure::Lost)).unwrap();
    assert_eq!(node.next().1.host, "b");
}

#[test]
fn divergence_removes_uncommitted_records() {
    let mut node = Node::with_uncommitted_records();
    node.answer(ErrorCode::None, 1, Fetched::Diverging(end(2))).unwrap();
    assert_eq!((node.progress(), node.follower.uncommitted.len()), ((1, 2), 1));
}

#[test]
fn divergence_below_the_applied_records_is_final() {
    let answered =
        Node::with_uncommitted_records().answer(ErrorCode::None, 0, Fetched::Diverging(end(0)));
    assert!(matches!(answered, Err(StartError::Diverged { .. })));
}

#[test]
fn damaged_or_missing_batch_is_fetched_again() {
    let mut node = Node::with_uncommitted_records();
    let mut damaged = batches(&[3]).to_vec();
    *damaged.last_mut().unwrap() ^= 1;
    for records in [damaged.into(), batches(&[4])] {
        node.answer(ErrorCode::None, 1, Fetched::Records(records)).unwrap();
        assert_eq!(node.progress(), (1, 3));
    }
}

#[test]
fn log_that_is_gone_leads_to_the_snapshot() {
    let mut node = Node::with_uncommitted_records();
    node.answer(ErrorCode::None, 9, Fetched::Snapshot(end(9))).unwrap();
    assert!(matches!(node.next().2, Request::FetchSnapshot(it) if it.snapshot == end(9)));
}

#[test]
fn controllers_of_another_cluster_are_final() {
    let (mut node, nothing) = (Node::with_uncommitted_records(), Fetched::Records(Bytes::new()));
    let answered = node.answer(ErrorCode::InconsistentClusterId, 0, nothing);
    assert!(matches!(answered, Err(StartError::OtherCluster(_))));
}

#[test]
fn broker_with_the_id_of_a_voter_is_no_voter() {
    let voter = QuorumSettings::alone(BrokerId::new(7), TopicId::ZERO, 0).own_voter();
    let mut record = ControlRecord::Voters(vec![voter]);
    Node::with_uncommitted_records().follower.adapt(&mut record);
    assert_eq!(record, ControlRecord::Voters(Vec::new()));
}
