//! Prints one list per file and counts damage.

use std::path::Path;

use klog_console::output::{ListFormat, Row, Rows};

use super::damage::DamageCount;

pub struct FileListing {
    format: ListFormat,
    titled: bool,
    damage: DamageCount,
}

impl FileListing {
    pub fn new(format: ListFormat) -> FileListing {
        FileListing { format, titled: false, damage: DamageCount::default() }
    }

    /// Starts the list of a file. Tables get the file name as title.
    pub fn rows<R: Row>(&mut self, path: &Path) -> anyhow::Result<Rows<R>> {
        let mut rows = Rows::streamed(self.format);
        if self.format == ListFormat::Table {
            let before = if std::mem::replace(&mut self.titled, true) { "\n" } else { "" };
            rows.title(&format!("{before}{}", path.display()))?;
        }
        Ok(rows)
    }

    pub fn damage(&mut self, path: &Path, position: u64) {
        self.damage.at(path, position);
    }

    pub fn damaged(&mut self) -> &mut DamageCount {
        &mut self.damage
    }

    /// Returns an error if there was any damage.
    pub fn finish(self) -> anyhow::Result<()> {
        self.damage.finish()
    }
}
