//! Debian's kcat.

use std::process::Command;

use crate::broker::Broker;
use crate::process::run;
use crate::wait::PATIENCE;

/// A kcat that connects to `address`.
pub fn command(address: &str) -> Command {
    let mut command = Command::new("kcat");
    // cargo's library path has the librdkafka of the tests, but kcat needs Debian's.
    command.env_remove("LD_LIBRARY_PATH").args(["-b", address]);
    command
}

/// Runs kcat and returns its output.
pub fn kcat(broker: &Broker, arguments: &[&str], input: &[u8]) -> String {
    run(command(broker.address()).args(arguments), input, PATIENCE).text()
}
