//! The rules of ARCHITECTURE.md that the compiler cannot see: its tables match the manifests, wings
//! and folders use each other without a cycle, pure crates do no I/O, and the files that it names
//! exist.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use harness::checkout;

/// Crates that only the command line may use.
const TERMINAL_CRATES: [&str; 6] =
    ["clap", "clap_complete", "clap_mangen", "comfy-table", "indicatif", "anyhow"];

/// Names that a pure crate must not mention.
const IMPURE: [&str; 6] =
    ["tokio", "std::fs", "std::net", "SystemTime::now", "Instant::now", "rustix"];

/// A row of a wing's table.
#[derive(Debug, PartialEq)]
struct Crate {
    wing: String,
    folder: String,
    is_pure: bool,
    is_optimised: bool,
}

#[test]
fn tables_list_every_crate() {
    let mut found = BTreeSet::new();
    let mut visit = |path: PathBuf| {
        let folder = path.parent().expect("a file is in a folder");
        if folder.join("Cargo.toml").exists() {
            found.insert(folder.strip_prefix(root()).unwrap().display().to_string());
        }
    };
    walk(&root().join("bin"), &mut visit);
    walk(&root().join("src"), &mut visit);
    assert_eq!(found, crates().into_values().map(|row| row.folder).collect());
}

#[test]
fn wings_use_only_the_earlier_wings_that_they_name() {
    let crates = crates();
    let mut earlier = BTreeSet::new();
    for (wing, section) in wings() {
        let sentence = section.lines().find(|line| line.starts_with("Uses ")).expect("its wings");
        let named = sentence.split([' ', ',', '.']).map(str::to_owned);
        let named: BTreeSet<String> = named.filter(|word| earlier.contains(word)).collect();
        let mut used = BTreeSet::new();
        for row in crates.values().filter(|row| row.wing == wing) {
            for dependency in dependencies(row) {
                let is_for_terminals = TERMINAL_CRATES.contains(&dependency.as_str());
                assert!(!is_for_terminals, "only the commands may use {dependency}: {row:?}");
                used.extend(dependency.strip_prefix("klog-").map(|it| crates[it].wing.clone()));
            }
        }
        used.remove(&wing);
        assert_eq!(used, named, "the wings that {wing} uses");
        earlier.insert(wing);
    }
    assert_eq!(earlier.len(), 10);
}

/// The names in a crate's `[dependencies]`.
fn dependencies(row: &Crate) -> Vec<String> {
    let manifest = read(&format!("{}/Cargo.toml", row.folder));
    let lines = manifest.split("[dependencies]").nth(1).unwrap_or_default().lines();
    let lines = lines.take_while(|line| !line.starts_with('['));
    lines.filter_map(|line| line.split(['.', ' ']).next()).map(str::to_owned).collect()
}

#[test]
fn no_crate_has_over_30000_lines() {
    for Crate { folder, .. } in crates().into_values() {
        let lines: usize = shipped_sources(&folder).iter().map(|(_, it)| it.lines().count()).sum();
        assert!(lines <= 30_000, "{folder} has {lines} lines without its tests");
    }
}

#[test]
fn table_marks_the_crates_that_the_everyday_build_optimises() {
    let manifest = read("Cargo.toml");
    let overrides = manifest.split("[profile.dev.package]").nth(1).expect("the overrides");
    let overrides = overrides.lines().take_while(|line| !line.starts_with('['));
    let overrides = overrides.filter(|line| line.contains("opt-level"));
    let optimised: BTreeSet<String> =
        overrides.filter_map(|line| line.strip_prefix("klog-")).map(word).collect();
    let marked = crates().into_iter().filter(|(_, row)| row.is_optimised).map(|(name, _)| name);
    assert_eq!(optimised, marked.collect());
}

#[test]
fn pure_crates_mention_no_io() {
    let pure: Vec<Crate> = crates().into_values().filter(|row| row.is_pure).collect();
    assert!(pure.len() > 10, "{pure:?}");
    for (path, code) in pure.iter().flat_map(|row| shipped_sources(&row.folder)) {
        let found = IMPURE.iter().find(|name| mentions(&code, name));
        assert_eq!(found, None, "in {}", path.display());
    }
}

#[test]
fn calls_of_linux_are_in_one_module() {
    let calls = [
        "\"/proc",
        "os::linux",
        "target_os",
        "fs::sendfile",
        "fs::syncfs",
        "preadv2",
        "openat2",
        "fadvise",
        "timerfd",
        "tcp_user_timeout",
        "notsent_lowat",
        "rustix::thread",
        "process::nice",
        "setpriority",
    ];
    for (path, code) in crates().values().flat_map(|row| shipped_sources(&row.folder)) {
        if !path.starts_with(root().join("src/common/os/platform")) {
            let found = calls.iter().find(|call| code.contains(**call));
            assert_eq!(found, None, "{} must use klog_os::platform", path.display());
        }
    }
}

#[test]
fn crates_of_the_library_have_the_shared_lints() {
    for Crate { folder, .. } in crates().into_values().filter(|row| row.wing != "bin") {
        let manifest = read(&format!("{folder}/Cargo.toml"));
        assert!(manifest.contains("[lints]\nworkspace = true"), "{folder} lacks the lints");
    }
}

/// Clippy has the other rules of `src/clippy.toml`.
#[test]
fn simulated_crates_poll_their_branches_in_order() {
    let is_simulated = |row: &Crate| {
        read(&format!("{}/lib.rs", row.folder)).contains("clippy::disallowed_methods")
    };
    let simulated = Vec::from_iter(crates().into_values().filter(is_simulated));
    let of_nodes = ["broker", "replication", "coordinators", "client"];
    for row in crates().into_values().filter(|row| of_nodes.contains(&row.wing.as_str())) {
        assert!(simulated.contains(&row), "{} lacks the lints of a simulation", row.folder);
    }
    for (path, code) in simulated.iter().flat_map(|row| shipped_sources(&row.folder)) {
        let is_biased =
            |rest: &str| rest.split(';').next().is_some_and(|it| it.ends_with("biased"));
        assert!(code.split("select! {").skip(1).all(is_biased), "in {}", path.display());
    }
}

#[test]
fn every_crate_has_crate_docs() {
    for Crate { folder, .. } in crates().into_values() {
        assert!(read(&format!("{folder}/lib.rs")).starts_with("//!"), "{folder} has no docs");
    }
}

#[test]
fn folders_inside_a_crate_import_each_other_without_a_cycle() {
    let mut imports = BTreeSet::new();
    for Crate { folder, .. } in crates().into_values() {
        let is_folder = |name: &str| root().join(&folder).join(name).is_dir();
        let between = imports_below(&folder, "crate::").into_iter();
        let between = between.filter(|(from, to)| is_folder(from) && is_folder(to));
        imports.extend(between.map(|(a, b)| (format!("{folder}/{a}"), format!("{folder}/{b}"))));
    }
    assert!(imports.contains(&(
        "src/broker/dispatch/fetch".into(),
        "src/broker/dispatch/authorization".into()
    )));
    assert_eq!(cycles(imports), BTreeSet::new());
}

#[test]
fn no_command_imports_another() {
    assert_eq!(imports_below("bin/klog/cmd", "crate::cmd::"), BTreeSet::new());
    // `dump-segment` is a crate below the other commands, so it cannot import them.
    for (path, code) in shipped_sources("bin/klog/cmd") {
        assert!(!mentions(&code, "klog_dump_segment"), "in {}", path.display());
    }
}

/// The pairs of modules directly below `folder` of which the first imports the second. `prefix` is
/// the folder's absolute path in the code.
fn imports_below(folder: &str, prefix: &str) -> BTreeSet<(String, String)> {
    let top = root().join(folder);
    let is_module = |name: &str| top.join(name).is_dir() || top.join(format!("{name}.rs")).exists();
    let mut imports = BTreeSet::new();
    for (path, code) in shipped_sources(folder) {
        let inner = path.strip_prefix(&top).expect("a file in the folder").with_extension("");
        let parts: Vec<&str> = inner.iter().filter_map(|part| part.to_str()).collect();
        let depth = parts.len() - usize::from(path.ends_with("mod.rs"));
        if depth == 0 {
            continue;
        }
        for start in [prefix.to_owned(), "super::".repeat(depth)] {
            let paths = code.split(&start).skip(1);
            let heads =
                paths.flat_map(|it| it.strip_prefix('{').map_or(vec![word(it)], heads_of_group));
            let others = heads.filter(|to| !to.is_empty() && to != parts[0] && is_module(to));
            imports.extend(others.map(|to| (parts[0].to_owned(), to)));
        }
    }
    imports
}

#[test]
fn cycle_check_finds_a_cycle() {
    let pairs = |pairs: &[(&str, &str)]| {
        pairs.iter().map(|(a, b)| (a.to_string(), b.to_string())).collect()
    };
    assert_eq!(
        cycles(pairs(&[("a", "b"), ("b", "a"), ("b", "c")])),
        pairs(&[("a", "b"), ("b", "a")])
    );
}

/// The imports that lead into a cycle.
fn cycles(mut imports: BTreeSet<(String, String)>) -> BTreeSet<(String, String)> {
    for _ in 0..imports.len() {
        let importing: BTreeSet<String> = imports.iter().map(|(from, _)| from.clone()).collect();
        imports.retain(|(_, to)| importing.contains(to));
    }
    imports
}

#[test]
fn files_named_in_the_documents_exist() {
    let crates = crates();
    let is_in_crate = |path: &str| {
        let (name, file) = path.split_once('/').unwrap_or_default();
        crates.get(name).is_some_and(|row| root().join(&row.folder).join(file).exists())
    };
    for page in ["ARCHITECTURE.md", "CONTRIBUTING.md"] {
        let text = read(page);
        let words = text.split(|c: char| !(is_word(c) || "/.<>-".contains(c)));
        let missing: Vec<&str> = words
            .filter(|word| word.ends_with(".rs") && !word.contains('<'))
            .filter(|word| !root().join(word).exists() && !is_in_crate(word))
            .collect();
        assert!(missing.is_empty(), "{page} names files that do not exist: {missing:?}");
        assert!(text.contains(".rs") || page != "ARCHITECTURE.md", "{page} names no file");
    }
}

#[test]
fn links_between_documents_lead_to_files() {
    let docs = fs::read_dir(root().join("docs")).expect("docs is a folder");
    let docs = docs.map(|entry| entry.expect("docs is listable").path());
    let pages = docs.chain([root().join("README.md"), root().join("ARCHITECTURE.md")]);
    let mut links = 0;
    for page in pages.filter(|page| page.extension().is_some_and(|e| e == "md")) {
        let text = fs::read_to_string(&page).expect("a page is readable");
        // Code between backticks has no links.
        let text: String = text.lines().flat_map(|line| line.split('`').step_by(2)).collect();
        let targets = text.split("](").skip(1).filter_map(|rest| rest.split([')', '#']).next());
        for target in targets.filter(|it| !it.is_empty() && !it.contains("://")) {
            links += 1;
            let file = page.parent().expect("a page is in a folder").join(target);
            assert!(file.exists(), "{} links to {target}", page.display());
        }
    }
    assert!(links > 10, "only {links} links were found");
}

/// The name and the text of each wing's section, in the order of the page.
fn wings() -> Vec<(String, String)> {
    let page = read("ARCHITECTURE.md");
    let sections = page.split("\n### ").skip(1).filter_map(|section| section.split_once('\n'));
    let wings = sections.filter(|(title, _)| root().join("src").join(title).is_dir());
    wings.map(|(title, text)| (title.to_owned(), text.to_owned())).collect()
}

/// The crates of the command line, and the rows of the tables: `| `name` | job | invariants | kind |`.
fn crates() -> BTreeMap<String, Crate> {
    let mut crates = BTreeMap::new();
    for line in read("ARCHITECTURE.md").lines().filter(|line| line.starts_with("| `bin/")) {
        let cells: Vec<&str> = line.split('`').collect();
        let folder = cells[1].to_owned();
        let row = Crate { wing: "bin".to_owned(), folder, is_pure: false, is_optimised: false };
        crates.insert(cells[3].trim_start_matches("klog-").to_owned(), row);
    }
    for (wing, section) in wings() {
        for line in section.lines().filter(|line| line.starts_with("| `")) {
            let cells: Vec<&str> = line.split('|').map(str::trim).collect();
            let [_, name, _, _, kind, _] = cells[..] else { panic!("{line} is no row") };
            let name = name.trim_matches('`');
            let row = Crate {
                wing: wing.clone(),
                folder: if name == wing {
                    format!("src/{wing}")
                } else {
                    format!("src/{wing}/{name}")
                },
                is_pure: kind.contains("pure"),
                is_optimised: kind.contains("optimised"),
            };
            crates.insert(name.to_owned(), row);
        }
    }
    crates
}

/// The part of a source file above its tests.
fn shipped(text: &str) -> &str {
    text.split("#[cfg(test)]\nmod ").next().unwrap_or_default()
}

fn is_test_file(path: &Path) -> bool {
    path.with_extension("").iter().any(|part| part.to_string_lossy().ends_with("tests"))
}

/// `a::X, b::{self, Y}, c};…` gives a, b, c.
fn heads_of_group(group: &str) -> Vec<String> {
    let mut heads = vec![word(group.trim_start())];
    let mut depth = 0;
    for (at, c) in group.char_indices() {
        match c {
            '{' => depth += 1,
            '}' if depth == 0 => break,
            '}' => depth -= 1,
            ',' if depth == 0 => heads.push(word(group[at + 1..].trim_start())),
            _ => {}
        }
    }
    heads
}

fn word(text: &str) -> String {
    text.chars().take_while(|c| is_word(*c)).collect()
}

fn is_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

fn mentions(code: &str, name: &str) -> bool {
    code.match_indices(name).any(|(at, _)| !code[..at].ends_with(is_word))
}

fn without_comments(text: &str) -> String {
    let code = text.lines().map(|line| line.split("//").next().unwrap_or_default());
    code.collect::<Vec<_>>().join("\n")
}

/// The source files below a folder, without tests and comments.
fn shipped_sources(folder: &str) -> Vec<(PathBuf, String)> {
    let mut found = Vec::new();
    walk(&root().join(folder), &mut |path| {
        if !is_test_file(path.strip_prefix(root()).expect("a file of the checkout")) {
            let text = fs::read_to_string(&path).expect("a source file is readable");
            found.push((path, without_comments(shipped(&text))));
        }
    });
    assert!(!found.is_empty(), "{folder} has no source files");
    found
}

fn walk(folder: &Path, visit: &mut impl FnMut(PathBuf)) {
    for entry in fs::read_dir(folder).unwrap_or_else(|e| panic!("{}: {e}", folder.display())) {
        let path = entry.expect("a folder is listable").path();
        if path.is_dir() {
            walk(&path, visit);
        } else if path.extension().is_some_and(|e| e == "rs") {
            visit(path);
        }
    }
}

fn root() -> &'static Path {
    checkout::root()
}

fn read(path: &str) -> String {
    fs::read_to_string(root().join(path)).unwrap_or_else(|e| panic!("{path}: {e}"))
}
