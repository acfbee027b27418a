//! Every reading command, with each API that it uses absent or denied, and with the APIs of services.

use std::collections::{BTreeMap, BTreeSet};

use klog::base::ErrorCode;

use harness::managed::gateway::{Gateway, Habits};
use harness::toolkit::User;
use harness::wait::until;

/// A command, a part of its output, and the APIs without which it has nothing to show.
const COMMANDS: &str = "
cluster | online |
cluster disks | online | DescribeLogDirs
cluster quorum | leader | DescribeQuorum
cluster features | metadata.version |
cluster configs | | DescribeConfigs
cluster telemetry | | ListConfigResources
cluster rebalance --dry-run | | ListPartitionReassignments
top --once --interval 100ms | orders |
top nodes --once --interval 100ms | online |
top groups --once --interval 100ms | billing | ListGroups
cluster scrub | |
doctor | |
export | orders |
topics list | orders |
topics describe orders | orders |
topics offsets orders | orders |
topics configs orders | | DescribeConfigs
groups list --lag | billing | ListGroups
groups list --state empty | billing | ListGroups
groups describe billing | orders | DescribeGroups
groups describe billing --members | | DescribeGroups
groups export billing | orders | DescribeGroups
groups configs billing | | DescribeConfigs
transactions list | writer | ListTransactions
transactions describe writer | writer | DescribeTransactions
transactions hanging | | DescribeProducers
users list | | DescribeUserScramCredentials
quotas list | | DescribeClientQuotas
acls list | | DescribeAcls
acls explain User:ann read topic:orders | | DescribeAcls
tokens list | | DescribeDelegationToken
consume orders -e | record |
";

/// Fetch, ListOffsets, Metadata, OffsetFetch, FindCoordinator and ApiVersions.
const IN_EVERY_CLUSTER: [i16; 6] = [1, 2, 3, 9, 10, 18];
const OFFSET_COMMIT: i16 = 8;
const DESCRIBE_CONFIGS: i16 = 32;
const INCREMENTAL_ALTER_CONFIGS: i16 = 44;
const CONSUMER_GROUP_HEARTBEAT: i16 = 68;
const FALSE_FAULTS: [&str; 7] = [
    "unreachable",
    "is offline",
    "does not answer",
    "no leader",
    "no controller",
    "does not exist",
    "panicked",
];

/// Metadata 5 and Fetch 6 are from reports; the other versions are those of Kafka 1.0.
fn event_hubs() -> Habits {
    let newest = [5, 6, 2, 5, -1, -1, -1, -1, 3, 3, 1, 2, 1, 1, 1, 1, 1, 1, 4, 2, 1, -1, 0];
    let versions =
        (0..i16::from(u8::MAX)).zip(newest.into_iter().chain(std::iter::repeat(-1))).collect();
    Habits { versions, resets_above: Some(3), answers_without_acks: true, refused: None }
}

/// Without DeleteRecords, the ACLs, DescribeLogDirs, and all that is newer than OffsetDelete.
fn msk_serverless() -> Habits {
    let absent = [21, 29, 30, 31, 35].into_iter().chain(48..255);
    Habits { versions: absent.map(|key| (key, -1)).collect(), ..Habits::default() }
}

#[test]
fn commands_show_what_can_be_known_and_no_false_fault() {
    let gateway = Gateway::start();
    let user = User::at(&gateway.address).with("--timeout 60s");
    user.feed("produce orders -X transactional.id=writer", "record\n").ok();
    user.run("consume orders -g billing --reset earliest -n 1").ok();
    let mut wrong = Vec::new();
    for line in COMMANDS.trim().lines() {
        let cells = Vec::from_iter(line.split('|').map(str::trim));
        let (command, shown, needed) = (cells[0], cells[1], cells[2]);
        gateway.state().habits = Habits::default();
        gateway.state().asked.clear();
        // This broker has neither ACLs nor tokens, and the machine's disk may be nearly full.
        let usual = user.run(command).code;
        assert!(
            usual == 0 || ["acls", "tokens", "doctor"].iter().any(|it| command.starts_with(it)),
            "{command}"
        );
        let mut asked = BTreeSet::from_iter(gateway.state().asked.clone());
        asked.retain(|key| !IN_EVERY_CLUSTER.contains(key));
        let mut cases =
            vec![("Event Hubs".to_owned(), event_hubs()), ("MSK".into(), msk_serverless())];
        for &key in &asked {
            let name = gateway.state().name_of(key);
            let versions = BTreeMap::from([(key, -1)]);
            cases.push((format!("no {name}"), Habits { versions, ..Habits::default() }));
            for code in [ErrorCode::ClusterAuthorizationFailed, ErrorCode::UnsupportedVersion] {
                let habits = Habits { refused: Some((key, code)), ..Habits::default() };
                cases.push((format!("{code} for {name}"), habits));
            }
        }
        let needed = asked.into_iter().find(|key| gateway.state().name_of(*key) == needed);
        for (case, habits) in cases {
            let is_denied = case.contains("AUTHORIZATION");
            // Both kinds of description need the same permission.
            let hides_group =
                is_denied && case.ends_with("GroupDescribe") && cells[2] == "DescribeGroups";
            let must_fail = hides_group
                || needed.is_some_and(|key| {
                    habits.versions.get(&key) == Some(&-1)
                        || habits.refused.is_some_and(|it| it.0 == key)
                });
            gateway.state().habits = habits;
            let said = user.run(command);
            let has = |part: &str| said.stdout.contains(part) || said.stderr.contains(part);
            let is_right = match must_fail {
                true => {
                    said.code == 1
                        && has(if is_denied { "AUTHORIZATION" } else { "does not offer" })
                }
                false if ["export", "doctor"].contains(&command) && has("lacks the permission") => {
                    said.code == 1 && said.stdout.contains(shown)
                }
                false => said.code <= usual && said.stdout.contains(shown),
            };
            if !is_right
                || FALSE_FAULTS.into_iter().any(has)
                || (!is_denied && has("the permission"))
            {
                wrong.push(format!("{command}, {case}: {said:?}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Both ways to lack an API.
fn without(key: i16) -> [Habits; 2] {
    [
        Habits { versions: BTreeMap::from([(key, -1)]), ..Habits::default() },
        Habits { refused: Some((key, ErrorCode::UnsupportedVersion)), ..Habits::default() },
    ]
}

#[test]
fn member_retries_stale_commits_and_names_an_absent_protocol() {
    let gateway = Gateway::start();
    let user = User::at(&gateway.address);
    user.feed("produce t", "a\n").ok();
    let consume = "consume t -g g -e -X group.protocol=consumer";
    gateway.state().next_errors.insert(OFFSET_COMMIT, ErrorCode::StaleMemberEpoch);
    assert_eq!(user.run(consume).ok(), "a\n");
    assert_eq!(gateway.state().asked.iter().filter(|key| **key == OFFSET_COMMIT).count(), 2);
    for habits in without(CONSUMER_GROUP_HEARTBEAT) {
        gateway.state().habits = habits;
        user.run(consume)
            .has(1, &["does not offer the consumer protocol", "group.protocol=classic"]);
    }
}

#[test]
fn topic_keeps_its_other_configs_without_incremental_changes() {
    let gateway = Gateway::start();
    let user = User::at(&gateway.address);
    user.run("topics create t -c retention.ms=123456789").ok();
    let configs = || user.run("topics configs t --format json");
    for (habits, bytes) in without(INCREMENTAL_ALTER_CONFIGS).into_iter().zip(["7001", "7002"]) {
        gateway.state().habits = habits;
        user.run(&format!("topics alter t -c max.message.bytes={bytes}")).ok();
        user.run("topics alter t -c max.message.bytes=1 --dry-run").ok();
        configs().has(0, &["123456789", bytes]);
    }
    let [absent, _] = without(INCREMENTAL_ALTER_CONFIGS);
    let refused = Some((DESCRIBE_CONFIGS, ErrorCode::TopicAuthorizationFailed));
    gateway.state().habits = Habits { refused, ..absent };
    user.run("topics alter t -c max.message.bytes=1").has(1, &["AUTHORIZATION"]);
    gateway.state().habits = Habits::default();
    configs().has(0, &["123456789", "7002"]);
}

#[test]
fn records_pass_a_service_with_the_habits_of_event_hubs() {
    let gateway = Gateway::start();
    let user = User::at(&gateway.address);
    let records = String::from_iter((0..50).map(|it| format!("{it}\n")));
    for (newest, acks) in [(3, "all"), (0, "0")] {
        gateway.state().habits = Habits { resets_above: Some(newest), ..event_hubs() };
        user.run(&format!("topics create t{acks} -p 1")).ok();
        let mut producer = user.command(&format!("produce t{acks} -X acks={acks} -X batch.size=1"));
        let mut producer = producer.stdin(std::process::Stdio::piped()).spawn().unwrap();
        std::io::Write::write_all(producer.stdin.as_mut().unwrap(), records.as_bytes()).unwrap();
        // Without acks, a producer that ends may lose its last records.
        until("all records have arrived", || {
            (user.run(&format!("consume t{acks} -e")).ok() == records).then_some(())
        });
        assert!(producer.wait().unwrap().success());
        assert_eq!(
            user.run(&format!("consume t{acks} -g g{acks} --reset earliest -e")).ok(),
            records
        );
    }
    let copy = tempfile::tempdir().unwrap();
    let mirror = format!("mirror tall --from {} --to {}", gateway.address, copy.path().display());
    let said = User { options: Vec::new() }.run(&mirror);
    assert!(said.stdout.contains("50") && said.stderr.contains("configs"), "{said:?}");
}
