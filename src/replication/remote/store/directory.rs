//! A folder as an object store. The `object_store` crate has one too, but without conditional
//! updates.

use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind, Read as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use sha2::{Digest as _, Sha256};

use super::{Condition, Listing, MAX_OBJECT_BYTES, Object, Pending, Store, Version};
use crate::RemoteError;
use klog_config::BucketUrl;

/// Conditional writes in a folder lock this file in it.
const LOCK: &str = ".lock";
/// Only a paused process holds a lock for so long.
const LOCK_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(crate) struct Directory {
    /// The store never creates this folder: its absence is an outage, as of an unmounted disk.
    root: PathBuf,
}

impl Directory {
    pub(crate) fn new(root: &BucketUrl) -> Directory {
        Directory { root: path_of(root) }
    }

    fn run<T: Send + 'static>(
        &self,
        action: &'static str,
        url: BucketUrl,
        work: impl FnOnce(&Path, &Path) -> io::Result<T> + Send + 'static,
    ) -> Pending<T> {
        let (root, path) = (self.root.clone(), path_of(&url));
        Box::pin(async move {
            let done = klog_os::blocking(move || work(&root, &path)).await;
            done.map_err(|_| RemoteError::Outdated)?.map_err(|error| match error.kind() {
                ErrorKind::AlreadyExists => RemoteError::Conflict { url: url.to_string() },
                _ => RemoteError::Store { action, url: url.to_string(), detail: error.to_string() },
            })
        })
    }
}

impl Store for Directory {
    fn get(&self, url: BucketUrl) -> Pending<Option<Object>> {
        self.run("read", url, |root, path| unless_absent(root, || read(path)))
    }

    fn put(&self, url: BucketUrl, bytes: Bytes, condition: Condition) -> Pending<Version> {
        self.run("write", url, move |root, path| write(root, path, &bytes, &condition))
    }

    fn list(&self, folder: BucketUrl) -> Pending<Listing> {
        self.run("list", folder, |root, path| {
            Ok(unless_absent(root, || list(path))?.unwrap_or_default())
        })
    }

    fn delete(&self, folder: BucketUrl, names: Vec<String>) -> Pending<()> {
        self.run("delete in", folder, move |root, path| {
            for name in names {
                unless_absent(root, || fs::remove_file(path.join(&name)))?;
            }
            if path != root {
                let _ = fs::remove_dir(path); // it stays unless it is empty
            }
            Ok(())
        })
    }
}

fn path_of(url: &BucketUrl) -> PathBuf {
    Path::new("/").join(url.path())
}

/// `None` if a file is absent while the root is there, before and afterwards.
fn unless_absent<T>(root: &Path, work: impl Fn() -> io::Result<T>) -> io::Result<Option<T>> {
    for _ in 0..2 {
        match work() {
            Err(error) if error.kind() == ErrorKind::NotFound => require(root)?,
            done => return done.map(Some),
        }
    }
    Ok(None)
}

fn require(root: &Path) -> io::Result<()> {
    let missing = || io::Error::other(format!("the directory {} does not exist", root.display()));
    root.is_dir().then_some(()).ok_or_else(missing)
}

fn version_of(path: &Path, bytes: &[u8]) -> Version {
    match path.extension().is_some_and(|it| it == "json") {
        true => Version(URL_SAFE_NO_PAD.encode(Sha256::digest(bytes))),
        false => Version::default(),
    }
}

fn read(path: &Path) -> io::Result<Object> {
    let file = File::open(path)?;
    let length = file.metadata()?.len();
    if length > MAX_OBJECT_BYTES {
        return Err(io::Error::other("the file is larger than 1 GiB"));
    }
    let mut bytes = Vec::with_capacity(length as usize);
    file.take(length).read_to_end(&mut bytes)?;
    Ok(Object { version: version_of(path, &bytes), bytes: bytes.into() })
}

fn list(path: &Path) -> io::Result<Listing> {
    let mut listing = Listing::default();
    for entry in fs::read_dir(path)? {
        let entry = entry?;
        let Ok(name) = entry.file_name().into_string() else { continue };
        match entry.file_type()?.is_dir() {
            true => listing.folders.push(name),
            false => listing.objects.push(name),
        }
    }
    Ok(listing)
}

fn write(root: &Path, path: &Path, bytes: &[u8], condition: &Condition) -> io::Result<Version> {
    let folder = path.parent().unwrap_or(root);
    create_folder(root, folder)?;
    let mut builder = tempfile::Builder::new();
    // The umask decides, as for segments.
    builder.suffix(".tmp").permissions(fs::Permissions::from_mode(0o666));
    let (file, next) = builder.tempfile_in(folder)?.into_parts();
    klog_os::write_whole_file(folder, file, bytes, || {
        let lock = (*condition != Condition::Always).then(|| lock(folder)).transpose()?;
        let found = || Ok::<_, io::Error>(unless_absent(root, || read(path))?.map(|it| it.version));
        let holds = match condition {
            Condition::Always => true,
            Condition::Absent => found()?.is_none(),
            Condition::Matches(version) => found()?.as_ref() == Some(version),
        };
        if !holds {
            return Err(ErrorKind::AlreadyExists.into());
        }
        next.persist(path)?;
        Ok(lock)
    })?;
    Ok(version_of(path, bytes))
}

/// Creates the folders below `root`, durably.
fn create_folder(root: &Path, folder: &Path) -> io::Result<()> {
    let Some(parent) = folder.parent().filter(|_| folder != root) else { return require(root) };
    if folder.is_dir() {
        return Ok(());
    }
    create_folder(root, parent)?;
    match fs::create_dir(folder) {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => Err(error),
        _ => File::open(parent)?.sync_all(),
    }
}

fn lock(folder: &Path) -> io::Result<File> {
    let file = klog_os::own_file().open(folder.join(LOCK))?;
    let deadline = klog_os::Instant::now() + LOCK_TIMEOUT;
    loop {
        match file.try_lock() {
            Ok(()) => return Ok(file),
            Err(TryLockError::Error(error)) => return Err(error),
            Err(TryLockError::WouldBlock) if klog_os::Instant::now() >= deadline => {
                return Err(io::Error::other("another process holds the directory's lock"));
            }
            Err(TryLockError::WouldBlock) => klog_os::thread::sleep(Duration::from_millis(2)),
        }
    }
}
