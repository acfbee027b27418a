//! Turns the rows of a CSV file into JSON objects, with the names of its header. A cell is a
//! string unless the user says otherwise: `007` and `1.234` have no type of their own.

mod cells;
#[cfg(test)]
mod tests;

use std::collections::HashSet;

use super::json_out::string;
use cells::Cells;

/// The user's statements about a file.
#[derive(Clone, Debug, Default)]
pub struct CsvOptions {
    /// `None`: a line `sep=;`, or else the header, shows the separator.
    pub separator: Option<u8>,
    /// The columns whose cells are JSON, such as numbers.
    pub json_columns: Vec<String>,
    /// The column of the key, which the header must have.
    pub key_column: Option<String>,
    /// A cell with this text is null.
    pub null_marker: Option<Vec<u8>>,
    /// The limit for a row of several lines.
    pub max_bytes: usize,
}

/// A row that has no certain meaning. Columns and lines count from 1.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CsvError {
    #[error("it is not UTF-8")]
    NotUtf8,
    #[error("it has NUL bytes, so it is not text")]
    Binary,
    #[error("text follows the closing quote in column {column}")]
    AfterQuote { column: usize },
    #[error("a quote in it is never closed")]
    Unclosed,
    #[error("the header has both {0:?} and {1:?} between its names")]
    TwoSeparators(char, char),
    #[error("the header has the name {0:?} twice")]
    DuplicateName(String),
    #[error("the header has no column {name:?}, only {names}")]
    NoSuchColumn { name: String, names: String },
    #[error("column {column} has data, but no name in line {header}")]
    Unnamed { column: usize, header: u64 },
    #[error("the number of cells is {found}, but {expected} in line {line}")]
    Width { found: usize, expected: usize, line: u64 },
    #[error("it repeats the header")]
    RepeatedHeader,
    #[error("column {name:?} has {cell:?}, which is not JSON")]
    NotJson { name: String, cell: String },
}

/// The meaning of a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CsvLine {
    /// The header. A number among its names suggests that it is a row of data.
    Header { has_number: bool },
    /// The end of a row, which [`CsvRows::object`] converts.
    Row,
    /// An empty row, `sep=;`, or a part of a row that the next line continues.
    Other,
}

/// Reads one file line by line.
pub struct CsvRows {
    options: CsvOptions,
    cells: Cells,
    /// Empty before the header.
    columns: Vec<Column>,
    header_line: u64,
    /// The number of cells in the first row of data, and its line.
    width: Option<(usize, u64)>,
    row_line: u64,
}

struct Column {
    /// Empty for a column without a name, which must have no data.
    name: String,
    /// `"name":`
    label: Vec<u8>,
    is_json: bool,
}

impl CsvRows {
    pub fn new(options: CsvOptions) -> CsvRows {
        let mut cells = Cells::default();
        cells.separator = options.separator;
        cells.skips_spaces = true;
        CsvRows { options, cells, columns: Vec::new(), header_line: 0, width: None, row_line: 0 }
    }

    /// The line in which the latest row begins.
    pub fn row_line(&self) -> u64 {
        self.row_line
    }

    /// Whether the next line continues a quoted cell.
    pub fn is_open(&self) -> bool {
        self.cells.is_open
    }

    pub fn has_header(&self) -> bool {
        !self.columns.is_empty()
    }

    /// Reads line `number`, without its line end.
    ///
    /// # Errors
    /// If quotes are misplaced, or the header is unusable.
    pub fn push(&mut self, line: &[u8], number: u64) -> Result<CsvLine, CsvError> {
        if !self.is_open() {
            self.row_line = number;
            if line.trim_ascii().is_empty() {
                return Ok(CsvLine::Other);
            }
            if let Some(separator) = announced_separator(line).filter(|_| !self.has_header()) {
                self.cells.separator.get_or_insert(separator);
                return Ok(CsvLine::Other);
            }
        }
        if memchr::memchr(0, line).is_some() {
            return Err(CsvError::Binary);
        }
        self.cells.push(line)?;
        if self.is_open() {
            let fits = self.cells.bytes().len() <= self.options.max_bytes;
            return if fits { Ok(CsvLine::Other) } else { Err(CsvError::Unclosed) };
        }
        let is_blank = self.cells.bytes().trim_ascii().is_empty();
        if is_blank && (self.cells.count() > 1 || !self.has_header()) {
            return Ok(CsvLine::Other);
        }
        if self.has_header() { Ok(CsvLine::Row) } else { self.read_header() }
    }

    fn read_header(&mut self) -> Result<CsvLine, CsvError> {
        if let [one, other, ..] = self.cells.seen[..] {
            return Err(CsvError::TwoSeparators(one.into(), other.into()));
        }
        let mut names = HashSet::new();
        for at in 0..self.cells.count() {
            let name = self.cells.text(at)?.trim();
            if !name.is_empty() && !names.insert(name) {
                return Err(CsvError::DuplicateName(name.to_owned()));
            }
            let mut label = Vec::new();
            string(&mut label, name);
            label.push(b':');
            let is_json = self.options.json_columns.iter().any(|it| it == name);
            self.columns.push(Column { name: name.to_owned(), label, is_json });
        }
        let mut needed = self.options.json_columns.iter().chain(&self.options.key_column);
        if let Some(name) = needed.find(|name| !names.contains(name.as_str())) {
            let names = Vec::from_iter(self.columns.iter().map(|column| column.name.as_str()));
            let names = shortened(&names.join(", "));
            return Err(CsvError::NoSuchColumn { name: name.clone(), names });
        }
        let is_number = |name: &&str| name.bytes().all(|it| b"0123456789.-".contains(&it));
        let has_number = names.iter().any(is_number);
        // A header with one name leaves the separator open. Any separator in a row is then an
        // error, which exposes a title above the real header.
        self.cells.separator = self.cells.separator.or(self.cells.seen.first().copied());
        let separators = self.columns.len() - 1;
        self.cells.skips_spaces = separators > 0 && self.cells.spaced == separators;
        self.header_line = self.row_line;
        Ok(CsvLine::Header { has_number })
    }

    /// The JSON for the row that [`Self::push`] has completed.
    ///
    /// # Errors
    /// If the row does not fit the header.
    pub fn object(&mut self) -> Result<Vec<u8>, CsvError> {
        self.check_width()?;
        let mut out = Vec::with_capacity(self.cells.bytes().len() + 16 * self.columns.len());
        let mut is_header = self.columns.len() > 1;
        for at in 0..self.cells.count() {
            let cell = self.cells.text(at)?;
            let Some(column) = self.columns.get(at).filter(|it| !it.name.is_empty()) else {
                if cell.trim().is_empty() {
                    continue;
                }
                return Err(CsvError::Unnamed { column: at + 1, header: self.header_line });
            };
            is_header = is_header && cell.trim_start_matches('\u{feff}').trim() == column.name;
            out.push(if out.is_empty() { b'{' } else { b',' });
            out.extend_from_slice(&column.label);
            self.write_cell(&mut out, column, cell)?;
        }
        if is_header {
            return Err(CsvError::RepeatedHeader);
        }
        out.push(b'}');
        Ok(out)
    }

    /// The rows may differ from the header in separators at their end, but not from each other: a
    /// separator in a cell without quotes shifts the cells after it.
    fn check_width(&mut self) -> Result<(), CsvError> {
        let found = self.cells.count();
        let named = self.columns.iter().rposition(|it| !it.name.is_empty()).map_or(0, |at| at + 1);
        let has_more_data = (self.columns.len()..found).any(|at| self.cells.text(at) != Ok(""));
        if found < named || has_more_data {
            let expected = self.columns.len();
            return Err(CsvError::Width { found, expected, line: self.header_line });
        }
        let (expected, line) = *self.width.get_or_insert((found, self.row_line));
        if found == expected { Ok(()) } else { Err(CsvError::Width { found, expected, line }) }
    }

    fn write_cell(&self, out: &mut Vec<u8>, column: &Column, cell: &str) -> Result<(), CsvError> {
        let is_marked = self.options.null_marker.as_deref() == Some(cell.as_bytes());
        if is_marked || (column.is_json && cell.trim().is_empty()) {
            out.extend_from_slice(b"null");
        } else if column.is_json {
            let not_json =
                |_| CsvError::NotJson { name: column.name.clone(), cell: shortened(cell) };
            klog_schema::json::append_compact(cell.as_bytes(), out).map_err(not_json)?;
        } else {
            string(out, cell);
        }
        Ok(())
    }
}

/// The separator in Excel's line `sep=;`.
fn announced_separator(line: &[u8]) -> Option<u8> {
    let line = line.strip_prefix(b"\"").and_then(|it| it.strip_suffix(b"\"")).unwrap_or(line);
    let (separator, rest) = line.strip_prefix(b"sep=")?.split_first()?;
    (separator.is_ascii() && rest.iter().all(|byte| byte == separator)).then_some(*separator)
}

fn shortened(text: &str) -> String {
    klog_base::shortened(text, 200).into_owned()
}
