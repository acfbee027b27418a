//! Follows a run: shows each second on the terminal, and writes the HdrHistogram log.

use std::fs::File;
use std::io::BufWriter;
use std::path::Path;
use std::time::{Duration, Instant, SystemTime};

use anyhow::Context as _;
use klog_console::output::Progress;
use klog_console::signals::Signals;
use klog_perf::{Failure, Interval, IntervalLog, Run, Summary};

use super::report::millis;

/// How long after the end of the duration a producer may still send records that were due before it.
pub const CATCH_UP: Duration = Duration::from_secs(1);

/// How long the records in flight may take after a stop. klog aborts a command 5 s after a signal,
/// and a run reports its results before that.
const STOP_TIMEOUT: Duration = Duration::from_secs(3);

/// The HdrHistogram log of a run.
pub type Log = IntervalLog<BufWriter<File>>;

/// The results of a run, and the error that ended it early.
pub struct Outcome {
    pub summary: Summary,
    pub failure: Option<Failure>,
}

/// Opens the log. Call this before the load starts, so that a bad path costs no measurement.
///
/// # Errors
/// If the file cannot be written.
pub fn open_log(
    path: Option<&Path>,
    about: &str,
    warm_up: Duration,
) -> anyhow::Result<Option<Log>> {
    let open = |path: &Path| {
        let file = BufWriter::new(File::create(path)?);
        IntervalLog::new(file, SystemTime::now() + warm_up, about)
    };
    let cannot_write = |path: &Path| format!("cannot write {}", path.display());
    path.map(|path| open(path).with_context(|| cannot_write(path))).transpose()
}

/// Follows a run to its end. A signal stops the run early, and the end of its duration stops
/// a run that is behind.
///
/// # Errors
/// If the log cannot be written.
pub async fn watch(
    mut run: Run,
    signals: &mut Signals,
    progress: &Progress,
    mut log: Option<Log>,
) -> anyhow::Result<Outcome> {
    let mut summary = Summary::default();
    let mut stopped: Option<Instant> = None;
    let mut is_interrupted = false;
    let overdue = run.deadline().map(|deadline| deadline + CATCH_UP);
    loop {
        let interval = tokio::select! {
            interval = run.next() => interval,
            _ = signals.wait(), if !is_interrupted => {
                is_interrupted = true;
                stopped.get_or_insert_with(Instant::now);
                run.stop();
                continue;
            }
            () = sleep_until(overdue), if stopped.is_none() => {
                stopped = run.deadline();
                run.stop();
                continue;
            }
        };
        let Some(interval) = interval else { break };
        progress.time_goes(run.elapsed(), || describe(&interval));
        if let (Some(log), Some(from)) = (&mut log, interval.from) {
            log.write(from, interval.length, &interval.counts.latencies)
                .context("cannot write the HdrHistogram log")?;
        }
        // A slow cluster has been measured. A silent one gets its timeout, and fails the test.
        let may_give_up =
            is_interrupted || interval.counts.records + interval.counts.warm_up_records > 0;
        let is_running = !run.is_over();
        summary.add(interval);
        if is_running && may_give_up && stopped.is_some_and(|at| at.elapsed() >= STOP_TIMEOUT) {
            tracing::warn!("the broker is slow to answer: the results lack the records in flight");
            break;
        }
    }
    progress.finish();
    log.map_or(Ok(()), Log::finish).context("cannot write the HdrHistogram log")?;
    Ok(Outcome { summary, failure: run.outcome().err() })
}

async fn sleep_until(at: Option<Instant>) {
    match at {
        Some(at) => tokio::time::sleep_until(at.into()).await,
        None => std::future::pending().await,
    }
}

/// Describes one second of the run.
fn describe(interval: &Interval) -> String {
    let counts = &interval.counts;
    let per_second = |count: u64| count as f64 / interval.length.as_secs_f64();
    if interval.from.is_none() {
        return format!("warm-up: {:.0} records/s", per_second(counts.warm_up_records));
    }
    let mut text = format!(
        "{:.0} records/s, {:.1} MB/s",
        per_second(counts.records),
        per_second(counts.bytes) / 1e6
    );
    if !counts.latencies.is_empty() {
        let at = |quantile| millis(counts.latencies.value_at_quantile(quantile));
        let (p50, p99, max) = (at(0.5), at(0.99), millis(counts.latencies.max()));
        text += &format!(", p50 {p50:.2} ms, p99 {p99:.2} ms, max {max:.2} ms");
    }
    match counts.failed() {
        0 => text,
        failed => format!("{text}, {failed} failed"),
    }
}
