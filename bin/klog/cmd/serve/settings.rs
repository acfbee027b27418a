//! The broker's configuration: command line over variables over file over defaults.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use anyhow::{Context as _, anyhow};
use klog_base::{Order as _, decode_properties, decode_text};
use klog_config::{
    BrokerConfig, ConfigError, Entry, Key, Loaded, Source, parse_properties, parse_yaml,
};
use klog_console::exit::{Hint as _, advise};
use klog_console::output::{ListFormat, Row, Rows};
use klog_console::values::config_value;
use klog_startup::sasl_listeners;
use serde::Serialize;

use super::args::Args;
use super::{environment, neighbours};

/// The key that `--registry` sets.
pub const REGISTRY_KEY: &str = "klog.schema.registry.listener";

/// A larger file is not a broker's configuration.
const MAX_BYTES: u64 = 1 << 20;

/// Merges file and command line. `of_cluster` are the settings of a node among others.
///
/// # Errors
/// Reports all problems at once, those of a file with their lines.
pub fn load(args: &Args, of_cluster: Vec<(&'static str, String)>) -> anyhow::Result<Loaded> {
    let (mut entries, mut problems) = match &args.config {
        Some(path) => read(path)?,
        None => (Vec::new(), Vec::new()),
    };
    entries.extend(environment::entries(args));
    problems.extend(environment::fill_in(&mut entries));
    let overridden = overridden_directories(args, &entries);
    entries.extend(of_cluster.into_iter().map(|(key, value)| from_command_line(key, value)));
    entries.extend(from_options(args));
    let checked = load_with_units(&entries).and_then(|loaded| {
        sasl_listeners(&loaded.config)?;
        Ok(loaded)
    });
    match checked {
        Ok(mut loaded) if problems.is_empty() => {
            loaded.warnings.extend(overridden);
            Ok(loaded)
        }
        loaded => {
            problems.extend(loaded.err().unwrap_or_default());
            Err(refuse(args.config.as_deref(), problems))
        }
    }
}

/// Loads entries whose values may have units, such as `7d`. The configuration judges a value with an
/// invalid unit, because an unknown key may have any.
fn load_with_units(entries: &[Entry]) -> Result<Loaded, Vec<ConfigError>> {
    let plain = |entry: &Entry| {
        let value = config_value(&entry.key, &entry.value).unwrap_or_else(|_| entry.value.clone());
        Entry { value, ..entry.clone() }
    };
    let explained = |mut problem: ConfigError| {
        let entry = entries.iter().rfind(|it| it.key == problem.key && it.source == problem.origin);
        if let Some(Err(units)) = entry.map(|it| config_value(&it.key, &it.value)) {
            problem.message = format!("{}; {units}", problem.message);
        }
        problem
    };
    let loaded = BrokerConfig::load(&Vec::from_iter(entries.iter().map(plain)));
    loaded.map_err(|problems| problems.into_iter().map(explained).collect())
}

/// A warning if `--data-dir` hides other directories, as the systemd unit does: their records would
/// seem lost.
fn overridden_directories(args: &Args, entries: &[Entry]) -> Option<String> {
    let used = args.data_dir.as_deref()?;
    let Entry { key, value, .. } =
        entries.iter().rfind(|it| ["log.dirs", "log.dir"].contains(&&*it.key))?;
    (Path::new(value) != used).then(|| {
        format!(
            "--data-dir {} overrides {key}={value}; klog serves no records from there",
            used.display()
        )
    })
}

/// The settings of the file, the variables and `--set`, without those that other options stand for.
///
/// # Errors
/// The file cannot be read.
pub fn entries(args: &Args) -> anyhow::Result<Vec<Entry>> {
    let of_file = args.config.as_deref().map(read).transpose()?;
    let set = args.set.iter().map(|(key, value)| from_command_line(key, value.clone()));
    let mut entries = of_file.unwrap_or_default().0;
    entries.extend(environment::entries(args));
    // Loading the settings reports the problems.
    environment::fill_in(&mut entries);
    Ok(entries.into_iter().chain(set).collect())
}

fn read(path: &Path) -> anyhow::Result<(Vec<Entry>, Vec<ConfigError>)> {
    let cannot_read = || format!("cannot read {}", path.display());
    let hint = if path.is_dir() {
        "--data-dir DIR selects the directory for the data"
    } else {
        "--config takes a klog.yaml or a server.properties"
    };
    let file = File::open(path).with_context(cannot_read).hint(hint)?;
    let mut bytes = Vec::new();
    file.take(MAX_BYTES + 1).read_to_end(&mut bytes).with_context(cannot_read).hint(hint)?;
    if bytes.len() as u64 > MAX_BYTES {
        return Err(anyhow!("{} is larger than 1 MiB", path.display())).hint(hint);
    }
    let extension = path.extension().and_then(|extension| extension.to_str());
    Ok(match extension.map(str::to_ascii_lowercase).as_deref() {
        Some("yaml" | "yml") => parse_yaml(&decode_text(&bytes).with_context(cannot_read)?),
        _ => {
            let text = decode_properties(&bytes).with_context(cannot_read)?;
            (parse_properties(&text), Vec::new())
        }
    })
}

fn from_command_line(key: &str, value: String) -> Entry {
    Entry { key: key.to_owned(), value, source: Source::CommandLine, shared: false }
}

fn from_options(args: &Args) -> Vec<Entry> {
    let entry = from_command_line;
    let address = |address: &String| format!("PLAINTEXT://{address}");
    let mut entries: Vec<Entry> =
        args.set.iter().map(|(key, value)| entry(key, value.clone())).collect();
    // Among other nodes, a node has a second listener.
    let alone = args.listen.as_ref().filter(|_| !neighbours::has_any(args));
    entries.extend(alone.map(|at| entry("listeners", address(at))));
    // A listed peer advertises its controller there too.
    let advertised = args.advertise.as_ref().filter(|at| !args.peers.contains(at));
    entries.extend(advertised.map(|at| entry("advertised.listeners", address(at))));
    entries.extend(args.data_dir.as_ref().map(|dir| entry("log.dirs", dir.display().to_string())));
    entries.extend(args.registry.clone().map(|at| entry(REGISTRY_KEY, at)));
    entries.extend(args.node_id.map(|id| entry("node.id", id.to_string())));
    entries
}

fn refuse(file: Option<&Path>, mut problems: Vec<ConfigError>) -> anyhow::Error {
    problems.order_by_key(|problem| match problem.origin {
        Source::File { line } => line,
        Source::Environment | Source::CommandLine | Source::Default => usize::MAX,
    });
    let lines: Vec<String> = problems.iter().map(|problem| format!("  {problem}")).collect();
    let place = file.map_or(String::new(), |path| format!(" in {}", path.display()));
    advise(
        anyhow!("invalid configuration{place}\n{}", lines.join("\n")),
        "`klog serve --print-config` lists every key with its default",
    )
}

#[derive(Serialize)]
struct Setting {
    key: &'static str,
    value: Option<String>,
    source: String,
    documentation: &'static str,
}

impl Row for Setting {
    const HEADER: &'static [&'static str] = &["key", "value", "source", "documentation"];
    const TEXT: &'static [&'static str] = &["value", "source", "documentation"];
    const WIDE_ONLY: &'static [&'static str] = &["documentation"];

    fn cells(&self) -> Vec<String> {
        let mut cells = self.fields();
        cells[1] = self.value.clone().unwrap_or_default();
        cells
    }
}

/// Prints every key with its value and the source of the value.
///
/// # Errors
/// If stdout cannot be written.
pub fn print(config: &BrokerConfig) -> anyhow::Result<()> {
    let rows = BrokerConfig::keys().into_iter().map(|Key { name, doc, .. }| Setting {
        key: name,
        value: config.get(name).map(|it| klog_base::unless_secret(name, &it).to_owned()),
        source: config.source(name).to_string(),
        documentation: doc,
    });
    Rows::of(ListFormat::Table, rows)?.finish()
}
