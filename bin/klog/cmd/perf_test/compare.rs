//! `klog perf-test compare`

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context as _;
use klog_base::TopicName;
use klog_client::{Admin, Client, NewTopic, Role};
use klog_console::client_args::ClientArgs;
use klog_console::connect::{self, Properties, explain};
use klog_console::exit::Ended;
use klog_console::output::{ListFormat, Progress, Row, Rows};
use klog_console::signals::Signals;
use klog_console::values;
use klog_perf::{Run, RunLength, Summary};
use serde::Serialize;

use super::args::named;
use super::case::{Case, Measure};
use super::report::{explained, missed_rate, note_if_empty, succeeded};
use super::watch::watch;
use super::{clients, page};

/// Compare two brokers, in the order A B B A
///
/// This order balances slow changes of the machine, such as its temperature. klog creates a topic
/// for each run and deletes it afterwards. The ratio is A's median divided by B's median. Ctrl-C
/// ends the test early and prints the finished runs.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog perf-test compare --a 127.0.0.1:9092 --b 127.0.0.1:9192 --case produce-1kib
  klog perf-test compare --a klog:9092 --b kafka:9092 --case consume-1kib --rounds 3 --format json")]
pub struct Args {
    /// Broker A
    #[arg(long, value_name = "HOST:PORT", value_parser = values::server)]
    a: String,

    /// Broker B
    #[arg(long, value_name = "HOST:PORT", value_parser = values::server)]
    b: String,

    /// What to measure; may be repeated
    #[arg(long = "case", value_name = "NAME", value_enum, required = true, value_delimiter = ',')]
    cases: Vec<Case>,

    /// How often to repeat A B B A
    #[arg(long, value_name = "N", default_value = "1", value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,

    /// The duration of each writing run
    #[arg(long, value_name = "DURATION", default_value = "10s", value_parser = values::duration)]
    duration: Duration,

    /// Exclude this time at the start of each writing run from the results
    #[arg(long, value_name = "DURATION", default_value = "2s", value_parser = values::duration)]
    warmup: Duration,

    /// The output format
    #[arg(long, value_enum, default_value = "table", display_order = 700)]
    format: ListFormat,

    /// Write an HTML page with charts
    ///
    /// The page is one file without external content.
    #[arg(long, value_name = "FILE", display_order = 702)]
    html: Option<PathBuf>,

    /// The time limit for finding a broker, and for each request
    #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = values::duration, display_order = 803)]
    timeout: Duration,
}

impl Args {
    /// Describes the test for a page.
    fn describe(&self) -> page::Settings {
        vec![
            named("A", &self.a),
            named("B", &self.b),
            named("rounds of A B B A", self.rounds),
            named("duration of each writing run", format!("{:?}", self.duration)),
            named("warm-up", format!("{:?}", self.warmup)),
        ]
    }
}

/// One measure of a case for both brokers.
#[derive(Serialize, Debug)]
pub struct Comparison {
    pub case: String,
    pub measure: &'static str,
    pub a: RunStats,
    pub b: RunStats,
    /// A's median divided by B's median; null if B's is 0.
    pub ratio: Option<f64>,
    /// Whether a ratio above 1 means that A is better.
    pub more_is_better: bool,
}

/// The results of one broker.
#[derive(Serialize, Debug)]
pub struct RunStats {
    pub median: f64,
    pub min: f64,
    pub max: f64,
    pub runs: Vec<f64>,
}

pub async fn run(args: Args, signals: &mut Signals, shown: bool) -> anyhow::Result<()> {
    let (a, b) = (Side::new('A', &args.a, &args)?, Side::new('B', &args.b, &args)?);
    let progress = Progress::of_time(shown, None);
    let mut compared: Vec<Comparison> = Vec::new();
    let runs = usize::from(args.rounds) * 4;
    // The results of finished runs are printed even after an error or a signal.
    let mut ended = Ok(());
    for (at, case) in args.cases.iter().enumerate() {
        let (mut of_a, mut of_b) = (Vec::new(), Vec::new());
        for number in 0..runs {
            let is_a = matches!(number % 4, 0 | 3);
            let side = if is_a { &a } else { &b };
            let run = format!("{}, run {} of {runs}, {}", case.name(), number + 1, side.name);
            progress.time_goes(Duration::ZERO, || run.clone());
            let number = at * runs + number;
            match side.run(*case, number, &args, signals).await.context(run) {
                Ok(measured) => if is_a { &mut of_a } else { &mut of_b }.push(measured),
                Err(error) => {
                    ended = Err(error);
                    break;
                }
            }
        }
        if !of_b.is_empty() {
            compared.extend(compare(*case, &of_a, &of_b));
        }
        if ended.is_err() {
            break;
        }
    }
    progress.finish();
    if let Some(path) = args.html.as_ref().filter(|_| !compared.is_empty()) {
        page::write(path, &page::of_comparison(&compared, &args.describe()))?;
    }
    let mut rows = Rows::new(args.format);
    for row in compared {
        rows.push(row)?;
    }
    rows.finish()?;
    ended
}

/// One of the two brokers.
struct Side {
    name: char,
    config: klog_client::ClientConfig,
}

impl Side {
    fn new(name: char, address: &str, args: &Args) -> anyhow::Result<Side> {
        let client = ClientArgs {
            bootstrap_server: vec![address.to_owned()],
            properties: Vec::new(),
            command_config: None,
            profile: None,
            timeout: Some(args.timeout),
        };
        let properties = Properties::gather(&client, Role::Admin)?;
        let (config, ()) = properties.configs(Role::Admin, args.timeout, |_| Ok(()))?;
        Ok(Side { name, config })
    }

    /// Runs a case once, on a new topic.
    async fn run(
        &self,
        case: Case,
        number: usize,
        args: &Args,
        signals: &mut Signals,
    ) -> anyhow::Result<Vec<Measure>> {
        let connected = async {
            let connect = || connect::connect(self.config.clone());
            Ok([connect().await?, connect().await?])
        };
        let clients = clients::until_signal(signals, connected).await?;
        let topic = TopicName::new(&format!("klog-perf-{}-{number}", std::process::id()))?;
        let admin = Admin::new(&clients[0]);
        let partitions = Some(case.partitions());
        let new = NewTopic { partitions, ..NewTopic::new(topic.clone()) };
        for (_, created) in admin.create_topics(&[new], false).await.map_err(explain)? {
            created.map_err(explain)?;
        }
        let measured = measure(case, &clients, &topic, args, signals).await;
        let deleted = admin.delete_topics(std::slice::from_ref(&topic)).await;
        if let Err(error) = deleted {
            tracing::warn!("cannot delete topic {topic}: {error}");
        }
        measured
    }
}

async fn measure(
    case: Case,
    clients: &[Client; 2],
    topic: &TopicName,
    args: &Args,
    signals: &mut Signals,
) -> anyhow::Result<Vec<Measure>> {
    if case.reads() {
        finish(case.fill(&clients[0], topic).await.map_err(explained)?, signals).await?;
    }
    let length = RunLength { warm_up: args.warmup, records: None, duration: Some(args.duration) };
    let run = case.start(clients, topic, length).await.map_err(explained)?;
    let summary = finish(run, signals).await?;
    note_if_empty(&summary, case.reads());
    if let Some(note) = case.rate().and_then(|rate| missed_rate(rate, &summary)) {
        let servers = clients[0].config().bootstrap.join(",");
        tracing::warn!("{} on {servers}: {note}", case.name());
    }
    Ok(case.measures(&summary))
}

/// Waits for the end of a run; a signal ends it at once, and its results are dropped.
///
/// # Errors
/// If a record fails, or a signal arrives.
async fn finish(run: Run, signals: &mut Signals) -> anyhow::Result<Summary> {
    let (mut stopping, progress) = (signals.clone(), Progress::hidden());
    tokio::select! {
        outcome = watch(run, signals, &progress, None) => succeeded(outcome?),
        kind = stopping.wait() => Err(Ended::Signal(kind).into()),
    }
}

fn compare(case: Case, a: &[Vec<Measure>], b: &[Vec<Measure>]) -> Vec<Comparison> {
    let Some(first) = a.first() else { return Vec::new() };
    let stats = |runs: &[Vec<Measure>], at: usize| {
        RunStats::new(runs.iter().filter_map(|run| Some(run.get(at)?.value)).collect())
    };
    let one = |(at, measure): (usize, &Measure)| {
        let (a, b) = (stats(a, at), stats(b, at));
        let ratio = (b.median > 0.0).then(|| a.median / b.median);
        Comparison {
            case: case.name(),
            measure: measure.name,
            a,
            b,
            ratio,
            more_is_better: measure.more_is_better,
        }
    };
    first.iter().enumerate().map(one).collect()
}

impl RunStats {
    fn new(runs: Vec<f64>) -> RunStats {
        let mut sorted = runs.clone();
        sorted.sort_by(f64::total_cmp);
        let middle = sorted.len() / 2;
        let median = match (sorted.len() % 2, sorted.get(middle)) {
            (_, None) => 0.0,
            (1, Some(median)) => *median,
            (_, Some(upper)) => (sorted[middle - 1] + upper) / 2.0,
        };
        let end = |at: Option<&f64>| at.copied().unwrap_or_default();
        RunStats { median, min: end(sorted.first()), max: end(sorted.last()), runs }
    }
}

impl Row for Comparison {
    const HEADER: &'static [&'static str] =
        &["case", "measure", "a", "a_min", "a_max", "b", "b_min", "b_max", "ratio"];
    const NUMBERS: &'static [&'static str] =
        &["a", "a_min", "a_max", "b", "b_min", "b_max", "ratio"];
    const WIDE_ONLY: &'static [&'static str] = &["a_min", "a_max", "b_min", "b_max"];

    fn cells(&self) -> Vec<String> {
        let number = |value: f64| {
            if value >= 1000.0 { format!("{value:.0}") } else { format!("{value:.3}") }
        };
        let (a, b) = (&self.a, &self.b);
        let numbers = [a.median, a.min, a.max, b.median, b.min, b.max].map(number);
        let ratio = self.ratio.map_or("-".to_owned(), |ratio| format!("{ratio:.2}"));
        let names = [self.case.clone(), self.measure.to_owned()];
        names.into_iter().chain(numbers).chain([ratio]).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn median_of_an_even_number_of_runs_is_the_middle() {
        let of = |runs: &[f64]| {
            let stats = RunStats::new(runs.to_vec());
            (stats.median, stats.min, stats.max)
        };
        assert_eq!(of(&[3.0, 1.0]), (2.0, 1.0, 3.0));
        assert_eq!(of(&[9.0, 1.0, 2.0]), (2.0, 1.0, 9.0));
    }
}
