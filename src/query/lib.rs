//! jq expressions over records, run by jaq.

use jaq_core::load::{self, Arena, File, Loader};
use jaq_core::{Compiler, Ctx, Filter, ValT as _, Vars, data};
use jaq_json::Val;

use klog_text::RecordView;
use klog_text::json_out::{embedded, field, write_headers, write_place};

type Data = data::JustLut<Val>;

/// A compiled expression.
pub struct Query(Filter<Data>);

/// The JSON of a record, with its key and value parsed if they are JSON.
pub struct QueryInput(Val);

impl QueryInput {
    pub fn of(record: &RecordView<'_>, scratch: &mut Vec<u8>) -> Result<QueryInput, String> {
        scratch.clear();
        write_place(scratch, record, Some(record.partition));
        for (name, bytes) in [("key", record.key), ("value", record.value)] {
            scratch.push(b',');
            let json = bytes.map(|it| it.strip_prefix(b"\xef\xbb\xbf").unwrap_or(it));
            match json.filter(|json| klog_schema::json::checked(json).is_ok()) {
                Some(json) => embedded(scratch, name, json),
                None => field(scratch, name, bytes),
            }
        }
        scratch.push(b',');
        write_headers(scratch, record);
        scratch.push(b'}');
        jaq_json::read::parse_single(scratch).map(QueryInput).map_err(|error| error.to_string())
    }
}

impl Query {
    /// # Errors
    /// The message names the mistake and its place.
    pub fn compile(code: &str) -> Result<Query, String> {
        let definitions = jaq_core::defs().chain(jaq_std::defs()).chain(jaq_json::defs());
        let functions = jaq_core::funs().chain(jaq_std::funs()).chain(jaq_json::funs());
        let arena = Arena::default();
        let loaded = Loader::new(definitions).load(&arena, File { code, path: () });
        let modules = loaded
            .map_err(|errors| errors.first().and_then(|it| fault(&it.1)).unwrap_or_default())?;
        Compiler::default().with_funs(functions).compile(modules).map(Query).map_err(|errors| {
            let undefined = errors.iter().flat_map(|(_, all)| all).map(|(name, kind)| {
                format!("there is no {} {name}; a field is written .value.NAME", kind.as_str())
            });
            undefined.take(1).collect()
        })
    }

    fn run(&self, input: &QueryInput) -> impl Iterator<Item = Result<Val, String>> {
        let context = Ctx::<Data>::new(&self.0.lut, Vars::new([]));
        self.0.id.run((context, input.0.clone())).map(|result| {
            result.map_err(|it| {
                it.get_err().map_or("the expression halts".into(), |it| it.to_string())
            })
        })
    }

    /// Whether a result is neither false nor null, as in jq's `select`.
    pub fn holds(&self, input: &QueryInput) -> Result<bool, String> {
        let decisive = self.run(input).find(|it| it.as_ref().map_or(true, Val::as_bool));
        decisive.transpose().map(|found| found.is_some())
    }

    /// Appends each result with `end`. `raw` prints strings without quotes, like `jq -r`.
    pub fn write(
        &self,
        input: &QueryInput,
        raw: bool,
        end: &[u8],
        out: &mut Vec<u8>,
    ) -> Result<(), String> {
        for result in self.run(input) {
            match result? {
                Val::TStr(text) if raw => out.extend_from_slice(&text),
                other => out.extend_from_slice(other.to_string().as_bytes()),
            }
            out.extend_from_slice(end);
        }
        Ok(())
    }
}

fn fault(error: &load::Error<&str>) -> Option<String> {
    let (expected, found) = match error {
        load::Error::Io(modules) => {
            return modules.first().map(|_| "klog loads no modules".to_owned());
        }
        load::Error::Lex(all) => all.first().map(|(expected, at)| (expected.as_str(), *at))?,
        load::Error::Parse(all) => all.first().map(|(expected, at)| (expected.as_str(), *at))?,
    };
    Some(match found {
        "" => format!("expected {expected} at the end"),
        found => format!("expected {expected} at {found:?}"),
    })
}

/// JSON on several lines, with the order of its keys and the digits of its numbers.
pub fn indented(json: &str) -> Option<Vec<u8>> {
    klog_schema::json::checked(json.as_bytes()).ok()?;
    let value = jaq_json::read::parse_single(json.as_bytes()).ok()?;
    let style =
        jaq_json::write::Pp { indent: Some("  ".into()), sep_space: true, ..Default::default() };
    let mut out = Vec::new();
    jaq_json::write::write(&mut out, &style, 0, &value).ok().map(|()| out)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn select(code: &str, value: &[u8]) -> Result<String, String> {
        let record =
            RecordView { offset: 7, key: Some(b"k"), value: Some(value), ..RecordView::default() };
        let (input, mut out) = (QueryInput::of(&record, &mut Vec::new())?, Vec::new());
        Query::compile(code)?.write(&input, true, b";", &mut out)?;
        Ok(String::from_utf8_lossy(&out).into_owned())
    }

    #[test]
    fn expression_sees_exact_numbers_and_plain_text() {
        let json = br#"{"id":18446744073709551615,"price":1.10}"#;
        assert_eq!(
            select(".offset, .key, .value[]", json).as_deref(),
            Ok("7;k;18446744073709551615;1.10;")
        );
        assert_eq!(select(".value", b"not JSON").as_deref(), Ok("not JSON;"));
        assert!(select(".value.id", b"not JSON").is_err());
        assert_eq!(select("halt", b""), Err("the expression halts".into()));
    }

    #[test]
    fn invalid_expression_says_what_is_missing() {
        assert!(select(".value ==", b"").is_err_and(|it| it.contains("at the end")));
        assert!(select("price > 1", b"").is_err_and(|it| it.contains(".value.NAME")));
    }
}
