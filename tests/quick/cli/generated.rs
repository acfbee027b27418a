//! `completions/` and `man/` hold the output of `klog completions` and `klog man`.
//! `KLOG_BLESS=1 tests/run cli::generated` updates them.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use harness::checkout;
use harness::server::klog_assert;

fn printed(args: &[&str]) -> String {
    let output = klog_assert(args).assert().success().get_output().stdout.clone();
    String::from_utf8(output).expect("it is UTF-8")
}

/// The commands that a help text lists.
fn listed(help: &str) -> Vec<String> {
    let commands = help.lines().skip_while(|line| *line != "Commands:").skip(1);
    let commands = commands.take_while(|line| !line.is_empty());
    commands.filter_map(|line| line.split_whitespace().next()).map(str::to_owned).collect()
}

/// Every page, as the words after `klog man`.
fn pages() -> Vec<Vec<String>> {
    let mut pages = vec![Vec::new()];
    for command in listed(&printed(&["help"])) {
        let subcommands = listed(&printed(&[&command, "--help"]));
        pages.push(vec![command.clone()]);
        pages.extend(subcommands.into_iter().map(|subcommand| vec![command.clone(), subcommand]));
    }
    pages
}

/// Every committed file with its text.
fn files() -> Vec<(PathBuf, String)> {
    let root = checkout::root();
    let mut files = Vec::new();
    for (shell, name) in [
        ("bash", "klog.bash"),
        ("zsh", "_klog"),
        ("fish", "klog.fish"),
        ("elvish", "klog.elv"),
        ("powershell", "_klog.ps1"),
    ] {
        files.push((root.join("completions").join(name), printed(&["completions", shell])));
    }
    for page in pages() {
        let name = [vec!["klog".to_owned()], page.clone()].concat().join("-");
        let args: Vec<&str> = ["man"].into_iter().chain(page.iter().map(String::as_str)).collect();
        files.push((root.join(format!("man/{name}.1")), printed(&args)));
    }
    files
}

#[test]
fn committed_completions_and_manual_pages_are_current() {
    let bless = std::env::var_os("KLOG_BLESS").is_some();
    let files = files();
    for (path, text) in &files {
        if bless {
            fs::create_dir_all(path.parent().expect("a folder")).expect("it can be created");
            fs::write(path, text).expect("it can be written");
        }
        let committed = fs::read_to_string(path).unwrap_or_default();
        assert!(
            committed == *text,
            "{} is out of date: KLOG_BLESS=1 tests/run cli::generated",
            path.display()
        );
    }
    let wanted: BTreeSet<PathBuf> = files.into_iter().map(|(path, _)| path).collect();
    for entry in fs::read_dir(checkout::root().join("man")).expect("man/") {
        let path = entry.expect("an entry").path();
        assert!(wanted.contains(&path), "{} describes no command", path.display());
    }
}
