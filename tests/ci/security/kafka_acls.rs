//! Apache Kafka's `kafka-acls`.

use harness::broker::Broker;
use harness::peers::kafka_tool;
use harness::wait::until;

const ACLS: &str = "org.apache.kafka.tools.AclCommand";
const SETTINGS: [(&str, &str); 2] = [
    ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
    ("super.users", "User:ANONYMOUS"),
];

fn acls(broker: &Broker, arguments: &str) -> String {
    let mut words = vec!["--bootstrap-server", broker.address()];
    words.extend(arguments.split_whitespace());
    kafka_tool(ACLS, &words, b"").ok()
}

/// Waits until the tool lists so many ACLs. Kafka's broker learns of a change a moment after its
/// controller.
fn until_listed(broker: &Broker, arguments: &str, count: usize) -> String {
    until(&format!("{count} ACLs are listed"), || {
        let listed = acls(broker, &format!("--list {arguments}"));
        if listed.matches("operation=").count() == count { Ok(listed) } else { Err(listed) }
    })
}

#[test]
fn acl_command_adds_lists_and_removes() {
    let broker = Broker::with(&SETTINGS);
    acls(&broker, "--add --allow-principal User:alice --producer --topic orders");
    acls(
        &broker,
        "--add --allow-principal User:alice --consumer --topic ord --group billing --resource-pattern-type prefixed",
    );
    acls(&broker, "--add --deny-principal User:bob --deny-host 10.0.0.7 --operation All --cluster");
    // Adding one again changes nothing.
    acls(&broker, "--add --allow-principal User:alice --producer --topic orders");
    until_listed(&broker, "", 7);
    let matching = until_listed(&broker, "--topic orders --resource-pattern-type match", 5);
    for part in
        ["name=ord, patternType=PREFIXED", "name=orders, patternType=LITERAL", "operation=CREATE"]
    {
        assert!(matching.contains(part), "{part} in\n{matching}");
    }
    assert!(
        until_listed(&broker, "--cluster", 1)
            .contains("host=10.0.0.7, operation=ALL, permissionType=DENY")
    );
    acls(&broker, "--remove --force --topic orders");
    until_listed(&broker, "", 4);
}
