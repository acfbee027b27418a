//! Parses YAML into a tree whose nodes know their line. All scalars stay text: a topic named `007`
//! or `no` keeps its name.

use std::collections::{HashMap, HashSet};
use std::fmt;
use std::rc::Rc;

use saphyr_parser::{Event, Parser, ScalarStyle};

/// A valid file has four levels. The limit keeps recursion off the end of the stack.
const MAX_DEPTH: usize = 16;
/// The most bytes that the aliases of all files may stand for.
const MAX_ALIASED: usize = 16 << 20;
/// The bytes that a key or value counts beside its text.
const NODE_BYTES: usize = 16;

/// A line of a file.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    pub file: Rc<str>,
    pub line: usize,
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line)
    }
}

impl Place {
    pub fn problem(&self, text: impl Into<String>) -> Problem {
        Problem { place: self.clone(), text: text.into(), config: None }
    }
}

/// A mistake in a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    pub place: Place,
    pub text: String,
    /// Set if the line has a config that the cluster may accept in another way.
    pub config: Option<UnmanagedConfig>,
}

/// A config whose value brokers hide, so that no plan could compare it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UnmanagedConfig {
    Secret,
    /// Only a plugin could know the name.
    Unknown,
}

/// Aliases share their value, so that nested ones cannot fill the memory.
#[derive(Clone, Debug)]
pub(crate) struct Node {
    pub place: Place,
    pub value: Rc<Value>,
}

#[derive(Debug)]
pub(crate) enum Value {
    Null,
    Text(String),
    List(Vec<Node>),
    Map(Vec<Entry>),
}

#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub key: String,
    pub place: Place,
    pub node: Node,
}

/// The documents of a file. `aliased` counts the bytes that the aliases of all files stand for.
///
/// # Errors
/// The first error of syntax.
pub(crate) fn parse(file: &str, text: &str, aliased: &mut usize) -> Result<Vec<Node>, Problem> {
    let text = without_typography(text);
    let place = Place { file: file.into(), line: 1 };
    let is_tabbed = |line: &str| line.trim_start_matches(' ').starts_with('\t');
    let is_content = |line: &str| !line.trim().is_empty() && !line.trim().starts_with('#');
    let tabbed = text.lines().position(|line| is_tabbed(line) && is_content(line));
    let mut reader = Reader {
        events: Parser::new_from_str(&text),
        place,
        anchors: HashMap::new(),
        written: 0,
        aliased: *aliased,
    };
    let mut documents = Vec::new();
    let read = reader.documents(&mut documents);
    *aliased = reader.aliased;
    // The width of a tab is unknown, and with it the level of its line. JSON has no levels.
    match tabbed.filter(|_| !text.trim_start().starts_with('{')) {
        Some(at) => Err(Place { line: at + 1, ..reader.place }
            .problem("the line is indented with a tab; YAML needs spaces")),
        None => read.map(|()| documents),
    }
}

/// Web pages and word processors leave spaces that look like others, or like nothing.
fn without_typography(text: &str) -> String {
    let letters = text.chars().filter(|it| !matches!(it, '\u{200b}' | '\u{2060}' | '\u{feff}'));
    let plain = |it: char| if it.is_whitespace() && !it.is_ascii() { ' ' } else { it };
    String::from_iter(letters.map(plain)).replace("\r\n", "\n").replace('\r', "\n")
}

/// YAML takes typographic quotes for a part of the text.
fn without_curly_quotes(text: &str) -> &str {
    const QUOTES: [char; 8] = ['“', '”', '„', '‘', '’', '‚', '«', '»'];
    text.strip_prefix(QUOTES).and_then(|rest| rest.strip_suffix(QUOTES)).unwrap_or(text)
}

fn size_of_event(event: &Event) -> usize {
    NODE_BYTES + if let Event::Scalar(text, ..) = event { text.len() } else { 0 }
}

struct Reader<P> {
    events: P,
    /// The place of the last event.
    place: Place,
    /// Each value has its expanded size.
    anchors: HashMap<usize, (Rc<Value>, usize)>,
    /// The bytes of the events up to here, and those that their aliases add.
    written: usize,
    aliased: usize,
}

impl<'a, P> Reader<P>
where
    P: Iterator<Item = Result<(Event<'a>, saphyr_parser::Span), saphyr_parser::ScanError>>,
{
    fn next(&mut self) -> Result<Event<'a>, Problem> {
        match self.events.next() {
            None => Ok(Event::StreamEnd),
            Some(Ok((event, span))) => {
                self.place.line = span.start.line();
                self.written += size_of_event(&event);
                Ok(event)
            }
            Some(Err(error)) => {
                self.place.line = error.marker().line();
                Err(self.place.problem(format!("invalid YAML: {}", error.info())))
            }
        }
    }

    fn documents(&mut self, documents: &mut Vec<Node>) -> Result<(), Problem> {
        loop {
            match self.next()? {
                Event::StreamEnd => return Ok(()),
                Event::StreamStart | Event::DocumentStart(_) | Event::DocumentEnd => {}
                event => documents.push(self.node(event, 0)?),
            }
        }
    }

    fn node(&mut self, event: Event<'a>, depth: usize) -> Result<Node, Problem> {
        let place = self.place.clone();
        let before = (self.written + self.aliased).saturating_sub(size_of_event(&event));
        let (value, anchor) = match event {
            _ if depth > MAX_DEPTH => return Err(place.problem("the nesting is too deep")),
            Event::Alias(anchor) => {
                let value = self.anchors.get(&anchor).cloned();
                let (value, size) =
                    value.ok_or_else(|| place.problem("the alias is inside its anchor"))?;
                self.aliased += size;
                if self.aliased > MAX_ALIASED {
                    let most = MAX_ALIASED >> 20;
                    return Err(
                        place.problem(format!("the aliases expand to more than {most} MiB"))
                    );
                }
                return Ok(Node { place, value });
            }
            Event::Scalar(text, ScalarStyle::Plain, anchor, _) => match &*text {
                "" | "~" | "null" | "Null" | "NULL" => (Value::Null, anchor),
                text => (Value::Text(without_curly_quotes(text).to_owned()), anchor),
            },
            Event::Scalar(text, _, anchor, _) => (Value::Text(text.into_owned()), anchor),
            Event::SequenceStart(anchor, _) => (Value::List(self.items(depth + 1)?), anchor),
            Event::MappingStart(anchor, _) => (Value::Map(self.entries(depth + 1)?), anchor),
            _ => return Err(place.problem("invalid YAML: a value is missing")),
        };
        let value = Rc::new(value);
        // 0 is the number of no anchor.
        if anchor > 0 {
            self.anchors.insert(anchor, (value.clone(), self.written + self.aliased - before));
        }
        Ok(Node { place, value })
    }

    fn items(&mut self, depth: usize) -> Result<Vec<Node>, Problem> {
        let mut items = Vec::new();
        loop {
            match self.next()? {
                Event::SequenceEnd => return Ok(items),
                event => items.push(self.node(event, depth)?),
            }
        }
    }

    fn entries(&mut self, depth: usize) -> Result<Vec<Entry>, Problem> {
        let (mut entries, mut merged) = (Vec::new(), Vec::new());
        let mut lines: HashMap<String, usize> = HashMap::new();
        loop {
            let key = match self.next()? {
                Event::MappingEnd => break,
                Event::Scalar(key, ScalarStyle::Plain, ..) => without_curly_quotes(&key).to_owned(),
                Event::Scalar(key, ..) => key.into_owned(),
                _ => return Err(self.place.problem("a key must be a name")),
            };
            let place = self.place.clone();
            if let Some(first) = lines.insert(key.clone(), place.line) {
                return Err(place.problem(format!("{key} is already set in line {first}")));
            }
            let event = self.next()?;
            let node = self.node(event, depth)?;
            match (key.as_str(), &*node.value) {
                ("<<", Value::Map(inherited)) => merged.extend(inherited.iter().cloned()),
                ("<<", Value::List(all))
                    if all.iter().all(|it| matches!(*it.value, Value::Map(_))) =>
                {
                    let mut known = HashSet::new();
                    for node in all {
                        let Value::Map(inherited) = &*node.value else { continue };
                        // The earlier mapping wins.
                        merged.extend(
                            inherited.iter().filter(|it| known.insert(it.key.clone())).cloned(),
                        );
                    }
                }
                ("<<", _) => return Err(place.problem("<< takes aliases of mappings")),
                _ => entries.push(Entry { key, place, node }),
            }
        }
        entries.extend(merged.into_iter().filter(|entry| !lines.contains_key(&entry.key)));
        Ok(entries)
    }
}
