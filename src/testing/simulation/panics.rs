//! Panics in a simulation: they become findings, without a message on stderr.

use std::cell::RefCell;
use std::panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind, set_hook, take_hook};
use std::sync::Once;

/// A panic's message, and the file and line where it happened.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Panic {
    pub message: String,
    pub place: String,
}

thread_local! {
    /// `Some` while this thread is in [`catch`]; its last panic, if there was one.
    static CAUGHT: RefCell<Option<Option<Panic>>> = const { RefCell::new(None) };
}

/// Does some work, and returns its panic as an error. With `RUST_BACKTRACE` the process reports the
/// panic as well, as any other one.
pub(crate) fn catch<R>(work: impl FnOnce() -> R) -> Result<R, Panic> {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let report = take_hook();
        set_hook(Box::new(move |panic| {
            if !note(panic) || std::env::var_os("RUST_BACKTRACE").is_some() {
                report(panic);
            }
        }));
    });
    CAUGHT.set(Some(None));
    let done = catch_unwind(AssertUnwindSafe(work));
    let panic = CAUGHT.take().flatten();
    done.map_err(|_| panic.unwrap_or_default())
}

/// The last panic within the running [`catch`] that other code has caught.
pub(crate) fn take_panic() -> Option<Panic> {
    CAUGHT.with_borrow_mut(|caught| caught.as_mut()?.take())
}

/// Returns false for a panic outside [`catch`].
fn note(panic: &PanicHookInfo) -> bool {
    CAUGHT.with_borrow_mut(|caught| {
        let Some(caught) = caught else { return false };
        let message = panic.payload_as_str().unwrap_or_default().to_owned();
        let place = panic.location().map(ToString::to_string).unwrap_or_default();
        *caught = Some(Panic { message, place });
        true
    })
}
