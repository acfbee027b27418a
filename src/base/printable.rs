//! Keys and values for a table on a terminal.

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

fn changes_direction(letter: char) -> bool {
    matches!(letter, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_and_broken_utf8_are_escaped() {
        assert_eq!(printable("é 😀 \\n".as_bytes()), "é 😀 \\n");
        assert_eq!(printable(b"\x1b[31mred\tb\r\n\0\x7f"), r"\x1b[31mred\tb\r\n\x00\x7f");
        assert_eq!(printable(b"caf\xe9\xff!"), r"caf\xe9\xff!");
        assert_eq!(printable("\u{9b}31m\u{202e}".as_bytes()), r"\u{9b}31m\u{202e}");
    }
}
