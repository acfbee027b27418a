//! Reads JAAS lines: `CLASS required key="value" key='value' key=word;`, and files of them.
//!
//! Java creates an object of the class. klog knows a fixed list of names and runs nothing.

use std::collections::BTreeMap;

use klog_base::Secret;

/// The classes of the mechanisms.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LoginModule {
    Plain,
    Scram,
    OAuthBearer,
    Kerberos,
    AwsIam,
}

const MODULES: [(&str, LoginModule); 5] = [
    ("org.apache.kafka.common.security.plain.PlainLoginModule", LoginModule::Plain),
    ("org.apache.kafka.common.security.scram.ScramLoginModule", LoginModule::Scram),
    (
        "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule",
        LoginModule::OAuthBearer,
    ),
    ("com.sun.security.auth.module.Krb5LoginModule", LoginModule::Kerberos),
    ("software.amazon.msk.auth.iam.IAMLoginModule", LoginModule::AwsIam),
];

/// The content of a JAAS line.
#[derive(Clone, Debug)]
pub struct JaasLogin {
    pub module: LoginModule,
    options: Vec<(String, Secret)>,
}

impl JaasLogin {
    /// All options, in their order.
    pub fn options(&self) -> impl Iterator<Item = (&str, &Secret)> {
        self.options.iter().map(|(name, value)| (name.as_str(), value))
    }

    /// The value of an option. The last one wins, as in Java.
    pub fn option(&self, name: &str) -> Option<&Secret> {
        self.options.iter().rev().find(|(known, _)| known == name).map(|(_, value)| value)
    }
}

/// Why a JAAS line is not valid. Never quotes the line, which has a password.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("column {column}: {wanted} expected")]
pub struct JaasError {
    /// The position of the fault in characters, counted from 1.
    pub column: usize,
    /// A description of valid text at this position.
    pub wanted: &'static str,
}

/// Parses a JAAS line. Accepts two things that Java refuses although their meaning is clear: a
/// missing `;` at the end, and values without quotes that begin with a digit.
///
/// # Errors
/// The first fault.
pub fn parse_jaas(text: &str) -> Result<JaasLogin, JaasError> {
    let mut scanner = Scanner { text, at: 0 };
    scanner.skip_space()?;
    let start = scanner.at;
    let class = scanner.word();
    let module = module_of(class).ok_or_else(|| scanner.fault(start, nearest_class(class)))?;
    let options = options(&mut scanner)?;
    if scanner.peek().is_some() {
        return Err(scanner.fault(scanner.at, "one login module and nothing after `;`"));
    }
    Ok(JaasLogin { module, options })
}

/// Parses the sections `NAME { LINE… };` of a JAAS file. Leaves out the lines of unknown classes,
/// such as ZooKeeper's.
///
/// # Errors
/// The first fault; its column counts from the start of the file.
pub fn parse_jaas_file(text: &str) -> Result<BTreeMap<String, Vec<JaasLogin>>, JaasError> {
    let (mut scanner, mut sections) = (Scanner { text, at: 0 }, BTreeMap::new());
    scanner.skip_space()?;
    while scanner.peek().is_some() {
        let (name, mut logins) = (scanner.name()?, Vec::new());
        if !scanner.skip('{')? {
            return Err(scanner.fault(scanner.at, "a section such as `KafkaClient {`"));
        }
        while !scanner.skip('}')? {
            let class = scanner.word();
            if class.is_empty() {
                return Err(scanner.fault(scanner.at, "a login module or `};`"));
            }
            let options = options(&mut scanner)?;
            logins.extend(module_of(class).map(|module| JaasLogin { module, options }));
        }
        scanner.skip(';')?;
        sections.insert(name, logins);
    }
    Ok(sections)
}

fn module_of(class: &str) -> Option<LoginModule> {
    MODULES.iter().find(|(name, _)| *name == class).map(|(_, module)| *module)
}

/// Reads the rest of a line after its class.
fn options(scanner: &mut Scanner<'_>) -> Result<Vec<(String, Secret)>, JaasError> {
    const FLAGS: [&str; 4] = ["required", "requisite", "sufficient", "optional"];
    scanner.skip_space()?;
    let (start, flag) = (scanner.at, scanner.word());
    if !FLAGS.iter().any(|known| known.eq_ignore_ascii_case(flag)) {
        return Err(scanner.fault(start, "`required`"));
    }
    let mut options = Vec::new();
    while !scanner.skip(';')? && scanner.peek().is_some() {
        let (start, name) = (scanner.at, scanner.name()?);
        if name.is_empty() || !scanner.skip('=')? {
            return Err(scanner.fault(start, "`name=\"value\"` or `;`"));
        }
        options.push((name, Secret::new(scanner.value()?)));
    }
    Ok(options)
}

/// The advice for an unknown class. Does not repeat the word, which may be a password.
fn nearest_class(word: &str) -> &'static str {
    let simple = word.rsplit('.').next().unwrap_or(word).to_ascii_lowercase();
    let begins = |start: &str| simple.starts_with(start);
    if begins("plain") {
        "`org.apache.kafka.common.security.plain.PlainLoginModule`"
    } else if begins("scram") {
        "`org.apache.kafka.common.security.scram.ScramLoginModule`"
    } else if begins("krb5") {
        "`com.sun.security.auth.module.Krb5LoginModule`"
    } else if begins("kafkaclient") {
        "the class of a login module, without `KafkaClient {` and `};`"
    } else {
        "`org.apache.kafka.common.security.plain.PlainLoginModule` or `org.apache.kafka.common.security.scram.ScramLoginModule`"
    }
}

struct Scanner<'a> {
    text: &'a str,
    /// Position in bytes.
    at: usize,
}

impl<'a> Scanner<'a> {
    fn fault(&self, at: usize, wanted: &'static str) -> JaasError {
        JaasError { column: self.text[..at].chars().count() + 1, wanted }
    }

    fn rest(&self) -> &'a str {
        &self.text[self.at..]
    }

    fn peek(&self) -> Option<char> {
        self.rest().chars().next()
    }

    fn next(&mut self) -> Option<char> {
        let next = self.peek()?;
        self.at += next.len_utf8();
        Some(next)
    }

    /// Skips white space and comments.
    fn skip_space(&mut self) -> Result<(), JaasError> {
        loop {
            let rest = self.rest();
            let text = rest.trim_start_matches(|c: char| c.is_whitespace() || c == '\u{feff}');
            self.at += rest.len() - text.len();
            let length = if text.starts_with("//") {
                text.find('\n').unwrap_or(text.len())
            } else if text.starts_with("/*") {
                text.find("*/").ok_or_else(|| self.fault(self.at, "an end of the comment"))? + 2
            } else {
                return Ok(());
            };
            self.at += length;
        }
    }

    /// Skips `sign` if it comes next, and the space around it.
    fn skip(&mut self, sign: char) -> Result<bool, JaasError> {
        self.skip_space()?;
        let is_next = self.peek() == Some(sign);
        if is_next {
            self.next();
            self.skip_space()?;
        }
        Ok(is_next)
    }

    /// The name of a section or option. A name with an @ needs quotes.
    fn name(&mut self) -> Result<String, JaasError> {
        match self.peek() {
            Some('"' | '\'') => self.value(),
            _ => Ok(self.word().to_owned()),
        }
    }

    /// A class, a flag or the name of an option; may be empty.
    fn word(&mut self) -> &'a str {
        let rest = self.rest();
        let end = rest.find(|c: char| !(c.is_alphanumeric() || "._$-".contains(c)));
        let word = &rest[..end.unwrap_or(rest.len())];
        self.at += word.len();
        word
    }

    fn value(&mut self) -> Result<String, JaasError> {
        let start = self.at;
        let Some(quote @ ('"' | '\'')) = self.peek() else {
            let rest = self.rest();
            let end = rest.find(|c: char| c.is_whitespace() || c == ';').unwrap_or(rest.len());
            self.at += end;
            return match end {
                0 => Err(self.fault(start, "a value in quotes")),
                _ => Ok(rest[..end].to_owned()),
            };
        };
        self.next();
        let mut value = String::new();
        loop {
            match self.next() {
                None => return Err(self.fault(start, "a closing quote for the value")),
                Some(end) if end == quote => return Ok(value),
                Some('\\') => value.extend(self.escaped()),
                Some(other) => value.push(other),
            }
        }
    }

    /// The character behind a backslash, as in Java's `StreamTokenizer`.
    fn escaped(&mut self) -> Option<char> {
        let digits = self.rest().bytes().take(3).take_while(|b| (b'0'..=b'7').contains(b)).count();
        // Octal up to 377.
        let digits = digits.min(if self.peek() > Some('3') { 2 } else { 3 });
        if digits > 0 {
            let code = u32::from_str_radix(&self.rest()[..digits], 8).ok()?;
            self.at += digits;
            return char::from_u32(code);
        }
        Some(match self.next()? {
            'a' => '\u{7}',
            'b' => '\u{8}',
            'f' => '\u{c}',
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'v' => '\u{b}',
            other => other,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule";

    fn login(options: &str) -> (String, String) {
        let login = parse_jaas(&format!("{PLAIN} required {options}")).unwrap();
        let text = |name| login.option(name).unwrap().expose().to_owned();
        (text("username"), text("password"))
    }

    #[test]
    fn values_parse_in_every_spelling_that_people_use() {
        for (options, password) in [
            (r#"username="alice" password="a b;c";"#, "a b;c"),
            ("username='alice' password='it\"s';", "it\"s"),
            ("username=alice password=1234;", "1234"),
            ("username=alice password=1234", "1234"),
            ("username = \"alice\"\n  password = \"x\" ; ", "x"),
            (r#"username="alice" password="a\"b\\c\101\n";"#, "a\"b\\cA\n"),
            ("username=\"alice\" // the user\n /* and */ password=\"//x\";", "//x"),
            ("password=\"old\" username=\"alice\" password=\"ü\";", "ü"),
        ] {
            assert_eq!(login(options), ("alice".to_owned(), password.to_owned()), "{options}");
        }
    }

    #[test]
    fn file_has_sections_with_their_known_modules() {
        let text = format!(
            "// nodes\na.KafkaServer {{ x.Y optional;\n{PLAIN} sufficient b=c; }};\nClient{{x.Y required;}}"
        );
        let sections = parse_jaas_file(&text).unwrap();
        assert_eq!(sections["a.KafkaServer"][0].option("b").unwrap().expose(), "c");
        assert!(sections["Client"].is_empty());
        for broken in ["A {", "A { x.Y required", "A { x.Y required b=c };", "}", "A"] {
            assert!(parse_jaas_file(broken).is_err(), "{broken}");
        }
    }

    #[test]
    fn faults_name_their_column_and_never_the_text() {
        let class_length = PLAIN.len();
        for (line, column, named) in [
            ("hunter2".to_owned(), 1, "PlainLoginModule"),
            (" org.apache.kafka.PlainLoginModul required;".to_owned(), 2, "plain.Plain"),
            ("KafkaClient { x };".to_owned(), 1, "without `KafkaClient {`"),
            (format!("{PLAIN} username=\"hunter2\";"), class_length + 2, "`required`"),
            (format!("{PLAIN} required hunter2;"), class_length + 11, "name=\"value\""),
            (format!("{PLAIN} required password=\"hunter2;"), class_length + 20, "closing quote"),
            (format!("{PLAIN} required password=;"), class_length + 20, "value"),
            (format!("{PLAIN} required; {PLAIN} required;"), class_length + 12, "one login module"),
            (format!("{PLAIN} required /* hunter2"), class_length + 11, "comment"),
            (String::new(), 1, "LoginModule"),
        ] {
            let fault = parse_jaas(&line).unwrap_err();
            let text = fault.to_string();
            assert!(fault.column == column && text.contains(named), "{line}: {text}");
            assert!(!text.contains("hunter2"), "{text}");
        }
    }
}
