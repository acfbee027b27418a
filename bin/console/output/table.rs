//! Tables without borders. On a terminal a table fits the width; a number, a time and a name stay
//! in one piece.
//!
//! A table that is too wide loses columns until it fits: first those without information, then
//! those that its [`Layout`] calls wide. A name that is equal in all rows moves to a line above the
//! table. Text is wrapped.

use std::iter;

use clap::builder::styling::{AnsiColor, Style};
use comfy_table::{CellAlignment, ColumnConstraint, Width};
use unicode_width::{UnicodeWidthChar as _, UnicodeWidthStr as _};

use klog_base::printable;

/// Spaces between two columns.
const GAP: usize = 2;
/// Text needs as much room to be readable,
const TEXT_WIDTH: usize = 20;
/// and more if it has long words, up to this width.
const LONG_WORD: usize = 48;
/// If a table does not fit in any other way, text becomes narrower and names are broken, but not
/// below this width.
const LEAST_WIDTH: usize = 8;

/// Keeps words together. It is printed as a space.
pub const NO_BREAK_SPACE: &str = "\u{a0}";

const HEADER: Style = Style::new().bold();
const BAD: Style = AnsiColor::Red.on_default().bold();

/// The columns of a table, by their names.
#[derive(Clone, Copy)]
pub struct Layout<'a> {
    /// All columns. On a terminal an underscore is shown as a space.
    pub header: &'a [&'a str],
    /// Columns of numbers. They are aligned to the right.
    pub numbers: &'a [&'a str],
    /// Columns of text, which may be wrapped.
    pub text: &'a [&'a str],
    /// Columns that a narrow terminal does without; the first of them goes first.
    pub wide: &'a [&'a str],
}

/// The terminal that shows a table.
#[derive(Clone, Copy)]
pub struct Screen {
    /// `None` if the table goes to a file or pipe: nothing is left out or wrapped there.
    pub width: Option<usize>,
    /// Whether all columns are wanted, although they do not fit.
    pub wide: bool,
    /// Whether colours are wanted.
    pub coloured: bool,
}

impl Layout<'_> {
    /// The table as text. A row consists of its cells and whether it reports something bad.
    pub fn render(
        &self,
        screen: Screen,
        rows: impl Iterator<Item = (Vec<String>, bool)>,
    ) -> String {
        self.render_each(screen, rows).concat()
    }

    /// The table in pieces: the heading, and then each row.
    pub fn render_each(
        &self,
        screen: Screen,
        rows: impl Iterator<Item = (Vec<String>, bool)>,
    ) -> Vec<String> {
        let (cells, bad): (Vec<Vec<String>>, Vec<bool>) = rows.unzip();
        let mut table = Table { columns: self.columns(&cells), bad };
        let mut text = String::new();
        if let Some(width) = screen.width {
            if !screen.wide {
                let constants = table.drop_columns(width);
                if !constants.is_empty() {
                    text = join_items(&constants, screen.width);
                }
            }
            table.set_widths(width, !screen.wide);
        }
        let mut pieces = table.pieces(screen);
        match pieces.first_mut() {
            Some(heading) => heading.insert_str(0, &text),
            None => pieces.push(text),
        }
        pieces
    }

    /// Whether the table fits without broken names.
    pub fn fits(&self, screen: Screen, rows: impl Iterator<Item = Vec<String>>) -> bool {
        let cells: Vec<Vec<String>> = rows.collect();
        let mut table = Table { columns: self.columns(&cells), bad: Vec::new() };
        screen.width.is_none_or(|width| {
            table.drop_columns(width);
            table.least_width() <= width
        })
    }

    fn columns(&self, rows: &[Vec<String>]) -> Vec<Column<'_>> {
        let mut columns = Vec::new();
        for (at, name) in self.header.iter().enumerate() {
            let cell = |row: &Vec<String>| row.get(at).map(|cell| printable(cell.as_bytes()));
            let cells = rows.iter().map(|row| cell(row).unwrap_or_default()).collect();
            let kind = if self.numbers.contains(name) {
                Kind::Number
            } else if self.text.contains(name) {
                Kind::Text
            } else if name.ends_with("timestamp") || name.ends_with("_at") {
                Kind::Time
            } else {
                Kind::Name
            };
            let wide = self.wide.iter().position(|wide| wide == name);
            columns.push(Column::new(name, kind, wide, cells));
        }
        columns
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Name,
    Number,
    Text,
    Time,
}

struct Column<'a> {
    name: &'a str,
    kind: Kind,
    /// The place in [`Layout::wide`].
    wide: Option<usize>,
    cells: Vec<String>,
    /// The smallest width at all. Numbers within a text also stay in one piece.
    floor: usize,
    /// The width with a header in several lines, and with wrapped text.
    least: usize,
    /// The width without any wrapping.
    natural: usize,
    width: usize,
}

impl<'a> Column<'a> {
    fn new(name: &'a str, kind: Kind, wide: Option<usize>, cells: Vec<String>) -> Column<'a> {
        let longest = cells.iter().map(|cell| cell.width()).max().unwrap_or(0);
        let word = name.split('_').map(str::len).max().unwrap_or(0);
        let is_number = |word: &&str| !word.contains(char::is_alphabetic) && word.len() <= 20;
        let words = cells.iter().flat_map(|cell| cell.split([' ', ',']));
        let longest_number = words.filter(is_number).map(str::len).max().unwrap_or(0);
        let floor = longest_number.max(word).max(LEAST_WIDTH);
        let least = if kind == Kind::Text {
            let words = cells.iter().flat_map(|cell| cell.split_inclusive([' ', ',']));
            let longest_word = words.map(|word| word.trim_end().width()).max().unwrap_or(0);
            longest.min(TEXT_WIDTH).max(longest_word.min(LONG_WORD))
        } else {
            longest
        };
        let natural = longest.max(name.len());
        Column { name, kind, wide, cells, floor, least: least.max(word), natural, width: natural }
    }

    fn is_empty(&self) -> bool {
        self.cells.iter().all(|cell| matches!(cell.as_str(), "" | "-"))
    }

    fn is_constant(&self) -> bool {
        self.cells.windows(2).all(|pair| pair[0] == pair[1])
    }
}

struct Table<'a> {
    columns: Vec<Column<'a>>,
    bad: Vec<bool>,
}

impl<'a> Table<'a> {
    fn gaps(&self) -> usize {
        self.columns.len().saturating_sub(1) * GAP
    }

    fn least_width(&self) -> usize {
        self.columns.iter().map(|column| column.least).sum::<usize>() + self.gaps()
    }

    /// Removes columns until the table fits. Returns the names that are equal in all rows, for
    /// example `topic: orders`.
    fn drop_columns(&mut self, width: usize) -> Vec<String> {
        let mut constants = Vec::new();
        while self.least_width() > width && self.columns.len() > 1 {
            let Some(at) = self.expendable() else { break };
            let column = self.columns.remove(at);
            if column.wide.is_none() && !column.is_empty() {
                let value = column.cells.first().map_or("", String::as_str);
                constants.push(format!("{}: {value}", column.name.replace('_', " ")));
            }
        }
        constants
    }

    /// The column that the reader misses least.
    fn expendable(&self) -> Option<usize> {
        let columns = || self.columns.iter().enumerate();
        let position = |wanted: fn(&Column<'_>) -> bool| self.columns.iter().position(wanted);
        let first_wide = |wanted: fn(&Column<'_>) -> bool| {
            let wide = columns().filter(|(_, column)| column.wide.is_some() && wanted(column));
            wide.min_by_key(|(_, column)| column.wide).map(|(at, _)| at)
        };
        position(|column| column.is_empty())
            .or_else(|| first_wide(|column| column.is_constant()))
            .or_else(|| position(|column| column.kind == Kind::Name && column.is_constant()))
            .or_else(|| first_wide(|_| true))
    }

    /// Gives each column a share of the terminal's width. Names are only broken if the table
    /// `must_fit`.
    fn set_widths(&mut self, width: usize, must_fit: bool) {
        if !must_fit && self.least_width() > width {
            return;
        }
        let room = width.saturating_sub(self.gaps());
        let mut used = 0;
        for column in &mut self.columns {
            column.width = column.least;
            used += column.least;
        }
        // Too little room: text becomes narrower, and then the longest names are broken.
        for kind in [Kind::Text, Kind::Name] {
            while used > room {
                let columns = self.columns.iter_mut();
                let breakable = columns.filter(|c| c.kind == kind && c.width > c.floor);
                let Some(longest) = breakable.max_by_key(|column| column.width) else { break };
                longest.width -= 1;
                used -= 1;
            }
        }
        // Room to spare: the narrowest wrapped columns grow first.
        while used < room {
            let wrapped = self.columns.iter_mut().filter(|column| column.width < column.natural);
            let Some(narrowest) = wrapped.min_by_key(|column| column.width) else { break };
            narrowest.width += 1;
            used += 1;
        }
    }

    fn pieces(&self, screen: Screen) -> Vec<String> {
        let mut pieces = Vec::new();
        if self.columns.is_empty() {
            return pieces;
        }
        let on_terminal = screen.width.is_some();
        let name = |column: &Column<'_>| {
            let name = column.name.to_uppercase();
            if on_terminal { name.replace('_', " ") } else { name }
        };
        let names: Vec<String> = self.columns.iter().map(name).collect();
        let mut rows = vec![self.wrapped_row(|at| &names[at])];
        // A short name stands right above its column.
        let height = height_of(&rows[0]);
        for lines in &mut rows[0] {
            lines.splice(..0, vec![""; height - lines.len()]);
        }
        rows.extend(
            (0..self.bad.len()).map(|row| self.wrapped_row(|at| &self.columns[at].cells[row])),
        );

        let mut table = comfy_table::Table::new();
        table.load_style(comfy_table::presets::NOTHING);
        for row in &rows {
            table.add_row(row.iter().map(|lines| lines.join("\n")));
        }
        for (column, shown) in self.columns.iter().zip(table.column_iter_mut()) {
            shown.set_padding((0, GAP as u16));
            shown.set_constraint(ColumnConstraint::Absolute(Width::Fixed(
                (column.width + GAP) as u16,
            )));
            if column.kind == Kind::Number {
                shown.set_cell_alignment(CellAlignment::Right);
            }
        }
        let header = if on_terminal { HEADER } else { Style::new() };
        let styles = self.bad.iter().map(|bad| if *bad { BAD } else { Style::new() });
        let mut lines = table.lines();
        for (row, style) in rows.iter().zip(iter::once(header).chain(styles)) {
            let style = if screen.coloured { style } else { Style::new() };
            let mut out = String::new();
            for line in lines.by_ref().take(height_of(row)) {
                let line = line.trim_end().replace(NO_BREAK_SPACE, " ");
                out.push_str(&format!("{style}{line}{style:#}\n"));
            }
            pieces.push(out);
        }
        pieces
    }

    /// The lines of each cell of a row.
    fn wrapped_row<'c>(&self, cell: impl Fn(usize) -> &'c String) -> Vec<Vec<&'c str>> {
        let columns = self.columns.iter().enumerate();
        columns.map(|(at, column)| wrapped(cell(at), column.width)).collect()
    }
}

/// The number of lines that a row takes.
fn height_of(row: &[Vec<&str>]) -> usize {
    row.iter().map(Vec::len).max().unwrap_or(0)
}

/// Joins items by two spaces. Lines that do not fit the terminal continue below, indented.
pub fn join_items(items: &[String], width: Option<usize>) -> String {
    let (mut out, mut used) = (String::new(), 0);
    for item in items {
        if used > 0 {
            let fits = width.is_none_or(|width| used + GAP + item.width() <= width);
            out.push_str(if fits { "  " } else { "\n  " });
            used = if fits { used + GAP } else { GAP };
        }
        out.push_str(item);
        used += item.width();
    }
    out + "\n"
}

/// Lines of at most `width` columns: broken after a space or comma, and within a word only if the
/// word is longer than a line.
fn wrapped(text: &str, width: usize) -> Vec<&str> {
    if text.width() <= width {
        return vec![text];
    }
    let (mut lines, mut rest) = (Vec::new(), text);
    while !rest.is_empty() {
        let (mut used, mut end, mut gap) = (0, 0, None);
        for (at, c) in rest.char_indices() {
            // A space at the end of a line needs no room.
            if c == ' ' && used <= width {
                gap = Some(at + 1);
            }
            used += c.width().unwrap_or(0);
            if used > width {
                break;
            }
            end = at + c.len_utf8();
            if c == ',' {
                gap = Some(end);
            }
        }
        let end = match gap {
            Some(gap) if end < rest.len() => gap,
            // Progress is made even where a character is wider than the column.
            _ => end.max(rest.chars().next().map_or(0, char::len_utf8)),
        };
        let (line, after) = rest.split_at(end);
        lines.push(line.trim_end());
        rest = after.trim_start();
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    const GROUPS: Layout<'_> = Layout {
        header: &["group", "topic", "partition", "committed", "log_end", "lag", "host", "note"],
        numbers: &["partition", "committed", "log_end", "lag"],
        text: &["note"],
        wide: &["log_end"],
    };

    fn row(topic: &str, partition: u32, host: &str, note: &str) -> (Vec<String>, bool) {
        let offset = (9_876_543_210_u64 + u64::from(partition)).to_string();
        let cells =
            ["billing", topic, &partition.to_string(), &offset, &offset, &offset, host, note];
        (cells.map(str::to_owned).to_vec(), false)
    }

    fn shown(width: Option<usize>, rows: &[(Vec<String>, bool)]) -> String {
        let screen = Screen { width, wide: false, coloured: false };
        let text = GROUPS.render(screen, rows.iter().cloned());
        let fits = |line: &str| width.is_none_or(|width| line.width() <= width);
        assert!(text.lines().all(fits), "{text}");
        text
    }

    #[test]
    fn table_in_a_pipe_has_all_columns_and_no_borders() {
        let text = shown(None, &[row("t", 0, "-", ""), row("t", 1, "-", "a remark")]);
        let lines: Vec<&str> = text.lines().collect();
        assert_eq!(
            lines[0],
            "GROUP    TOPIC  PARTITION   COMMITTED     LOG_END         LAG  HOST  NOTE"
        );
        assert_eq!(
            lines[2],
            "billing  t              1  9876543211  9876543211  9876543211  -     a remark"
        );
    }

    #[test]
    fn columns_without_information_leave_a_narrow_terminal_first() {
        let topic = "payments-settlement-reconciliation-daily";
        let text = shown(Some(80), &[row(topic, 0, "-", ""), row(topic, 1, "-", "")]);
        assert!(text.starts_with(&format!("group: billing  topic: {topic}\nPARTITION")), "{text}");
        assert!(text.contains("LOG END") && !text.contains("HOST"), "{text}");
        let screen = Screen { width: Some(80), wide: true, coloured: false };
        let text = GROUPS.render(screen, [row(topic, 0, "-", "")].into_iter());
        assert!(text.starts_with("GROUP") && text.contains("HOST"), "{text}");
    }

    #[test]
    fn wide_columns_leave_a_narrow_terminal_before_a_name_breaks() {
        let rows = [
            row("payments-settlement-reconciliation-daily", 0, "10.0.0.1", ""),
            row("payments-settlement-reconciliation-yearly", 1, "10.0.0.1", ""),
        ];
        let text = shown(Some(80), &rows);
        assert!(text.contains("payments-settlement-reconciliation-yearly"), "{text}");
        assert!(text.contains("9876543211") && !text.contains("LOG END"), "{text}");
        assert!(text.starts_with("group: billing  host: 10.0.0.1\n"), "{text}");
    }

    #[test]
    fn text_wraps_between_words() {
        let rows =
            [row("t", 0, "-", "three words here, and then some more words"), row("u", 1, "-", "")];
        let text = shown(Some(70), &rows);
        assert!(text.contains("three words"), "{text}");
        assert_eq!(wrapped("a,b,c d", 4), ["a,b,", "c d"]);
        assert_eq!(wrapped("one two", 3), ["one", "two"]);
        assert_eq!(wrapped("abcdef gh", 4), ["abcd", "ef", "gh"]);
        assert_eq!(wrapped("漢字", 1), ["漢", "字"]);
    }

    #[test]
    fn control_characters_are_shown_as_escapes() {
        let text = shown(Some(80), &[row("t", 0, "-", "\u{1b}[2J")]);
        assert!(text.contains(r"\x1b[2J") && !text.contains('\u{1b}'), "{text}");
    }
}
