//! `--index`, `--verify` and the summary of a directory never contradict each other.

use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;

use klog::forensics::overview::{Overview, OverviewOptions};
use klog::forensics::verify::{self, verify_indexes};
use klog::forensics::{
    FileKind, Finding, IndexEntries, PartitionDir, SalvageScan, ScanItem, partition_dirs,
};
use klog::log::{IndexEntry, OffsetEntry, TimeEntry};
use klog::os::{DiskFile, OpenMode, Os};

/// Compares all output about a data directory with the findings of `--verify`.
pub fn agreed(os: &Os, data: &Path, found: &[Finding]) {
    let Ok(folders) = partition_dirs(&*os.disk, data) else { return };
    let look = OverviewOptions { threads: 1, wanted: &|_| true, progress: &|_| {} };
    if let Ok(overview) = Overview::of(&*os.disk, data, &folders, look) {
        for (path, why) in overview.damage() {
            let is_found = found.iter().any(|it| it.file == path);
            assert!(is_found, "{}: {why}: not in {found:#?}", path.display());
        }
    }
    let options = verify::Options { deep: false, threads: 1, progress: &|_| {} };
    for folder in folders {
        if let Ok(shown) = verify_indexes(os, &folder.path, options) {
            entries(&folder, &shown, found);
        }
        indexes(os, &folder, found);
    }
}

/// Compares findings about index entries.
fn entries(folder: &PartitionDir, shown: &[Finding], found: &[Finding]) {
    let of_entries =
        |it: &&Finding| it.kind.is_index_entry() && it.file.parent() == Some(&folder.path);
    for it in found.iter().filter(of_entries) {
        let same = |other: &Finding| {
            (&other.file, other.position) == (&it.file, it.position)
                && it.detail.starts_with(&other.detail)
        };
        assert!(shown.iter().any(same), "{it:#?} is not among {shown:#?}");
    }
    for it in shown.iter().filter(of_entries) {
        let same = |other: &Finding| (&other.file, other.kind) == (&it.file, it.kind);
        assert!(found.iter().any(same), "{it:#?} is not among {found:#?}");
    }
}

/// First offset, last offset and largest timestamp of a batch.
type Named = (i64, i64, i64);

/// If neither an index nor its segment has findings, every entry must point to its batch.
fn indexes(os: &Os, folder: &PartitionDir, found: &[Finding]) {
    let open = |path: &Path| os.disk.open(path, OpenMode::Read).ok();
    for named in folder.files(&*os.disk).unwrap_or_default() {
        let index = folder.path.join(&named.name);
        let segment = index.with_extension("log");
        if found.iter().any(|it| it.file == index || it.file == segment) {
            continue;
        }
        let (Some(file), Some(log)) = (open(&index), open(&segment)) else { continue };
        match named.kind {
            FileKind::OffsetIndex { base } => {
                let batches = batches(&log, base);
                each(&*file, |entry: OffsetEntry| {
                    let there = batches.get(&u64::from(entry.position));
                    let offset = base + i64::from(entry.relative_offset);
                    assert!(there.is_some_and(|it| it.1 <= offset), "{index:?}: {entry:?}");
                });
            }
            FileKind::TimeIndex { base } => {
                let batches = batches(&log, base);
                each(&*file, |entry: TimeEntry| {
                    let offset = base + i64::from(entry.relative_offset);
                    let is_its =
                        |it: &Named| (it.0..=it.1).contains(&offset) && it.2 == entry.timestamp;
                    assert!(batches.values().any(is_its), "{index:?}: {entry:?}");
                });
            }
            _ => {}
        }
    }
}

fn each<E: IndexEntry>(file: &dyn DiskFile, check: impl Fn(E)) {
    let mut entries = IndexEntries::new(file).expect("it can be read");
    while let Some((_, entry)) = entries.next().expect("it can be read") {
        check(entry);
    }
}

/// All batches of a sound segment by position.
fn batches(file: &Arc<dyn DiskFile>, base: i64) -> HashMap<u64, Named> {
    let mut scan = SalvageScan::new(&**file, 0, file.len().expect("a length"), base);
    let mut batches = HashMap::new();
    while let Some(item) = scan.next().expect("it can be read") {
        if let ScanItem::Batch(scanned) = item {
            let latest = scanned.max_timestamp().unwrap_or(-1);
            let named = (scanned.first_offset(), scanned.found.last_offset, latest);
            batches.insert(scanned.found.position, named);
        }
    }
    batches
}
