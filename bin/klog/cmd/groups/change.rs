//! The JSON line of a deletion in a group.

use serde::Serialize;

/// A deletion; [`klog_console::output::Outcome`] adds `dry_run`.
#[derive(Serialize)]
pub struct GroupChange<'a> {
    pub group: &'a str,
    /// `None` if the whole group is deleted; the same holds for `partition` and `offset`.
    pub topic: Option<&'a str>,
    pub partition: Option<i32>,
    /// `delete` or `delete-offsets`.
    pub change: &'static str,
    /// The deleted offset.
    pub offset: Option<i64>,
}
