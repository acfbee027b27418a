//! The limits that the measured costs must keep.

use crate::cost::budgets::{BUDGETS, is_kept, table};
use crate::cost::cases::{Case, MANY, cost, costs};
use crate::cost::counts::Counter;

#[test]
fn requests_cost_no_more_than_their_budgets() {
    let table = table(costs());
    println!("{table}");
    let budgeted: Vec<Case> = BUDGETS.iter().map(|budget| budget.case).collect();
    assert_eq!(budgeted, costs().keys().copied().collect::<Vec<_>>(), "each case has its budget");
    let kept = BUDGETS.iter().all(|budget| is_kept(budget, cost(budget.case)));
    assert!(kept, "a budget was not kept:\n{table}");
}

/// Like Kafka, the broker validates each produced record, without a copy.
#[test]
fn records_cost_validation_but_no_allocation_or_system_call() {
    let (one, many) = (cost(Case::ProduceOneRecord), cost(Case::ProduceManyRecords));
    for counter in [Counter::Allocations, Counter::Syscalls] {
        let more = many.get(counter) - one.get(counter);
        assert!(more < 4.0, "{MANY} records cost {more:.1} {counter} more than one");
    }
    let more = many.get(Counter::Instructions) - one.get(Counter::Instructions);
    let each = more / (MANY - 1) as f64;
    assert!(each < LOOK_AT_MOST, "a record costs {each:.0} instructions, at most {LOOK_AT_MOST}");
}

/// Instructions to validate a record of 57 bytes: 310 plus a margin.
const LOOK_AT_MOST: f64 = 420.0;

#[test]
fn fetch_cost_is_independent_of_the_number_of_records() {
    let (one, many) = (cost(Case::FetchOneRecord), cost(Case::FetchManyRecords));
    for counter in [Counter::Instructions, Counter::Syscalls, Counter::Allocations] {
        let (one, many) = (one.get(counter), many.get(counter));
        let least = one.min(many);
        let apart = (one - many).abs();
        assert!(
            apart < if counter == Counter::Instructions { least / 10.0 } else { 0.5 },
            "{counter}: {one:.1} for one, {many:.1} for {MANY}"
        );
    }
}

/// The function of `os/platform` that makes the system call.
const SENDFILE: &str = "send_file";

#[test]
fn long_fetches_use_sendfile() {
    for case in [Case::FetchOneRecord, Case::FetchManyRecords, Case::FetchLong] {
        let by_sendfile = cost(case).syscall(SENDFILE);
        assert!(by_sendfile > 0.9, "{case:?}: {by_sendfile:.1} calls of sendfile");
    }
    let few = cost(Case::FetchSmall).syscall(SENDFILE);
    assert!(few < 0.1, "a small batch leaves with the answer's other bytes: {few:.1} of sendfile");
    let (short, long) = (cost(Case::FetchOneRecord), cost(Case::FetchLong));
    let more = long.get(Counter::Instructions) - short.get(Counter::Instructions);
    assert!(more < MIB_AT_MOST, "a MiB costs {more:.0} instructions more than one batch");
}

/// Finding the end of the range takes the same time for any size. One instruction per 32 bytes of
/// the MiB would add 32,768.
const MIB_AT_MOST: f64 = 25_000.0;
