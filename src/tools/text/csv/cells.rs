//! Splits the lines of a row into cells, as in RFC 4180.

use super::CsvError;

/// The separators that spreadsheets and databases write.
const SEPARATORS: &[u8] = b",;\t|";

/// The cells of one row, without their quotes.
#[derive(Default)]
pub(super) struct Cells {
    /// `None`: each of [`SEPARATORS`] ends a cell.
    pub(super) separator: Option<u8>,
    /// Whether spaces at the start of a cell are dropped.
    pub(super) skips_spaces: bool,
    /// The kinds of separators in the row.
    pub(super) seen: Vec<u8>,
    /// The separators in the row that a space follows.
    pub(super) spaced: usize,
    /// Whether the last line has ended within quotes.
    pub(super) is_open: bool,
    bytes: Vec<u8>,
    ends: Vec<usize>,
}

impl Cells {
    /// Begins a row with the line, or continues an open one.
    pub(super) fn push(&mut self, line: &[u8]) -> Result<(), CsvError> {
        if self.is_open {
            self.bytes.push(b'\n');
        } else {
            self.bytes.clear();
            self.ends.clear();
            self.seen.clear();
            self.spaced = 0;
        }
        let mut rest = line;
        loop {
            if !self.is_open {
                rest = if self.skips_spaces { without_spaces(rest) } else { rest };
                self.is_open = rest.first() == Some(&b'"');
                rest = &rest[usize::from(self.is_open)..];
            }
            if self.is_open {
                let Some(after) = self.push_quoted(rest) else { return Ok(()) };
                rest = without_spaces(after);
            } else {
                let end = rest.iter().position(|it| self.separates(*it)).unwrap_or(rest.len());
                self.bytes.extend_from_slice(&rest[..end]);
                rest = &rest[end..];
            }
            self.ends.push(self.bytes.len());
            let Some((&separator, after)) = rest.split_first() else { return Ok(()) };
            if !self.separates(separator) {
                return Err(CsvError::AfterQuote { column: self.ends.len() });
            }
            if !self.seen.contains(&separator) {
                self.seen.push(separator);
            }
            self.spaced += usize::from(after.first() == Some(&b' '));
            rest = after;
        }
    }

    /// Takes the text up to the closing quote, and returns the rest after that quote.
    fn push_quoted<'a>(&mut self, mut rest: &'a [u8]) -> Option<&'a [u8]> {
        while let Some(at) = memchr::memchr(b'"', rest) {
            let is_doubled = rest.get(at + 1) == Some(&b'"');
            self.bytes.extend_from_slice(&rest[..at + usize::from(is_doubled)]);
            if !is_doubled {
                self.is_open = false;
                return Some(&rest[at + 1..]);
            }
            rest = &rest[at + 2..];
        }
        self.bytes.extend_from_slice(rest);
        None
    }

    fn separates(&self, byte: u8) -> bool {
        self.separator.map_or_else(|| SEPARATORS.contains(&byte), |separator| separator == byte)
    }

    pub(super) fn count(&self) -> usize {
        self.ends.len()
    }

    /// The bytes of all cells.
    pub(super) fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// The text of a cell; empty beyond the last one.
    pub(super) fn text(&self, column: usize) -> Result<&str, CsvError> {
        let Some(&end) = self.ends.get(column) else { return Ok("") };
        let start = column.checked_sub(1).map_or(0, |before| self.ends[before]);
        str::from_utf8(&self.bytes[start..end]).map_err(|_| CsvError::NotUtf8)
    }
}

fn without_spaces(text: &[u8]) -> &[u8] {
    &text[text.iter().take_while(|byte| **byte == b' ').count()..]
}
