//! Busy connections of a thread take turns, with a look at all sockets before each turn. A small
//! request then waits for one turn, and not for one of each busy connection. This is rule 2 in
//! [`klog_os::event_loops`].

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Mutex;

/// The task whose turn it is may be waiting for a disk.
const MAX_WAIT: Duration = Duration::from_millis(10);

thread_local! {
    static TURNS: Arc<Mutex<()>> = Arc::default();
}

/// Waits for the caller's next turn, which lasts until the caller waits again.
pub async fn take_turn() {
    let turns = TURNS.with(Arc::clone);
    let _turn = tokio::time::timeout(MAX_WAIT, turns.lock()).await;
    tokio::task::yield_now().await;
}
