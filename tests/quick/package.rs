//! The package as other projects get it.

use std::process::Command;

use serde_json::Value;

fn output_of(program: &str, arguments: &[&str]) -> String {
    let mut command = Command::new(program);
    let done = command.args(arguments).current_dir(harness::checkout::root()).output().unwrap();
    assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
    String::from_utf8(done.stdout).unwrap()
}

/// `1.95` or `1.95.0` as a number for each part.
fn parts(version: &str) -> Vec<u32> {
    let mut parts: Vec<u32> = version.split('.').map(|part| part.parse().unwrap()).collect();
    parts.resize(3, 0);
    parts
}

#[test]
fn no_dependency_requires_a_newer_rust() {
    let about = output_of("rustc", &["-vV"]);
    let host = about.lines().find_map(|line| line.strip_prefix("host: ")).unwrap();
    let arguments = ["metadata", "--format-version=1", "--locked", "--filter-platform", host];
    let metadata: Value = serde_json::from_str(&output_of(env!("CARGO"), &arguments)).unwrap();
    let stated = parts(env!("CARGO_PKG_RUST_VERSION"));
    let packages = metadata["packages"].as_array().unwrap();
    assert!(packages.len() > 100, "{} packages", packages.len());
    let newer: Vec<String> = packages
        .iter()
        .filter(|package| package["rust_version"].as_str().is_some_and(|it| parts(it) > stated))
        .map(|package| format!("{} {}", package["name"], package["rust_version"]))
        .collect();
    assert!(newer.is_empty(), "raise rust-version in Cargo.toml: {newer:?}");
}

#[test]
fn package_has_the_sources_and_no_test_data() {
    let list = output_of(env!("CARGO"), &["package", "--list", "--package=klog", "--allow-dirty"]);
    for needed in ["Cargo.lock", "LICENSE", "README.md", "bin/main.rs", "src/lib.rs"] {
        assert!(list.lines().any(|file| file == needed), "{needed} is missing");
    }
    let unwanted = [".ci/", "bench/", "fuzz/", "tests/"];
    let found = list.lines().find(|file| unwanted.iter().any(|folder| file.starts_with(folder)));
    assert_eq!(found, None);
}
