//! `ssl.principal.mapping.rules`: from the subject of a certificate to the name of a principal.

use regex::{Captures, Regex};

/// Rules that are tried in their order. The first one whose pattern matches the whole subject applies.
#[derive(Clone, Debug)]
pub struct PrincipalRules(Vec<Rule>);

#[derive(Clone, Debug)]
enum Rule {
    /// The subject itself.
    Default,
    Replace {
        pattern: Regex,
        replacement: String,
        case: Case,
    },
}

#[derive(Clone, Copy, Debug)]
enum Case {
    Same,
    Lower,
    Upper,
}

impl PrincipalRules {
    /// Reads `DEFAULT` and `RULE:PATTERN/REPLACEMENT/`, with L or U behind it for lower or upper case,
    /// separated by commas.
    ///
    /// # Errors
    /// A description of the fault and its place.
    pub fn parse(text: &str) -> Result<PrincipalRules, String> {
        let mut rules = Vec::new();
        let mut rest = text.trim();
        while !rest.is_empty() {
            let (rule, after) = match rest.strip_prefix("DEFAULT") {
                Some(after) => (Rule::Default, after),
                None => parse_rule(rest)?,
            };
            rules.push(rule);
            let after = after.trim_start();
            rest = match after.strip_prefix(',') {
                Some(next) => next.trim_start(),
                None if after.is_empty() => after,
                None => return Err(format!("expected a comma before {after:?}")),
            };
        }
        if rules.is_empty() {
            rules.push(Rule::Default);
        }
        Ok(PrincipalRules(rules))
    }

    /// The name of the principal; `None` if no rule matches.
    pub fn apply(&self, subject: &str) -> Option<String> {
        self.0.iter().find_map(|rule| match rule {
            Rule::Default => Some(subject.to_owned()),
            Rule::Replace { pattern, replacement, case } => {
                let name = expand(replacement, &pattern.captures(subject)?);
                Some(match case {
                    Case::Same => name,
                    Case::Lower => name.to_lowercase(),
                    Case::Upper => name.to_uppercase(),
                })
            }
        })
    }
}

fn parse_rule(text: &str) -> Result<(Rule, &str), String> {
    let shape = || format!("{text:?} must look like RULE:PATTERN/REPLACEMENT/ or DEFAULT");
    let parts = text.strip_prefix("RULE:").and_then(|rest| {
        let (pattern, rest) = until_slash(rest)?;
        let (replacement, rest) = until_slash(rest)?;
        Some((pattern, replacement, rest))
    });
    let (pattern, replacement, rest) = parts.ok_or_else(shape)?;
    let (case, rest) = match rest.chars().next() {
        Some('L') => (Case::Lower, &rest[1..]),
        Some('U') => (Case::Upper, &rest[1..]),
        _ => (Case::Same, rest),
    };
    let compiled = Regex::new(&format!("^(?:{pattern})$"))
        .map_err(|cause| format!("the pattern {pattern:?} is not valid in klog: {cause}"))?;
    Ok((Rule::Replace { pattern: compiled, replacement: replacement.to_owned(), case }, rest))
}

/// Splits at the first slash without a backslash before it.
fn until_slash(text: &str) -> Option<(&str, &str)> {
    let mut is_escaped = false;
    let end = text.char_indices().find(|(_, letter)| {
        let is_end = *letter == '/' && !is_escaped;
        is_escaped = *letter == '\\' && !is_escaped;
        is_end
    });
    end.map(|(at, _)| (&text[..at], &text[at + 1..]))
}

/// Fills in `$1` as Java does: the number ends where no group has it, and a backslash takes the meaning
/// from the next character.
fn expand(replacement: &str, groups: &Captures<'_>) -> String {
    let mut out = String::new();
    let mut rest = replacement.chars().peekable();
    while let Some(letter) = rest.next() {
        match letter {
            '\\' => out.extend(rest.next()),
            '$' => {
                let mut group = None;
                while let Some(digit) = rest.peek().and_then(|next| next.to_digit(10)) {
                    let longer = group.unwrap_or(0) * 10 + digit as usize;
                    if longer >= groups.len() {
                        break;
                    }
                    group = Some(longer);
                    rest.next();
                }
                match group {
                    Some(group) => out.push_str(groups.get(group).map_or("", |it| it.as_str())),
                    None => out.push('$'),
                }
            }
            letter => out.push(letter),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_rule_that_matches_the_whole_subject_applies() {
        let subject = "CN=Alice,OU=Ops,O=Ex\\, Inc,C=DE";
        for (rules, name) in [
            ("", Some(subject)),
            ("DEFAULT", Some(subject)),
            ("RULE:^CN=(.*?),.*$/$1/", Some("Alice")),
            ("RULE:CN=(.*?),OU=(.*?),.*/$1@$2/L", Some("alice@ops")),
            ("RULE:CN=(.*?),.*/$1/U, DEFAULT", Some("ALICE")),
            ("RULE:CN=(.*?)/x/,RULE:^OU=.*$/y/", Some("x")),
            ("RULE:^CN=Bob.*$/bob/ ,DEFAULT", Some(subject)),
            ("RULE:OU=Ops/ops/", None),
            (r"RULE:CN=(\w+),.*/\$$10$7\/x/", Some("$Alice0$7/x")),
        ] {
            let parsed = PrincipalRules::parse(rules).unwrap();
            assert_eq!(parsed.apply(subject).as_deref(), name, "{rules}");
        }
    }

    #[test]
    fn invalid_rule_is_refused_with_its_text() {
        for (rules, part) in [
            ("RULE:CN=(.*)/$1", "must look like"),
            ("DEFAULT RULE:a/b/", "expected a comma before \"RULE"),
            ("RULE:(/b/", "the pattern \"(\" is not valid"),
            ("default", "must look like"),
        ] {
            let error = PrincipalRules::parse(rules).unwrap_err();
            assert!(error.contains(part), "{rules}: {error}");
        }
    }
}
