//! librdkafka asks twice for its coordinator, while a new node creates `__consumer_offsets`.

use klog::base::ErrorCode;
use klog::wire::find_coordinator::FindCoordinatorRequest;
use klog::wire::offset_fetch::OffsetFetchRequest;

use harness::broker::Broker;
use harness::raw::Raw;

#[test]
fn named_coordinator_answers_or_is_loading() {
    let find = FindCoordinatorRequest { key: "g".into(), ..Default::default() };
    let fetch = OffsetFetchRequest { group_id: "g".into(), topics: None, ..Default::default() };
    for _ in 0..4 {
        let broker = Broker::klog(None, &[("offsets.topic.num.partitions", "50")]);
        let [mut first, mut second] = [(); 2].map(|()| Raw::connect(broker.address()));
        first.send(0, &find);
        assert_eq!(second.call(0, &find).error_code, 0);
        let code = ErrorCode::from_wire(second.call(2, &fetch).error_code);
        assert!(matches!(code, ErrorCode::None | ErrorCode::CoordinatorLoadInProgress), "{code:?}");
    }
}
