//! The negative controls: without the protection of a rule of identity, an action must fail.

/// How often an action may pass by luck.
const ATTEMPTS: usize = 5;

fn assert_found(protection: &str, case: &str, faults: &[&str]) {
    // An odd seed has a tiered load, whose bucket may stall the cluster before the expected fault.
    for seed in (1..=ATTEMPTS).map(|attempt| 2 * attempt) {
        let (has_passed, text) = super::outcome(&format!("{case}/{seed}"), Some(protection));
        match text.lines().find(|line| faults.iter().any(|fault| line.contains(fault))) {
            Some(fault) if !has_passed => {
                return println!("{protection}: {case}/{seed} finds: {fault}");
            }
            _ => assert!(has_passed, "{protection}: {case} fails for another reason\n{text}"),
        }
    }
    panic!("{case} does not find that {protection} is missing");
}

#[test]
fn missing_protection_of_the_founding_is_found() {
    assert_found("Founding", "Voters/majority lost", &["there are two clusters"]);
}

#[test]
fn missing_protection_by_listening_is_found() {
    assert_found("Listening", "Joined/first node empty", &["there are two clusters"]);
}

#[test]
fn missing_protection_against_empty_voters_is_found() {
    assert_found("EmptyVoters", "Voters/majority lost", &["empty voters have elected"]);
}

#[test]
fn missing_protection_of_the_known_voters_is_found() {
    assert_found("KnownVoters", "Voters/other voters", &["other voters are not refused"]);
}

#[test]
fn missing_protection_of_lost_replicas_is_found() {
    assert_found("LostReplicas", "Peers/folder removed", &["replicas differ", "records are lost"]);
}

#[test]
fn missing_protection_by_comparisons_is_found() {
    assert_found("Comparison", "Peers/rolled back", &["records are lost"]);
}

#[test]
fn missing_protection_of_committed_records_is_found() {
    assert_found("CommittedRecords", "Peers/rolled back, alone", &["records are lost"]);
}

#[test]
fn missing_protection_against_branches_is_found() {
    assert_found("Branches", "Peers/recovered twice", &["there are two clusters"]);
}

#[test]
fn missing_protection_of_the_counters_is_found() {
    assert_found("Counters", "Separate/controllers restored", &["records are lost"]);
}

#[test]
fn missing_protection_by_retirement_is_found() {
    assert_found("Retirement", "Peers/removed node restarts", &["a retired node is back"]);
}

#[test]
fn missing_protection_of_the_first_voters_is_found() {
    assert_found("FirstVoters", "Peers/list reordered", &["serves before its controllers vote"]);
}

#[test]
fn missing_protection_by_the_id_of_the_bucket_is_found() {
    assert_found("BucketId", "Peers/typo in the bucket's URL", &["written to the wrong bucket"]);
}
