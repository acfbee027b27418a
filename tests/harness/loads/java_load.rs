//! A Java producer that writes numbered records until it is stopped. See
//! `tests/peers/java/NumberedRecords.java`.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, Stdio};
use std::thread::{self, JoinHandle};

use crate::history::RecordLocation;
use crate::peers::java;

/// The producer's process, killed on drop.
pub struct JavaLoad {
    child: Child,
    acked: Option<JoinHandle<Vec<RecordLocation>>>,
}

impl JavaLoad {
    /// Writes to all partitions of a topic.
    pub fn start(address: &str, topic: &str, partitions: i32) -> JavaLoad {
        let mut command = java();
        command.args(["NumberedRecords", address, topic, &partitions.to_string()]);
        // Kafka's client logs each retry.
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut child = command.spawn().expect("java runs; tests/peers/get installs it");
        let output = BufReader::new(child.stdout.take().expect("stdout is piped"));
        let read = || output.lines().map(|line| acked(&line.expect("text"))).collect();
        JavaLoad { child, acked: Some(thread::spawn(read)) }
    }

    /// Stops the producer. Returns the acknowledged records, which are all: a failed one fails the
    /// test.
    pub fn finish(mut self) -> Vec<RecordLocation> {
        drop(self.child.stdin.take());
        let acked = self.acked.take().expect("it is stopped once").join();
        let mut acked = acked.expect("every record is acknowledged");
        assert!(self.child.wait().expect("the producer ends").success());
        acked.sort_by_key(|record| record.number);
        acked
    }
}

impl Drop for JavaLoad {
    fn drop(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
    }
}

fn acked(line: &str) -> RecordLocation {
    let numbers: Option<Vec<i64>> = line.split(' ').map(|number| number.parse().ok()).collect();
    match numbers.as_deref() {
        Some([number, partition, offset]) => {
            RecordLocation { number: *number as u64, partition: *partition as i32, offset: *offset }
        }
        _ => panic!("the Java producer failed: {line}"),
    }
}
