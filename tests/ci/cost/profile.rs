//! A parser for callgrind's profiles: <https://valgrind.org/docs/manual/cl-format.html>.

use std::collections::HashMap;

use crate::cost::counts::Counts;

/// The functions of Rust's allocator, without the path that the compiler adds.
const ALLOCATES: [&str; 3] = ["rust_alloc", "rust_alloc_zeroed", "rust_realloc"];
/// A system call only under valgrind. Otherwise the vDSO answers it inside the process.
const CLOCK: &str = "clock_gettime";
/// The broker's background work, which runs ten times a second.
const TICK: &str = "klog_partition::upkeep::flush";

/// The counters of all threads over a period.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Profile {
    pub counts: Counts,
    /// Runs of the background work.
    pub ticks: f64,
}

/// The subject of a line with costs.
enum Costs<'a> {
    /// The function itself.
    Own(&'a str),
    /// A function's calls of another one.
    Call(&'a str, &'a str),
}

impl Profile {
    /// Parses a profile with the events `Ir sysCount …` and without instruction addresses.
    pub fn parse(text: &str) -> Profile {
        let mut profile = Profile::default();
        let mut names = HashMap::new();
        let (mut function, mut callee) = ("", "");
        let mut next = Costs::Own(function);
        for line in text.lines() {
            if let Some(name) = line.strip_prefix("fn=") {
                function = named(&mut names, name);
                next = Costs::Own(function);
            } else if let Some(name) = line.strip_prefix("cfn=") {
                callee = named(&mut names, name);
            } else if let Some(calls) = line.strip_prefix("calls=") {
                profile.add_calls(callee, number(calls.split(' ').next()));
                next = Costs::Call(function, callee);
            } else if line.starts_with(|c: char| c.is_ascii_digit() || "+-*".contains(c)) {
                profile.add_costs(&next, line);
                next = Costs::Own(function);
            }
        }
        profile
    }

    fn add_calls(&mut self, callee: &str, count: f64) {
        if ALLOCATES.contains(&short(callee)) {
            self.counts.allocations += count;
        } else if callee == TICK {
            self.ticks += count;
        }
    }

    /// Parses a line with a position, instructions, system calls and more. Trailing zeros are
    /// omitted.
    fn add_costs(&mut self, costs: &Costs<'_>, line: &str) {
        let mut numbers = line.split(' ').skip(1);
        let instructions = number(numbers.next());
        let calls = numbers.next().map_or(0.0, |count| number(Some(count)));
        let function = match *costs {
            Costs::Own(function) => {
                self.counts.instructions += instructions;
                (!makes_any(function)).then(|| short(function))
            }
            // A generic system call function is named after its caller.
            Costs::Call(function, callee) => {
                (makes_any(callee) && !makes_any(function)).then(|| short(function))
            }
        };
        match function {
            Some(function) if calls > 0.0 && function != CLOCK => {
                self.counts.add_syscalls(function, calls);
            }
            _ => {}
        }
    }
}

/// Resolves a name: `(3) main` at its first use, `(3)` later.
fn named<'a>(names: &mut HashMap<&'a str, &'a str>, text: &'a str) -> &'a str {
    match text.split_once(' ') {
        Some((id, name)) => {
            names.insert(id, name);
            name
        }
        None => names.get(text).copied().expect("a name stands where it is used first"),
    }
}

fn number(text: Option<&str>) -> f64 {
    text.and_then(|text| text.parse().ok()).expect("callgrind writes a number")
}

/// `rustix::fs::sendfile` becomes `sendfile`, and `__read@@GLIBC_2.2.5` becomes `read`. Locks wait
/// with libc's `syscall`.
fn short(function: &str) -> &str {
    let name = function.split('@').next().unwrap_or(function).trim_end_matches("::{{closure}}");
    match name.rsplit("::").next().unwrap_or(name).trim_start_matches('_') {
        "syscall" => "futex",
        name => name,
    }
}

/// Whether a function makes arbitrary system calls, like rustix' `syscall3` and, from glibc 2.41
/// on, the function behind cancellable calls.
fn makes_any(function: &str) -> bool {
    let name = short(function);
    name.starts_with("syscall") || name.starts_with("internal_syscall")
}

#[test]
fn profile_parser_follows_callgrinds_format() {
    let text = "\
version: 1
positions: line
events: Ir sysCount sysTime
summary: 185 12 9

fn=(1) klog::main
0 100
cfn=(2) __rustc::__rust_alloc
calls=3 0
0 60
cfn=(4) clock_gettime@@GLIBC_2.17
calls=2 0
0 6 2 1
cfn=(7) klog_partition::upkeep::flush
calls=4 0
0 6 2 1

fn=(2)
0 60
cfn=(3) mi_malloc
calls=3 0
0 30

fn=(4)
+1 6 2 1
fn=(5) recv@@GLIBC_2.2.5
* 5 3 8

fn=(9) syscall
0 7 4

fn=(6) rustix::backend::fs::syscalls::sendfile
0 2
cfn=(8) rustix::backend::arch::asm::syscall4
calls=3 0
0 5 3

fn=(8)
0 5 3
";
    let syscalls = [("recv", 3.0), ("sendfile", 3.0), ("futex", 4.0)];
    let syscalls = syscalls.map(|(name, count)| (name.to_owned(), count));
    let counts =
        Counts { instructions: 185.0, allocations: 3.0, syscalls: syscalls.into_iter().collect() };
    assert_eq!(Profile::parse(text), Profile { counts, ticks: 4.0 });
}
