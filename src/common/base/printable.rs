//! Escapes text from outside, so that it cannot influence a terminal.

use std::fmt::Write as _;

/// Formats bytes as text that cannot influence the terminal: escapes control characters, changes of
/// the writing direction, and bytes that are not UTF-8.
pub fn printable(bytes: &[u8]) -> String {
    let mut out = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        for letter in chunk.valid().chars() {
            match letter {
                '\n' => out.push_str(r"\n"),
                '\r' => out.push_str(r"\r"),
                '\t' => out.push_str(r"\t"),
                // Writing to a string cannot fail.
                letter if letter.is_ascii_control() => {
                    let _ = write!(out, r"\x{:02x}", u32::from(letter));
                }
                letter if letter.is_control() || changes_direction(letter) => {
                    let _ = write!(out, "{}", letter.escape_unicode());
                }
                letter => out.push(letter),
            }
        }
        for byte in chunk.invalid() {
            let _ = write!(out, r"\x{byte:02x}");
        }
    }
    out
}

/// As [`printable`], for a message with outside text. Only an indented line may follow another, so
/// that the text cannot pose as a message or hint of klog's.
pub fn printable_message(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for (at, line) in text.split('\n').enumerate() {
        if at > 0 {
            out.push_str(if line.starts_with(' ') { "\n" } else { "\n  " });
        }
        out.push_str(&printable(line.as_bytes()));
    }
    out
}

/// Whether bytes are text without other controls than tabs and line feeds.
pub fn is_inert(bytes: &[u8]) -> bool {
    let is_active =
        |it: char| it.is_control() && !matches!(it, '\n' | '\t') || changes_direction(it);
    str::from_utf8(bytes).is_ok_and(|text| !text.contains(is_active))
}

/// Applies [`printable`] to the bytes after `from`, but keeps tabs and line feeds.
pub fn escape_for_terminal(out: &mut Vec<u8>, from: usize) {
    for piece in out.split_off(from).split_inclusive(|byte| matches!(byte, b'\n' | b'\t')) {
        let has_end = matches!(piece.last(), Some(b'\n' | b'\t'));
        let (text, end) = piece.split_at(piece.len() - usize::from(has_end));
        out.extend_from_slice(printable(text).as_bytes());
        out.extend_from_slice(end);
    }
}

/// Escapes the controls, line separators and changes of direction that JSON allows in strings, in
/// the JSON after `from`. The values stay the same.
pub fn escape_json(out: &mut Vec<u8>, from: usize) {
    // The first bytes of all these characters. Without an early exit, the loop is vectorised.
    let is_suspect = |byte: u8| (byte == 0x7f) | (byte | 0x20 == 0xe2);
    if !out[from..].iter().fold(false, |found, byte| found | is_suspect(*byte)) {
        return;
    }
    let json = out.split_off(from);
    let mut rest = &json[..];
    while let Some(at) = rest.iter().position(|byte| is_suspect(*byte)) {
        out.extend_from_slice(&rest[..at]);
        let length = (rest[at].leading_ones() as usize).clamp(1, rest.len() - at);
        let bytes = &rest[at..at + length];
        match str::from_utf8(bytes).ok().and_then(|text| text.chars().next()) {
            Some(it)
                if it.is_control()
                    || changes_direction(it)
                    || matches!(it, '\u{2028}' | '\u{2029}') =>
            {
                out.extend_from_slice(format!("\\u{:04x}", u32::from(it)).as_bytes());
            }
            _ => out.extend_from_slice(bytes),
        }
        rest = &rest[at + length..];
    }
    out.extend_from_slice(rest);
}

fn changes_direction(letter: char) -> bool {
    matches!(letter, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_and_lines_keep_their_form() {
        let mut json = "\u{9b}\"€°\x7f\u{9b}\u{202e}\"\n".as_bytes().to_vec();
        escape_json(&mut json, 2);
        assert_eq!(json, "\u{9b}\"€°\\u007f\\u009b\\u202e\"\n".as_bytes());
        let mut lines = b"a\t\x1b[2J\n\xff".to_vec();
        assert!(!is_inert(&lines[..7]));
        escape_for_terminal(&mut lines, 0);
        assert_eq!(lines, b"a\t\\x1b[2J\n\\xff");
        assert!(is_inert(&lines));
    }

    #[test]
    fn control_characters_and_broken_utf8_are_escaped() {
        assert_eq!(printable("é 😀 \\n".as_bytes()), "é 😀 \\n");
        assert_eq!(printable(b"\x1b[31mred\tb\r\n\0\x7f"), r"\x1b[31mred\tb\r\n\x00\x7f");
        assert_eq!(printable(b"caf\xe9\xff!"), r"caf\xe9\xff!");
        assert_eq!(printable("\u{9b}31m\u{202e}".as_bytes()), r"\u{9b}31m\u{202e}");
    }
}
