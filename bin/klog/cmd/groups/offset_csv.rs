//! The CSV of `kafka-consumer-groups --reset-offsets --export`, also after a spreadsheet has saved it.

use anyhow::{Context as _, bail, ensure};

const SEPARATORS: [char; 3] = [',', ';', '\t'];
const COLUMNS: [&str; 4] = ["group", "topic", "partition", "offset"];

pub struct CsvOffset {
    /// Kafka writes it only in an export of several groups.
    pub group: Option<String>,
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
}

/// Reads the lines of one file. The first row decides the separator and the columns.
#[derive(Default)]
pub struct CsvReader {
    separator: Option<char>,
    columns: Vec<String>,
}

impl CsvReader {
    /// `None` for a header, an empty row, or Excel's `sep=;`.
    ///
    /// # Errors
    /// If the line is no offset.
    pub fn read(&mut self, line: &str) -> anyhow::Result<Option<CsvOffset>> {
        let is_filler = |it: char| it.is_whitespace() || it == '"' || SEPARATORS.contains(&it);
        if matches!(line.trim_matches(is_filler), "" | "sep=") {
            return Ok(None);
        }
        let most_fields = || SEPARATORS.into_iter().max_by_key(|it| split(line, *it).len());
        self.separator = self.separator.or_else(most_fields);
        let fields = split(line, self.separator.unwrap_or(','));
        if self.columns.is_empty() {
            let names = Vec::from_iter(fields.iter().map(|it| it.to_lowercase()));
            if COLUMNS[1..].iter().all(|column| names.iter().any(|name| name == column)) {
                self.columns = names;
                return Ok(None);
            }
            let columns = match fields.len() {
                3 => &COLUMNS[1..],
                4 => &COLUMNS[..],
                _ => bail!("it is neither JSON nor CSV with 3 or 4 fields"),
            };
            self.columns = columns.iter().map(|it| (*it).to_owned()).collect();
        }
        let expected = self.columns.len();
        ensure!(
            fields.len() <= expected,
            "it has more than the {expected} fields of the first row"
        );
        let position = |name: &str| self.columns.iter().position(|it| it == name);
        let field = |name: &str| {
            let field = position(name).and_then(|at| fields.get(at));
            field.with_context(|| format!("it has no {name}"))
        };
        Ok(Some(CsvOffset {
            group: position("group").map(|_| field("group").cloned()).transpose()?,
            topic: field("topic")?.clone(),
            partition: number("partition", field("partition")?)?,
            offset: number("offset", field("offset")?)?,
        }))
    }
}

/// `1.000` and `1,000` depend on the language, and `1.2E+11` has lost digits.
fn number<T: std::str::FromStr>(name: &str, text: &str) -> anyhow::Result<T> {
    let number = text.parse().ok();
    number.with_context(|| format!("the {name} {text:?} is not a whole number of digits alone"))
}

/// The fields without quotes and surrounding space, and without empty ones at the end.
fn split(line: &str, separator: char) -> Vec<String> {
    let mut is_quoted = false;
    let ends_field = |it: char| {
        is_quoted ^= it == '"';
        it == separator && !is_quoted
    };
    let unquote = |field: &str| {
        let field = field.trim();
        let inner = field.strip_prefix('"').and_then(|it| it.strip_suffix('"'));
        inner.unwrap_or(field).trim().replace("\"\"", "\"")
    };
    let mut fields = Vec::from_iter(line.split(ends_field).map(unquote));
    while fields.last().is_some_and(String::is_empty) {
        fields.pop();
    }
    fields
}
