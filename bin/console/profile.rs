//! Profiles: files with client properties in the user's config folder, one for each cluster.

use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use anyhow::Context as _;

use crate::exit::{Hint as _, usage};
use crate::values;
use klog_base::Order as _;

/// The folder of the profiles, below `XDG_CONFIG_HOME`, or else `~/.config`.
pub fn folder() -> Option<PathBuf> {
    let of = |name: &str| std::env::var_os(name).map(PathBuf::from);
    // The specification of XDG ignores relative paths.
    let config = of("XDG_CONFIG_HOME").filter(|path| path.is_absolute());
    let config = config.or_else(|| Some(of("HOME")?.join(".config")))?;
    Some(config.join("klog/profiles"))
}

/// The file of a profile.
///
/// # Errors
/// A usage error that names the profiles that exist.
pub fn file(name: &str) -> anyhow::Result<PathBuf> {
    let folder =
        folder().ok_or_else(|| usage("--profile needs the variable HOME or XDG_CONFIG_HOME"))?;
    let file = folder.join(format!("{name}.properties"));
    if file.is_file() {
        return Ok(file);
    }
    let known = names();
    let known = if known.is_empty() {
        format!("write the properties of its clients to {}", file.display())
    } else {
        format!("profiles are {}; the missing file is {}", known.join(", "), file.display())
    };
    Err(usage(format!("there is no profile {name}"))).hint(known)
}

/// The file with the name of the default profile.
fn default_file() -> Option<PathBuf> {
    Some(folder()?.with_file_name("default-profile"))
}

/// The profile of `klog profiles use`.
///
/// # Errors
/// If the choice cannot be read, or the profile is gone: without it, a command would reach another
/// cluster.
pub fn default() -> anyhow::Result<Option<String>> {
    const HINT: &str =
        "`klog profiles use NAME` chooses another one, and `klog profiles use --none` none";
    // A service may have a home that it cannot enter.
    let Some(path) = default_file().filter(|it| it.symlink_metadata().is_ok()) else {
        return Ok(None);
    };
    let text = std::fs::read_to_string(&path);
    let text = text.with_context(|| format!("cannot read {}", path.display())).hint(HINT)?;
    let Ok(name) = values::file_stem(text.trim()) else {
        return Err(usage(format!("{} has no name of a profile", path.display()))).hint(HINT);
    };
    if file(&name).is_err() {
        return Err(usage(format!("the default profile {name} does not exist"))).hint(HINT);
    }
    Ok(Some(name))
}

/// Chooses the default profile, or none.
///
/// # Errors
/// If the choice cannot be written.
pub fn set_default(name: Option<&str>) -> anyhow::Result<()> {
    let path = default_file().context("a profile needs the variable HOME or XDG_CONFIG_HOME")?;
    let write = |name: &str| {
        // Other commands read the file at any time.
        let folder = path.with_file_name(".");
        let (file, next) = tempfile::NamedTempFile::new_in(&folder)?.into_parts();
        let line = format!("{name}\n");
        klog_os::write_whole_file(&folder, file, line.as_bytes(), || Ok(next.persist(&path)?))
    };
    match name.map_or_else(|| std::fs::remove_file(&path), write) {
        Err(error) if name.is_none() && error.kind() == ErrorKind::NotFound => Ok(()),
        changed => changed.with_context(|| format!("cannot change {}", path.display())),
    }
}

/// Whether only this user and root can write a file, so that it may name a program.
pub fn is_own(file: &Path) -> bool {
    let owners = [0, rustix::process::geteuid().as_raw()];
    file.metadata().is_ok_and(|it| owners.contains(&it.uid()) && it.mode() & 0o022 == 0)
}

/// The names of the profiles, sorted.
pub fn names() -> Vec<String> {
    let files = folder().and_then(|it| std::fs::read_dir(it).ok()).into_iter().flatten().flatten();
    let name = |file: std::fs::DirEntry| {
        let name = file.file_name().to_string_lossy().into_owned();
        name.strip_suffix(".properties").map(str::to_owned)
    };
    let mut names: Vec<String> = files.filter_map(name).collect();
    names.order();
    names
}

/// Reads a file of properties. Some commands gather their properties twice, and a pipe would then be empty.
pub fn read(path: &Path) -> std::io::Result<Vec<u8>> {
    static PIPES: Mutex<Vec<(PathBuf, Vec<u8>)>> = Mutex::new(Vec::new());
    let mut pipes = PIPES.lock().expect("no holder panics");
    if let Some((_, bytes)) = pipes.iter().find(|(known, _)| known == path) {
        return Ok(bytes.clone());
    }
    let bytes = std::fs::read(path)?;
    if !path.is_file() {
        pipes.push((path.to_owned(), bytes.clone()));
    }
    Ok(bytes)
}
