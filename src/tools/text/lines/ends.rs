//! Finds line ends that are a CR alone, as in Excel's "CSV (Macintosh)".

/// Replaces each CR that ends a line by LF.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LoneCr {
    /// No LF so far. A CR ends lines if the whole input is text without any LF.
    Undecided,
    /// A CR is data.
    Data,
    /// A CR without LF ends a line.
    LineEnd,
}

impl LoneCr {
    /// Converts the bytes in `buffer` from `from` on. `is_all` says that the decision cannot wait
    /// for further bytes, and `at_end` that none follow.
    pub fn convert(&mut self, buffer: &mut [u8], from: usize, is_all: bool, at_end: bool) {
        // The previous piece may have ended with a CR.
        let mut from = from.saturating_sub(1);
        if *self == LoneCr::Undecided {
            if memchr::memchr(b'\n', &buffer[from..]).is_some() {
                *self = LoneCr::Data;
            } else if is_all {
                let is_text = buffer.iter().all(|byte| matches!(byte, b'\t' | b'\r' | b' '..));
                let has_cr = memchr::memchr(b'\r', buffer).is_some();
                *self = if is_text && has_cr { LoneCr::LineEnd } else { LoneCr::Data };
                from = 0;
            }
        }
        if *self != LoneCr::LineEnd {
            return;
        }
        while let Some(at) = memchr::memchr(b'\r', &buffer[from..]) {
            from += at + 1;
            if buffer.get(from).map_or(at_end, |next| *next != b'\n') {
                buffer[from - 1] = b'\n';
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Converts the text byte by byte.
    fn converted(mut state: LoneCr, text: &str) -> String {
        let mut buffer = Vec::new();
        for (from, byte) in text.bytes().enumerate() {
            buffer.push(byte);
            state.convert(&mut buffer, from, false, false);
        }
        state.convert(&mut buffer, text.len(), true, true);
        String::from_utf8(buffer).expect("it is text")
    }

    #[test]
    fn cr_ends_lines_only_in_text_without_lf() {
        assert_eq!(converted(LoneCr::Undecided, "a\rb\r"), "a\nb\n");
        for kept in ["a\rb\n", "a\r\nb\rc", "\0\r\x01"] {
            assert_eq!(converted(LoneCr::Undecided, kept), kept);
        }
        assert_eq!(converted(LoneCr::LineEnd, "a\r\nb\rc\nd\r"), "a\r\nb\nc\nd\n");
    }
}
