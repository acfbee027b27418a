//! The files of the input, and the names of their lines in messages.

use std::fmt;
use std::fs::{self, File};
use std::io::{self, Seek as _};
use std::os::fd::AsFd as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use klog_console::exit::{Hint as _, usage};
use rustix::fs::OFlags;

/// One part of the input.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Source {
    Stdin,
    /// A regular file, which klog can read twice.
    File {
        path: PathBuf,
        size: u64,
    },
    /// A named pipe or a device.
    Stream(PathBuf),
}

impl Source {
    /// The sources that the arguments name; stdin if there are none.
    ///
    /// # Errors
    /// If a file cannot be read.
    pub fn all(paths: &[PathBuf]) -> anyhow::Result<Vec<Source>> {
        if paths.iter().filter(|path| path.as_os_str() == "-").count() > 1 {
            return Err(usage("- is given twice, but stdin can be read only once"));
        }
        if paths.is_empty() {
            return Ok(vec![Source::Stdin]);
        }
        let source = |path: &PathBuf| {
            Source::at(path)
                .with_context(|| format!("cannot read {}", path.display()))
                .hint("each argument after the topic is a file; records can also come from stdin")
        };
        paths.iter().map(source).collect()
    }

    fn at(path: &Path) -> io::Result<Source> {
        if path.as_os_str() == "-" {
            return Ok(Source::Stdin);
        }
        let metadata = fs::metadata(path)?;
        if metadata.is_dir() {
            return Err(io::ErrorKind::IsADirectory.into());
        }
        if !metadata.is_file() {
            return Ok(Source::Stream(path.to_owned()));
        }
        File::open(path)?;
        Ok(Source::File { path: path.to_owned(), size: metadata.len() })
    }

    /// The size of a regular file.
    pub fn size(&self) -> Option<u64> {
        match self {
            Source::File { size, .. } => Some(*size),
            Source::Stdin | Source::Stream(_) => None,
        }
    }

    /// # Errors
    /// If the file cannot be opened.
    pub fn open(&self) -> io::Result<File> {
        match self {
            Source::Stdin => io::stdin().as_fd().try_clone_to_owned().map(File::from),
            Source::File { path, .. } => {
                let mut file = File::open(path)?;
                // On some systems, /dev/fd/N keeps its position from the previous pass.
                file.rewind()?;
                Ok(file)
            }
            // The wait for a writer belongs into `poll`, where a signal can end it.
            Source::Stream(path) => {
                let flags = OFlags::NONBLOCK.bits().cast_signed();
                File::options().read(true).custom_flags(flags).open(path)
            }
        }
    }
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Source::Stdin => f.write_str("stdin"),
            Source::File { path, .. } | Source::Stream(path) => path.display().fmt(f),
        }
    }
}

/// Finds the source of a line. Lines count from 1 through all sources, as for `--skip`.
pub struct Places {
    sources: Vec<Source>,
    /// The last line of each source that is read to its end.
    ends: Vec<u64>,
    /// Whether each source counts as one line.
    is_whole: bool,
}

impl Places {
    pub fn new(sources: &[Source], is_whole: bool) -> Places {
        Places { sources: sources.to_vec(), ends: Vec::new(), is_whole }
    }

    pub fn end_source(&mut self, last_line: u64) {
        self.ends.push(last_line);
    }

    /// The source that is being read.
    pub fn current(&self) -> &Source {
        &self.sources[self.ends.len().min(self.sources.len() - 1)]
    }

    /// The lines before the source that is being read.
    pub fn lines_before(&self) -> u64 {
        self.ends.last().copied().unwrap_or(0)
    }

    /// Whether all sources are read to their end.
    pub fn is_finished(&self) -> bool {
        self.ends.len() == self.sources.len()
    }

    /// Whether a second run certainly gets the same lines.
    pub fn are_files(&self) -> bool {
        self.sources.iter().all(|source| source.size().is_some())
    }

    /// For example `line 6 of day.txt`.
    pub fn name(&self, line: u64) -> String {
        let at = self.ends.partition_point(|end| *end < line).min(self.sources.len() - 1);
        let own = line - at.checked_sub(1).map_or(0, |before| self.ends[before]);
        let source = &self.sources[at];
        if self.is_whole {
            source.to_string()
        } else if self.sources == [Source::Stdin] {
            format!("line {own}")
        } else {
            format!("line {own} of {source}")
        }
    }
}
