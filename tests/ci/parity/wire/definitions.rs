//! Reads Kafka's own message definitions from its jars.

use std::fs;
use std::process::Command;

use serde_json::Value;

use harness::peers::{KAFKA, jars};
use harness::process::run;
use harness::wait::PATIENCE;

/// Reads all definitions in a folder of a jar.
pub fn read(jar_name: &str, folder: &str) -> Vec<Value> {
    let (jar, unpacked) = (format!("{jar_name}-{KAFKA}.jar"), tempfile::tempdir().unwrap());
    let mut unpack = Command::new("jar");
    unpack.arg("xf").arg(jars(KAFKA).join(jar)).arg(folder).current_dir(&unpacked);
    run(&mut unpack, b"", PATIENCE).output();
    let files = fs::read_dir(unpacked.path().join(folder)).expect("the jar has the folder");
    let paths = files.map(|file| file.unwrap().path());
    let parse = |path| {
        let text = without_comments(&fs::read_to_string(&path).unwrap());
        serde_json::from_str(&text).unwrap_or_else(|error| panic!("{path:?}: {error}"))
    };
    let is_json = |path: &std::path::PathBuf| path.extension().is_some_and(|it| it == "json");
    let all: Vec<Value> = paths.filter(is_json).map(parse).collect();
    assert!(!all.is_empty(), "{jar_name} has nothing in {folder}");
    all
}

/// Removes the comments in Kafka's JSON, from `//` to the end of the line.
fn without_comments(text: &str) -> String {
    let mut out = String::new();
    for line in text.lines() {
        let mut quoted = false;
        let comment = line.char_indices().find(|(at, c)| {
            quoted ^= *c == '"';
            !quoted && line[*at..].starts_with("//")
        });
        out.push_str(&line[..comment.map_or(line.len(), |(at, _)| at)]);
        out.push('\n');
    }
    out
}
