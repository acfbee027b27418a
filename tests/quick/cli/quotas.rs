//! `klog quotas`

use harness::server::{fresh, stderr};

#[test]
fn quotas_are_set_listed_and_removed() {
    let (server, _data) = fresh();
    let run = |line: &str| server.output_of(line.split_whitespace());
    let refused = |line: &str| stderr(&server.klog(line.split_whitespace()).assert().failure());

    let set = "quotas set producer_byte_rate=1MiB request_percentage=12.5 --user alice";
    assert_eq!(run(&format!("{set} --dry-run")).matches("would set").count(), 2);
    assert_eq!(run("quotas list --format json"), "");
    run(&format!("{set} --client-defaults"));
    run("quotas set connection_creation_rate=10 --ip-defaults");
    run("quotas set consumer_byte_rate=500 --client-id billing");
    let listed = run("quotas list --format json");
    let of_alice = r#"{"user":"alice","client_id":"<default>","ip":null,"#;
    let expected = [
        r#"{"user":null,"client_id":"billing","ip":null,"quota":"consumer_byte_rate","value":500}"#.to_owned(),
        format!(r#"{of_alice}"quota":"producer_byte_rate","value":1048576}}"#),
        format!(r#"{of_alice}"quota":"request_percentage","value":12.5}}"#),
        r#"{"user":null,"client_id":null,"ip":"<default>","quota":"connection_creation_rate","value":10}"#.to_owned(),
    ];
    assert_eq!(listed.lines().collect::<Vec<_>>(), expected);
    assert_eq!(run("quotas list --user alice --format plain").lines().count(), 2);

    let unset = refused("quotas unset --user alice");
    assert!(unset.contains("no such quota for user alice"), "{unset}");
    run("quotas unset request_percentage --user alice --client-defaults");
    run("quotas unset --client-id billing");
    assert_eq!(run("quotas list --format plain").lines().count(), 2);
}

#[test]
fn mistyped_quota_is_refused_with_a_hint() {
    let (server, _data) = fresh();
    let refused = |line: &str| stderr(&server.klog(line.split_whitespace()).assert().failure());
    for (line, hint) in [
        ("quotas set producer-byte-rate=1 --user alice", "did you mean producer_byte_rate?"),
        ("quotas set producer_byte_rate=0 --user alice", "greater than 0"),
        ("quotas set producer_byte_rate=1", "--user alice"),
        ("quotas set connection_creation_rate=1 --ip some.host", "invalid"),
        ("quotas set connection_creation_rate=1 --user alice", "unknown quota"),
    ] {
        let text = refused(line);
        assert!(text.contains(hint), "{line}: {text}");
    }
}
