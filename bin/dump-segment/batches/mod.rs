//! `klog dump-segment --batches`

mod row;

use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use klog_console::logging::{LogArgs, wants_progress};
use klog_console::output::{ListFormat, Progress, Row as _, Rows};
use klog_forensics::{ScanItem, SegmentFile, SegmentReader, StopAt};
use klog_os::Os;

use super::damage::DamageCount;
use super::filter::Filter;
use super::sources::{self, LogSource, check_offsets};
use super::verify::threads;
use super::{Args, follow};
use row::BatchRow;

pub fn run(args: &Args, log: &LogArgs) -> anyhow::Result<()> {
    let os = args.os();
    let sources = sources::log_sources(&*os.disk, &args.paths, &args.filters)?;
    check_offsets(&*os.disk, &sources, args)?;
    let mut shown = BatchDump::new(args);
    for source in &sources {
        shown.filter.begin();
        shown.of_source(args, log, &os, source)?;
        if shown.left == 0 {
            break;
        }
    }
    shown.rows.finish()?;
    shown.damage.finish()
}

struct BatchDump {
    rows: Rows<BatchRow>,
    filter: Filter,
    left: u64,
    damage: DamageCount,
    /// The file shown in the current table.
    file: Option<PathBuf>,
}

impl BatchDump {
    fn new(args: &Args) -> BatchDump {
        BatchDump {
            rows: Rows::streamed(args.list_format()),
            filter: Filter::new(args),
            left: args.filters.most.unwrap_or(u64::MAX),
            damage: DamageCount::default(),
            file: None,
        }
    }

    fn of_source(
        &mut self,
        args: &Args,
        log: &LogArgs,
        os: &Os,
        source: &LogSource,
    ) -> anyhow::Result<()> {
        let read_ahead = args.read_ahead(threads());
        let mut reader =
            SegmentReader::new(&*os.disk, source.segments.clone()).with_read_ahead(read_ahead);
        if args.follow {
            reader = reader.follow_live_log();
        }
        let (from, to) = self.filter.offsets();
        let total = reader.bytes_within(from, to)?;
        let progress = Progress::between_lines(wants_progress(log) && !args.follow, total);
        let mut batches = 0u64;
        loop {
            let before = batches;
            reader.for_each(from, to, |segment, item| {
                batches += 1;
                progress.advance_to(item.end() - item.position(), || format!("{batches} batches"));
                self.item(args, segment, item)
            })?;
            if self.is_done() || !args.follow {
                return Ok(());
            }
            self.rows.flush()?;
            follow::wait(batches > before);
        }
    }

    fn item(
        &mut self,
        args: &Args,
        segment: SegmentFile<'_>,
        item: &ScanItem,
    ) -> anyhow::Result<ControlFlow<StopAt>> {
        let row = match item {
            ScanItem::Batch(scanned) if !self.filter.matches_batch(scanned) => None,
            ScanItem::Batch(scanned) => Some(BatchRow::of(segment, scanned, args.deep)?),
            ScanItem::Gap(gap) => Some(BatchRow::gap(segment.path, gap)),
        };
        if let Some(row) = row {
            self.begin_file(args, segment.path)?;
            if row.is_bad() {
                self.damage.at(segment.path, row.position);
            }
            self.rows.push(row)?;
            self.left -= 1;
        }
        Ok(if self.is_done() {
            ControlFlow::Break(StopAt::After)
        } else {
            ControlFlow::Continue(())
        })
    }

    /// Starts a table for another file, with the file name as title.
    fn begin_file(&mut self, args: &Args, path: &Path) -> anyhow::Result<()> {
        if args.list_format() != ListFormat::Table || self.file.as_deref() == Some(path) {
            return Ok(());
        }
        self.file = Some(path.to_path_buf());
        self.rows.title(&path.display().to_string())
    }

    fn is_done(&self) -> bool {
        self.left == 0 || self.filter.is_past()
    }
}
