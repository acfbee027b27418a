//! Prints records as JSON, as plain values or in a table.

use std::path::Path;

use klog_console::output::{ListFormat, Stdout, aligned, local_time};
use klog_forensics::decode::{InternalTopic, Secrets, write_control};
use klog_record::{AnyBatch, Record};
use klog_text::json_out::{number, string, write_content, write_headers, write_place};
use klog_text::{Decoded, RecordView};

/// Topic and partition of a record.
pub struct RecordOrigin<'a> {
    pub topic: &'a str,
    pub partition: Option<i32>,
    /// Set if keys and values are decoded.
    pub decodes: Option<InternalTopic>,
    pub secrets: Secrets,
}

/// The batch that contains a record.
#[derive(Clone, Copy)]
pub struct BatchLocation<'a> {
    pub file: &'a Path,
    pub position: u64,
}

/// A table is printed after this many rows.
const TABLE_ROWS: usize = 1000;
/// Maximum length of a key or value in a table.
const CELL_CHARS: usize = 500;

pub struct RecordPrinter {
    format: ListFormat,
    out: Stdout,
    rows: Vec<Vec<String>>,
    title: Option<String>,
    titled: bool,
    printed: u64,
    most: u64,
}

impl RecordPrinter {
    /// Prints at most `most` records.
    pub fn new(format: ListFormat, most: Option<u64>) -> RecordPrinter {
        RecordPrinter {
            format,
            out: if format == ListFormat::Plain { Stdout::raw() } else { Stdout::of(format) },
            rows: Vec::new(),
            title: None,
            titled: false,
            printed: 0,
            most: most.unwrap_or(u64::MAX),
        }
    }

    /// Starts the records of another log, whose name becomes the title of its table.
    pub fn begin(&mut self, title: &str) -> anyhow::Result<()> {
        self.flush()?;
        self.title = Some(title.to_owned());
        Ok(())
    }

    /// True if the requested number of records was printed.
    pub fn is_full(&self) -> bool {
        self.printed >= self.most
    }

    pub fn printed(&self) -> u64 {
        self.printed
    }

    pub fn record(
        &mut self,
        shown: &RecordView<'_>,
        record: &Record,
        origin: &RecordOrigin<'_>,
        location: BatchLocation<'_>,
    ) -> anyhow::Result<()> {
        let Some(internal) = origin.decodes else {
            return self.plain_record(shown, [None; 2], origin, location);
        };
        let key = |out: &mut Vec<u8>| internal.write_key(out, record.key.as_ref());
        let value = |out: &mut Vec<u8>| {
            internal.write_value(out, record.key.as_ref(), record.value.as_ref(), origin.secrets);
        };
        let out = self.out.buffer();
        match self.format {
            ListFormat::Json => {
                write_place(out, shown, origin.partition);
                out.extend_from_slice(br#","key":"#);
                key(out);
                out.extend_from_slice(br#","value":"#);
                value(out);
                out.push(b',');
                write_headers(out, shown);
                out.extend_from_slice(br#","decoded":true"#);
                end(out, location);
            }
            ListFormat::Plain => {
                // Metadata records have no keys.
                if record.key.is_some() || internal != InternalTopic::Metadata {
                    key(out);
                    out.push(b'\t');
                }
                value(out);
                out.push(b'\n');
            }
            ListFormat::Table => {
                let text = |write: &dyn Fn(&mut Vec<u8>)| {
                    let mut text = Vec::new();
                    write(&mut text);
                    text
                };
                self.row(shown, Some(&text(&key)), Some(&text(&value)), "");
            }
        }
        self.one_more()
    }

    /// Prints a record of a topic that is not internal.
    pub fn plain_record(
        &mut self,
        shown: &RecordView<'_>,
        decoded: Decoded,
        origin: &RecordOrigin<'_>,
        location: BatchLocation<'_>,
    ) -> anyhow::Result<()> {
        let out = self.out.buffer();
        match self.format {
            ListFormat::Json => {
                write_place(out, shown, origin.partition);
                write_content(out, shown, decoded);
                end(out, location);
            }
            ListFormat::Plain => {
                out.extend_from_slice(shown.value.unwrap_or_default());
                out.push(b'\n');
            }
            ListFormat::Table => {
                let text = |bytes: Option<&[u8]>| {
                    bytes.map_or("-".into(), |bytes| String::from_utf8_lossy(bytes).into_owned())
                };
                let headers = shown.headers.iter();
                let headers =
                    headers.map(|(key, value)| format!("{}={}", text(Some(key)), text(*value)));
                let headers = headers.collect::<Vec<_>>().join(",");
                self.row(shown, shown.key, shown.value, &headers);
            }
        }
        self.one_more()
    }

    pub fn control(
        &mut self,
        shown: &RecordView<'_>,
        record: &Record,
        batch: &AnyBatch,
        origin: &RecordOrigin<'_>,
        location: BatchLocation<'_>,
    ) -> anyhow::Result<()> {
        let producer = match batch {
            AnyBatch::V2(batch) => Some(batch.header().producer_id).filter(|id| *id >= 0),
            AnyBatch::Legacy(_) => None,
        };
        let out = self.out.buffer();
        match self.format {
            ListFormat::Json => {
                write_place(out, shown, origin.partition);
                out.extend_from_slice(br#","producer_id":"#);
                match producer {
                    Some(id) => number(out, id),
                    None => out.extend_from_slice(b"null"),
                }
                out.extend_from_slice(br#","control":"#);
                write_control(out, record.key.as_ref(), record.value.as_ref());
                end(out, location);
            }
            ListFormat::Plain => {
                write_control(out, record.key.as_ref(), record.value.as_ref());
                out.push(b'\n');
            }
            ListFormat::Table => {
                let mut text = Vec::new();
                write_control(&mut text, record.key.as_ref(), record.value.as_ref());
                let key =
                    producer.map_or("control".to_owned(), |id| format!("control, producer {id}"));
                self.row(shown, Some(key.as_bytes()), Some(&text), "");
            }
        }
        self.one_more()
    }

    fn row(
        &mut self,
        shown: &RecordView<'_>,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        headers: &str,
    ) {
        self.rows.push(vec![
            shown.offset.to_string(),
            local_time(shown.timestamp),
            cell(key),
            cell(value),
            headers.to_owned(),
        ]);
    }

    fn one_more(&mut self) -> anyhow::Result<()> {
        self.printed += 1;
        if self.rows.len() >= TABLE_ROWS { self.flush() } else { self.out.spill() }
    }

    /// Prints buffered rows.
    pub fn flush(&mut self) -> anyhow::Result<()> {
        if !self.rows.is_empty() {
            if let Some(title) = self.title.take() {
                let before = if std::mem::replace(&mut self.titled, true) { "\n" } else { "" };
                self.out.buffer().extend_from_slice(format!("{before}{title}\n").as_bytes());
            }
            let header = ["offset", "timestamp", "key", "value", "headers"];
            let rows = std::mem::take(&mut self.rows).into_iter().map(|cells| (cells, false));
            self.out
                .buffer()
                .extend_from_slice(aligned(&header, &["offset"], &[], rows).as_bytes());
        }
        self.out.flush()
    }

    pub fn finish(&mut self) -> anyhow::Result<()> {
        self.flush()
    }
}

/// Ends a JSON object with `,"file":"…","position":7}`.
fn end(out: &mut Vec<u8>, location: BatchLocation<'_>) {
    out.extend_from_slice(br#","file":"#);
    string(out, &location.file.to_string_lossy());
    out.extend_from_slice(br#","position":"#);
    number(out, i64::try_from(location.position).unwrap_or(i64::MAX));
    out.extend_from_slice(b"}\n");
}

/// A key or value, shortened if necessary; `-` for null.
fn cell(bytes: Option<&[u8]>) -> String {
    let Some(bytes) = bytes else { return "-".to_owned() };
    let text = String::from_utf8_lossy(&bytes[..bytes.len().min(4 * CELL_CHARS)]);
    match text.char_indices().nth(CELL_CHARS) {
        Some((at, _)) => format!("{}… ({} bytes)", &text[..at], bytes.len()),
        None => text.into_owned(),
    }
}
