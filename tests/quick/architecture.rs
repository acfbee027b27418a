//! ARCHITECTURE.md matches the source: its module table lists the folders, imports follow the ranks, and the files that it names exist.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use harness::checkout;

/// Crates that only the command line may use.
const TERMINAL_CRATES: [&str; 6] =
    ["clap", "clap_complete", "clap_mangen", "comfy_table", "indicatif", "anyhow"];

/// Names that a pure module must not mention.
const IMPURE: [&str; 6] =
    ["tokio", "std::fs", "std::net", "SystemTime::now", "Instant::now", "rustix"];

#[derive(Debug, PartialEq)]
struct Module {
    rank: u32,
    pure: bool,
}

type Modules = BTreeMap<String, Module>;

#[test]
fn modules_import_only_lower_ranks() {
    let modules = modules_in(&read("ARCHITECTURE.md"));
    let violations: Vec<String> = sources(&modules)
        .iter()
        .flat_map(|(module, path)| {
            let text = fs::read_to_string(path).expect("a source file is readable");
            let shipped = if is_test_file(path) { "" } else { shipped(&text) };
            upward(&modules, module, &text)
                .into_iter()
                .chain(impure(&modules, module, shipped))
                .map(|found| format!("{}: {found}", path.display()))
                .collect::<Vec<_>>()
        })
        .collect();
    assert!(violations.is_empty(), "\n{}\n", violations.join("\n"));
}

#[test]
fn no_module_but_the_client_has_an_eighth_of_the_lines() {
    let mut lines: BTreeMap<String, usize> = BTreeMap::new();
    for (module, path) in sources(&modules_in(&read("ARCHITECTURE.md"))) {
        *lines.entry(module).or_default() += fs::read_to_string(path).unwrap().lines().count();
    }
    lines.remove("bin/klog");
    let limit = lines.values().sum::<usize>() / 8;
    lines.retain(|module, lines| module != "client" && *lines > limit);
    assert!(lines.is_empty(), "above {limit}: {lines:?}");
}

#[test]
fn folders_inside_a_module_import_each_other_without_a_cycle() {
    let mut imports = BTreeSet::new();
    for (module, path) in sources(&modules_in(&read("ARCHITECTURE.md"))) {
        let top = root().join("src").join(&module);
        let Ok(inner) = path.strip_prefix(&top) else { continue };
        let parts: Vec<&str> = inner.iter().filter_map(|part| part.to_str()).collect();
        let ([from, _, ..], false) = (&*parts, is_test_file(&path)) else { continue };
        let depth = parts.len() - usize::from(path.ends_with("mod.rs"));
        let code = without_comments(shipped(&fs::read_to_string(&path).unwrap()));
        for start in [format!("crate::{module}::"), "super::".repeat(depth)] {
            let paths = code.split(&start).skip(1);
            let heads =
                paths.flat_map(|it| it.strip_prefix('{').map_or(vec![word(it)], heads_of_group));
            let folders = heads.filter(|to| !to.is_empty() && to != from && top.join(to).is_dir());
            imports
                .extend(folders.map(|to| (format!("{module}/{from}"), format!("{module}/{to}"))));
        }
    }
    assert!(imports.contains(&("api/handlers".into(), "api/authorization".into())));
    assert_eq!(cycles(imports), BTreeSet::new());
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
fn module_table_lists_every_folder() {
    let modules = modules_in(&read("ARCHITECTURE.md"));
    let mut folders: Vec<String> = fs::read_dir(root().join("src"))
        .expect("src is a folder")
        .map(|entry| entry.expect("src is listable"))
        .filter(|entry| entry.path().is_dir())
        .map(|entry| entry.file_name().into_string().expect("module names are UTF-8"))
        .collect();
    folders.push("bin/klog".to_owned());
    folders.sort();
    assert_eq!(folders, modules.keys().cloned().collect::<Vec<_>>());
}

#[test]
fn every_module_has_module_docs() {
    for module in modules_in(&read("ARCHITECTURE.md")).keys() {
        let path = match module.as_str() {
            "bin/klog" => "bin/klog/main.rs".to_owned(),
            module => format!("src/{module}/mod.rs"),
        };
        assert!(read(&path).starts_with("//!"), "{path} has no module docs");
    }
}

#[test]
fn import_check_finds_violations() {
    let modules =
        modules_in("| 0 | `a` | x | pure |\n| 1 | `b` | x | I/O |\n| 1 | `c` | x | I/O |\n");
    let check = |module: &str, text: &str| -> Vec<String> {
        upward(&modules, module, text)
            .into_iter()
            .chain(impure(&modules, module, shipped(text)))
            .collect()
    };
    let clean: Vec<String> = Vec::new();

    assert_eq!(check("b", "use crate::a::Thing;\nuse crate::b::Own;"), clean);
    assert_eq!(check("a", "use crate::b::Thing;"), ["a (rank 0) imports b (rank 1)"]);
    assert_eq!(check("b", "fn f() -> crate::c::T {}"), ["b (rank 1) imports c (rank 1)"]);
    assert_eq!(check("a", "use crate::{a::X, b::{self, Y}};"), ["a (rank 0) imports b (rank 1)"]);
    assert_eq!(check("a", "use crate::{\n    c,\n};"), ["a (rank 0) imports c (rank 1)"]);
    assert_eq!(check("b", "use crate::Reexported;"), ["b imports crate::Reexported, not a module"]);
    assert_eq!(check("a", "// use crate::b::Thing;\n/// See crate::b."), clean);
    assert_eq!(check("a", "use tokio::sync::Mutex;"), ["a is pure, but mentions tokio"]);
    assert_eq!(check("a", "let t = Instant::now();"), ["a is pure, but mentions Instant::now"]);
    assert_eq!(check("a", "fn x() {}\n#[cfg(test)]\nmod tests {\n use std::fs;\n}"), clean);
    assert_eq!(check("b", "use clap::Parser;"), ["b mentions clap, which only bin/klog may use"]);
}

#[test]
fn files_named_in_the_documents_exist() {
    for page in ["ARCHITECTURE.md", "CONTRIBUTING.md", "docs/internals.md"] {
        let text = read(page);
        let words = text.split(|c: char| !(is_word(c) || "/.<>-".contains(c)));
        let missing: Vec<&str> = words
            .filter(|word| word.ends_with(".rs") && !word.contains('<'))
            .filter(|word| !root().join(word).exists() && !root().join("src").join(word).exists())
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
        let targets = text.split("](").skip(1).filter_map(|rest| rest.split([')', '#']).next());
        for target in targets.filter(|it| !it.is_empty() && !it.contains("://")) {
            links += 1;
            let file = page.parent().expect("a page is in a folder").join(target);
            assert!(file.exists(), "{} links to {target}", page.display());
        }
    }
    assert!(links > 10, "only {links} links were found");
}

/// Rows of the table: `| rank | `module` | … | pure or not |`.
fn modules_in(page: &str) -> Modules {
    page.lines()
        .filter_map(|line| {
            let cells: Vec<&str> = line.split('|').map(str::trim).collect();
            let [_, rank, module, .., io, _] = cells[..] else { return None };
            let module = module.strip_prefix('`')?.strip_suffix('`')?;
            Some((module.to_owned(), Module { rank: rank.parse().ok()?, pure: io == "pure" }))
        })
        .collect()
}

/// Imports of modules whose rank is not below that of `module`.
fn upward(modules: &Modules, module: &str, text: &str) -> Vec<String> {
    let rank = modules[module].rank;
    let mut found: Vec<String> = imports(module, &without_comments(text))
        .into_iter()
        .filter(|import| import != module)
        .filter_map(|import| match modules.get(&import) {
            None => Some(format!("{module} imports crate::{import}, not a module")),
            Some(other) if other.rank >= rank => {
                Some(format!("{module} (rank {rank}) imports {import} (rank {})", other.rank))
            }
            Some(_) => None,
        })
        .collect();
    found.dedup();
    found
}

/// Mentions of I/O in a pure module, and of terminal crates outside `bin/klog`.
fn impure(modules: &Modules, module: &str, text: &str) -> Vec<String> {
    let code = without_comments(text);
    let mut found = Vec::new();
    if modules[module].pure {
        let impure = IMPURE.iter().filter(|name| mentions(&code, name));
        found.extend(impure.map(|name| format!("{module} is pure, but mentions {name}")));
    }
    if module != "bin/klog" {
        let terminal = TERMINAL_CRATES.iter().filter(|name| mentions(&code, &format!("{name}::")));
        found.extend(
            terminal.map(|name| format!("{module} mentions {name}, which only bin/klog may use")),
        );
    }
    found
}

/// The part of a source file above its tests.
fn shipped(text: &str) -> &str {
    text.split("#[cfg(test)]\nmod ").next().unwrap_or_default()
}

fn is_test_file(path: &Path) -> bool {
    path.with_extension("").iter().any(|part| part.to_string_lossy().ends_with("tests"))
}

/// The first segment of every path that starts at the library's root, groups included.
fn imports(module: &str, code: &str) -> Vec<String> {
    let start = if module == "bin/klog" { "klog::" } else { "crate::" };
    let mut found = Vec::new();
    for (at, _) in code.match_indices(start) {
        if code[..at].ends_with(is_word) || code[..at].ends_with(':') {
            continue;
        }
        let path = &code[at + start.len()..];
        match path.strip_prefix('{') {
            Some(group) => found.extend(heads_of_group(group)),
            None => found.push(word(path)),
        }
    }
    found.retain(|import| !import.is_empty());
    found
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

/// Every source file with its module. `src/lib.rs` only lists the modules.
fn sources(modules: &Modules) -> Vec<(String, PathBuf)> {
    let mut found = Vec::new();
    for module in modules.keys() {
        let folder = if module == "bin/klog" { module.clone() } else { format!("src/{module}") };
        walk(&root().join(folder), &mut |path| found.push((module.clone(), path)));
    }
    assert!(found.len() >= modules.len(), "too few source files were found");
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
