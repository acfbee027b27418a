//! A scrape, parsed here, and strictly by Prometheus' own parser for Python.

use std::collections::BTreeMap;
use std::io::Write;
use std::net::SocketAddr;
use std::process::Stdio;

use crate::metrics::http;
use harness::peers;

pub const OPENMETRICS: &str = "application/openmetrics-text; version=1.0.0";

/// A scrape in the text format. [`parse_strictly`] checks the syntax.
#[derive(Debug)]
pub struct Scrape {
    pub text: String,
    /// The values by series, with labels.
    pub values: BTreeMap<String, f64>,
}

impl Scrape {
    pub fn of(address: SocketAddr) -> Scrape {
        let page = http::get(address, "/metrics", "");
        assert_eq!(page.status, 200, "{page:?}");
        Scrape::read(page.body)
    }

    pub fn read(text: String) -> Scrape {
        let samples = text.lines().filter(|line| !line.starts_with('#'));
        let values = samples.map(|line| {
            let (series, value) = line.rsplit_once(' ').expect("a value");
            (series.to_owned(), value.parse().expect("a number"))
        });
        let values: BTreeMap<_, _> = values.collect();
        Scrape { text, values }
    }

    /// The value of a series, which is written as on the page; 0 if it is missing.
    pub fn value(&self, series: &str) -> f64 {
        self.values.get(series).copied().unwrap_or(0.0)
    }

    pub fn rows(&self, name: &str) -> Vec<(&str, f64)> {
        let rows = self.values.iter().map(|(series, value)| (series.as_str(), *value));
        rows.filter(|(series, _)| series.split('{').next() == Some(name)).collect()
    }

    pub fn sum(&self, name: &str) -> f64 {
        self.rows(name).iter().map(|(_, value)| value).sum()
    }

    /// The names and types of all families, as in the text format.
    pub fn families(&self) -> BTreeMap<String, String> {
        let types = self.text.lines().filter_map(|line| line.strip_prefix("# TYPE "));
        let pair = |line: &str| line.split_once(' ').map(|(name, kind)| (name.into(), kind.into()));
        types.map(|line| pair(line).expect("a name and a type")).collect()
    }

    /// Checks that no counter has fallen since an earlier scrape.
    pub fn assert_not_before(&self, earlier: &Scrape) {
        for (name, kind) in self.families() {
            let counts = |series: &str| match kind.as_str() {
                "counter" => series.split('{').next() == Some(&name),
                "histogram" => series.starts_with(&name),
                _ => false,
            };
            for (series, before) in earlier.values.iter().filter(|(series, _)| counts(series)) {
                let now = self.value(series);
                assert!(now >= *before, "{series} fell from {before} to {now}");
            }
        }
    }
}

/// Parses a page with Python's `prometheus_client.parser`, or with
/// `prometheus_client.openmetrics.parser`. Returns the number of samples.
pub fn parse_strictly(text: &str, openmetrics: bool) -> usize {
    let parser = if openmetrics { "openmetrics" } else { "text" };
    let mut child = peers::python("exposition.py")
        .arg(parser)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("tests/run fetches Python's packages");
    child.stdin.take().expect("a pipe").write_all(text.as_bytes()).expect("it reads all");
    let done = child.wait_with_output().expect("it ends");
    let said = String::from_utf8_lossy(&done.stderr);
    assert!(done.status.success(), "{parser}: {said}\n{text}");
    let count = String::from_utf8_lossy(&done.stdout).trim().parse();
    count.expect("a number")
}
