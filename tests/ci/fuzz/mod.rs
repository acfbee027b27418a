//! Replays the fuzzing corpus: inputs with additional coverage, and inputs that once failed.
//! `fuzz/run` searches for new ones.

mod targets;

use std::fs;

use harness::checkout;

fn replay(name: &str) {
    let (_, target) = targets::TARGETS.iter().find(|(known, _)| *known == name).expect("a target");
    target(&[]);
    let folder = checkout::root().join("tests/ci/fuzz/corpus").join(name);
    let mut inputs = 0;
    for entry in fs::read_dir(&folder).expect("the corpus is there") {
        let path = entry.expect("an entry").path();
        println!("{}", path.display());
        target(&fs::read(&path).expect("an input"));
        inputs += 1;
    }
    assert!(inputs > 0, "{} is empty", folder.display());
}

/// Declares one test per target.
macro_rules! replays {
    ($($name:ident),*) => {
        $(#[test]
        fn $name() {
            replay(stringify!($name));
        })*

        #[test]
        fn every_target_is_replayed() {
            let known: Vec<&str> = targets::TARGETS.iter().map(|(name, _)| *name).collect();
            assert_eq!(known, [$(stringify!($name)),*]);
        }
    };
}

replays!(
    requests,
    responses,
    headers,
    metadata_records,
    consumer_protocol,
    batch,
    codecs,
    fetched,
    configs,
    json,
    tokens,
    log_files,
    metadata_files,
    forensics,
    connection,
    schemas,
    registry
);
