//! jq expressions over records, run by jaq.

use jaq_core::load::{self, Arena, File, Loader};
use jaq_core::{Compiler, Ctx, Filter, ValT as _, Vars, data, native};
use jaq_json::Val;

use klog_schema::limits::MAX_DEPTH;
use klog_text::json_out::{embedded, field, write_headers, write_origin, write_place};
use klog_text::{Decoded, RecordView};

type Data = data::JustLut<Val>;

/// Precedes jaq's definitions, some of which call `fromjson`.
const GUARDS: &str = "def _fromjson: fromjson; def fromjson: _shallow | _fromjson;";
/// Filters of jq that jaq lacks.
const ADDITIONS: &str = r#"
    def IN(all): . as $it | any(all; . == $it);
    def IN(source; all): any(source; IN(all));
    def INDEX(rows; key): reduce rows as $row ({}; .[$row | key | tostring] = $row);
    def INDEX(key): INDEX(.[]; key);
    def _swap($old; $new): split($old) | join($new);
    def _cells(text): map(if isstring then text elif . == null then ""
        elif isarray or isobject then error("a cell cannot be an \(type)") else tojson end);
    def @csv: _cells("\"" + _swap("\""; "\"\"") + "\"") | join(",");
    def @tsv: _cells(_swap("\\"; "\\\\") | _swap("\t"; "\\t") | _swap("\n"; "\\n")
        | _swap("\r"; "\\r")) | join("\t");
"#;

/// jaq's parser of JSON recurses without a limit.
fn shallow(value: Val) -> jaq_core::ValR<Val> {
    let Val::TStr(text) = &value else { return Ok(value) };
    let brackets = text.iter().filter(|byte| matches!(byte, b'[' | b'{')).count();
    if brackets > MAX_DEPTH {
        klog_schema::json::checked(text).map_err(jaq_core::Error::str)?;
    }
    Ok(value)
}

/// A compiled expression.
pub struct Query(Filter<Data>);

/// The JSON of a record, with its key and value parsed if they are JSON.
pub struct QueryInput(Val);

impl QueryInput {
    pub fn of(
        record: &RecordView<'_>,
        decoded: Decoded<'_>,
        scratch: &mut Vec<u8>,
    ) -> Result<QueryInput, String> {
        scratch.clear();
        write_place(scratch, record, Some(record.partition));
        for (name, bytes, origin) in
            [("key", record.key, decoded[0]), ("value", record.value, decoded[1])]
        {
            scratch.push(b',');
            let json = bytes.map(|it| it.strip_prefix(b"\xef\xbb\xbf").unwrap_or(it));
            let json = json.filter(|json| origin.is_none_or(|(it, _)| it.is_json(json)));
            match json.filter(|json| klog_schema::json::checked(json).is_ok()) {
                Some(json) => embedded(scratch, name, json),
                None => field(scratch, name, bytes),
            }
            if let Some((origin, message)) = origin {
                write_origin(scratch, name, origin, message);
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
        let own = |text| load::parse(text, |parser| parser.defs()).into_iter().flatten();
        let built_in = jaq_core::defs().chain(jaq_std::defs()).chain(jaq_json::defs());
        let definitions = own(GUARDS).chain(built_in).chain(own(ADDITIONS));
        let guard =
            native::run::<Data>(("_shallow", native::v(0), |call| native::bome(shallow(call.1))));
        let functions =
            jaq_core::funs().chain(jaq_std::funs()).chain(jaq_json::funs()).chain([guard]);
        let arena = Arena::default();
        let loaded = Loader::new(definitions).load(&arena, File { code, path: () });
        let modules = loaded
            .map_err(|errors| errors.first().and_then(|it| fault(&it.1)).unwrap_or_default())?;
        Compiler::default().with_funs(functions).compile(modules).map(Query).map_err(|errors| {
            let undefined = errors.iter().flat_map(|(_, all)| all).map(|(name, kind)| {
                let is_call = name.starts_with(['@', '$']) || code.contains(&format!("{name}("));
                let hint = if is_call { "" } else { "; a field is written .value.NAME" };
                format!("there is no {} {name}{hint}", kind.as_str())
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
        let (input, mut out) = (QueryInput::of(&record, [None; 2], &mut Vec::new())?, Vec::new());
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
