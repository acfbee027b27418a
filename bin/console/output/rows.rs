//! Lists: a table for people, JSON lines or tab-separated values for programs.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use serde::Serialize;
use serde_json::Value;

use super::table::{Layout, NO_BREAK_SPACE, Screen, join_items};
use super::{ListFormat, Stdout, stderr, terminal};
use klog_base::printable;

/// A line of a list. serde makes its JSON.
pub trait Row: Serialize {
    /// The table's columns, named as in the JSON.
    const HEADER: &'static [&'static str];

    /// Columns of numbers. They are aligned to the right.
    const NUMBERS: &'static [&'static str] = &[];

    /// Columns of text, which a table may wrap.
    const TEXT: &'static [&'static str] = TEXT;

    /// Columns that a narrow terminal does without; the first of them goes first.
    const WIDE_ONLY: &'static [&'static str] = &[];

    /// The JSON field of each column, as text. An absent value or an empty list is `-`.
    fn fields(&self) -> Vec<String> {
        let row = serde_json::to_value(self).expect("JSON can hold the fields of a row");
        Self::HEADER.iter().map(|column| cell(&row[column])).collect()
    }

    /// The cells of a table's row, if they differ from the fields.
    fn cells(&self) -> Vec<String> {
        self.fields()
    }

    /// The values of a plain line, if they differ from the table's.
    fn plain(&self) -> Vec<String> {
        self.cells()
    }

    /// Whether the row reports something that is wrong. Such rows are red.
    fn is_bad(&self) -> bool {
        false
    }
}

fn cell(field: &Value) -> String {
    match field {
        Value::Null => "-".to_owned(),
        Value::String(text) => text.clone(),
        Value::Array(items) if items.is_empty() => "-".to_owned(),
        Value::Array(items) => Vec::from_iter(items.iter().map(cell)).join(","),
        Value::Bool(_) | Value::Number(_) | Value::Object(_) => field.to_string(),
    }
}

/// Columns that hold text in every list that has them.
const TEXT: &[&str] = &[
    "value",
    "detail",
    "DETAIL",
    "what_is_wrong",
    "remark",
    "remarks",
    "damaged",
    "codecs",
    "its_batch",
    "its_marker",
];

/// The same in tables of records.
const RECORD_TEXT: &[&str] = &["key", "value", "headers", "damaged"];

/// A list without an end is printed in tables of so many rows, which bounds memory and waiting.
const STREAMED_ROWS: usize = 1000;

/// Prints rows: JSON and plain lines at once, a table once it is complete.
pub struct Rows<R: Row> {
    format: ListFormat,
    /// Rows of the next table.
    waiting: Vec<R>,
    /// The first rows of the parts of the next table, as indexes of `waiting`.
    parts: Vec<usize>,
    rows_per_table: usize,
    is_empty: bool,
    titled: bool,
    out: Stdout,
}

impl<R: Row> Rows<R> {
    /// An empty list.
    pub fn new(format: ListFormat) -> Rows<R> {
        Rows {
            format,
            waiting: Vec::new(),
            parts: Vec::new(),
            rows_per_table: usize::MAX,
            is_empty: true,
            titled: false,
            out: Stdout::of(format),
        }
    }

    /// A list that begins with these rows.
    ///
    /// # Errors
    /// If stdout cannot be written.
    pub fn of(format: ListFormat, first: impl IntoIterator<Item = R>) -> anyhow::Result<Rows<R>> {
        let mut rows = Rows::new(format);
        rows.extend(first)?;
        Ok(rows)
    }

    /// An empty list that may become long: its table comes in pieces.
    pub fn streamed(format: ListFormat) -> Rows<R> {
        Rows { rows_per_table: STREAMED_ROWS, ..Rows::new(format) }
    }

    /// Adds one row.
    ///
    /// # Errors
    /// If stdout cannot be written.
    pub fn push(&mut self, row: R) -> anyhow::Result<()> {
        self.is_empty = false;
        match self.format {
            ListFormat::Table => {
                self.waiting.push(row);
                let is_full = self.waiting.len() >= self.rows_per_table;
                return if is_full { self.flush() } else { Ok(()) };
            }
            ListFormat::Json => serde_json::to_writer(self.out.buffer(), &row)?,
            ListFormat::Plain => {
                let values = row.plain();
                let values: Vec<String> =
                    values.iter().map(|value| printable(value.as_bytes())).collect();
                self.out.buffer().extend_from_slice(values.join("\t").as_bytes());
            }
        }
        self.out.buffer().push(b'\n');
        self.out.spill()
    }

    /// Adds several rows.
    ///
    /// # Errors
    /// If stdout cannot be written.
    pub fn extend(&mut self, rows: impl IntoIterator<Item = R>) -> anyhow::Result<()> {
        rows.into_iter().try_for_each(|row| self.push(row))
    }

    /// Prints the rest.
    ///
    /// # Errors
    /// If stdout cannot be written.
    pub fn finish(mut self) -> anyhow::Result<()> {
        self.flush()
    }

    /// Prints the rest. An empty list is answered on stderr, with the command that would change it.
    ///
    /// # Errors
    /// If stdout cannot be written.
    pub fn finish_or(mut self, answer: impl FnOnce() -> String) -> anyhow::Result<()> {
        if self.is_empty {
            stderr::note(answer());
        }
        self.flush()
    }

    /// Begins a table of its own under a title.
    ///
    /// # Errors
    /// If stdout cannot be written.
    pub fn title(&mut self, title: &str) -> anyhow::Result<()> {
        self.flush()?;
        if std::mem::replace(&mut self.titled, true) {
            self.out.buffer().push(b'\n');
        }
        self.out.buffer().extend_from_slice(title.as_bytes());
        self.out.buffer().push(b'\n');
        Ok(())
    }

    /// Begins a part of the list. Each part becomes a table of its own if the whole list would not
    /// fit the terminal.
    pub fn begin_part(&mut self) {
        if self.parts.is_empty() {
            self.parts.push(0);
        }
        self.parts.push(self.waiting.len());
    }

    /// Prints the waiting rows as a table of their own.
    ///
    /// # Errors
    /// If stdout cannot be written.
    pub fn flush(&mut self) -> anyhow::Result<()> {
        if !self.waiting.is_empty() {
            let layout = Layout {
                header: R::HEADER,
                numbers: R::NUMBERS,
                text: R::TEXT,
                wide: R::WIDE_ONLY,
            };
            let screen = screen();
            let table = |rows: &[R]| {
                layout.render(screen, rows.iter().map(|row| (row.cells(), row.is_bad())))
            };
            let all = &self.waiting;
            let is_one = self.parts.is_empty()
                || screen.wide
                || layout.fits(screen, all.iter().map(R::cells));
            let text = if is_one {
                table(all)
            } else {
                let ends = self.parts.iter().skip(1).copied().chain([all.len()]);
                let parts = self.parts.iter().zip(ends).filter(|(start, end)| *start < end);
                parts.map(|(start, end)| table(&all[*start..end])).collect::<Vec<_>>().join("\n")
            };
            self.out.buffer().extend_from_slice(text.as_bytes());
            self.waiting.clear();
            self.parts.clear();
        }
        self.out.flush()
    }
}

/// Items for stdout, separated by two spaces, in as many lines as the terminal needs.
pub fn items(items: &[String]) -> String {
    let items: Vec<String> = items.iter().map(|item| printable(item.as_bytes())).collect();
    join_items(&items, terminal::width(&std::io::stdout()))
}

/// An absent value is a dash.
pub fn or_dash<T: ToString>(value: &Option<T>) -> String {
    value.as_ref().map_or("-".to_owned(), T::to_string)
}

/// A table of records for stdout, in pieces: the heading, and then each row.
pub fn table_pieces(header: &[&str], rows: impl Iterator<Item = Vec<String>>) -> Vec<String> {
    let layout = Layout { header, numbers: &[], text: RECORD_TEXT, wide: &[] };
    layout.render_each(screen(), rows.map(|cells| (cells, false)))
}

/// A table of records for stdout, with aligned numbers; the others are as in [`Row`].
pub fn aligned(
    header: &[&str],
    numbers: &[&str],
    wide_only: &[&str],
    rows: impl Iterator<Item = (Vec<String>, bool)>,
) -> String {
    Layout { header, numbers, text: RECORD_TEXT, wide: wide_only }.render(screen(), rows)
}

/// True with `--wide`.
static WIDE: AtomicBool = AtomicBool::new(false);

/// Lets all tables show all columns.
pub fn set_wide(wide: bool) {
    WIDE.store(wide, Relaxed);
}

fn screen() -> Screen {
    let width = terminal::width(&std::io::stdout());
    Screen { width, wide: WIDE.load(Relaxed), coloured: Stdout::is_coloured() }
}

/// Keeps a text in one line of a table's cell: it is not broken at its spaces.
pub fn together(text: &str) -> String {
    text.replace(' ', NO_BREAK_SPACE)
}

/// On a terminal with fewer columns, times are shortened.
const NARROW: usize = 110;

/// Whether stdout is a narrow terminal.
pub fn is_narrow() -> bool {
    terminal::width(&std::io::stdout()).is_some_and(|width| width < NARROW)
}
