//! `klog init`: writes the certificates, the configuration and the first login of a new cluster.

mod authority;
mod texts;

use std::fs::{self, DirBuilder, File};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, anyhow};
use klog_base::quoted;
use klog_console::admin_args::Change;
use klog_console::exit::{Hint as _, usage};
use klog_console::output::{ListFormat, Row, Rows, note};
use klog_console::{profile, values};
use serde::Serialize;

use self::authority::Authority;
use self::texts::{Layout, Node};

/// Write the files of a secured cluster
///
/// Writes a CA, a directory for each node with its certificate and its klog.yaml, and a profile
/// with the password of the first administrator. Clients log in over TLS and need ACLs; nodes show
/// each other their certificates. klog overwrites no file, except for certificates with --renew.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog init --peers node1,node2,node3 --to prod
  klog init --peers localhost:9092,localhost:9093,localhost:9094 --to lab
  klog init --add node4 --to prod
  klog init --renew --to prod")]
pub struct Args {
    /// The nodes, by the names that clients and other nodes use
    ///
    /// The default port is 9092. The controllers listen on the port that is 1000 higher, and the
    /// brokers replicate on the one that is 2000 higher.
    #[arg(
        long,
        required_unless_present_any = ["renew", "add"],
        value_name = "HOST[:PORT],…",
        value_delimiter = ',',
        value_parser = peer
    )]
    peers: Vec<String>,

    /// A new or empty directory for the files; with --add or --renew, the cluster's directory
    #[arg(long, value_name = "DIR")]
    to: PathBuf,

    /// Name of the administrator's profile [default: the name of the directory]
    #[arg(long, value_name = "NAME", value_parser = values::file_stem, conflicts_with = "renew")]
    name: Option<String>,

    /// Only replace the certificates of the nodes, with the CA in the directory
    #[arg(long)]
    renew: bool,

    /// Add a node to the cluster in the directory
    #[arg(long, value_name = "HOST[:PORT]", value_parser = peer, conflicts_with_all = ["peers", "renew", "name"])]
    add: Option<String>,

    #[command(flatten)]
    change: Change,

    /// How to print the list of files
    #[arg(long, value_enum, default_value = "table", display_order = 700)]
    format: ListFormat,
}

fn peer(text: &str) -> Result<String, String> {
    values::server(&klog_startup::joining::with_default_port(text.trim()))
}

#[derive(Serialize)]
struct NewFile {
    file: PathBuf,
    content: String,
    /// Only for its owner.
    secret: bool,
    dry_run: bool,
    #[serde(skip)]
    text: String,
}

impl Row for NewFile {
    const HEADER: &'static [&'static str] = &["file", "content", "secret"];
    const TEXT: &'static [&'static str] = &["content"];

    fn cells(&self) -> Vec<String> {
        let secret = if self.secret { "yes" } else { "no" };
        vec![self.file.display().to_string(), self.content.clone(), secret.to_owned()]
    }
}

fn public(file: PathBuf, content: impl Into<String>, text: String) -> NewFile {
    NewFile { file, content: content.into(), secret: false, dry_run: false, text }
}

fn secret(file: PathBuf, content: impl Into<String>, text: String) -> NewFile {
    NewFile { secret: true, ..public(file, content, text) }
}

pub fn run(args: &Args) -> anyhow::Result<()> {
    let mut peers = if args.peers.is_empty() { peers_in(&args.to)? } else { args.peers.clone() };
    peers.extend(args.add.clone());
    let nodes = texts::nodes(&peers)?;
    let (files, next_steps) = match (args.renew, nodes.last()) {
        (true, _) => renewal(args, &nodes)?,
        (false, Some(new)) if args.add.is_some() => addition(args, new, &nodes)?,
        (false, _) => cluster(args, &nodes)?,
    };
    let dry_run = args.change.dry_run;
    if !dry_run {
        write_all(&files, args.renew)?;
    }
    Rows::of(args.format, files.into_iter().map(|file| NewFile { dry_run, ..file }))?.finish()?;
    match dry_run {
        true => note("nothing was written"),
        false => next_steps.iter().for_each(note),
    }
    Ok(())
}

/// The files of a new cluster, and the lines that say how to start it.
fn cluster(args: &Args, nodes: &[Node]) -> anyhow::Result<(Vec<NewFile>, Vec<String>)> {
    require_empty(&args.to)?;
    let absolute = std::path::absolute(&args.to).context("cannot find the current directory")?;
    let (name, profile_file) = new_profile(args, &absolute)?;
    let (layout, authority) = (Layout::of(nodes, &absolute)?, Authority::generate()?);
    let (ca, password) = (authority.certificate()?, texts::password()?);
    let mut files = vec![
        public(args.to.join("ca.pem"), "the CA, for all clients", ca.clone()),
        secret(args.to.join("ca.key"), "the CA's key, for renewals", authority.key()),
    ];
    for node in nodes {
        let config = texts::config(node, nodes, &layout, &password);
        files.extend(node_files(args, node, config, (&authority, &ca))?);
    }
    let login = texts::profile(nodes, &ca, &password);
    files.push(secret(args.to.join("admin.properties"), "the login of admin", login.clone()));
    files.push(secret(profile_file, "the same, as a profile", login));

    let mut steps = Vec::new();
    if layout == Layout::Machines {
        steps.push("\ncopy the files of each node to /etc/klog on its machine:".to_owned());
        let line =
            |node: &Node| format!("  {}/* to {}", quoted(args.to.join(node.folder())), node.host);
        steps.extend(nodes.iter().map(line));
        steps.push("start each node:\n  klog serve --config /etc/klog/klog.yaml".to_owned());
    } else {
        steps.push("\nstart the nodes:".to_owned());
        let config = |node: &Node| quoted(args.to.join(node.folder()).join("klog.yaml"));
        steps.extend(nodes.iter().map(|node| format!("  klog serve --config {}", config(node))));
    }
    steps.push(format!("then look at the cluster:\n  klog cluster --profile {}", quoted(name)));
    let lines = steps.iter().flat_map(|step| step.split('\n')).map(str::to_owned).collect();
    Ok((files, lines))
}

fn node_files(
    args: &Args,
    node: &Node,
    config: String,
    (authority, ca): (&Authority, &str),
) -> anyhow::Result<[NewFile; 3]> {
    let folder = args.to.join(node.folder());
    Ok([
        secret(folder.join("klog.yaml"), format!("settings of {}", node.address(0)), config),
        certificate(args, node, authority)?,
        public(folder.join("ca.pem"), "the CA", ca.to_owned()),
    ])
}

/// The files of one more node, which joins the running cluster.
fn addition(
    args: &Args,
    new: &Node,
    nodes: &[Node],
) -> anyhow::Result<(Vec<NewFile>, Vec<String>)> {
    let first = args.to.join("node1/klog.yaml");
    let password = texts::password_in(&read(&first)?);
    let password =
        password.with_context(|| format!("{} has no password for admin", first.display()))?;
    let absolute = std::path::absolute(&args.to).context("cannot find the current directory")?;
    let layout = Layout::of(nodes, &absolute)?;
    // A node that is not among the controllers of its file founds no cluster.
    let config = texts::config(new, &nodes[..nodes.len() - 1], &layout, &password);
    let files =
        node_files(args, new, config, (&authority_in(&args.to)?, &read(&args.to.join("ca.pem"))?))?;
    let folder = args.to.join(new.folder());
    let start = match layout {
        Layout::Machines => format!(
            "copy {}/* to /etc/klog on {}, and run `klog serve --config /etc/klog/klog.yaml` there",
            quoted(folder),
            new.host
        ),
        Layout::InPlace(_) => {
            format!("start it: klog serve --config {}", quoted(folder.join("klog.yaml")))
        }
    };
    Ok((files.into(), vec![start, "`klog cluster rebalance` then gives it replicas".to_owned()]))
}

fn read(path: &Path) -> anyhow::Result<String> {
    let text = fs::read(path).with_context(|| format!("cannot read {}", path.display()));
    let text = text.hint("--add and --renew need the directory that `klog init` has written")?;
    let text = klog_base::decode_text(&text).map(|text| text.into_owned());
    text.with_context(|| format!("cannot read {}", path.display()))
}

fn authority_in(folder: &Path) -> anyhow::Result<Authority> {
    Authority::load(&read(&folder.join("ca.key"))?, &read(&folder.join("ca.pem"))?)
        .with_context(|| format!("cannot use the CA in {}", folder.display()))
}

/// The addresses of the nodes in a cluster's folder, by their ids.
fn peers_in(folder: &Path) -> anyhow::Result<Vec<String>> {
    let names = fs::read_dir(folder).into_iter().flatten().flatten().map(|it| it.file_name());
    let ids = names.filter_map(|name| name.to_str()?.strip_prefix("node")?.parse::<u16>().ok());
    let peer = |id| {
        let file = folder.join(format!("node{id}/klog.yaml"));
        let address = texts::address_in(&read(&file)?);
        address.with_context(|| format!("{} advertises no listener CLIENTS", file.display()))
    };
    (1..=ids.max().unwrap_or(1)).map(peer).collect()
}

fn certificate(args: &Args, node: &Node, authority: &Authority) -> anyhow::Result<NewFile> {
    let (text, until) = authority.issue(&node.host)?;
    let file = args.to.join(node.folder()).join("node.pem");
    Ok(secret(file, format!("key and certificate, until {until}"), text))
}

fn renewal(args: &Args, nodes: &[Node]) -> anyhow::Result<(Vec<NewFile>, Vec<String>)> {
    let authority = authority_in(&args.to)?;
    let mut files = Vec::new();
    for node in nodes {
        let old = args.to.join(node.folder()).join("node.pem");
        if !authority::is_for(&read(&old)?, &node.host) {
            return Err(anyhow!("{} is not the certificate of {}", old.display(), node.host))
                .hint("name the peers as at the first time, in the same order");
        }
        files.push(certificate(args, node, &authority)?);
    }
    let step = "replace node.pem on each machine; a running node uses it within 10 s";
    Ok((files, vec![step.to_owned()]))
}

fn require_empty(folder: &Path) -> anyhow::Result<()> {
    match fs::read_dir(folder).map(|mut entries| entries.next().is_none()) {
        Ok(true) => Ok(()),
        Ok(false) => Err(anyhow!("{} is not empty", folder.display()))
            .hint("choose a new directory; --add and --renew change the directory of a cluster"),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error).with_context(|| format!("cannot read {}", folder.display())),
    }
}

/// The name and the file of a profile that does not exist yet.
fn new_profile(args: &Args, folder: &Path) -> anyhow::Result<(String, PathBuf)> {
    let of_folder = || values::file_stem(folder.file_name()?.to_str()?).ok();
    let name = args.name.clone().or_else(of_folder);
    let name = name.ok_or_else(|| usage("the name of the directory is not a valid profile name"));
    let name = name.hint("--name NAME sets one")?;
    let profiles = profile::folder();
    let profiles =
        profiles.ok_or_else(|| usage("a profile needs the variable HOME or XDG_CONFIG_HOME"))?;
    let file = profiles.join(format!("{name}.properties"));
    match file.symlink_metadata() {
        Ok(_) => Err(anyhow!("profile {name} exists already, in {}", file.display()))
            .hint("--name NAME gives the new profile another name"),
        Err(_) => Ok((name, file)),
    }
}

/// Writes all new files or none, so that the command can be repeated after a failure.
fn write_all(files: &[NewFile], replaces: bool) -> anyhow::Result<()> {
    for (at, new) in files.iter().enumerate() {
        let written = if replaces { replace(new) } else { create(&new.file, new) };
        if written.is_err() && !replaces {
            for done in &files[..at] {
                // The first error is the one to report, and only empty folders can be removed.
                let _ = fs::remove_file(&done.file);
                let _ = done.file.parent().map(fs::remove_dir);
            }
        }
        written.with_context(|| format!("cannot write {}", new.file.display()))?;
    }
    Ok(())
}

fn create(path: &Path, new: &NewFile) -> io::Result<()> {
    if let Some(folder) = path.parent() {
        DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
    }
    let mode = if new.secret { 0o600 } else { 0o644 };
    let mut file = File::options().write(true).create_new(true).mode(mode).open(path)?;
    file.write_all(new.text.as_bytes())?;
    file.sync_all()
}

/// A running node may read the file at any time, so it never sees half of one.
fn replace(new: &NewFile) -> io::Result<()> {
    let folder = new.file.parent().unwrap_or(Path::new("."));
    let (file, next) = tempfile::NamedTempFile::new_in(folder)?.into_parts();
    klog_os::write_whole_file(folder, file, new.text.as_bytes(), || Ok(next.persist(&new.file)?))
}
