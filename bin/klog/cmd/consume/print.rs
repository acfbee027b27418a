//! Prints records in the requested style, and counts them.

use std::io::IsTerminal as _;

use klog_base::shortened;
use klog_client::ConsumedRecord;
use klog_record::TimestampType;

use super::filter::Filter;
use crate::exit::advise;
use crate::output::{Stdout, count, is_narrow, local_time, message, note, table};
use crate::schemas::{Decoder, is_framed};
use klog_base::{escape_for_terminal, is_inert, printable};
use klog_query::{Query, QueryInput};
use klog_text::{Plain, RecordView, Template, write_json};

/// klog prints a table after this many rows, so that endless reading needs little memory.
const TABLE_ROWS: usize = 1000;

/// The output format.
pub enum Style {
    /// The value, and the key with -K.
    Plain(Plain),
    /// One JSON object per line.
    Json,
    /// A template, and the text to print for null.
    Template(Template, bytes::Bytes),
    /// A table with the rows so far.
    Table(Vec<Vec<String>>),
    /// The results of an expression. `raw` prints strings without quotes.
    Selection { query: Query, raw: bool, delimiter: bytes::Bytes },
}

/// Writes records to stdout.
pub struct Printer {
    style: Style,
    filter: Filter,
    condition: Option<Query>,
    decoder: Option<Decoder>,
    /// Whether a person has yet to hear of --decode.
    owes_hint: bool,
    /// The input of the expressions.
    scratch: Vec<u8>,
    failed_queries: u64,
    left: u64,
    out: Stdout,
    /// Whether records with controls are escaped. Other lines keep the colours of a template.
    escapes_lines: bool,
}

impl Printer {
    /// Prints `max_records` records at most.
    pub fn new(
        style: Style,
        (filter, condition): (Filter, Option<Query>),
        decoder: Option<Decoder>,
        max_records: Option<u64>,
    ) -> Printer {
        Printer {
            owes_hint: decoder.is_none() && std::io::stdout().is_terminal(),
            left: max_records.unwrap_or(u64::MAX),
            out: match &style {
                Style::Json => Stdout::json(),
                Style::Selection { raw: false, delimiter, .. } if is_inert(delimiter) => {
                    Stdout::json()
                }
                Style::Selection { .. } => Stdout::raw(),
                Style::Plain(_) | Style::Template(..) | Style::Table(_) => Stdout::new(),
            },
            escapes_lines: matches!(style, Style::Plain(_) | Style::Template(..))
                && std::io::stdout().is_terminal(),
            scratch: Vec::new(),
            failed_queries: 0,
            style,
            filter,
            condition,
            decoder,
        }
    }

    /// Fetches the schemas of records. Must precede [`Self::print`].
    pub async fn prepare<'a>(&mut self, records: impl IntoIterator<Item = &'a ConsumedRecord>) {
        let Some(decoder) = &mut self.decoder else { return };
        for record in records {
            decoder.fetch(&view(record)).await;
        }
    }

    /// Follows [`Self::prepare`] in a group, which would not get undecoded records again.
    ///
    /// # Errors
    /// If the registry has failed.
    pub fn check_registry(&self) -> anyhow::Result<()> {
        let Some(cause) = self.decoder.as_ref().and_then(Decoder::outage) else { return Ok(()) };
        let error = anyhow::anyhow!("cannot decode the next records: {cause}");
        Err(advise(error, "the group has not consumed them; the same command continues there"))
    }

    pub fn prints_tables(&self) -> bool {
        matches!(self.style, Style::Table(_))
    }

    /// Whether the printer has reached `max_records`.
    pub fn is_full(&self) -> bool {
        self.left == 0
    }

    /// Prints one record if it matches the filter.
    ///
    /// # Errors
    /// If stdout cannot be written.
    pub fn print(&mut self, record: &RecordView<'_>) -> anyhow::Result<()> {
        if self.left == 0 {
            return Ok(());
        }
        if self.owes_hint && is_framed(record) {
            self.owes_hint = false;
            note("hint: these records name a schema; --decode prints them as JSON");
        }
        let with_json = self.decoder.as_mut().map(|decoder| decoder.decode(record));
        let (record, decoded) = with_json.as_ref().map_or((record, [None; 2]), |it| (&it.0, it.1));
        if !self.filter.matches(record) {
            return Ok(());
        }
        if self.condition.is_some() || matches!(self.style, Style::Selection { .. }) {
            let run = |input: QueryInput| {
                let holds = self.condition.as_ref().map_or(Ok(true), |it| it.holds(&input))?;
                if let (true, Style::Selection { query, raw, delimiter }) = (holds, &self.style) {
                    query.write(&input, *raw, delimiter, self.out.buffer())?;
                }
                Ok(holds)
            };
            match QueryInput::of(record, decoded, &mut self.scratch).and_then(run) {
                Ok(true) => {}
                Ok(false) => return Ok(()),
                Err(cause) => {
                    let (RecordView { topic, partition, offset, .. }, cause) =
                        (record, shortened(&cause, 300));
                    let text = format!(
                        "klog: the expression fails at {topic}[{partition}]@{offset}: {cause}"
                    );
                    message(printable(text.as_bytes()));
                    self.failed_queries += 1;
                    return Ok(());
                }
            }
        }
        self.left -= 1;
        let start = self.out.buffer().len();
        match &mut self.style {
            Style::Plain(plain) => plain.write(self.out.buffer(), record),
            Style::Template(template, null) => template.write(self.out.buffer(), record, null),
            Style::Selection { .. } => {}
            Style::Json => {
                write_json(self.out.buffer(), record, decoded);
                self.out.buffer().push(b'\n');
            }
            Style::Table(rows) => {
                rows.push(cells(record));
                if rows.len() >= TABLE_ROWS {
                    return self.finish();
                }
            }
        }
        if self.escapes_lines && has_controls(record) {
            escape_for_terminal(self.out.buffer(), start);
        }
        self.out.spill()
    }

    /// # Errors
    /// If a record was not decoded, or an expression failed for it.
    pub fn verdict(&self) -> anyhow::Result<()> {
        self.decoder.as_ref().map_or(Ok(()), Decoder::finish)?;
        if self.failed_queries == 0 {
            return Ok(());
        }
        let error =
            anyhow::anyhow!("the expression failed for {}", count(self.failed_queries, "record"));
        Err(match self.decoder {
            Some(_) => advise(error, "(EXPR)? skips such records silently"),
            None => {
                advise(error, "records with a schema need --decode; (EXPR)? skips records silently")
            }
        })
    }

    /// Whether [`Self::flush`] leaves rows of a table unprinted.
    pub fn has_unprinted_rows(&self) -> bool {
        matches!(&self.style, Style::Table(rows) if !rows.is_empty())
    }

    /// Writes buffered output, except for an incomplete table.
    ///
    /// # Errors
    /// If stdout cannot be written.
    pub fn flush(&mut self) -> anyhow::Result<()> {
        self.out.flush()
    }

    /// Writes all buffered output.
    ///
    /// # Errors
    /// If stdout cannot be written.
    pub fn finish(&mut self) -> anyhow::Result<()> {
        if let Style::Table(rows) = &mut self.style
            && !rows.is_empty()
        {
            let text = render(std::mem::take(rows), is_narrow());
            self.out.buffer().extend_from_slice(text.as_bytes());
        }
        self.out.flush()
    }
}

fn has_controls(record: &RecordView<'_>) -> bool {
    let headers = record.headers.iter().flat_map(|(key, value)| [Some(*key), *value]);
    !headers.chain([record.key, record.value]).flatten().all(is_inert)
}

const HEADER: [&str; 6] = ["partition", "offset", "timestamp", "key", "value", "headers"];

/// Makes a table. A narrow terminal needs its room for the values, so the table leaves out the name
/// of a single topic, and keys and headers that no record has.
fn render(mut rows: Vec<Vec<String>>, is_narrow: bool) -> String {
    let mut shown = [true; HEADER.len()];
    if is_narrow {
        let topic = |row: &[String]| Some(row.first()?.split_once('[')?.0.to_owned());
        if rows.windows(2).all(|pair| topic(&pair[0]) == topic(&pair[1])) {
            for row in &mut rows {
                let number = row[0].split_once('[').and_then(|(_, rest)| rest.strip_suffix(']'));
                row[0] = number.unwrap_or_default().to_owned();
            }
        }
        for (at, name) in HEADER.iter().enumerate() {
            let is_empty = || rows.iter().all(|row| matches!(row[at].as_str(), "" | "-"));
            shown[at] = !matches!(*name, "key" | "headers") || !is_empty();
        }
    }
    let header: Vec<&str> =
        HEADER.into_iter().zip(shown).filter_map(|(name, shown)| shown.then_some(name)).collect();
    let rows = rows.into_iter().map(|row| {
        row.into_iter().zip(shown).filter_map(|(cell, shown)| shown.then_some(cell)).collect()
    });
    table(&header, rows)
}

fn cells(record: &RecordView<'_>) -> Vec<String> {
    let text = |bytes: Option<&[u8]>| bytes.map_or("-".to_owned(), printable);
    let headers = record.headers.iter().map(|(k, v)| format!("{}={}", text(Some(k)), text(*v)));
    vec![
        format!("{}[{}]", record.topic, record.partition),
        record.offset.to_string(),
        local_time(record.timestamp),
        text(record.key),
        text(record.value),
        headers.collect::<Vec<_>>().join(","),
    ]
}

/// Borrows a consumed record for printing.
pub fn view(record: &ConsumedRecord) -> RecordView<'_> {
    let headers = record.headers.iter().map(|h| (h.key.as_ref(), h.value.as_deref()));
    RecordView {
        topic: &record.topic,
        partition: record.partition,
        offset: record.offset,
        timestamp: record.timestamp,
        append_time: record.timestamp_type == TimestampType::LogAppendTime,
        key: record.key.as_deref(),
        value: record.value.as_deref(),
        headers: headers.collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn narrow_table_leaves_out_what_no_record_needs() {
        let row = |partition: &str, key: &str| {
            [partition, "7", "12-31 18:00:00+00", key, "value", ""].map(str::to_owned).to_vec()
        };
        let header = |rows: &[Vec<String>], is_narrow| -> Vec<String> {
            let text = render(rows.to_vec(), is_narrow);
            text.lines().next().unwrap_or_default().split_whitespace().map(str::to_owned).collect()
        };
        let rows = [row("orders[0]", "-"), row("orders[12]", "-")];
        assert_eq!(header(&rows, true), ["PARTITION", "OFFSET", "TIMESTAMP", "VALUE"]);
        assert_eq!(header(&rows, false).len(), HEADER.len());
        assert!(!render(rows.to_vec(), true).contains("orders"));
        let rows = [row("orders[0]", "k"), row("events[0]", "-")];
        assert_eq!(header(&rows, true).len(), 5);
        assert!(render(rows.to_vec(), true).contains("orders[0]"));
    }
}
