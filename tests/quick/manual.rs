//! Runs the commands of the manual, and checks its links to headings.
//!
//! The first line of a fenced block says how its commands are tested:
//!
//! | fence | test |
//! |---|---|
//! | `sh` | runs here: all such blocks of a page are one script, in an empty folder |
//! | `sh tested-by:NAME` | the test function NAME reads the page and runs the block |
//! | `sh needs:WHAT` | cannot run in a test; [`NEEDS`] lists the reasons |
//!
//! A comment `<!-- test: COMMANDS -->` adds steps to the script that a reader does not need. A
//! configuration whose first line is `# PATH` becomes that file. The `klog` command lines in marked
//! blocks and between backticks must at least parse.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;

use regex::{Captures, Regex};

use harness::checkout;
use harness::ports::free_address;
use harness::process::{Finished, run};
use harness::wait::PATIENCE;

/// Other machines, an installation of Apache Kafka, root, Docker, Kubernetes, a JVM, or a build.
const NEEDS: [&str; 7] = ["machines", "kafka", "root", "docker", "kubernetes", "java", "build"];

/// The languages of blocks without commands.
const NO_COMMANDS: [&str; 7] = ["java", "json", "properties", "rust", "text", "toml", "yaml"];

/// Makes `klog serve` replace the page's previous server, and return once the new one listens.
const PRELUDE: &str = r#"
set -eu -o pipefail
mkdir -p etc/klog var/lib
server=
stop() { [ -z "$server" ] || { kill "$server"; wait "$server"; server=; }; }
trap stop EXIT
klog() {
    local nodes=1
    case " $* " in
    *" --check "* | *" --print-config "*) "$KLOG" "$@"; return ;;
    " serve --cluster "*) nodes=$3; set -- "$@" --base-port 0 ;;
    " serve --config "*) ;;
    " serve "*) set -- "$@" --listen "$DEFAULT_ADDRESS" ;;
    *) "$KLOG" "$@"; return ;;
    esac
    stop
    : > .listening
    "$KLOG" "$@" -q --set group.initial.rebalance.delay.ms=0 > .listening &
    server=$!
    until [ "$(wc -l < .listening)" -ge "$nodes" ]; do kill -0 "$server"; sleep 0.05; done
    KLOG_BOOTSTRAP_SERVERS=$(sed -n '1s/listening on \([^ ,]*\).*/\1/p' .listening)
}
set -x
"#;

struct Page {
    /// The path from the top of the repository.
    name: String,
    blocks: Vec<Block>,
    /// The lines outside of blocks.
    prose: String,
}

/// A fenced block, or a comment with hidden steps, which counts as `sh`.
struct Block {
    info: String,
    text: String,
}

impl Page {
    fn parse(name: &str, text: &str) -> Page {
        let mut page = Page { name: name.to_owned(), blocks: Vec::new(), prose: String::new() };
        let mut lines = text.lines();
        while let Some(line) = lines.next() {
            let (info, first, end) = match line.trim_start() {
                line if line.starts_with("```") => (&line[3..], "", "```"),
                line if line.starts_with("<!-- test:") => {
                    ("sh", &line["<!-- test:".len()..], "-->")
                }
                _ => {
                    page.prose += &format!("{line}\n");
                    continue;
                }
            };
            let text = match first.strip_suffix(end) {
                Some(only) => format!("{}\n", only.trim()),
                None => {
                    let body = lines.by_ref().take_while(|line| line.trim() != end);
                    body.map(|line| format!("{line}\n")).collect()
                }
            };
            page.blocks.push(Block { info: info.to_owned(), text });
        }
        page
    }

    /// Describes each block that may have commands which no test runs.
    fn unmarked_blocks(&self) -> Vec<String> {
        let is_marked = |info: &str| match info.split_once(':') {
            Some(("sh needs", what)) => NEEDS.contains(&what),
            Some(("sh tested-by", test)) => self.is_read_by(test),
            _ if info == "console" => {
                self.is_read_by("commands_in_the_forensics_page_print_the_documented_output")
            }
            _ => info == "sh" || NO_COMMANDS.contains(&info),
        };
        let unmarked = self.blocks.iter().filter(|block| !is_marked(&block.info));
        let fenced = unmarked.map(|block| format!("```{}\n{}", block.info, block.text));
        let indented = pattern(r"\n\n    \S.*");
        let indented = indented.find_iter(&self.prose).map(|block| block.as_str().to_owned());
        fenced.chain(indented).map(|block| format!("{}: {block}", self.name)).collect()
    }

    /// Whether the test exists, in a file that names this page.
    fn is_read_by(&self, test: &str) -> bool {
        let page = self.name.trim_start_matches("docs/");
        let sources = ["tests/quick", "tests/ci", "tests/long"].into_iter().flat_map(files_in);
        let mut sources = sources.filter_map(|path| fs::read_to_string(path).ok());
        sources.any(|text| text.contains(&format!("fn {test}(")) && text.contains(page))
    }

    /// The `sh` blocks and the named files, in the order of the page.
    fn script(&self) -> String {
        let file_name = pattern(r"\A# (\S+\.(yaml|properties))\n");
        let step = |block: &Block| match file_name.captures(&block.text) {
            _ if block.info == "sh" => block.text.clone(),
            Some(name) => {
                let (path, text) = (&name[1], &block.text);
                format!("mkdir -p \"$(dirname {path})\"\ncat > {path} <<'END'\n{text}END\n")
            }
            None => String::new(),
        };
        self.blocks.iter().map(step).collect()
    }

    /// Runs the script with free local ports, a temporary folder as `/`, and short load tests.
    fn run(&self) -> Finished {
        let folder = tempfile::tempdir().expect("a folder");
        let home = folder.path();
        // The first example of README produces this file.
        fs::copy(checkout::root().join("README.md"), home.join("README.md")).expect("a copy");

        let default = free_address();
        let mut addresses = BTreeMap::from([("9092".to_owned(), default.clone())]);
        let script = self.script();
        let address = pattern(r"(?:127\.0\.0\.1|0\.0\.0\.0|localhost|[\w.]+\.example\.com):(\d+)");
        let script = address.replace_all(&script, |found: &Captures| {
            addresses.entry(found[1].to_owned()).or_insert_with(free_address).clone()
        });
        let script = pattern(r"([ =,])(/(?:etc|mnt|var)/)")
            .replace_all(&script, format!("${{1}}{}${{2}}", home.display()));
        let script = pattern(r"--duration \w+").replace_all(&script, "--duration 200ms");
        let script = pattern(r"(?m)^(klog serve[^#\n]*) &").replace_all(&script, "$1");

        // `timeout` also ends the servers of a script that hangs.
        let mut bash = Command::new("timeout");
        bash.arg(PATIENCE.as_secs().to_string()).args([
            "bash",
            "-c",
            &format!("{PRELUDE}{script}"),
        ]);
        // kcat needs the system's librdkafka, not the one that cargo built.
        for variable in ["KLOG_PROFILE", "LD_LIBRARY_PATH", "NOTIFY_SOCKET", "XDG_CONFIG_HOME"] {
            bash.env_remove(variable);
        }
        bash.current_dir(home).env("HOME", home).env("KLOG", checkout::binary());
        bash.env("DEFAULT_ADDRESS", &default).env("KLOG_BOOTSTRAP_SERVERS", &default);
        run(&mut bash, b"", 2 * PATIENCE)
    }

    /// The arguments of each `klog` command in marked blocks and between backticks.
    fn command_lines(&self) -> BTreeSet<Vec<String>> {
        let shell = self.blocks.iter().filter(|block| block.info.starts_with("sh "));
        let shell: String = shell.map(|block| block.text.replace("\\\n", " ")).collect();
        let spans = self.prose.split('`').skip(1).step_by(2).map(|span| span.replace('\n', " "));
        let command = pattern(r"(?:^|[|;&(] *|\b(?:do|until) )klog ([^|;&<>#)]*)");
        let word = pattern(r"'[^']*'|\S+");
        let argument = |word: &str| match word.trim_matches('\'') {
            "HOST:PORT" => "host:9092".to_owned(),
            "N" | "SEED" => "1".to_owned(),
            word => word.to_owned(),
        };
        let mut found = BTreeSet::new();
        for line in shell.lines().map(str::to_owned).chain(spans) {
            for command in command.captures_iter(&line) {
                let words = word.find_iter(&command[1]).map(|word| argument(word.as_str()));
                found.insert(words.collect());
            }
        }
        found
    }
}

fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("a pattern")
}

fn files_in(folder: impl AsRef<Path>) -> Vec<PathBuf> {
    let entries = fs::read_dir(checkout::root().join(folder)).expect("a folder");
    let paths = entries.map(|entry| entry.expect("an entry").path());
    paths.flat_map(|path| if path.is_dir() { files_in(path) } else { vec![path] }).collect()
}

fn read_page(path: &Path) -> Page {
    let name = path.strip_prefix(checkout::root()).expect("a file of the repository");
    let text = fs::read_to_string(path).unwrap_or_else(|error| panic!("{name:?}: {error}"));
    Page::parse(&name.to_string_lossy(), &text)
}

/// The pages for users.
fn manual() -> Vec<Page> {
    let mut paths = files_in("docs");
    paths.retain(|it| it.extension().is_some_and(|it| it == "md"));
    paths.extend(["README.md", "CHANGELOG.md"].map(|name| checkout::root().join(name)));
    paths.iter().map(|path| read_page(path)).collect()
}

/// klog checks commands, options and values before it gets to `--help`, but not whether a required
/// argument is missing.
fn parse(arguments: &[String]) -> Finished {
    run(checkout::klog().args(arguments).arg("--help"), b"", PATIENCE)
}

#[test]
fn every_block_is_run_or_marked() {
    let unmarked: Vec<String> = manual().iter().flat_map(Page::unmarked_blocks).collect();
    assert!(unmarked.is_empty(), "tests/quick/manual.rs lists the marks\n{}", unmarked.join("\n"));
}

#[test]
fn shell_blocks_work_as_typed() {
    let mut pages = manual();
    pages.retain(|page| page.blocks.iter().any(|block| block.info == "sh"));
    assert!(pages.len() > 10, "only {} pages have commands", pages.len());
    let results: Vec<Finished> = thread::scope(|scope| {
        let runs: Vec<_> = pages.iter().map(|page| scope.spawn(|| page.run())).collect();
        runs.into_iter().map(|run| run.join().expect("the script ends")).collect()
    });
    let failed = pages.iter().zip(results).filter(|(_, result)| !result.ok);
    let failed: String =
        failed.map(|(page, it)| format!("{}:\n{}\n", page.name, it.stderr)).collect();
    assert!(failed.is_empty(), "{failed}");
}

#[test]
fn command_lines_parse() {
    let lines: BTreeSet<Vec<String>> = manual().iter().flat_map(Page::command_lines).collect();
    assert!(lines.len() > 50, "only {} command lines were found", lines.len());
    let refused = lines.iter().map(|line| (line, parse(line))).filter(|(_, result)| !result.ok);
    let refused: String =
        refused.map(|(line, it)| format!("klog {}\n{}\n", line.join(" "), it.stderr)).collect();
    assert!(refused.is_empty(), "{refused}");
}

#[test]
fn links_lead_to_headings() {
    let (link, punctuation) = (pattern(r"\]\(([\w./-]*)#([^)]+)\)"), pattern(r"[^\w -]"));
    let anchor = |line: &str| {
        let title = line.strip_prefix('#')?.trim_start_matches('#').trim().to_lowercase();
        Some(punctuation.replace_all(&title, "").replace(' ', "-"))
    };
    for page in manual() {
        let path = checkout::root().join(&page.name);
        for link in link.captures_iter(&page.prose) {
            let file =
                if link[1].is_empty() { path.clone() } else { path.with_file_name(&link[1]) };
            let found = read_page(&file).prose.lines().filter_map(anchor).any(|it| it == link[2]);
            assert!(found, "{} links to {}#{}", page.name, &link[1], &link[2]);
        }
    }
}

#[test]
fn index_lists_every_page() {
    let index = read_page(&checkout::root().join("docs/README.md")).prose;
    for page in manual() {
        if let Some(file) = page.name.strip_prefix("docs/").filter(|it| *it != "README.md") {
            assert!(index.contains(&format!("]({file})")), "docs/README.md lacks {file}");
        }
    }
}

#[test]
fn manual_has_at_most_36000_words() {
    let generated = ["apis.md", "configuration.md"];
    let mut paths = files_in("docs");
    paths.retain(|path| path.extension().is_some_and(|it| it == "md"));
    paths.retain(|path| !generated.iter().any(|name| path.ends_with(name)));
    let texts = paths.iter().map(|path| fs::read_to_string(path).expect("a page"));
    let words: usize = texts.map(|text| text.split_whitespace().count()).sum();
    assert!(words <= 36_000, "the manual has {words} words; move corner cases to errors or --help");
}

#[test]
fn faults_in_a_page_are_found() {
    let page = |text: &str| Page::parse("docs/example.md", text);
    for fence in ["", "bash", "console", "sh needs:luck", "sh tested-by:no_such_test"] {
        let text = format!("```{fence}\nklog topics list\n```\n");
        assert_eq!(page(&text).unmarked_blocks().len(), 1, "{fence}");
    }
    assert_eq!(page("Run:\n\n    klog topics list\n").unmarked_blocks().len(), 1);

    let describe = "```sh\nklog serve &\nklog topics describe events | cat\ntrue\n```\n";
    assert!(!page(describe).run().ok, "the topic does not exist");
    let create = "<!-- test: klog serve; klog topics create events -->\n";
    page(&format!("{create}{describe}")).run().output();

    let typos =
        "`klog topics lists`\n```sh needs:root\necho | klog produce t \\\n  --tpoic t\n```\n";
    let lines = page(typos).command_lines();
    assert_eq!(lines.iter().filter(|line| !parse(line).ok).count(), 2, "{lines:?}");
}
