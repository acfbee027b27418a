//! A finding: damage in a file, and the command that repairs it.

use std::path::{Path, PathBuf};

use klog_base::{Order as _, quoted};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum FindingKind {
    /// The file ends inside a batch, or with zeros.
    TornTail,
    /// The checksum does not match the bytes.
    CrcMismatch,
    /// The length is impossible for a batch.
    BadLength,
    /// The message format is unknown.
    BadMagic,
    /// Offsets overlap, go back or are missing.
    OffsetOrder,
    /// A leader epoch goes back, or differs from `leader-epoch-checkpoint`.
    EpochOrder,
    /// The number of records differs from the header.
    CountMismatch,
    /// The records cannot be decompressed.
    DecompressFailed,
    /// An offset index entry does not point at its batch.
    IndexEntry,
    /// A time index entry does not hold the largest timestamp so far.
    TimeindexEntry,
    /// A transaction index entry matches no marker, or is missing.
    TxnindexEntry,
    /// A producer snapshot or metadata snapshot is incomplete or contradicts the log.
    Snapshot,
    /// A checkpoint or another small text file is unreadable or contradicts the log.
    Checkpoint,
    /// A required file is missing.
    MissingFile,
    /// A file or folder belongs to no partition or segment.
    StrayFile,
}

impl FindingKind {
    /// All kinds, in the order of the documentation.
    pub const ALL: [FindingKind; 15] = [
        FindingKind::TornTail,
        FindingKind::CrcMismatch,
        FindingKind::BadLength,
        FindingKind::BadMagic,
        FindingKind::OffsetOrder,
        FindingKind::EpochOrder,
        FindingKind::CountMismatch,
        FindingKind::DecompressFailed,
        FindingKind::IndexEntry,
        FindingKind::TimeindexEntry,
        FindingKind::TxnindexEntry,
        FindingKind::Snapshot,
        FindingKind::Checkpoint,
        FindingKind::MissingFile,
        FindingKind::StrayFile,
    ];

    /// True if the finding concerns an entry of an index, present or missing.
    pub fn is_index_entry(self) -> bool {
        matches!(
            self,
            FindingKind::IndexEntry | FindingKind::TimeindexEntry | FindingKind::TxnindexEntry
        )
    }

    /// The stable name in JSON output.
    pub fn name(self) -> &'static str {
        match self {
            FindingKind::TornTail => "torn-tail",
            FindingKind::CrcMismatch => "crc-mismatch",
            FindingKind::BadLength => "bad-length",
            FindingKind::BadMagic => "bad-magic",
            FindingKind::OffsetOrder => "offset-order",
            FindingKind::EpochOrder => "epoch-order",
            FindingKind::CountMismatch => "count-mismatch",
            FindingKind::DecompressFailed => "decompress-failed",
            FindingKind::IndexEntry => "index-entry",
            FindingKind::TimeindexEntry => "timeindex-entry",
            FindingKind::TxnindexEntry => "txnindex-entry",
            FindingKind::Snapshot => "snapshot",
            FindingKind::Checkpoint => "checkpoint",
            FindingKind::MissingFile => "missing-file",
            FindingKind::StrayFile => "stray-file",
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Finding {
    pub file: PathBuf,
    pub kind: FindingKind,
    /// Position of the first damaged byte.
    pub position: Option<u64>,
    /// Offset at that position.
    pub offset: Option<i64>,
    /// The expected and the actual state.
    pub detail: String,
    /// The command that repairs it.
    pub fix: String,
}

impl Finding {
    /// True if only a backup can replace the file. A repair leaves such a file as it is.
    pub fn needs_backup(&self) -> bool {
        self.fix.starts_with(RESTORE_PREFIX)
    }

    /// Changes the fix of a file that needs a backup: the backup goes into `folder`, the repaired
    /// copy of the partition.
    pub fn restore_into(self, folder: &Path) -> Finding {
        let file =
            |path: &Path| path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let fix = restore_command(&format!("{}/{}", file(folder), file(&self.file)), folder);
        Finding { fix, ..self }
    }
}

/// `COPY` stands for the folder of the user's backup.
const RESTORE_PREFIX: &str = "cp COPY/";

/// The command that restores a file or folder from a backup.
pub(crate) fn restore_command(name: &str, path: &Path) -> String {
    format!("{RESTORE_PREFIX}{name} {}", quoted(path))
}

/// The findings in one folder.
#[derive(Debug)]
pub struct Findings {
    fix: String,
    /// Further findings of the same kind in the same file are only counted.
    max_per_kind: usize,
    found: Vec<Finding>,
    /// Number of findings that were only counted, by file and kind.
    omitted: Vec<(PathBuf, FindingKind, u64)>,
}

impl Findings {
    /// Findings that `fix` repairs. Reports at most 16 of each kind per file, so that a garbage
    /// file does not fill the output.
    pub fn new(fix: String) -> Findings {
        Findings { fix, max_per_kind: 16, found: Vec::new(), omitted: Vec::new() }
    }

    /// Like [`Findings::new`], without a limit.
    pub fn unlimited(fix: String) -> Findings {
        Findings { max_per_kind: usize::MAX, ..Findings::new(fix) }
    }

    /// An empty collection with the same fix and limit.
    pub fn new_like(&self) -> Findings {
        Findings { max_per_kind: self.max_per_kind, ..Findings::new(self.fix.clone()) }
    }

    /// Adds a finding that the folder's repair command fixes.
    pub fn add(
        &mut self,
        file: &Path,
        kind: FindingKind,
        position: impl Into<Option<u64>>,
        offset: impl Into<Option<i64>>,
        detail: String,
    ) {
        let (position, offset, fix) = (position.into(), offset.into(), self.fix.clone());
        self.push(Finding { file: file.into(), kind, position, offset, detail, fix });
    }

    pub fn push(&mut self, finding: Finding) {
        let same = |it: &&Finding| it.file == finding.file && it.kind == finding.kind;
        let all = self.max_per_kind == usize::MAX;
        if all || self.found.iter().filter(same).count() < self.max_per_kind {
            self.found.push(finding);
            return;
        }
        let (file, kind) = (&finding.file, finding.kind);
        match self.omitted.iter_mut().find(|(at, of, _)| at == file && *of == kind) {
            Some((.., count)) => *count += 1,
            None => self.omitted.push((finding.file, kind, 1)),
        }
    }

    pub fn has(&self, file: &Path, kind: FindingKind) -> bool {
        self.found.iter().any(|it| it.file == file && it.kind == kind)
    }

    /// Returns the findings ordered by file and position.
    pub fn into_sorted(mut self) -> Vec<Finding> {
        for (file, kind, count) in self.omitted {
            let last = self.found.iter_mut().rfind(|it| it.file == file && it.kind == kind);
            if let Some(last) = last {
                last.detail.push_str(&format!("; and {count} more like it in this file"));
            }
        }
        self.found.order_by(|a, b| {
            (&a.file, a.position, a.kind, a.offset).cmp(&(&b.file, b.position, b.kind, b.offset))
        });
        self.found
    }
}
