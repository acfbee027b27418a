//! Quotas, managed by Apache Kafka's `kafka-configs` and by `klog quotas`.

use harness::broker::Broker;
use harness::peers::{Printed, kafka_tool};
use harness::wait::{ensure, until};

/// Runs `kafka-configs`.
pub fn configs(address: &str, arguments: &str) -> Printed {
    let mut words = vec!["--bootstrap-server", address];
    words.extend(arguments.split_whitespace());
    kafka_tool("org.apache.kafka.tools.ConfigCommand", &words, b"")
}

/// Waits until the tool describes exactly these quotas. Kafka's broker learns of a change a moment
/// after its controller.
fn until_described(broker: &Broker, arguments: &str, expected: &[&str]) {
    until(&format!("{arguments} describes {expected:?}"), || {
        let described = configs(broker.address(), &format!("--describe {arguments}")).ok();
        let lines: Vec<String> =
            described.lines().filter(|line| !line.is_empty()).map(in_order).collect();
        ensure(lines == expected, lines)
    });
}

/// Sorts the quotas in a line, whose order is random.
fn in_order(line: &str) -> String {
    let (entity, quotas) = line.split_once(" are ").expect("an entity and its quotas");
    let mut quotas: Vec<&str> = quotas.split(", ").collect();
    quotas.sort_unstable();
    format!("{entity} are {}", quotas.join(", "))
}

#[test]
fn config_command_sets_describes_and_removes_quotas() {
    let broker = Broker::start();
    let alter = |arguments: &str| configs(broker.address(), &format!("--alter {arguments}")).ok();
    alter(
        "--entity-type users --entity-name alice --add-config producer_byte_rate=1024,request_percentage=12.5",
    );
    alter(
        "--entity-type users --entity-name alice --entity-type clients --entity-default --add-config consumer_byte_rate=7",
    );
    alter("--entity-type clients --entity-name billing --add-config controller_mutation_rate=3");
    alter("--entity-type ips --entity-default --add-config connection_creation_rate=100");
    until_described(
        &broker,
        "--entity-type users --entity-name alice",
        &[
            "Quota configs for user-principal 'alice' are producer_byte_rate=1024.0, request_percentage=12.5",
        ],
    );
    until_described(
        &broker,
        "--entity-type users --entity-type clients",
        &[
            "Quota configs for user-principal 'alice', the default client-id are consumer_byte_rate=7.0",
        ],
    );
    until_described(
        &broker,
        "--entity-type clients",
        &["Quota configs for client-id 'billing' are controller_mutation_rate=3.0"],
    );
    until_described(
        &broker,
        "--entity-type ips",
        &["Quota configs for the default ip are connection_creation_rate=100.0"],
    );
    let refused =
        "--alter --entity-type users --entity-name alice --add-config producer_byte_rate=0";
    let refused = configs(broker.address(), refused);
    assert!(refused.code != 0, "{refused:?}");

    alter(
        "--entity-type users --entity-name alice --delete-config producer_byte_rate,request_percentage",
    );
    alter("--entity-type ips --entity-default --delete-config connection_creation_rate");
    until_described(&broker, "--entity-type users --entity-name alice", &[]);
    until_described(&broker, "--entity-type ips", &[]);
}
