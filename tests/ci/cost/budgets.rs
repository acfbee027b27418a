//! Cost budgets for each kind of request.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use crate::cost::cases::Case;
use crate::cost::counts::{Counter, Counts};

/// The measured costs of a request, from the everyday build on x86-64.
///
/// If a cost has fallen for good, lower the budget here. A budget far above the real cost detects
/// nothing, so the test fails then, too.
pub struct Budget {
    pub case: Case,
    instructions: f64,
    syscalls: f64,
    waits: f64,
    allocations: f64,
}

/// Compilers and C libraries differ.
const INSTRUCTIONS_MARGIN: f64 = 1.3;
/// The smallest cost that is accepted, as a part of the budget.
const TOO_FAR: f64 = 0.6;
/// Less than one additional call per request.
const COUNT_MARGIN: f64 = 0.5;
/// The number of waits varies. A wait between threads takes at least two calls.
const WAITS_MARGIN: f64 = 1.5;

pub const BUDGETS: &[Budget] = &[
    // Reads the request, writes to the file, and sends the response.
    budget(Case::ProduceSmall, 19_500.0, 3.0, 1.9, 15.0),
    // The whole frame is read at once.
    budget(Case::ProduceFull, 33_000.0, 3.0, 1.9, 15.0),
    // Several requests share a read.
    budget(Case::ProducePipelined, 16_500.0, 2.1, 1.0, 13.1),
    // The frame is read at once, because the previous one was as long. On a busy machine it may
    // arrive in two parts.
    budget(Case::ProduceOneRecord, 42_000.0, 3.6, 1.5, 15.1),
    // Each record is validated. On a slow machine the connection lets others go first after that, which
    // allocates once and reads once more. These requests take longest, so most background work falls on them.
    budget(Case::ProduceManyRecords, 345_000.0, 4.0, 1.5, 17.0),
    // Reads the request, the batch header and the batch, and sends them in one write.
    budget(Case::FetchSmall, 27_000.0, 4.0, 1.9, 21.0),
    // Reads the request and the batch header. Separate writes for the bytes before the records,
    // the records, and the bytes after them. The queue of responses allocates an entry, so that
    // idle connections need no memory for it.
    budget(Case::FetchOneRecord, 30_000.0, 5.0, 1.9, 21.0),
    budget(Case::FetchManyRecords, 30_000.0, 5.0, 1.9, 21.0),
    // Also reads the header at the end of the range, and checks that the range is in the page
    // cache.
    budget(Case::FetchLong, 36_000.0, 7.0, 1.9, 23.0),
    // The request is parked, and its deadline sets the connection's timer.
    budget(Case::FetchWaiting, 30_000.0, 2.8, 3.6, 26.0),
    // The decision itself allocates nothing.
    budget(Case::ProduceWithAcls, 29_000.0, 3.0, 1.9, 15.0),
    budget(Case::FetchWithAcls, 37_500.0, 4.0, 1.9, 22.0),
];

const fn budget(
    case: Case,
    instructions: f64,
    syscalls: f64,
    waits: f64,
    allocations: f64,
) -> Budget {
    Budget { case, instructions, syscalls, waits, allocations }
}

impl Budget {
    fn counted(&self, counter: Counter) -> f64 {
        match counter {
            Counter::Instructions => self.instructions,
            Counter::Syscalls => self.syscalls,
            Counter::Waits => self.waits,
            Counter::Allocations => self.allocations,
        }
    }

    fn at_most(&self, counter: Counter) -> f64 {
        let counted = self.counted(counter);
        match counter {
            Counter::Instructions => counted * INSTRUCTIONS_MARGIN,
            Counter::Syscalls | Counter::Allocations => counted + COUNT_MARGIN,
            Counter::Waits => counted + WAITS_MARGIN,
        }
    }

    fn at_least(&self, counter: Counter) -> f64 {
        match counter {
            Counter::Waits => f64::NEG_INFINITY,
            counter => self.counted(counter) * TOO_FAR,
        }
    }

    fn is_kept_for(&self, counter: Counter, cost: &Counts) -> bool {
        (self.at_least(counter)..=self.at_most(counter)).contains(&cost.get(counter))
    }
}

pub fn is_kept(budget: &Budget, cost: &Counts) -> bool {
    Counter::ALL.into_iter().all(|counter| budget.is_kept_for(counter, cost))
}

/// A table of measured costs and limits.
pub fn table(costs: &BTreeMap<Case, Counts>) -> String {
    let mut out = String::from("per request            counter             counted     at most\n");
    for budget in BUDGETS {
        let Some(cost) = costs.get(&budget.case) else { continue };
        for counter in Counter::ALL {
            let (counted, at_most) = (cost.get(counter), budget.at_most(counter));
            let remark = match budget.is_kept_for(counter, cost) {
                true => String::new(),
                false if counted > at_most => "  TOO MUCH".into(),
                false => format!("  FAR BELOW {:.1}: to be written down", budget.counted(counter)),
            };
            let case = format!("{:?}", budget.case);
            writeln!(out, "{case:<22} {counter:<16} {counted:>10.1}  {at_most:>10.1}{remark}")
                .expect("a string takes all");
        }
        writeln!(out, "{:<22} {}", "", cost.shown_syscalls()).expect("a string takes all");
    }
    out
}

#[test]
fn budget_bounds_costs_from_above_and_below() {
    let budget = budget(Case::ProduceSmall, 1000.0, 3.0, 2.0, 10.0);
    let counts = |instructions: f64, calls: f64, waits: f64, allocations: f64| Counts {
        instructions,
        allocations,
        syscalls: [("recv".to_owned(), calls), ("futex".to_owned(), waits)].into(),
    };
    for kept in [
        counts(1000.0, 3.0, 2.0, 10.0),
        counts(1299.0, 3.5, 3.4, 10.5),
        counts(700.0, 2.0, 0.0, 7.0),
    ] {
        assert!(is_kept(&budget, &kept), "{kept:?}");
    }
    for not_kept in [
        counts(1301.0, 3.0, 2.0, 10.0),
        counts(1000.0, 4.0, 2.0, 10.0),
        counts(1000.0, 3.0, 4.0, 10.0),
        counts(1000.0, 3.0, 2.0, 11.0),
        counts(500.0, 3.0, 2.0, 10.0),
        counts(1000.0, 0.0, 2.0, 10.0),
    ] {
        assert!(!is_kept(&budget, &not_kept), "{not_kept:?}");
        let costs = BTreeMap::from([(Case::ProduceSmall, not_kept)]);
        assert!(!table(&costs).is_empty());
    }
}
