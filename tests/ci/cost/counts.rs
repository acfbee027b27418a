//! The counters of a request or a period.

use std::collections::BTreeMap;
use std::fmt;

/// System calls whose number depends on timing, because threads wait with them.
const WAITS: [&str; 3] = ["epoll_wait", "futex", "sched_yield"];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Counter {
    Instructions,
    Syscalls,
    /// System calls of threads that wait for or wake each other.
    Waits,
    Allocations,
}

impl Counter {
    pub const ALL: [Counter; 4] =
        [Counter::Instructions, Counter::Syscalls, Counter::Waits, Counter::Allocations];
}

impl fmt::Display for Counter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Counter::Instructions => "instructions",
            Counter::Syscalls => "system calls",
            Counter::Waits => "waits and wakes",
            Counter::Allocations => "allocations",
        })
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Counts {
    pub instructions: f64,
    pub allocations: f64,
    /// By calling function. Clock reads are not counted.
    pub syscalls: BTreeMap<String, f64>,
}

impl Counts {
    pub fn get(&self, counter: Counter) -> f64 {
        match counter {
            Counter::Instructions => self.instructions,
            Counter::Syscalls => self.syscalls_that(|name| !WAITS.contains(&name)),
            Counter::Waits => self.syscalls_that(|name| WAITS.contains(&name)),
            Counter::Allocations => self.allocations,
        }
    }

    fn syscalls_that(&self, wanted: impl Fn(&str) -> bool) -> f64 {
        let calls = self.syscalls.iter().filter(|(name, _)| wanted(name));
        calls.map(|(_, count)| count).sum()
    }

    /// Number of system calls that a function makes.
    pub fn syscall(&self, function: &str) -> f64 {
        self.syscalls.get(function).copied().unwrap_or(0.0)
    }

    pub fn add_syscalls(&mut self, function: &str, count: f64) {
        *self.syscalls.entry(function.to_owned()).or_default() += count;
    }

    /// System calls by function, without rare ones.
    pub fn shown_syscalls(&self) -> String {
        let seen = self.syscalls.iter().filter(|(_, count)| count.abs() >= 0.05);
        let all = seen.map(|(name, count)| format!("{name} {count:.1}"));
        all.collect::<Vec<_>>().join(", ")
    }

    /// Subtracts `other` `times` times.
    pub fn less(mut self, other: &Counts, times: f64) -> Counts {
        self.instructions -= other.instructions * times;
        self.allocations -= other.allocations * times;
        for (function, count) in &other.syscalls {
            self.add_syscalls(function, -count * times);
        }
        self
    }

    /// The average of `parts` requests.
    pub fn over(mut self, parts: f64) -> Counts {
        self.instructions /= parts;
        self.allocations /= parts;
        self.syscalls.values_mut().for_each(|count| *count /= parts);
        self
    }
}
