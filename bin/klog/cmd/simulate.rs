//! `klog simulate`: runs klog's simulations, so that a seed is a bug report.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io::{BufWriter, Write as _};
use std::time::Instant;

use clap::ValueEnum;
use klog_console::exit::advise;
use klog_console::logging::{self, LogArgs};
use klog_console::output::{LineFormat, LogWriter, Progress, Stdout, count, items};
use klog_console::signals::interruptible;
use klog_simulation::{Counts, Finding, Report, Subject, Trace};
use serde::Serialize;

/// Run whole clusters through simulated faults, and check klog's promises
///
/// Real nodes and clients run with simulated disks, network and clock, through power cuts, kills,
/// partitions and an operator's mistakes. A run opens no socket and writes no file. The seed decides
/// everything that happens, so the same version of klog repeats a run exactly.
#[derive(clap::Args, Debug)]
#[command(
    after_long_help = "With -v, klog prints the events of each run to stderr, with the simulated time in ms; -vv adds the nodes' debug logs.
The exit code is 1 if anything did not hold. A bug report needs the printed command and the version of klog.

Examples:
  klog simulate 7
  klog simulate 7 cluster -v
  klog simulate 1 cluster --seeds 100"
)]
pub struct Args {
    /// Any number from 0 to 2⁶⁴−1
    seed: u64,
    /// Run only this simulation
    #[arg(value_name = "NAME")]
    name: Option<Name>,
    /// Run this many seeds, from SEED on
    #[arg(long, value_name = "N", default_value = "1", value_parser = clap::value_parser!(u64).range(1..))]
    seeds: u64,
    /// How to print the results; json prints one object per run
    #[arg(long, value_enum, value_name = "FORMAT", default_value = "plain")]
    format: LineFormat,
}

/// A simulation on the command line.
#[derive(ValueEnum, Debug, Clone, Copy)]
enum Name {
    /// The metadata quorum: elections, snapshots and changes of the voters
    Raft,
    /// Clusters whose clients only write and read partitions
    Replication,
    /// A log that recovers from power cuts and disk faults
    Log,
    /// The same log as a replica that wins and loses elections
    LogReplica,
    /// A tiered partition whose bucket delays, fails and loses answers
    Remote,
    /// Whole nodes with their clients, through all faults and an operator's mistakes
    Cluster,
}

impl From<Name> for Subject {
    fn from(name: Name) -> Subject {
        match name {
            Name::Raft => Subject::Raft,
            Name::Replication => Subject::Replication,
            Name::Log => Subject::Log,
            Name::LogReplica => Subject::LogReplica,
            Name::Remote => Subject::Remote,
            Name::Cluster => Subject::Cluster,
        }
    }
}

/// A run as JSON.
#[derive(Serialize)]
struct Line<'a> {
    simulation: &'a str,
    seed: u64,
    simulated_ms: i64,
    events: BTreeMap<String, u64>,
    /// `null` if all checks held.
    invariant: Option<&'a str>,
    detail: Option<&'a str>,
}

/// All runs of a simulation.
#[derive(Default)]
struct Sum {
    runs: u64,
    failed: u64,
    time_ms: i64,
    events: Counts,
}

pub fn run(args: Args, log: &LogArgs) -> anyhow::Result<()> {
    let verbosity = log.verbose;
    let shown = logging::wants_progress(log) && verbosity == 0;
    interruptible(move || simulate(&args, verbosity, shown))
}

fn simulate(args: &Args, verbosity: u8, shown: bool) -> anyhow::Result<()> {
    let subjects = args.name.map_or(Subject::ALL.to_vec(), |name| vec![name.into()]);
    let is_json = args.format == LineFormat::Json;
    let mut screen = Screen::new(shown && !is_json);
    let (mut failed, mut first) = (0u64, None);
    for subject in subjects {
        let mut sum = Sum::default();
        for seed in (0..args.seeds).map(|more| args.seed.wrapping_add(more)) {
            screen.show(|| format!("{}: run {} of {}", subject.name(), sum.runs + 1, args.seeds));
            let trace = match verbosity {
                0 => Trace::default(),
                1 => trace(subject, seed),
                _ => trace(subject, seed).detailed(),
            };
            let report = subject.run(seed, trace);
            sum.add(&report);
            if report.finding.is_some() {
                failed += 1;
                first.get_or_insert_with(|| replay(subject, seed));
            }
            if is_json {
                screen.print(&json(subject, seed, &report)?)?;
            } else if let Some(finding) = &report.finding {
                screen.print(&describe_finding(subject, seed, report.time_ms, finding))?;
            }
        }
        if !is_json {
            screen.print(&sum.describe(subject))?;
        }
    }
    let Some(first) = first else { return Ok(()) };
    let what = anyhow::anyhow!("{} broke an invariant", count(failed, "run"));
    Err(advise(what, format!("`{first} -v` repeats the first one and prints its events")))
}

/// Results on stdout, and progress on stderr between them.
struct Screen {
    out: Stdout,
    shown: bool,
    begun: Instant,
    progress: Progress,
}

impl Screen {
    fn new(shown: bool) -> Screen {
        let progress = Progress::of_time(shown, None);
        Screen { out: Stdout::new(), shown, begun: Instant::now(), progress }
    }

    fn show(&self, message: impl FnOnce() -> String) {
        self.progress.time_goes(self.begun.elapsed(), message);
    }

    fn print(&mut self, text: &str) -> anyhow::Result<()> {
        self.progress.finish();
        self.out.print(text)?;
        self.progress = Progress::of_time(self.shown, None);
        Ok(())
    }
}

/// Prints the events of a run to stderr.
fn trace(subject: Subject, seed: u64) -> Trace {
    let mut out = BufWriter::new(LogWriter);
    // A closed stderr is no reason to fail.
    let _ = writeln!(out, "{}, seed {seed}:", subject.name());
    let out = RefCell::new(out);
    Trace::to(move |now_ms, event| {
        let _ = writeln!(out.borrow_mut(), "{now_ms:6} {event}");
    })
}

fn replay(subject: Subject, seed: u64) -> String {
    format!("klog simulate {seed} {}", subject.name())
}

/// The broken invariant of a run, when and how it broke, and the command that repeats the run.
fn describe_finding(subject: Subject, seed: u64, time_ms: i64, finding: &Finding) -> String {
    let (name, time, replay) = (subject.name(), seconds(time_ms), replay(subject, seed));
    let Finding { invariant, detail } = finding;
    let detail = detail.trim().replace('\n', "\n  ");
    format!("{name}, seed {seed}: {invariant} broke after {time}\n  {detail}\n  replay: {replay}\n")
}

fn json(subject: Subject, seed: u64, report: &Report) -> anyhow::Result<String> {
    let finding = report.finding.as_ref();
    let events = report.events.iter();
    let line = Line {
        simulation: subject.name(),
        seed,
        simulated_ms: report.time_ms,
        events: events.map(|(event, times)| (event.replace(' ', "_"), times)).collect(),
        invariant: finding.map(|finding| finding.invariant.as_str()),
        detail: finding.map(|finding| finding.detail.as_str()),
    };
    Ok(serde_json::to_string(&line)? + "\n")
}

impl Sum {
    fn add(&mut self, report: &Report) {
        self.runs += 1;
        self.failed += u64::from(report.finding.is_some());
        self.time_ms += report.time_ms;
        self.events.add_all(&report.events);
    }

    fn describe(&self, subject: Subject) -> String {
        let (name, time) = (subject.name(), seconds(self.time_ms));
        let runs = count(self.runs, "run");
        let result = match self.failed {
            0 => format!("{name}: everything held in {runs}, {time} of simulated time\n"),
            failed => format!("{name}: {failed} of {runs} failed, {time} of simulated time\n"),
        };
        let mut events: Vec<String> =
            self.events.iter().map(|(event, times)| format!("{event} {times}")).collect();
        if let Some(first) = events.first_mut() {
            first.insert_str(0, "  ");
        }
        result + &items(&events)
    }
}

fn seconds(ms: i64) -> String {
    format!("{}.{:03} s", ms / 1000, ms % 1000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finding_names_invariant_time_and_command() {
        let finding =
            Finding { invariant: "NeverBack".to_owned(), detail: "one\ntwo\n".to_owned() };
        assert_eq!(
            describe_finding(Subject::LogReplica, 17, 1234, &finding),
            "log-replica, seed 17: NeverBack broke after 1.234 s\n  one\n  two\n  \
             replay: klog simulate 17 log-replica\n"
        );
    }

    #[test]
    fn names_are_those_of_the_library() {
        let typed: Vec<String> = Name::value_variants()
            .iter()
            .filter_map(|name| Some(name.to_possible_value()?.get_name().to_owned()))
            .collect();
        assert_eq!(typed, Subject::ALL.map(Subject::name));
    }
}
