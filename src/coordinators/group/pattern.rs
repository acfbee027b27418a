//! Regular expressions over topic names (KIP-848), in RE2's syntax. A pattern has to match the
//! whole name. Matching takes time linear in the length of the name, so no pattern can block a
//! thread.

use regex::{Regex, RegexBuilder};

const LONGEST: usize = 32_000;
/// The memory limit for a compiled pattern, in bytes.
const COMPILED_AT_MOST: usize = 1 << 20;

/// Compiles a pattern so that it matches whole names.
///
/// # Errors
/// A description of what is wrong with the pattern.
pub(crate) fn compile(pattern: &str) -> Result<Regex, String> {
    if pattern.len() > LONGEST {
        return Err(format!("it has {} bytes; the limit is {LONGEST}", pattern.len()));
    }
    let build = |text: &str| {
        RegexBuilder::new(text)
            .size_limit(COMPILED_AT_MOST)
            .dfa_size_limit(COMPILED_AT_MOST)
            .build()
            .map_err(|error| error.to_string())
    };
    let pattern = with_ascii_classes(pattern);
    // The pattern has to be valid by itself: `a)|(b` would become valid inside the group below.
    build(&pattern)?;
    build(&format!("\\A(?:{pattern})\\z"))
}

/// In RE2, `\w`, `\d` and `\s` cover only ASCII. With all of Unicode, `\w{1,30}` is too large.
fn with_ascii_classes(pattern: &str) -> String {
    let (mut ascii, mut rest) = (String::new(), pattern.chars());
    while let Some(next) = rest.next() {
        match (next == '\\').then(|| rest.next()).flatten() {
            Some('w') => ascii.push_str("[[:word:]]"),
            Some('W') => ascii.push_str("[[:^word:]]"),
            Some('d') => ascii.push_str("[[:digit:]]"),
            Some('D') => ascii.push_str("[[:^digit:]]"),
            Some('s') => ascii.push_str("[[:space:]]"),
            Some('S') => ascii.push_str("[[:^space:]]"),
            escaped => ascii.extend([Some(next), escaped].into_iter().flatten()),
        }
    }
    ascii
}

#[cfg(test)]
mod tests {
    use super::compile;

    #[test]
    fn patterns_match_whole_names_and_invalid_ones_are_refused() {
        let orders = compile("orders|or.*s-[0-9]").unwrap();
        assert!(orders.is_match("orders") && orders.is_match("ors-7"));
        assert!(!orders.is_match("orders2") && !orders.is_match("my-orders"));
        for wrong in ["a)|(b", "[", "(?<name", "a{2,1}", "(a", "a**(?=b)", r"(a)\1"] {
            assert!(compile(wrong).is_err(), "{wrong}");
        }
        assert!(compile(&"a".repeat(32_001)).is_err());
        assert!(compile("((a{100}){100}){100}").is_err(), "it would take too much memory");
    }

    #[test]
    fn classes_cover_only_ascii_as_in_re2() {
        let names = compile(r"[\w.]{1,200}-\d+\S\\d").unwrap();
        assert!(names.is_match(r"shop.orders_eu-12x\d"));
        assert!(!names.is_match(r"bücher-12x\d"));
    }
}
