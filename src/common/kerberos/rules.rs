//! `sasl.kerberos.principal.to.local.rules`: from a Kerberos principal to the name of a user.

use regex::{Captures, Regex};

/// Rules that are tried in their order.
#[derive(Debug)]
pub struct LocalNameRules(Vec<Rule>);

#[derive(Debug)]
enum Rule {
    /// The first component, in the default realm.
    Default,
    Rewrite(Rewrite),
}

/// `RULE:[components:format](filter)s/from/to/g/L`
#[derive(Debug)]
struct Rewrite {
    components: usize,
    format: String,
    filter: Option<Regex>,
    substitution: Option<Substitution>,
    change_case: fn(&str) -> String,
}

#[derive(Debug)]
struct Substitution {
    from: Regex,
    to: String,
    is_global: bool,
}

/// A principal without a user.
#[derive(Clone, Debug, thiserror::Error)]
#[error("sasl.kerberos.principal.to.local.rules gives {principal:?} no user name: {cause}")]
pub struct UnmappedName {
    principal: String,
    cause: &'static str,
}

impl LocalNameRules {
    /// Reads rules that are separated by commas.
    ///
    /// # Errors
    /// The first invalid rule.
    pub fn parse(text: &str) -> Result<LocalNameRules, String> {
        let rules = text.split(',').map(str::trim).map(|rule| match rule {
            "DEFAULT" => Ok(Rule::Default),
            rule => Rewrite::parse(rule).map(Rule::Rewrite),
        });
        rules.collect::<Result<_, _>>().map(LocalNameRules)
    }

    /// The user for `NAME@REALM` or `NAME/HOST@REALM`.
    ///
    /// # Errors
    /// No rule matches, or the first that matches gives no valid name.
    pub fn apply(&self, principal: &str, default_realm: &str) -> Result<String, UnmappedName> {
        let unmapped = |cause| UnmappedName { principal: principal.to_owned(), cause };
        let (name, realm) = principal.split_once('@').unwrap_or_default();
        let parts: Vec<&str> = [realm].into_iter().chain(name.split('/')).collect();
        if parts.len() > 3 || realm.is_empty() || realm.contains(['/', '@']) {
            return Err(unmapped("a principal must be NAME@REALM or NAME/HOST@REALM"));
        }
        for rule in &self.0 {
            let user = match rule {
                Rule::Default => (realm == default_realm).then(|| parts[1].to_owned()),
                Rule::Rewrite(rule) => rule.apply(&parts).map_err(unmapped)?,
            };
            match user {
                Some(user) if user.is_empty() || user.contains(['/', '@']) => {
                    return Err(unmapped("the result is empty, or contains / or @"));
                }
                Some(user) => return Ok(user),
                None => {}
            }
        }
        Err(unmapped("no rule matches"))
    }
}

impl Rewrite {
    fn parse(text: &str) -> Result<Rewrite, String> {
        let shape =
            || format!("{text:?} must look like RULE:[N:FORMAT](REGEX)s/FROM/TO/ or DEFAULT");
        let until = |rest, end: char| str::split_once(rest, end).ok_or_else(shape);
        let (count, rest) = until(text.strip_prefix("RULE:[").ok_or_else(shape)?, ':')?;
        let components = count.parse().map_err(|_| shape())?;
        let (format, mut rest) = until(rest, ']')?;
        let (mut filter, mut substitution) = (None, None);
        if let Some(inner) = rest.strip_prefix('(') {
            let (pattern, after) = until(inner, ')')?;
            (filter, rest) = (Some(java_regex(&format!("^(?:{pattern})$"))?), after);
        }
        if let Some(inner) = rest.strip_prefix("s/") {
            let (from, after) = until(inner, '/')?;
            let (to, after) = until(after, '/')?;
            let (from, to, is_global) = (java_regex(from)?, to.to_owned(), after.starts_with('g'));
            substitution = Some(Substitution { from, to, is_global });
            rest = after.strip_prefix('g').unwrap_or(after);
        }
        let change_case = match rest.strip_prefix('/').unwrap_or(rest) {
            "" => str::to_owned,
            "L" => str::to_lowercase,
            "U" => str::to_uppercase,
            _ => return Err(shape()),
        };
        Ok(Rewrite { components, format: format.to_owned(), filter, substitution, change_case })
    }

    /// `parts` are the realm and the components.
    fn apply(&self, parts: &[&str]) -> Result<Option<String>, &'static str> {
        if parts.len() - 1 != self.components {
            return Ok(None);
        }
        let mut pieces = self.format.split('$');
        let mut name = pieces.next().unwrap_or_default().to_owned();
        for piece in pieces {
            let text = piece.trim_start_matches(|it: char| it.is_ascii_digit());
            let index = piece[..piece.len() - text.len()].parse::<usize>().ok();
            name +=
                index.and_then(|it| parts.get(it)).ok_or("a format names a missing component")?;
            name += text;
        }
        if self.filter.as_ref().is_some_and(|filter| !filter.is_match(&name)) {
            return Ok(None);
        }
        if let Some(substitution) = &self.substitution {
            name = substitution.apply(&name).ok_or("a replacement names a missing group")?;
        }
        Ok(Some((self.change_case)(&name)))
    }
}

impl Substitution {
    /// Unlike `Regex::replace_all`, Java also replaces an empty match right after another match.
    fn apply(&self, name: &str) -> Option<String> {
        let (mut out, mut copied, mut next) = (String::new(), 0, 0);
        while next <= name.len()
            && let Some(groups) = self.from.captures_at(name, next)
        {
            let found = groups.get(0)?;
            out += &name[copied..found.start()];
            self.push_replacement(&groups, &mut out)?;
            (copied, next) = (found.end(), found.end());
            if !self.is_global {
                break;
            }
            if found.is_empty() {
                next += name[next..].chars().next().map_or(1, char::len_utf8);
            }
        }
        Some(out + &name[copied..])
    }

    fn push_replacement(&self, groups: &Captures<'_>, out: &mut String) -> Option<()> {
        let mut rest = self.to.chars().peekable();
        while let Some(letter) = rest.next() {
            match letter {
                '\\' => out.push(rest.next()?),
                '$' => {
                    let longer = |group: usize, digit: Option<&char>| {
                        Some(group * 10 + digit?.to_digit(10)? as usize)
                            .filter(|it| *it < groups.len())
                    };
                    let mut group = longer(0, rest.next().as_ref())?;
                    while let Some(number) = longer(group, rest.peek()) {
                        group = number;
                        rest.next();
                    }
                    out.push_str(groups.get(group).map_or("", |it| it.as_str()));
                }
                letter => out.push(letter),
            }
        }
        Some(())
    }
}

/// Compiles a pattern of Java, whose classes have only ASCII, and which quotes with `\Q…\E`.
fn java_regex(pattern: &str) -> Result<Regex, String> {
    let (mut out, mut rest) = (String::new(), pattern.chars());
    while let Some(letter) = rest.next() {
        match (letter == '\\').then(|| rest.next()).flatten() {
            None => out.push(letter),
            Some('d') => out += "[0-9]",
            Some('D') => out += "[^0-9]",
            Some('w') => out += "[[:word:]]",
            Some('W') => out += "[[:^word:]]",
            Some('s') => out += "[[:space:]]",
            Some('S') => out += "[[:^space:]]",
            Some('Q') => {
                let (quoted, after) =
                    rest.as_str().split_once("\\E").unwrap_or((rest.as_str(), ""));
                out += &regex::escape(quoted);
                rest = after.chars();
            }
            Some(other) => out.extend(['\\', other]),
        }
    }
    Regex::new(&out)
        .map_err(|cause| format!("the pattern {pattern:?} is not valid in klog: {cause}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_matching_rule_decides() {
        for (rules, principal, user) in [
            ("DEFAULT", "app/w1@LAB", Some("app")),
            ("DEFAULT", "app@OTHER", None),
            ("DEFAULT", "a/b/c@LAB", None),
            ("RULE:[1:$1@$0](.*@AD)s/@.*//L, DEFAULT", "Ann@AD", Some("ann")),
            ("RULE:[1:$1@$0](.*@AD)s/@.*///L,DEFAULT", "Ann@LAB", Some("Ann")),
            ("RULE:[1:$1@$0](.*@AD)s/@.*//", "Ann@AD.OTHER", None),
            ("RULE:[1:$1@$0],DEFAULT", "ann@LAB", None),
            (r"RULE:[2:$2.$1]s/(\w)\./$1_/g/U", "app/a.b@LAB", Some("A_B_APP")),
            ("RULE:[1:$1]s/.*/x/g", "ann@LAB", Some("xx")),
            (r"RULE:[1:$1](\w+)", "jörg@LAB", None),
        ] {
            let mapped = LocalNameRules::parse(rules).unwrap().apply(principal, "LAB");
            assert_eq!(mapped.ok().as_deref(), user, "{rules} for {principal}");
        }
    }

    #[test]
    fn invalid_rule_is_refused() {
        for rules in ["DEFAULT/L", "RULE:[:$1]", "RULE:[1:$1]s/a/b", "RULE:[1:$1]((a|b)c)"] {
            assert!(LocalNameRules::parse(rules).is_err(), "{rules}");
        }
    }
}
