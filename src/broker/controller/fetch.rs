//! Fetch (key 1), v4 to v18, on a controllers' listener: the metadata log, for other controllers and for
//! brokers.

use super::quorum_api;
use crate::base::ErrorCode;
use crate::broker::dispatch::Call;
use crate::broker::reply::Reply;
use crate::wire::fetch::{FetchRequest, FetchResponse};

pub fn handle(call: Call<FetchRequest>) -> Reply<FetchResponse> {
    if quorum_api::is_foreign(&call) {
        // A broker that has joined another cluster stops and says so.
        let error_code = ErrorCode::InconsistentClusterId.to_wire();
        return Reply::ready(FetchResponse { error_code, ..Default::default() });
    }
    quorum_api::handle(call)
}
