//! Replays the fuzzing corpus: inputs with additional coverage, and inputs that once failed.
//! `fuzz/run` searches for new ones, and describes the files.

mod targets;

use std::fs;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use harness::checkout;

fn replay(name: &str) {
    let (_, target) = targets::TARGETS.iter().find(|(known, _)| *known == name).expect("a target");
    target(&[]);
    let path = checkout::root().join(format!("tests/ci/fuzz/corpus/{name}.txt"));
    let corpus = fs::read_to_string(&path).expect("the corpus is there");
    assert!(!corpus.is_empty(), "{} is empty", path.display());
    for (number, line) in (1..).zip(corpus.lines()) {
        println!("{}:{number}", path.display());
        let (input, _note) = line.split_once(' ').unwrap_or((line, ""));
        target(&STANDARD.decode(input).expect("an input in base64"));
    }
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
