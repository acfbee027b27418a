//! Finds the files that a Protobuf file imports in the folders of `-I`.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, anyhow, ensure};
use klog_schema::limits::{MAX_IMPORT_DEPTH, MAX_IMPORTS, MAX_TOTAL_BYTES};
use klog_schema::{Format, Import, InvalidSchema, Schema, imported_paths};

use super::source::read;
use crate::exit::advise;

/// A valid Protobuf file with all that it imports.
pub struct ProtoTree {
    pub text: String,
    /// Each file follows those that it imports.
    pub imports: Vec<Import>,
}

struct Walk<'a> {
    folders: &'a [PathBuf],
    /// The chain of imports that leads to the current file.
    chain: Vec<String>,
    imports: Vec<Import>,
    bytes: usize,
}

impl ProtoTree {
    /// # Errors
    /// A file is missing, invalid or outside the folders.
    pub fn load(path: &Path, folders: &[PathBuf]) -> anyhow::Result<ProtoTree> {
        let resolve = |it: &PathBuf| {
            it.canonicalize().with_context(|| format!("cannot open {}", it.display()))
        };
        let folders = &folders.iter().map(resolve).collect::<anyhow::Result<Vec<_>>>()?;
        let mut walk = Walk { folders, chain: Vec::new(), imports: Vec::new(), bytes: 0 };
        let text = walk.visit(path)?;
        Schema::parse(Format::Protobuf, &text, &walk.imports).with_context(|| unusable(path))?;
        Ok(ProtoTree { text, imports: walk.imports })
    }
}

fn unusable(path: &Path) -> String {
    format!("cannot use the schema in {}", path.display())
}

impl Walk<'_> {
    fn visit(&mut self, path: &Path) -> anyhow::Result<String> {
        let text = read(path)?;
        self.bytes += text.len();
        let fits = self.chain.len() <= MAX_IMPORT_DEPTH
            && self.imports.len() <= MAX_IMPORTS
            && self.bytes <= MAX_TOTAL_BYTES;
        ensure!(fits, InvalidSchema::TooManyImports);
        for name in imported_paths(&text).with_context(|| unusable(path))? {
            if self.imports.iter().any(|it| it.name == name) {
                continue;
            }
            ensure!(
                !self.chain.contains(&name),
                "{name:?} imports itself through {}",
                path.display()
            );
            let found = self.find(&name).with_context(|| unusable(path))?;
            self.chain.push(name.clone());
            let text = self.visit(&found)?;
            self.chain.pop();
            self.imports.push(Import { name, text });
        }
        Ok(text)
    }

    fn find(&self, name: &str) -> anyhow::Result<PathBuf> {
        let Some(path) = self.folders.iter().map(|it| it.join(name)).find(|it| it.is_file()) else {
            return Err(advise(
                anyhow!("no directory of -I has {name:?}"),
                "add its root directory with -I DIR",
            ));
        };
        let path = path.canonicalize()?;
        ensure!(
            self.folders.iter().any(|it| path.starts_with(it)),
            "{name:?} leads out of the directories of -I"
        );
        Ok(path)
    }
}
