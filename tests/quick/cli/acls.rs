//! `klog acls`

use serde_json::Value;

use harness::server::{Server, stderr};

/// A broker that checks ACLs. The commands come from a super user.
fn server(data: &std::path::Path) -> Server {
    let settings = [
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ANONYMOUS;User:CN=admin,O=Ex",
    ];
    Server::start_with(data, &settings.map(|setting| ["--set", setting]).concat())
}

fn output_of(server: &Server, line: &str) -> String {
    let output =
        server.klog(line.split_whitespace()).assert().success().get_output().stdout.clone();
    String::from_utf8(output).expect("it prints UTF-8")
}

/// Whether the command's JSON says that the operation is allowed, and the rule.
fn explained(server: &Server, line: &str) -> (bool, String) {
    let printed = output_of(server, &format!("acls explain {line} --format json"));
    let answer: Value = serde_json::from_str(&printed).expect("a line of JSON");
    (answer["allowed"] == true, answer["rule"].as_str().expect("a rule").to_owned())
}

#[test]
fn acls_are_created_explained_listed_and_deleted() {
    let data = tempfile::tempdir().expect("a folder");
    let server = server(data.path());
    let create =
        "acls create --allow User:alice --do read,write --on topic:ord* --on group:billing";
    assert_eq!(output_of(&server, create).lines().count(), 4);
    assert_eq!(
        output_of(&server, &format!("{create} --dry-run")).matches("would allow").count(),
        4
    );
    output_of(&server, "acls create --deny User:* --do write --on topic:orders --host 10.0.0.7");

    let rule = |text: &str| text.to_owned();
    let by_prefix = "allow User:alice to read topic:ord* from *";
    assert_eq!(explained(&server, "User:alice read topic:orders"), (true, rule(by_prefix)));
    assert!(explained(&server, "User:alice describe topic:orders").0);
    let banned = "deny User:* to write topic:orders from 10.0.0.7";
    let from = "User:alice write topic:orders --host 10.0.0.7";
    assert_eq!(explained(&server, from), (false, rule(banned)));
    assert!(explained(&server, "User:alice write topic:orders").0);
    assert!(!explained(&server, "User:bob read topic:orders").0);
    assert!(!explained(&server, "User:bob read topic:other").0);
    assert!(explained(&server, "User:CN=admin,O=Ex alter cluster").1.contains("super.users"));

    let listed = output_of(&server, "acls list --on topic:orders --format json");
    let first: Value = serde_json::from_str(listed.lines().next().expect("a line")).expect("JSON");
    assert_eq!(listed.lines().count(), 3, "{listed}");
    let fields =
        ["principal", "permission", "operation", "resource_type", "name", "pattern", "host"];
    let values = fields.map(|field| first[field].as_str().expect(field));
    assert_eq!(values, ["User:*", "deny", "write", "topic", "orders", "literal", "10.0.0.7"]);
    assert_eq!(output_of(&server, "acls list --for User:alice --format plain").lines().count(), 4);

    let delete = "acls delete --allow User:alice --do read";
    assert_eq!(
        output_of(&server, &format!("{delete} --dry-run")).matches("would delete").count(),
        2
    );
    assert_eq!(output_of(&server, &format!("{delete} --yes")).matches("deleted: ").count(), 2);
    assert_eq!(output_of(&server, "acls list --format plain").lines().count(), 3);
    let refused = server.klog(["acls", "delete", "--yes"]).assert().failure();
    assert!(stderr(&refused).contains("all ACLs"), "{}", stderr(&refused));
}

#[test]
fn broker_without_authorizer_names_the_missing_key() {
    let data = tempfile::tempdir().expect("a folder");
    let server = Server::start(data.path());
    let refused = server.klog(["acls", "list"]).assert().failure();
    assert!(stderr(&refused).contains("authorizer.class.name"), "{}", stderr(&refused));
}
