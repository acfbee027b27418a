//! Turns batches of records into text in the requested style, and counts them.

use std::io::IsTerminal as _;
use std::sync::Arc;

use anyhow::anyhow;
use klog_base::{escape_for_terminal, escape_json, is_inert, printable, shortened};
use klog_client::ConsumedRecord;
use klog_console::exit::advise;
use klog_console::omissions;
use klog_console::output::{count, message, note};
use klog_console::schemas::{Decoder, is_framed};
use klog_query::{Query, QueryInput};
use klog_record::TimestampType;
use klog_text::{Plain, RecordView, Template, write_json};

use super::filter::Filter;
use super::outlet::{Outlet, Proof, Text};
use super::table::{self, Table};

/// The output format.
pub enum Style {
    /// The value, and the key with -K.
    Plain(Plain),
    /// One JSON object per line.
    Json,
    /// A template, and the text to print for null.
    Template(Template, bytes::Bytes),
    Table(Table),
    /// The results of an expression. `raw` prints strings without quotes.
    Selection {
        query: Query,
        raw: bool,
        delimiter: bytes::Bytes,
    },
}

/// The records to print.
pub struct Choice {
    pub filter: Filter,
    pub condition: Option<Query>,
    pub max_records: Option<u64>,
}

pub struct Printer {
    pub outlet: Outlet,
    style: Style,
    filter: Filter,
    condition: Option<Query>,
    decoder: Option<Decoder>,
    /// Whether a group consumes the records, so that a record that fails would be lost.
    is_consuming: bool,
    is_terminal: bool,
    /// Whether a person has yet to hear of --decode.
    owes_hint: bool,
    /// The input of the expressions.
    scratch: Vec<u8>,
    /// The rows of a table, each with its index in the batch.
    rows: Vec<(usize, table::Row)>,
    /// The size of the last batch.
    capacity: usize,
    failed_queries: u64,
    left: u64,
    printed: u64,
    /// The headings of a table that have gone to the outlet like records.
    headings: u64,
}

impl Printer {
    /// # Errors
    /// If the outlet cannot start.
    pub fn new(
        style: Style,
        choice: Choice,
        decoder: Option<Decoder>,
        proof: Proof,
    ) -> anyhow::Result<Printer> {
        let is_terminal = std::io::stdout().is_terminal();
        Ok(Printer {
            outlet: Outlet::open(proof)?,
            style,
            filter: choice.filter,
            condition: choice.condition,
            is_consuming: proof != Proof::Written,
            is_terminal,
            owes_hint: decoder.is_none() && is_terminal,
            decoder,
            scratch: Vec::new(),
            rows: Vec::new(),
            capacity: 0,
            failed_queries: 0,
            printed: 0,
            headings: 0,
            left: choice.max_records.unwrap_or(u64::MAX),
        })
    }

    /// Fetches the schemas of records. Must precede [`Self::print`].
    ///
    /// # Errors
    /// If the registry has failed, and a group would not get the undecoded records again.
    pub async fn prepare<'a>(
        &mut self,
        records: impl IntoIterator<Item = &'a ConsumedRecord>,
    ) -> anyhow::Result<()> {
        let Some(decoder) = &mut self.decoder else { return Ok(()) };
        for record in records {
            decoder.fetch(&view(record)).await;
        }
        let Some(cause) = decoder.outage().filter(|_| self.is_consuming) else { return Ok(()) };
        let error = anyhow!("cannot decode the next records: {cause}");
        Err(advise(error, "the group has not consumed them; the same command continues there"))
    }

    /// Whether the printer has reached `max_records`.
    pub fn is_full(&self) -> bool {
        self.left == 0
    }

    /// The text of a batch, for the outlet. It ends early once the printer is full, or with an
    /// error before a record that a group must not consume.
    pub fn print(
        &mut self,
        records: &mut dyn Iterator<Item = &ConsumedRecord>,
    ) -> (Arc<Text>, anyhow::Result<()>) {
        let mut text = Text::default();
        let mut result = Ok(());
        while !self.is_full()
            && let Some(record) = records.next()
        {
            if text.ends.is_empty() {
                text.bytes.reserve(self.capacity);
            }
            let start = text.bytes.len();
            if let Err(cause) = self.append(&view(record), &mut text) {
                text.bytes.truncate(start);
                result = self.on_failed_query(record, &cause);
                if result.is_err() {
                    break;
                }
            }
            text.ends.push(text.bytes.len());
        }
        self.write_rows(&mut text);
        self.capacity = text.bytes.len();
        (Arc::new(text), result)
    }

    /// Appends a record if it is chosen. Fails with the message of an expression.
    fn append(&mut self, record: &RecordView<'_>, text: &mut Text) -> Result<(), String> {
        if self.owes_hint && is_framed(record) {
            self.owes_hint = false;
            note("hint: these records name a schema; --decode prints them as JSON");
        }
        let with_json = self.decoder.as_mut().map(|decoder| decoder.decode(record));
        let (record, decoded) = with_json.as_ref().map_or((record, [None; 2]), |it| (&it.0, it.1));
        if !self.filter.matches(record) {
            return Ok(());
        }
        let mut input = None;
        if let Some(condition) = &self.condition
            && !condition.holds(input.insert(QueryInput::of(
                record,
                decoded,
                &mut self.scratch,
            )?))?
        {
            return Ok(());
        }
        let out = &mut text.bytes;
        let start = out.len();
        match &self.style {
            Style::Plain(plain) => plain.write(out, record),
            Style::Template(template, null) => template.write(out, record, null),
            Style::Json => {
                write_json(out, record, decoded);
                out.push(b'\n');
            }
            Style::Table(_) => self.rows.push((text.ends.len(), table::cells(record))),
            Style::Selection { query, raw, delimiter } => {
                let parse = || QueryInput::of(record, decoded, &mut self.scratch);
                query.write(&input.map_or_else(parse, Ok)?, *raw, delimiter, out)?;
            }
        }
        // A terminal gets controls escaped. Lines without any keep the colours of a template.
        match &self.style {
            Style::Json => escape_json(out, start),
            Style::Selection { raw: false, delimiter, .. } if is_inert(delimiter) => {
                escape_json(out, start);
            }
            Style::Selection { .. } if self.is_terminal => escape_for_terminal(out, start),
            _ if self.is_terminal && has_controls(record) => escape_for_terminal(out, start),
            _ => {}
        }
        self.left -= 1;
        self.printed += 1;
        Ok(())
    }

    /// Gives the records of a table their text.
    fn write_rows(&mut self, text: &mut Text) {
        let Style::Table(table) = &mut self.style else { return };
        let mut rows = std::mem::take(&mut self.rows).into_iter().peekable();
        while rows.peek().is_some() {
            let (indexes, cells): (Vec<_>, _) = rows.by_ref().take(table::ROWS_AT_ONCE).unzip();
            let (heading, lines) = table.add(cells);
            match heading.map(String::into_bytes) {
                // Alone, so that a reader of the heading takes no record with it.
                Some(bytes) if text.bytes.is_empty() => {
                    self.outlet.send_all(&Arc::new(Text { ends: vec![bytes.len()], bytes }));
                    self.headings += 1;
                }
                heading => text.bytes.extend(heading.unwrap_or_default()),
            }
            for (index, line) in indexes.into_iter().zip(lines) {
                text.bytes.extend_from_slice(line.as_bytes());
                text.ends[index] = text.bytes.len();
            }
        }
        // A record without a row ends where the one before it does.
        for index in 1..text.ends.len() {
            text.ends[index] = text.ends[index].max(text.ends[index - 1]);
        }
    }

    fn on_failed_query(&mut self, record: &ConsumedRecord, cause: &str) -> anyhow::Result<()> {
        let ConsumedRecord { topic, partition, offset, .. } = record;
        let cause = printable(shortened(cause, 300).as_bytes());
        let failure = format!("the expression fails at {topic}[{partition}]@{offset}: {cause}");
        if self.is_consuming {
            let hint = format!("the group continues at this record; {}", self.query_hint());
            return Err(advise(anyhow!(failure), hint));
        }
        message(format!("klog: {failure}"));
        self.failed_queries += 1;
        Ok(())
    }

    fn query_hint(&self) -> &'static str {
        match self.decoder {
            Some(_) => "(EXPR)? skips such records silently",
            None => "records with a schema need --decode; (EXPR)? skips records silently",
        }
    }

    /// The last words for a person, if the output alone would mislead. A reader may take more from
    /// its pipe than it shows.
    pub fn summary(&self) -> Option<String> {
        let taken = self.outlet.taken().saturating_sub(self.headings);
        if self.outlet.check().is_ok() {
            let hint = "`klog topics describe` shows the offsets of topics and of their groups";
            (self.printed == 0).then(|| format!("no record to print; {hint}"))
        } else if self.is_consuming && taken > 0 {
            let records = count(taken, "record");
            Some(format!("the reader has left; the group has consumed the {records} that it took"))
        } else {
            None
        }
    }

    /// Adds the records that were not decoded, or for which an expression failed, to the command's
    /// omissions.
    pub fn report_omissions(&self) {
        if let Some(Err(undecoded)) = self.decoder.as_ref().map(Decoder::finish) {
            omissions::add(undecoded);
        }
        if self.failed_queries > 0 {
            let error =
                anyhow!("the expression failed for {}", count(self.failed_queries, "record"));
            omissions::add(advise(error, self.query_hint()));
        }
    }
}

fn has_controls(record: &RecordView<'_>) -> bool {
    let headers = record.headers.iter().flat_map(|(key, value)| [Some(*key), *value]);
    !headers.chain([record.key, record.value]).flatten().all(is_inert)
}

/// Borrows a consumed record for printing.
fn view(record: &ConsumedRecord) -> RecordView<'_> {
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
