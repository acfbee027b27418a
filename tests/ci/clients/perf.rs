//! `klog perf-test` reports correct latencies, and HdrHistogram's tools can read its log.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use serde_json::Value;
use tempfile::TempDir;

use harness::assert_speed;
use harness::broker::Broker;
use harness::checkout;
use harness::peers::java;
use harness::process::{Running, run};
use harness::proxy::Proxy;

const DEADLINE: Duration = harness::wait::PATIENCE;
/// Records per second.
const RATE: u64 = 1000;
const SECONDS: u64 = 3;
const STALL: Duration = Duration::from_millis(500);

/// 500 of 3000 records are due during the stall. They wait for its end, evenly from 500 ms down to
/// 0 ms. So 0.1 % of all records wait longer than 497 ms, 1 % longer than 470 ms and 10 % longer
/// than 200 ms, while half of them are not affected. A closed loop would have one record in flight,
/// and a p99.9 of a millisecond. The buffer holds less than half of the 500 records, so the records
/// that wait for space in the buffer must count too.
#[test]
fn stall_delays_all_records_that_were_due_during_it() {
    for test in ["produce", "end-to-end"] {
        let network = Proxy::start();
        let advertised = format!("PLAINTEXT://{}", network.address());
        let broker = Broker::with(&[("advertised.listeners", &advertised)]);
        network.set_target(broker.address());
        let home = TempDir::new().expect("a temporary folder can be made");
        let log = home.path().join("load.hlog");
        let mut command = perf_test(&broker, test);
        command.args(["--rate", &RATE.to_string(), "--duration", &format!("{SECONDS}s")]);
        command.args(["--linger", "0ms", "--batch-size", "4KiB", "-X", "buffer.memory=32768"]);
        command.args(["--record-size", "100", "--hdr"]).arg(&log);
        let running = Running::start(&mut command, b"");
        network.wait_until_sent(50_000);
        network.stall(STALL);
        let printed = running.finish(DEADLINE).text();
        let report: Value = serde_json::from_str(&printed).expect("one object");
        assert_eq!((&report["records"], &report["errors"]), (&(RATE * SECONDS).into(), &0.into()));

        let at = |name: &str| report["latency_ms"][name].as_f64().expect("a latency");
        let calculated = [("p90", 200.0), ("p99", 470.0), ("p99_9", 497.0), ("max", 499.0)];
        for (name, ms) in calculated {
            // A busy machine can only make the stall longer.
            assert!(at(name) >= ms - 5.0, "{name} should be {ms}: {report}");
            assert_speed!(at(name) < ms + 200.0, "{name} should be {ms}: {report}");
        }
        assert_speed!(at("p50") < 100.0, "{report}");
        assert_eq!(
            total_of(&log),
            RATE * SECONDS,
            "HdrHistogram counts a different number of records"
        );
    }
}

fn perf_test(broker: &Broker, test: &str) -> Command {
    let mut command = checkout::klog();
    command.args(["perf-test", test, "--topic", "load", "--partitions", "1", "--format", "json"]);
    command.args(["-b", broker.address()]).env_remove("KLOG_BOOTSTRAP_SERVERS");
    command
}

/// The number of values that HdrHistogram's own tool finds in a log.
fn total_of(log: &Path) -> u64 {
    let mut command = java();
    command.args(["org.HdrHistogram.HistogramLogProcessor", "-i"]).arg(log);
    let printed = run(&mut command, b"", DEADLINE).text();
    let total = printed.lines().find_map(|line| line.split_once("Total count")).map(|it| it.1);
    let digits = total.unwrap_or_default().chars().filter(char::is_ascii_digit);
    digits.collect::<String>().parse().unwrap_or_else(|_| panic!("no total:\n{printed}"))
}
