//! `klog dump-segment --records`

use std::ops::ControlFlow;
use std::path::Path;

use klog_console::logging::{LogArgs, wants_progress};
use klog_console::output::Progress;
use klog_console::schemas::Decoder;
use klog_forensics::decode::{InternalTopic, Secrets};
use klog_forensics::{
    BatchVisibility, FileKind, PartitionDir, ReadAheadOptions, ScanItem, ScannedBatch, SegmentFile,
    SegmentReader, Segments, StopAt, TxnOutcomeReader,
};
use klog_os::Disk;
use klog_record::{AnyBatch, MAX_DECOMPRESSED_BYTES, Record, TimestampType};
use klog_text::RecordView;
use tokio::runtime::Runtime;

use super::args::Isolation;
use super::damage::{DamageCount, words};
use super::filter::Filter;
use super::record_printer::{RecordOrigin, RecordPrinter};
use super::sources::{self, LogSource, check_offsets};
use super::verify::threads;
use super::{Args, follow};

pub fn run(args: &Args, log: &LogArgs) -> anyhow::Result<()> {
    let os = args.os();
    let sources = sources::log_sources(&*os.disk, &args.paths, &args.filters)?;
    check_offsets(&*os.disk, &sources, args)?;
    let mut reading = RecordDump {
        args,
        filter: Filter::new(args),
        printer: RecordPrinter::new(args.record_format(), args.filters.most),
        damage: DamageCount::default(),
        decoder: args.schemas.is_on().then(|| decoder(args, &sources)).transpose()?,
    };
    for source in &sources {
        reading.filter.begin();
        reading.source(log, &*os.disk, source)?;
        if reading.printer.is_full() {
            break;
        }
    }
    reading.printer.finish()?;
    reading.damage.finish()?;
    reading.decoder.map_or(Ok(()), |(decoder, _)| decoder.finish())
}

/// With the runtime for its requests to the registry.
fn decoder(args: &Args, sources: &[LogSource]) -> anyhow::Result<(Decoder, Runtime)> {
    let runtime = klog_client::runtime()?;
    let options = args.schemas.for_topics(sources.iter().map(|source| source.topic.as_str()));
    Ok((runtime.block_on(Decoder::new(&options, args.registry.client()?))?, runtime))
}

struct RecordDump<'a> {
    args: &'a Args,
    filter: Filter,
    printer: RecordPrinter,
    damage: DamageCount,
    decoder: Option<(Decoder, Runtime)>,
}

/// Batches hidden by an open transaction.
#[derive(Default)]
struct HiddenBatches {
    batches: u64,
}

impl RecordDump<'_> {
    fn source(&mut self, log: &LogArgs, disk: &dyn Disk, source: &LogSource) -> anyhow::Result<()> {
        let (from, to) = self.filter.offsets();
        let mut reader = SegmentReader::new(disk, source.segments.clone())
            .with_read_ahead(ReadAheadOptions::checksums_only(threads()));
        let mut outcomes = self.outcomes(disk, source, from, to)?;
        if self.args.follow {
            reader = reader.follow_live_log();
            outcomes = outcomes.map(TxnOutcomeReader::follow_live_log);
        }
        let passes = 1 + u64::from(outcomes.is_some());
        let total = reader.bytes_within(from, to)? * passes;
        let progress = Progress::between_lines(wants_progress(log) && !self.args.follow, total);
        let is_raw = self.args.records.raw || self.args.schemas.formats.is_on();
        let decodes = InternalTopic::of(&source.topic).filter(|_| !is_raw);
        let secrets = if self.args.records.secrets { Secrets::Shown } else { Secrets::Hidden };
        let origin =
            RecordOrigin { topic: &source.topic, partition: source.partition, decodes, secrets };
        self.printer.begin(&source.path.display().to_string())?;
        let mut hidden = HiddenBatches::default();
        loop {
            let mut seen = 0u64;
            if let Some(outcomes) = &mut outcomes {
                outcomes.advance(|bytes| {
                    seen += 1;
                    progress.advance_to(bytes, || "reading transactions".to_owned());
                })?;
            }
            self.print_records(&mut reader, outcomes.as_ref(), &origin, &progress, &mut hidden)?;
            if self.printer.is_full() || self.filter.is_past() || !self.args.follow {
                break;
            }
            self.printer.flush()?;
            follow::wait(seen > 0);
        }
        if let Some(outcomes) = outcomes.filter(|_| hidden.batches > 0 && !self.printer.is_full()) {
            omit_hidden_batches(source, &outcomes, hidden.batches);
        }
        Ok(())
    }

    /// Reads the outcomes of transactions, unless `--isolation read_uncommitted` is set.
    fn outcomes<'d>(
        &self,
        disk: &'d dyn Disk,
        source: &LogSource,
        from: i64,
        to: i64,
    ) -> anyhow::Result<Option<TxnOutcomeReader<'d>>> {
        if self.args.records.isolation == Some(Isolation::ReadUncommitted) {
            return Ok(None);
        }
        let (segments, from) = match &source.segments {
            Segments::File(base, path) if is_segment(path) => {
                // The transaction may end in a later segment.
                let folder = path.parent().unwrap_or(Path::new("."));
                (Segments::Dir(PartitionDir::at(folder)), from.max(*base))
            }
            segments => (segments.clone(), from),
        };
        Ok(Some(
            TxnOutcomeReader::new(disk, segments, from, to)?
                .with_read_ahead(ReadAheadOptions::checksums_only(threads())),
        ))
    }

    fn print_records(
        &mut self,
        reader: &mut SegmentReader<'_>,
        outcomes: Option<&TxnOutcomeReader<'_>>,
        origin: &RecordOrigin<'_>,
        progress: &Progress,
        hidden: &mut HiddenBatches,
    ) -> anyhow::Result<()> {
        let (from, to) = self.filter.offsets();
        reader.for_each(from, to, |segment, item| {
            progress.advance_to(item.end() - item.position(), || {
                format!("{} records", self.printer.printed())
            });
            match item {
                ScanItem::Batch(scanned) => {
                    let fate = scanned
                        .found
                        .header
                        .zip(outcomes)
                        .map(|(it, outcomes)| outcomes.outcomes().of(&it));
                    match fate {
                        // With --follow, the batch is visited again when the transaction has ended.
                        Some(BatchVisibility::Undecided) if self.args.follow => {
                            return Ok(ControlFlow::Break(StopAt::Before));
                        }
                        Some(BatchVisibility::Undecided) => hidden.batches += 1,
                        Some(BatchVisibility::Aborted) => {}
                        Some(BatchVisibility::Visible) | None => {
                            self.batch(segment, scanned, origin)?
                        }
                    }
                }
                ScanItem::Gap(gap) => self.damaged(segment, gap.position, &words(gap)),
            }
            let done = self.printer.is_full() || self.filter.is_past();
            Ok::<_, anyhow::Error>(if done {
                ControlFlow::Break(StopAt::After)
            } else {
                ControlFlow::Continue(())
            })
        })
    }

    fn batch(
        &mut self,
        segment: SegmentFile<'_>,
        scanned: &ScannedBatch,
        origin: &RecordOrigin<'_>,
    ) -> anyhow::Result<()> {
        if !self.filter.may_match(scanned) {
            return Ok(());
        }
        let position = scanned.found.position;
        if let Err(why) = &scanned.crc {
            self.damaged(segment, position, &why.to_string());
            return Ok(());
        }
        let batch = scanned.batch(&**segment.file)?;
        let is_control = scanned.found.header.is_some_and(|header| header.is_control());
        if is_control && !self.args.records.control {
            return Ok(());
        }
        match self.records(segment, &batch, is_control, position, origin) {
            Ok(None) => Ok(()),
            Ok(Some(why)) => {
                self.damaged(segment, position, &why);
                Ok(())
            }
            Err(error) => Err(error),
        }
    }

    /// Prints the records of a batch. Returns the first error in them.
    fn records(
        &mut self,
        segment: SegmentFile<'_>,
        batch: &AnyBatch,
        is_control: bool,
        position: u64,
        origin: &RecordOrigin<'_>,
    ) -> anyhow::Result<Option<String>> {
        let append_time = batch.timestamp_type() == TimestampType::LogAppendTime;
        let records = match batch.records(MAX_DECOMPRESSED_BYTES) {
            Ok(records) => records,
            Err(error) => return Ok(Some(error.to_string())),
        };
        let place = super::record_printer::BatchLocation { file: segment.path, position };
        // The printer decodes internal topics itself, unless an option names a format.
        let needs_decoder =
            InternalTopic::of(origin.topic).is_none() || self.args.schemas.formats.is_on();
        for record in records {
            let record = match record {
                Ok(record) => record,
                Err(error) => return Ok(Some(error.to_string())),
            };
            let shown = shown(&record, origin, append_time);
            if !self.filter.matches_record(&shown) {
                continue;
            }
            match &mut self.decoder {
                _ if is_control => self.printer.control(&shown, &record, batch, origin, place)?,
                Some((decoder, runtime)) if needs_decoder => {
                    if decoder.missing(&shown).is_some() {
                        runtime.block_on(decoder.fetch(&shown));
                    }
                    let (shown, decoded) = decoder.decode(&shown);
                    self.printer.plain_record(&shown, decoded, origin, place)?;
                }
                _ => self.printer.record(&shown, &record, origin, place)?,
            }
            if self.printer.is_full() {
                break;
            }
        }
        Ok(None)
    }

    fn damaged(&mut self, segment: SegmentFile<'_>, position: u64, why: &str) {
        let file = segment.path.display();
        tracing::warn!("skipped damaged data in {file} at byte {position}: {why}");
        self.damage.at(segment.path, position);
    }
}

/// True if the file name is that of a segment.
fn is_segment(path: &Path) -> bool {
    let name = path.file_name().map(|name| name.to_string_lossy().into_owned());
    name.is_some_and(|name| matches!(FileKind::of(&name), FileKind::Segment { .. }))
}

fn shown<'a>(record: &'a Record, origin: &RecordOrigin<'a>, append_time: bool) -> RecordView<'a> {
    let headers = record.headers.iter().map(|it| (it.key.as_ref(), it.value.as_deref()));
    RecordView {
        topic: origin.topic,
        partition: origin.partition.unwrap_or_default(),
        offset: record.offset,
        timestamp: (record.timestamp != -1).then_some(record.timestamp),
        append_time,
        key: record.key.as_deref(),
        value: record.value.as_deref(),
        headers: headers.collect(),
    }
}

/// Explains why the output ends at an open transaction.
fn omit_hidden_batches(source: &LogSource, outcomes: &TxnOutcomeReader<'_>, batches: u64) {
    let open = outcomes.outcomes().open();
    let Some((producer, offset)) = open.first() else { return };
    let path = source.path.display();
    klog_console::omissions::add(anyhow::anyhow!(
        "{path}: an open transaction of producer {producer} hides {batches} batches from offset \
         {offset} on; --isolation read_uncommitted shows them"
    ));
}
