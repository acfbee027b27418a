//! Decodes text input and splits it into records.

mod encoding;
mod ends;

use bytes::{Buf as _, Bytes};
use memchr::memmem::Finder;

pub use encoding::{NotText, TextStream};
pub use ends::LoneCr;

/// Splits text at a delimiter.
pub struct Lines {
    delimiter: Finder<'static>,
    /// Whether lines end with CR LF. The first line decides; `None` before it.
    crlf: Option<bool>,
}

impl Lines {
    /// Splits at these bytes. All other bytes are data.
    pub fn split_at(delimiter: &[u8]) -> Lines {
        Lines { delimiter: Finder::new(delimiter).into_owned(), crlf: Some(false) }
    }

    /// Splits at the line ends of Unix or Windows. If the first line ends with LF alone, a CR is
    /// data.
    pub fn text() -> Lines {
        Lines { delimiter: Finder::new(b"\n").into_owned(), crlf: None }
    }

    /// Splits at LF and at CR LF, in any mix.
    pub fn any_text() -> Lines {
        Lines { crlf: Some(true), ..Lines::text() }
    }

    /// Removes the next record from `rest`, and returns it without its delimiter.
    pub fn next(&mut self, rest: &mut Bytes) -> Option<Bytes> {
        if rest.is_empty() {
            return None;
        }
        let Some(at) = self.delimiter.find(rest) else { return Some(std::mem::take(rest)) };
        let mut text = rest.split_to(at);
        rest.advance(self.delimiter.needle().len());
        let ends_with_cr = text.ends_with(b"\r");
        if *self.crlf.get_or_insert(ends_with_cr) && ends_with_cr {
            text.truncate(text.len() - 1);
        }
        Some(text)
    }

    /// Whether lines end with CR LF; false before the first line.
    pub fn have_crlf(&self) -> bool {
        self.crlf == Some(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn split(mut lines: Lines, blocks: &[&'static str]) -> Vec<Bytes> {
        let mut blocks: Vec<Bytes> =
            blocks.iter().map(|b| Bytes::from_static(b.as_bytes())).collect();
        blocks
            .iter_mut()
            .flat_map(|block| std::iter::from_fn(|| lines.next(block)).collect::<Vec<_>>())
            .collect()
    }

    #[test]
    fn first_line_decides_whether_a_cr_is_data() {
        let windows = split(Lines::text(), &["a\r\n\r\n", "b\nc\r\r\nd"]);
        assert_eq!(windows, ["a", "", "b", "c\r", "d"]);
        assert_eq!(split(Lines::text(), &["a\nb\r\n"]), ["a", "b\r"]);
    }

    #[test]
    fn custom_delimiter_keeps_all_other_bytes() {
        assert_eq!(split(Lines::split_at(b"\n"), &["a\r\nb"]), ["a\r", "b"]);
        assert_eq!(split(Lines::split_at(b"--"), &["a\n--b--"]), ["a\n", "b"]);
    }
}
