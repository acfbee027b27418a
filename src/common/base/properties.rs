//! Java properties files.

/// A property of a file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Property {
    /// The line where it begins, counted from 1.
    pub line: usize,
    /// The name, without escapes.
    pub name: String,
    /// The value, without escapes. `None` if the line has no separator; Java reads an empty value
    /// there.
    pub value: Option<String>,
}

/// Parses text as `java.util.Properties` does: `name=value`, `name: value` or `name value`. `#` and
/// `!` begin comments. A backslash at the end of a line continues the line.
pub fn parse_properties(text: &str) -> Vec<Property> {
    // Java accepts all three line ends.
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let mut properties = Vec::new();
    let mut lines = text.split('\n').enumerate();
    while let Some((at, line)) = lines.next() {
        let mut logical = line.trim_start().to_owned();
        if logical.is_empty() || logical.starts_with(['#', '!']) {
            continue;
        }
        while logical.bytes().rev().take_while(|byte| *byte == b'\\').count() % 2 == 1 {
            logical.pop();
            logical.push_str(lines.next().map_or("", |(_, next)| next.trim_start()));
        }
        let (name, value) = split(&logical);
        properties.push(Property {
            line: at + 1,
            name: unescape(name),
            value: value.map(unescape),
        });
    }
    properties
}

/// Splits a line at its first unescaped `=`, `:` or space.
fn split(line: &str) -> (&str, Option<&str>) {
    let mut escaped = false;
    let end = line.char_indices().find(|(_, letter)| {
        let separates = !escaped && (matches!(letter, '=' | ':') || letter.is_whitespace());
        escaped = !escaped && *letter == '\\';
        separates
    });
    let Some((end, _)) = end else { return (line, None) };
    let rest = line[end..].trim_start();
    (&line[..end], Some(rest.strip_prefix(['=', ':']).unwrap_or(rest).trim_start()))
}

fn unescape(text: &str) -> String {
    // Java escapes a character beyond 16 bits as two surrogates.
    let mut out = Vec::with_capacity(text.len());
    let mut letters = text.chars();
    while let Some(letter) = letters.next() {
        let letter = match letter {
            '\\' => match letters.next() {
                Some('t') => '\t',
                Some('n') => '\n',
                Some('r') => '\r',
                Some('f') => '\u{c}',
                Some('u') => {
                    let code: String = letters.by_ref().take(4).collect();
                    out.push(u16::from_str_radix(&code, 16).unwrap_or(0xfffd));
                    continue;
                }
                Some(other) => other,
                None => break,
            },
            other => other,
        };
        out.extend_from_slice(letter.encode_utf16(&mut [0; 2]));
    }
    String::from_utf16_lossy(&out)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Vec<(usize, String, Option<String>)> {
        parse_properties(text).into_iter().map(|it| (it.line, it.name, it.value)).collect()
    }

    fn property(line: usize, name: &str, value: &str) -> (usize, String, Option<String>) {
        (line, name.to_owned(), Some(value.to_owned()))
    }

    #[test]
    fn separators_comments_and_escapes_follow_java() {
        let text =
            "# comment\n\ta = 1 \n\n! x\nb:2\nc 3\nf\\=g=\\u0041\\t\\\\\nd=\\u00e9\\ud83d\\ude00\n";
        let wanted = [
            property(2, "a", "1 "),
            property(5, "b", "2"),
            property(6, "c", "3"),
            property(7, "f=g", "A\t\\"),
            property(8, "d", "\u{e9}\u{1f600}"),
        ];
        assert_eq!(parse(text), wanted);
        assert_eq!(parse("name"), [(1, "name".to_owned(), None)]);
    }

    #[test]
    fn lines_end_and_continue_in_every_style() {
        let wanted = [property(1, "a", "1"), property(3, "b", "23"), property(5, "c", "")];
        for end in ["\n", "\r\n", "\r"] {
            let text = ["a=1", "", "b=2\\", "  3", "c="].join(end);
            assert_eq!(parse(&text), wanted, "{end:?}");
        }
    }
}
