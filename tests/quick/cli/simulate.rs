//! `klog simulate`: the same seed gives the same run in each process.

use std::process::Output;

use serde_json::Value;

use harness::server::{klog, klog_assert, stderr};

fn simulate(args: &str) -> Output {
    klog().arg("simulate").args(args.split(' ')).output().expect("klog runs")
}

fn stderr_lines(run: &Output) -> Vec<String> {
    String::from_utf8_lossy(&run.stderr).lines().map(str::to_owned).collect()
}

#[test]
fn seed_repeats_every_event_of_a_run() {
    let one = simulate("6 -v");
    let two = simulate("6 -v");
    assert!(one.status.success(), "{}", String::from_utf8_lossy(&one.stdout));
    assert_eq!(one.stdout, two.stdout);
    let traces = [&one, &two].map(|run| String::from_utf8_lossy(&run.stderr).into_owned());
    for name in ["raft", "replication", "log", "log-replica", "remote", "cluster"] {
        assert!(traces[0].contains(&format!("{name}, seed 6:\n")), "{name}");
    }
    assert!(traces[0].lines().count() > 2500, "{} events", traces[0].lines().count());
    let differs = traces[0].lines().zip(traces[1].lines()).find(|(one, two)| one != two);
    assert_eq!(differs, None);
    assert_eq!(traces[0].len(), traces[1].len());
    let events = |seed| stderr_lines(&simulate(&format!("{seed} log -v")));
    assert_ne!(events(6)[1..], events(8)[1..]);
}

#[test]
fn result_names_time_records_and_faults() {
    let run = simulate("18446744073709551615 raft");
    assert!(run.status.success() && run.stderr.is_empty());
    let said = String::from_utf8(run.stdout).expect("it is UTF-8");
    assert!(said.starts_with("raft: everything held in 1 run, "), "{said}");
    for part in [" s of simulated time\n", "  records ", "  elections "] {
        assert!(said.contains(part), "{said}");
    }
    assert!(!said.contains("replication"), "{said}");
}

#[test]
fn json_has_one_object_per_run() {
    let run = simulate("3 log --seeds 2 --format json");
    let lines: Vec<Value> = run
        .stdout
        .split(|byte| *byte == b'\n')
        .filter(|line| !line.is_empty())
        .map(|line| serde_json::from_slice(line).expect("it is JSON"))
        .collect();
    let seeds: Vec<&Value> = lines.iter().map(|line| &line["seed"]).collect();
    assert_eq!(seeds, [3, 4]);
    for line in &lines {
        assert_eq!((&line["simulation"], &line["invariant"]), (&"log".into(), &Value::Null));
        assert!(line["simulated_ms"].as_i64() > Some(0), "{line}");
        assert!(line["events"]["power_cuts"].as_u64() > Some(0), "{line}");
    }
}

#[test]
fn seed_has_to_be_a_number() {
    for args in [&["simulate", "seven"][..], &["simulate"], &["simulate", "7", "--seeds", "0"]] {
        klog_assert(args).assert().code(2);
    }
    let said = stderr(&klog_assert(["simulate", "7", "quorum"]).assert().code(2));
    assert!(said.contains("raft, replication, log, log-replica"), "{said}");
}
