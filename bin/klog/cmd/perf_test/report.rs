//! Reports the results of a run as a table, JSON or a page, and ends the command.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, anyhow};
use klog_console::connect::explain;
use klog_console::exit::advise;
use klog_console::omissions;
use klog_console::output::{ListFormat, Progress, Row, Rows, message};
use klog_console::signals::Signals;
use klog_perf::{Failure, Histogram, Run, RunLength, SendRate, Summary};
use serde::Serialize;

use super::page::{self, Settings};
use super::watch::{CATCH_UP, Log, Outcome, watch};

/// Explains the latencies of a closed loop.
const CLOSED_LOOP_NOTE: &str = "closed loop: the latencies include the wait in the producer's own buffer, so this is not a service time; --rate N measures one";

/// A short run has missed its rate if it is so far behind, and below 90 % of the rate.
const NOTICEABLE_DELAY: Duration = Duration::from_millis(100);

/// The results of a test.
#[derive(Serialize, Debug)]
pub struct Report {
    pub test: &'static str,
    pub records: u64,
    pub bytes: u64,
    pub seconds: f64,
    pub records_per_s: f64,
    pub mb_per_s: f64,
    pub errors: u64,
    latency_ms: Latency,
    #[serde(rename = "loop")]
    load_loop: Option<&'static str>,
    pub note: Option<String>,
    pub errors_by_kind: BTreeMap<&'static str, u64>,
    /// The wait for the first assignment of a group, which is no part of `seconds`.
    join_seconds: Option<f64>,
}

/// Latencies in ms; null without latencies.
#[derive(Serialize, Debug, Default)]
struct Latency {
    mean: Option<f64>,
    p50: Option<f64>,
    p90: Option<f64>,
    p99: Option<f64>,
    p99_9: Option<f64>,
    p99_99: Option<f64>,
    max: Option<f64>,
}

impl Latency {
    fn of(latencies: &Histogram<u64>) -> Latency {
        if latencies.is_empty() {
            return Latency::default();
        }
        let at = |quantile| Some(rounded(millis(latencies.value_at_quantile(quantile)), 3));
        Latency {
            mean: Some(rounded(latencies.mean() / 1e6, 3)),
            p50: at(0.5),
            p90: at(0.9),
            p99: at(0.99),
            p99_9: at(0.999),
            p99_99: at(0.9999),
            max: Some(rounded(millis(latencies.max()), 3)),
        }
    }
}

impl Report {
    /// Summarizes a run.
    fn new(test: &Test, summary: &Summary) -> Report {
        let counts = &summary.counts;
        let rate = test.rate;
        Report {
            test: test.name,
            records: counts.records,
            bytes: counts.bytes,
            seconds: rounded(summary.time.as_secs_f64(), 3),
            records_per_s: rounded(summary.records_per_second(), 1),
            mb_per_s: rounded(summary.bytes_per_second() / 1e6, 3),
            errors: counts.failed(),
            latency_ms: Latency::of(&counts.latencies),
            load_loop: rate.map(|rate| if rate == SendRate::Max { "closed" } else { "open" }),
            note: match rate {
                Some(SendRate::Max) => Some(CLOSED_LOOP_NOTE.to_owned()),
                Some(SendRate::PerSecond(rate)) => missed_rate(rate, summary),
                None => None,
            },
            errors_by_kind: counts.errors.clone(),
            join_seconds: test.join_time.map(|time| rounded(time.as_secs_f64(), 3)),
        }
    }

    fn cells_with(&self, absent: &str) -> Vec<String> {
        let ms = |value: Option<f64>| value.map_or(absent.to_owned(), |ms| format!("{ms:.3}"));
        let it = &self.latency_ms;
        vec![
            self.test.to_owned(),
            self.records.to_string(),
            self.bytes.to_string(),
            format!("{:.3}", self.seconds),
            format!("{:.0}", self.records_per_s),
            format!("{:.1}", self.mb_per_s),
            self.errors.to_string(),
            ms(it.mean),
            ms(it.p50),
            ms(it.p90),
            ms(it.p99),
            ms(it.p99_9),
            ms(it.p99_99),
            ms(it.max),
        ]
    }
}

impl Row for Report {
    const HEADER: &'static [&'static str] = &[
        "test",
        "records",
        "bytes",
        "seconds",
        "records/s",
        "mb/s",
        "errors",
        "mean_ms",
        "p50_ms",
        "p90_ms",
        "p99_ms",
        "p99.9_ms",
        "p99.99_ms",
        "max_ms",
    ];
    // All columns except `test`.
    const NUMBERS: &'static [&'static str] = Self::HEADER.split_at(1).1;
    const WIDE_ONLY: &'static [&'static str] = &["bytes", "mean_ms", "p90_ms", "p99.99_ms"];

    fn cells(&self) -> Vec<String> {
        self.cells_with("-")
    }

    fn is_bad(&self) -> bool {
        self.errors > 0
    }
}

/// A test with its options.
pub struct Test {
    pub name: &'static str,
    /// The rate of the producers; `None` without producers.
    pub rate: Option<SendRate>,
    pub length: RunLength,
    /// The wait for the first assignment; `None` without a group.
    pub join_time: Option<Duration>,
    pub format: ListFormat,
    /// The file for an HTML page.
    pub html: Option<PathBuf>,
    /// The settings to show on the page.
    pub settings: Settings,
}

/// Follows a run to its end and prints the results, also after an error or a signal.
///
/// # Errors
/// If the run ended early, records failed, or a signal arrived.
pub async fn carry_out(
    test: Test,
    run: Run,
    log: Option<Log>,
    signals: &mut Signals,
    shown: bool,
) -> anyhow::Result<()> {
    let total = test.length.duration.map(|duration| duration + test.length.warm_up);
    let outcome = watch(run, signals, &Progress::of_time(shown, total), log).await?;
    let report = Report::new(&test, &outcome.summary);
    // A missed rate is a surprise, so it is also said beside JSON.
    let is_expected = test.format == ListFormat::Json && test.rate == Some(SendRate::Max);
    let note = report.note.clone().filter(|_| !is_expected);
    if let Some(path) = &test.html {
        page::write(path, &page::of_test(&report, &outcome.summary, &test.settings))?;
    }
    let mut rows = Rows::new(test.format);
    rows.push(report)?;
    rows.finish()?;
    if let Some(note) = note {
        message(note);
    }
    let summary = succeeded(outcome)?;
    signals.check()?;
    note_if_empty(&summary, test.rate.is_none());
    Ok(())
}

/// Adds an omission if no record counts. `only_reads`: the test has no producers.
pub fn note_if_empty(summary: &Summary, only_reads: bool) {
    let (why, hint) = match &summary.counts {
        counts if counts.records > 0 => return,
        counts if counts.warm_up_records > 0 => {
            let hint =
                if only_reads { "shorten --warmup" } else { "shorten --warmup, or lower the rate" };
            ("all records fell into the warm-up", hint)
        }
        _ if only_reads => (
            "no record was read",
            "`klog perf-test produce` fills a topic; a group continues at its committed offsets",
        ),
        _ => ("no record was written in time", "raise --duration"),
    };
    omissions::add(advise(anyhow!("nothing was measured: {why}"), hint));
}

/// Describes a run that has fallen behind its `rate`. Failed records have their own report.
pub fn missed_rate(rate: u64, summary: &Summary) -> Option<String> {
    let reached = summary.records_per_second();
    let delay = summary.time.as_secs_f64() - summary.counts.records as f64 / rate as f64;
    let is_far_below = delay >= NOTICEABLE_DELAY.as_secs_f64() && reached < 0.9 * rate as f64;
    let is_missed = is_far_below || delay >= CATCH_UP.as_secs_f64();
    (is_missed && summary.counts.failed() == 0).then(|| {
        format!(
            "the rate was not reached: {reached:.0} of {rate} records/s; the latencies show the backlog, so lower the rate to measure a service time"
        )
    })
}

/// Returns the summary of a run without errors.
///
/// # Errors
/// If the run ended early, or records failed.
pub fn succeeded(outcome: Outcome) -> anyhow::Result<Summary> {
    let Outcome { mut summary, failure } = outcome;
    if let Some(failure) = failure {
        return Err(explained(failure)).context("the test ended early");
    }
    let counts = &mut summary.counts;
    let Some(error) = counts.first_error.take() else { return Ok(summary) };
    let kinds = counts.errors.iter().map(|(kind, count)| format!("{count} {kind}"));
    let kinds = kinds.collect::<Vec<_>>().join(", ");
    let failed = counts.failed();
    let all = counts.records + counts.warm_up_records + failed;
    Err(explained(error)).context(format!("{failed} of {all} records failed: {kinds}"))
}

/// Adds a hint to an error.
pub fn explained(failure: Failure) -> anyhow::Error {
    match failure {
        Failure::Client(error) => explain(error),
        Failure::Produce(error) => explain(error),
        Failure::Transaction(error) => explain(error),
        Failure::Consume(error) => explain(error),
        Failure::Group(error) => explain(klog_client::ConsumeError::from(error)),
        Failure::LeaderSilent => advise(failure, "`klog doctor` looks for the cause"),
        Failure::NotAcknowledged(_) => {
            advise(failure, "`klog doctor` looks for the cause; --timeout allows a longer wait")
        }
        Failure::NotReceived(_) => advise(
            failure,
            "the topic has fewer records than --records, another member of the group has partitions, or a broker is down; --timeout allows a longer wait",
        ),
        Failure::NotAssigned(_) => advise(
            failure,
            "other members may have all partitions: select a new group with -g, or allow a longer wait with --timeout",
        ),
        other @ (Failure::System(_) | Failure::NeverRead { .. } | Failure::Crashed) => other.into(),
    }
}

/// Converts nanoseconds to milliseconds.
pub fn millis(nanos: u64) -> f64 {
    nanos as f64 / 1e6
}

fn rounded(value: f64, digits: i32) -> f64 {
    let scale = 10_f64.powi(digits);
    (value * scale).round() / scale
}
