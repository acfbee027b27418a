//! The negative controls: without the protection that a row tests, the row must fail.
//! `tests/run --long controls`

/// How often a row may pass by luck.
const ATTEMPTS: usize = 5;

/// Runs a row without a protection until it finds one of these faults.
fn assert_found(protection: &str, row: usize, faults: &[&str]) {
    for attempt in 1..=ATTEMPTS {
        let mut test = super::process(row);
        test.env("KLOG_UNPROTECTED", protection).env_remove("KLOG_LONG");
        let (has_passed, text) = super::outcome(&mut test);
        let is_fault = |line: &&str| faults.iter().any(|fault| line.contains(fault));
        match text.lines().find(is_fault) {
            Some(fault) if !has_passed => {
                return println!("{protection}: row {row} finds in run {attempt}: {fault}");
            }
            _ if has_passed => {}
            _ => panic!("{protection}: row {row} fails for another reason\n{text}"),
        }
    }
    panic!("row {row} does not find that {protection} is missing");
}

#[test]
fn missing_protection_of_replication_is_found() {
    assert_found("Replication", 5, &["advances without followers", "Lost(", "Moved {"]);
}

#[test]
fn missing_protection_against_divergence_is_found() {
    assert_found("Divergence", 6, &["Parted {", "Moved {", "Lost(", "what a consumer saw"]);
}

#[test]
fn missing_protection_against_duplicates_is_found() {
    assert_found("Duplicates", 10, &["Duplicate {"]);
}

#[test]
fn missing_protection_by_markers_is_found() {
    let faults =
        ["transactions stay open", " seen", "Stuck(", "Lost { key", "Repeated(", "AbortedVisible("];
    assert_found("Markers", 12, &faults);
}

#[test]
fn missing_protection_against_late_ends_is_found() {
    assert_found("LateEnds", 13, &[" seen"]);
}

#[test]
fn missing_protection_by_fencing_is_found() {
    assert_found("Fencing", 14, &[" seen"]);
}

#[test]
fn missing_protection_by_checksums_is_found() {
    assert_found("Checksums", 20, &["all damage is repaired"]);
}

#[test]
fn missing_protection_by_flushes_is_found() {
    assert_found("Flush", 18, &["Lost(", "Moved {"]);
}

#[test]
fn missing_protection_of_share_state_is_found() {
    assert_found("ShareState", 28, &["came again after its end"]);
}
