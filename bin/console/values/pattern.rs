//! Regular expressions for whole names. A pattern that a shell would read differently is refused.

use klog_mirror::TopicPattern;
use regex::Regex;

use super::text::pattern_error;

/// Whether a text has an operator that no topic's name has. So a dot in a name stays a dot.
pub fn is_pattern(text: &str) -> bool {
    text.contains(['*', '+', '?', '|', '['])
}

/// A regular expression that has to match a whole name.
pub fn whole_name(text: &str) -> Result<Regex, String> {
    no_glob(text)?;
    // The first parse only serves its error, which shows the expression as typed.
    Regex::new(text)
        .and_then(|_| Regex::new(&format!("^(?:{text})$")))
        .map_err(|e| pattern_error(&e))
}

/// [`whole_name`] with its text.
pub fn topic_pattern(text: &str) -> Result<TopicPattern, String> {
    Ok(TopicPattern { text: text.to_owned(), whole_name: whole_name(text)? })
}

/// A regular expression that a broker compiles. It is refused if it has a wildcard of the shell.
pub fn no_glob(text: &str) -> Result<String, String> {
    let Readings { of_shell, of_regex } = Readings::of(text);
    if of_regex == text {
        return Ok(text.to_owned());
    }
    if Regex::new(text).is_err() {
        return Err(format!(
            "a wildcard of the shell, not a regular expression: write '{of_shell}'"
        ));
    }
    Err(format!(
        "ambiguous: write '{of_shell}' for the names that a shell would match, or '{of_regex}' for this regular expression"
    ))
}

/// For each alternative of a pattern, the start that all of its names share.
pub fn prefixes(text: &str) -> Vec<&str> {
    fn prefix(text: &str) -> &str {
        let end = text.find(|it: char| !it.is_alphanumeric() && !"-_.".contains(it));
        let (start, rest) = text.split_at(end.unwrap_or(text.len()));
        if rest.starts_with(['*', '+']) { start.strip_suffix('.').unwrap_or(start) } else { start }
    }
    if text.contains('(') { vec![prefix(text)] } else { text.split('|').map(prefix).collect() }
}

/// Both readings of a pattern, each as a regular expression without a second reading.
#[derive(Default)]
struct Readings {
    of_shell: String,
    of_regex: String,
}

impl Readings {
    fn of(text: &str) -> Readings {
        // With such syntax, `logs?-.*` has an optional letter. A star after a letter is still a slip.
        let is_regex = text.contains(['\\', '(', '{', '+', '^', '$']) || text.contains(".*");
        let mut readings = Readings::default();
        let mut before = "|";
        let mut tokens = tokens(text).peekable();
        while let Some(token) = tokens.next() {
            let is_plain = before.chars().all(|it| it.is_alphanumeric() || "-_:/@ ".contains(it));
            let is_wildcard = match token {
                "*" => is_plain || matches!(before, "|" | "(" | "^"),
                "?" => before == "|" || is_plain && !is_regex,
                _ => false,
            };
            let is_repeated = matches!(tokens.peek(), Some(&("*" | "?")));
            if is_wildcard {
                readings.of_shell += if token == "*" { ".*" } else { "." };
                readings.of_regex += if token == "*" { "{0,}" } else { "{0,1}" };
                // A further wildcard repeats nothing either.
                before = "|";
                continue;
            }
            if let Some(class) = token.strip_prefix("[!") {
                readings.of_shell += &format!("[^{class}");
                readings.of_regex += &format!("[\\!{class}");
            } else {
                let is_dot = token == "." && !is_regex && !is_repeated;
                readings.of_shell += if is_dot { "\\." } else { token };
                readings.of_regex += token;
            }
            before = token;
        }
        readings
    }
}

/// Splits a pattern into escapes, classes and single characters.
fn tokens(mut rest: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let mut depth = 0_usize;
        let mut is_escaped = false;
        let is_last = |(_, it): &(usize, char)| {
            match it {
                _ if is_escaped => is_escaped = false,
                '\\' => is_escaped = true,
                '[' => depth += 1,
                ']' => depth = depth.saturating_sub(1),
                _ => {}
            }
            depth == 0 && !is_escaped
        };
        let end =
            rest.char_indices().find(is_last).map_or(rest.len(), |(at, it)| at + it.len_utf8());
        let token = &rest[..end];
        rest = &rest[end..];
        Some(token).filter(|token| !token.is_empty())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wildcard_of_the_shell_is_refused_with_both_spellings() {
        for (glob, meant) in [
            ("connect-*", "'connect-.*'"),
            ("*", "'.*'"),
            ("*-dlq", "'.*-dlq'"),
            ("*.dlq", r"'.*\.dlq'"),
            ("orders?", "'orders.'"),
            ("shard-??", "'shard-..'"),
            ("a-*|b-*", "'a-.*|b-.*'"),
            ("^(connect-*)$", "'^(connect-.*)$'"),
            ("prod.*.orders-*", "'prod.*.orders-.*'"),
            ("t-[!0-9]", "'t-[^0-9]'"),
        ] {
            let error = whole_name(glob).unwrap_err();
            assert!(error.contains(&format!("write {meant}")), "{glob}: {error}");
            let Readings { of_shell, of_regex } = Readings::of(glob);
            assert!(whole_name(&of_shell).is_ok(), "{of_shell}");
            assert!(Regex::new(glob).is_err() || whole_name(&of_regex).is_ok(), "{of_regex}");
        }
    }

    #[test]
    fn regular_expressions_keep_their_meaning() {
        for (pattern, name) in [
            ("a.*", "ab"),
            ("[0-9]*", "12"),
            ("(ab)*", "abab"),
            (r"t\d*", "t1"),
            ("[a*]+", "a"),
            ("orders(-eu)?", "orders"),
            ("logs?-.*", "log-1"),
            ("(?i)a.*?", "Ab"),
            ("[[:alpha:]]*", "ab"),
            ("a|b", "b"),
            ("", ""),
        ] {
            assert!(whole_name(pattern).is_ok_and(|it| it.is_match(name)), "{pattern}");
        }
    }

    #[test]
    fn prefix_ends_before_the_first_operator() {
        assert_eq!(prefixes("team-a.*|b-[0-9]|.*"), ["team-a", "b-", ""]);
        assert_eq!(prefixes("team.(a|b)"), ["team."]);
    }
}
