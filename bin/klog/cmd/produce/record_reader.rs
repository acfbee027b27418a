//! Turns the blocks of the input into records, counts its lines, and applies `--skip`.

use std::mem::{Discriminant, discriminant};

use anyhow::anyhow;
use bytes::Bytes;
use klog_client::ProducerRecord;
use klog_console::exit::advise;
use klog_text::csv::{CsvError, CsvLine, CsvOptions, CsvRows};
use klog_text::lines::{Lines, LoneCr};

use super::args::{Args, InputFormat};
use super::input::{Block, Framing, InputError};
use super::record_parser::{InvalidRecord, RecordParser};
use super::source::{Places, Source};

/// Ends a record unless -D names another delimiter.
const LINE_END: Bytes = Bytes::from_static(b"\n");

/// The maximum size of a record.
#[derive(Clone, Copy, Debug)]
pub struct Limit {
    pub bytes: usize,
    /// The client property that sets the limit.
    pub property: &'static str,
}

/// Reads the input, once for a check and once to send it.
pub struct RecordReader<'a> {
    args: &'a Args,
    parser: RecordParser,
    limit: Limit,
    skips_blank: bool,
    warned: Vec<Discriminant<Oddity>>,
    pass: Pass,
}

/// Input that klog accepts with one warning.
#[derive(Clone, Copy)]
enum Oddity {
    CrLf,
    LoneCr,
    CrInLine,
    OpenJson,
    NumberInHeader,
    NoHeader,
    EmptyKey(u64),
}

/// The state of one pass over the input. Lines count through all sources.
struct Pass {
    places: Places,
    lines: Lines,
    csv: Option<CsvRows>,
    /// The rest of the current block.
    block: Option<Block>,
    /// The last line that was taken from a block.
    taken: u64,
    /// The last line that is sent, or needs no sending.
    done: u64,
}

impl Pass {
    fn new(args: &Args, sources: &[Source], limit: Limit) -> Pass {
        Pass {
            places: Places::new(sources, args.input == InputFormat::Raw),
            lines: lines(args),
            csv: csv(args, limit),
            block: None,
            taken: 0,
            done: 0,
        }
    }
}

fn lines(args: &Args) -> Lines {
    match &args.delimiter {
        Some(delimiter) => Lines::split_at(delimiter),
        None if args.has_documents() => Lines::any_text(),
        None => Lines::text(),
    }
}

fn csv(args: &Args, limit: Limit) -> Option<CsvRows> {
    let options = CsvOptions {
        separator: args.csv_separator,
        json_columns: args.json_columns.clone(),
        key_column: args.key_field.clone(),
        null_marker: args.null_marker.as_deref().map(Vec::from),
        max_bytes: limit.bytes,
    };
    (args.input == InputFormat::Csv).then(|| CsvRows::new(options))
}

impl<'a> RecordReader<'a> {
    pub fn new(
        args: &'a Args,
        parser: RecordParser,
        sources: &[Source],
        limit: Limit,
    ) -> RecordReader<'a> {
        let pass = Pass::new(args, sources, limit);
        let skips_blank = args.skips_blank_lines();
        RecordReader { args, parser, limit, skips_blank, warned: Vec::new(), pass }
    }

    /// Begins another pass.
    pub fn restart(&mut self, sources: &[Source]) {
        self.pass = Pass::new(self.args, sources, self.limit);
    }

    /// How the blocks for this reader must be cut.
    pub fn framing(&self) -> Framing {
        let args = self.args;
        if args.input == InputFormat::Raw {
            return Framing::Whole;
        }
        let lone_cr = match args.delimiter {
            Some(_) => LoneCr::Data,
            None if args.has_documents() => LoneCr::LineEnd,
            None => LoneCr::Undecided,
        };
        let is_text = args.delimiter.is_none() || args.has_documents() || args.schemas.has_value();
        Framing::Delimited {
            delimiter: args.delimiter.clone().unwrap_or(LINE_END),
            is_text,
            lone_cr,
        }
    }

    pub fn limit(&self) -> Limit {
        self.limit
    }

    pub fn places(&self) -> &Places {
        &self.pass.places
    }

    /// The last line that is sent, or needs no sending.
    pub fn done(&self) -> u64 {
        self.pass.done
    }

    /// Notes that the producer has got the latest record.
    pub fn confirm(&mut self) {
        self.pass.done = self.pass.taken;
    }

    /// Takes the next block, after [`Self::next`] has used up the previous one.
    ///
    /// # Errors
    /// If the input has an error in place of a block.
    pub fn load(&mut self, block: Result<Block, InputError>) -> anyhow::Result<()> {
        let line = self.pass.taken + 1;
        match block {
            Ok(block) => {
                if block.has_lone_cr {
                    self.warn(Oddity::LoneCr);
                }
                self.pass.block = Some(block);
                Ok(())
            }
            // A line of CSV may open a quote, so klog must see even a skipped one.
            Err(InputError::TooLong) if line <= self.args.skip && self.pass.csv.is_none() => {
                self.pass.taken = line;
                self.confirm();
                if self.args.input == InputFormat::Raw { self.end_source() } else { Ok(()) }
            }
            Err(InputError::TooLong) => Err(self.too_large(line)),
            Err(InputError::Read(error)) => {
                Err(anyhow!(error).context(format!("cannot read {}", self.places().current())))
            }
            Err(InputError::NotText(why)) => {
                let as_is = r"; with -D '\n' klog sends the bytes as they are";
                let as_is = if self.args.has_documents() { "" } else { as_is };
                let error = anyhow!("{} {why}", self.places().name(line));
                Err(advise(error, format!("save the input as UTF-8{as_is}")))
            }
        }
    }

    /// The next record of the block, with its first line.
    ///
    /// # Errors
    /// At input that is no record.
    pub async fn next(&mut self) -> anyhow::Result<Option<(u64, ProducerRecord)>> {
        let Some((line, mut text)) = self.next_text()? else { return Ok(None) };
        loop {
            match self.parser.parse(text) {
                Ok(record) => {
                    if self.args.key_field.is_some() && record.key.as_deref() == Some(b"") {
                        self.warn(Oddity::EmptyKey(line));
                    }
                    return Ok(Some((line, record)));
                }
                Err(InvalidRecord::Unfetched { side, id, line }) => {
                    Box::pin(self.parser.fetch(side, id)).await?;
                    text = line;
                }
                Err(error) => return Err(self.invalid(line, error.hint(), error.into())),
            }
        }
    }

    fn next_text(&mut self) -> anyhow::Result<Option<(u64, Bytes)>> {
        while let Some(text) = self.next_line()? {
            let line = self.pass.taken;
            if self.pass.csv.is_some() {
                if let Some(row) = self.push_csv(&text)? {
                    return Ok(Some(row));
                }
            } else if line <= self.args.skip || (self.skips_blank && text.trim_ascii().is_empty()) {
                self.confirm();
            } else {
                return Ok(Some((line, text)));
            }
        }
        Ok(None)
    }

    fn next_line(&mut self) -> anyhow::Result<Option<Bytes>> {
        let pass = &mut self.pass;
        let Some(block) = &mut pass.block else { return Ok(None) };
        let is_first = pass.taken == pass.places.lines_before();
        let text = if self.args.input == InputFormat::Raw {
            // An empty source is one empty record here.
            is_first.then(|| block.bytes.clone())
        } else {
            pass.lines.next(&mut block.bytes)
        };
        let Some(text) = text else {
            if pass.block.take().is_some_and(|block| block.is_last) {
                self.end_source()?;
            }
            return Ok(None);
        };
        pass.taken += 1;
        if is_first {
            self.inspect_first_line(&text);
        }
        Ok(Some(text))
    }

    fn inspect_first_line(&mut self, text: &[u8]) {
        let args = self.args;
        if args.input != InputFormat::Lines || args.delimiter.is_some() || args.has_documents() {
            return;
        }
        if self.pass.lines.have_crlf() && !args.schemas.has_value() {
            self.warn(Oddity::CrLf);
        }
        if text.trim_ascii_end().contains(&b'\r') && !text.contains(&0) {
            self.warn(Oddity::CrInLine);
        }
        if matches!(text.trim_ascii(), b"[" | b"{" | b"[{") {
            self.warn(Oddity::OpenJson);
        }
    }

    /// Returns the JSON of a row that ends in this line, with the first line of the row.
    fn push_csv(&mut self, text: &[u8]) -> anyhow::Result<Option<(u64, Bytes)>> {
        let Some(csv) = &mut self.pass.csv else { return Ok(None) };
        let before = self.pass.places.lines_before();
        let had_header = csv.has_header();
        let pushed = csv.push(text, self.pass.taken - before);
        let line = before + csv.row_line();
        let is_skipped = line <= self.args.skip && had_header;
        match pushed {
            Ok(_) | Err(_) if is_skipped && self.pass.taken > self.args.skip => {
                let row = self.places().name(line);
                let error = anyhow!("--skip ends within the row that begins in {row}");
                return Err(advise(error, format!("--skip {} continues at that row", line - 1)));
            }
            Ok(_) if csv.is_open() => return Ok(None),
            Ok(CsvLine::Row) if !is_skipped => {
                let object = csv.object().map_err(|error| self.invalid_row(line, error))?;
                return Ok(Some((line, object.into())));
            }
            Err(error) if !is_skipped || csv.is_open() => return Err(self.invalid_row(line, error)),
            Ok(CsvLine::Header { has_number: true }) => self.warn(Oddity::NumberInHeader),
            Ok(_) | Err(_) => {}
        }
        self.confirm();
        Ok(None)
    }

    fn end_source(&mut self) -> anyhow::Result<()> {
        if let Some(csv) = &self.pass.csv {
            if csv.is_open() {
                let line = self.places().lines_before() + csv.row_line();
                return Err(self.invalid_row(line, CsvError::Unclosed));
            }
            if !csv.has_header() {
                self.warn(Oddity::NoHeader);
            }
        }
        self.pass.places.end_source(self.pass.taken);
        self.pass.lines = lines(self.args);
        self.pass.csv = csv(self.args, self.limit);
        Ok(())
    }

    fn warn(&mut self, oddity: Oddity) {
        if self.warned.contains(&discriminant(&oddity)) {
            return;
        }
        self.warned.push(discriminant(&oddity));
        let mut place = self.places().current().to_string();
        let text = match oddity {
            Oddity::CrLf => {
                r"has CR LF line ends: klog removes the CR from each record; -D '\n' keeps it"
            }
            Oddity::LoneCr => r"has CR but no LF: klog ends a record at each CR; -D '\n' does not",
            Oddity::CrInLine => r"has a CR within its first line; -D '\r' ends a record at each CR",
            Oddity::OpenJson => {
                "begins like JSON of several lines, but each line becomes a record; `jq -c .` writes each document on one line, and `jq -c '.[]'` each item of an array"
            }
            Oddity::NumberInHeader => {
                "has a number in its first row, which klog takes for the names of the columns and does not write"
            }
            Oddity::NoHeader => "has no header and no rows",
            Oddity::EmptyKey(line) => {
                place = self.places().name(line);
                "is the first with an empty key; compaction keeps only one such record"
            }
        };
        tracing::warn!("{place} {text}");
    }

    /// The error for a record above the limit.
    pub fn too_large(&self, line: u64) -> anyhow::Error {
        let Limit { bytes, property } = self.limit;
        let place = self.places().name(line);
        let error = anyhow!("{place} is too large: a record has at most {bytes} bytes");
        let hint =
            format!("raise the limit with -X {property}=BYTES and the topic's max.message.bytes");
        advise(error, hint)
    }

    fn invalid(&self, line: u64, hint: &str, error: anyhow::Error) -> anyhow::Error {
        advise(error.context(format!("{} is not a valid record", self.places().name(line))), hint)
    }

    fn invalid_row(&self, line: u64, error: CsvError) -> anyhow::Error {
        let hint = match error {
            CsvError::NotUtf8 => {
                "save the file as \"CSV UTF-8\", or convert it, as with `iconv -f windows-1252 -t utf-8`"
            }
            CsvError::Binary => "save the sheet as \"CSV UTF-8\"",
            CsvError::AfterQuote { .. } | CsvError::Unclosed => {
                "a quoted cell ends with a quote, and doubles each quote within it"
            }
            CsvError::TwoSeparators(..) => "--csv-separator names the separator",
            CsvError::DuplicateName(_)
            | CsvError::NoSuchColumn { .. }
            | CsvError::Unnamed { .. } => {
                "the first line must give each column a name of its own; remove any title above it"
            }
            CsvError::Width { .. } => {
                "remove any title above the header, and quote cells that contain the separator; --csv-separator names the separator"
            }
            CsvError::RepeatedHeader => "give klog each file as an argument of its own",
            CsvError::NotJson { .. } => {
                "--json-columns takes cells such as 1234.5, true and null; other columns are strings"
            }
        };
        let place = self.places().name(line);
        advise(anyhow!(error).context(format!("{place} is not a valid row")), hint)
    }
}
