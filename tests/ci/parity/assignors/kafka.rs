//! Runs Kafka's own classes: a small Java program reads one case per line and answers each with a
//! line.

use std::io::Write as _;
use std::process::Stdio;

use harness::peers;

/// Returns the answers of a program in `tests/peers/java`.
pub fn ask_kafka(program: &str, lines: &[String]) -> Vec<String> {
    let mut java = peers::java();
    java.args(["-Dlog4j2.configurationFile=", "-Dlog4j2.level=OFF", program]);
    let child = java.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::inherit()).spawn();
    let mut child = child.expect("java runs; tests/peers/get installs it");
    let text: String = lines.iter().map(|line| line.clone() + "\n").collect();
    let mut stdin = child.stdin.take().expect("stdin is piped");
    let writer = std::thread::spawn(move || stdin.write_all(text.as_bytes()));
    let output = child.wait_with_output().expect("java exits");
    writer.join().expect("the writer does not panic").expect("java reads all cases");
    assert!(output.status.success(), "java failed");
    let text = String::from_utf8(output.stdout).expect("UTF-8");
    let answers: Vec<String> = text.lines().map(str::to_owned).collect();
    assert_eq!(answers.len(), lines.len());
    answers
}

/// The number of cases to run; `KLOG_LONG` multiplies it by fifty.
pub fn case_count(cases: usize) -> usize {
    if std::env::var_os("KLOG_LONG").is_some() { 50 * cases } else { cases }
}
