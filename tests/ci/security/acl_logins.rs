//! ACLs for users who log in.

use std::time::Duration;

use klog::client::{SaslCredentials, SaslMechanism};
use klog::net::{ConnectionSettings, RequestConnection};
use klog::wire::metadata::{MetadataRequest, MetadataRequestTopic};

use crate::security::logins::{Guarded, PASSWORD};
use harness::checkout;
use harness::process::{Finished, run};

const DEADLINE: Duration = harness::wait::PATIENCE;
/// Clients of the listener without SASL administer the broker.
const SETTINGS: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
     super.users=User:ANONYMOUS\n";

/// Runs klog as alice.
fn as_alice(broker: &Guarded, line: &str, input: &str) -> Finished {
    let mut command = checkout::klog();
    command.args(line.split_whitespace()).args(["-b", &broker.address]);
    let login = ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-256"];
    for property in login.into_iter().chain(["sasl.username=alice"]) {
        command.args(["-X", property]);
    }
    command.args(["-X", &format!("sasl.password={PASSWORD}")]);
    run(&mut command, input.as_bytes(), DEADLINE)
}

/// The newest command in the audit log that would allow a request.
fn remedy(broker: &Guarded) -> String {
    let log = broker.log();
    let line = log.lines().rev().find(|line| line.contains("klog::audit: denied"));
    let line = line.expect("a refusal in the log");
    let command = line.split("remedy=\"").nth(1).and_then(|rest| rest.split('"').next());
    command.expect("a command").replace("topic:TOPIC", "topic:greetings")
}

/// Whoever runs the commands of the audit log gives a user exactly what a job needs.
#[test]
fn commands_of_the_audit_log_let_a_user_produce_and_consume() {
    let broker = Guarded::start(SETTINGS);
    let mut commands = Vec::new();
    let jobs = [("produce greetings", "hello\n"), ("consume greetings -e -g readers", "")];
    for (line, input) in jobs {
        let done = loop {
            let done = as_alice(&broker, line, input);
            if done.ok {
                break done;
            }
            assert!(done.stderr.contains("klog acls"), "no hint: {}", done.stderr);
            let command = remedy(&broker);
            assert!(!commands.contains(&command), "{command} did not help: {}", done.stderr);
            let words = command.strip_prefix("klog ").expect("a command of klog").split(' ');
            let mut create = checkout::klog();
            run(create.args(words).args(["-b", &broker.open]), b"", DEADLINE).output();
            commands.push(command);
        };
        if input.is_empty() {
            assert_eq!(done.text(), "hello\n");
        }
    }
    assert!(commands.iter().all(|command| command.contains("--allow User:alice")), "{commands:?}");
    let others = as_alice(&broker, "topics create other", "");
    assert!(!others.ok && others.stderr.contains("AUTHORIZATION"), "{}", others.stderr);
}

/// Runs klog as the administrator.
fn as_admin(broker: &Guarded, line: &str) {
    let mut command = checkout::klog();
    command.args(line.split_whitespace()).args(["-b", &broker.open]);
    run(&mut command, b"", DEADLINE).output();
}

#[test]
fn user_without_rights_does_not_learn_which_topics_exist() {
    let broker = Guarded::start(SETTINGS);
    let list = || as_alice(&broker, "topics list", "");
    let none = list();
    assert!(none.ok && none.stderr.contains("no topics that you may see"), "{}", none.stderr);
    as_admin(&broker, "acls create --allow User:alice --do read --on topic:g*");
    assert!(list().text().contains("greetings"));
    as_admin(&broker, "acls create --deny User:alice --do all --on topic:greet*");
    let describe = |topic: &str| {
        let refused = as_alice(&broker, &format!("topics describe {topic}"), "").stderr;
        assert!(refused.contains("AUTHORIZATION"), "{refused}");
        refused.replace(topic, "TOPIC")
    };
    assert_eq!(describe("greetings"), describe("greeting-cards"));
    assert!(list().stderr.contains("no topics that you may see"));
}

#[tokio::test]
async fn noisy_user_does_not_hide_the_refusals_of_others() {
    let broker = Guarded::start(SETTINGS);
    let topic = MetadataRequestTopic { name: Some("payroll".into()), ..Default::default() };
    let request = MetadataRequest { topics: Some(vec![topic]), ..Default::default() };
    for (user, requests) in [("alice", 300), ("Zoë", 1)] {
        let mut settings = ConnectionSettings::default();
        settings.security.sasl = Some(SaslCredentials::new(SaslMechanism::Plain, user, PASSWORD));
        let open = RequestConnection::open(&broker.address, &settings);
        let connection = open.await.expect("a login");
        for _ in 0..requests {
            let answer = connection.call(&request, DEADLINE).await.expect("an answer");
            assert_eq!(answer.topics[0].error_code, 29);
        }
    }
    let log = broker.log();
    let lines = |user: &str| log.matches(&format!("principal=\"User:{user}\"")).count();
    assert!(lines("alice") < 300, "{log}");
    assert_eq!(lines("Zoë"), 1, "{log}");
}
