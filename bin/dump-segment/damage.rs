//! Counts damage, so that the command fails after it has shown everything.

use std::path::{Path, PathBuf};

use klog_base::quoted;
use klog_console::exit::Hint as _;
use klog_forensics::Gap;

#[derive(Default)]
pub struct DamageCount {
    count: u64,
    first: Option<(PathBuf, Option<u64>)>,
}

impl DamageCount {
    /// Adds damage at a position in a file.
    pub fn at(&mut self, path: &Path, position: u64) {
        self.note(path, Some(position));
    }

    /// Adds a damaged file or folder whose damage was already described.
    pub fn of(&mut self, path: &Path) {
        self.note(path, None);
    }

    fn note(&mut self, path: &Path, position: Option<u64>) {
        self.count += 1;
        self.first.get_or_insert_with(|| (path.to_path_buf(), position));
    }

    /// Returns an error if there was any damage.
    pub fn finish(self) -> anyhow::Result<()> {
        let Some((path, position)) = self.first else { return Ok(()) };
        let file = path.display();
        let byte = position.map_or_else(String::new, |position| format!(" at byte {position}"));
        let folder = quoted(path.parent().unwrap_or(&path));
        let what = match self.count {
            1 => format!("{file} is damaged{byte}"),
            more => format!("{more} damaged places, the first in {file}{byte}"),
        };
        Err(anyhow::anyhow!(what)).hint(format!("klog dump-segment --verify --deep {folder}"))
    }
}

/// Describes a range without batches.
pub fn words(gap: &Gap) -> String {
    match (gap.is_zero, gap.is_tail) {
        (true, true) => "only zeros up to the end: never written, or lost in a crash".to_owned(),
        (true, false) => "zeros instead of batches".to_owned(),
        (false, true) => format!("{}, up to the end of the file", gap.why),
        (false, false) => gap.why.to_string(),
    }
}
