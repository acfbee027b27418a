//! Paints the screen: the cluster's totals, the tabs, a sheet, a status line and the keys.

use klog_base::printable;
use klog_console::output::count;
use ratatui::Frame;
use ratatui::layout::{Alignment, Constraint, Layout, Rect};
use ratatui::style::{Color, Style};
use ratatui::text::{Line, Span};
use ratatui::widgets::{Row, Table};
use unicode_width::{UnicodeWidthChar as _, UnicodeWidthStr as _};

use super::List;
use super::figures::{Figures, HISTORY};
use super::sheet::{Cell, Sheet, sparkline};
use super::view::{Page, View};

/// Spaces between two columns.
const GAP: usize = 2;
/// Columns are dropped before a sparkline becomes shorter.
const LEAST_TREND: usize = 9;
/// Columns are dropped before a name becomes shorter.
const LEAST_NAME: usize = 18;

pub struct Screen<'a> {
    pub figures: &'a Figures,
    /// The reason why the figures are old.
    pub failure: Option<&'a str>,
    pub is_coloured: bool,
}

impl Screen<'_> {
    pub fn draw(&self, frame: &mut Frame<'_>, view: &mut View) {
        let [one, rest] = [Constraint::Length(1), Constraint::Fill(1)];
        let [totals, tabs, body, status, keys] =
            Layout::vertical([one, one, rest, one, one]).areas(frame.area());
        let sheet = view.sheet(self.figures, usize::from(body.height).saturating_sub(1));
        frame.render_widget(self.totals(totals.width.into()), totals);
        frame.render_widget(self.tabs(view), tabs);
        if let (at, all @ 1..) = sheet.position {
            frame.render_widget(Line::from(format!(" {}/{all}", at + 1)).right_aligned(), tabs);
        }
        self.table(frame, &sheet, body);
        frame.render_widget(self.status(view, &sheet, status.width.into()), status);
        frame.render_widget(self.keys(view), keys);
    }

    fn colour(&self, colour: Color) -> Style {
        if self.is_coloured { Style::new().fg(colour) } else { Style::new() }
    }

    fn totals(&self, width: usize) -> Line<'static> {
        let Figures { total, nodes, topics, sample, history, .. } = self.figures;
        let (records, bytes) = (Cell::Amount(total.records), Cell::Bytes(total.bytes));
        let rates = format!("{:>6} records/s {:>10}/s  ", records.shown(), bytes.shown());
        let partitions: usize = topics.iter().map(|topic| topic.partitions).sum();
        let mut name =
            format!("{}  {}", count(nodes.len(), "node"), count(partitions, "partition"));
        if let Some(id) = sample.cluster_id.as_ref().filter(|_| width >= 110) {
            name = format!("cluster {}  {name}", printable(id.as_bytes()));
        }
        let title = "klog top  ";
        let room = width.saturating_sub(title.len() + name.width() + 1 + rates.width());
        Line::from(vec![
            Span::styled(title, Style::new().bold()),
            Span::raw(name + " "),
            Span::styled(rates, Style::new().bold()),
            Span::styled(sparkline(history, room.min(HISTORY)), self.colour(Color::Green)),
        ])
    }

    fn tabs(&self, view: &View) -> Line<'static> {
        let lists = [(List::Topics, "topics"), (List::Groups, "groups"), (List::Nodes, "nodes")];
        let tabs = lists.into_iter().zip(1..).map(|((list, name), key)| {
            let style = match list == view.list {
                true => self.colour(Color::Cyan).reversed().bold(),
                false => Style::new(),
            };
            Span::styled(format!(" {key} {name} "), style)
        });
        let opened = match &view.cursor.page {
            Page::List(_) => String::new(),
            Page::Topic(name) => format!(" › topic {name}"),
            Page::Group(id) => format!(" › group {id}"),
            Page::Tail(topic, None) => format!(" › tail of {topic}"),
            Page::Tail(topic, Some(partition)) => format!(" › tail of {topic}[{partition}]"),
        };
        tabs.chain([Span::styled(printable(opened.as_bytes()), Style::new().bold())]).collect()
    }

    fn table(&self, frame: &mut Frame<'_>, sheet: &Sheet, area: Rect) {
        let (columns, trend_width) = fitted(sheet, area.width.into());
        let trend = sheet.trend.filter(|_| trend_width > 0);
        let header = columns.iter().map(|it| it.cell(&it.title));
        let header = header.chain(trend.map(|title| Line::from(title.to_uppercase())));
        let rows = sheet.lines.iter().enumerate().map(|(at, line)| {
            let style = if line.is_wrong { self.colour(Color::Red).bold() } else { Style::new() };
            let bars = trend.map(|_| {
                let bars = Line::from(sparkline(&line.history, trend_width));
                bars.style(self.colour(Color::Green).not_reversed())
            });
            let cells = columns.iter().map(|it| it.cell(&it.texts[at])).chain(bars);
            Row::new(cells).style(if line.is_selected { style.reversed() } else { style })
        });
        let widths = columns.iter().map(|it| it.width).chain(trend.map(|_| trend_width));
        let widths = widths.map(|it| Constraint::Length(u16::try_from(it).unwrap_or(u16::MAX)));
        let header = Row::new(header).style(Style::new().bold().underlined());
        frame.render_widget(
            Table::new(rows, widths).header(header).column_spacing(GAP as u16),
            area,
        );
    }

    /// The most urgent message.
    fn status(&self, view: &View, sheet: &Sheet, width: usize) -> Line<'static> {
        let stale = self.failure.map(|failure| format!("figures are old; retrying: {failure}"));
        let wrong = stale.or(view.failure.clone()).or(self.figures.problem.clone());
        let remark = match &view.cursor.page {
            _ if view.is_paused() => Some("paused; End continues"),
            _ if !sheet.lines.is_empty() => None,
            _ if !view.cursor.filter.is_empty() => Some("nothing matches the filter"),
            Page::List(List::Topics) => Some("no topics yet"),
            Page::List(_) => Some("no groups yet"),
            Page::Topic(_) => Some("the topic no longer exists"),
            Page::Group(_) => Some("the group has no committed offsets"),
            Page::Tail(..) => Some("waiting for records"),
        };
        let activity = match &view.cursor.page {
            Page::Topic(name) => self.figures.topic(name).and_then(|(row, _)| row.activity()),
            _ => None,
        };
        let remark = remark.or(activity.as_deref()).or(self.figures.remark.as_deref());
        let (text, style) = match (&wrong, remark) {
            (Some(wrong), _) => (wrong.as_str(), self.colour(Color::Red).bold()),
            (None, remark) => (remark.unwrap_or_default(), self.colour(Color::Yellow)),
        };
        Line::styled(shortened(&printable(text.as_bytes()), width), style)
    }

    fn keys(&self, view: &View) -> Line<'static> {
        let keys: &[&str] = match view.cursor.page {
            _ if view.is_typing => &["Enter keep", "Esc clear"],
            Page::List(List::Topics) => {
                &["Enter partitions", "t tail", "s sort", "r reverse", "/ filter", "q quit"]
            }
            Page::List(List::Groups) => {
                &["Enter partitions", "s sort", "r reverse", "/ filter", "q quit"]
            }
            Page::List(List::Nodes) => &["s sort", "r reverse", "/ filter", "q quit"],
            Page::Topic(_) | Page::Group(_) => {
                &["Esc back", "t tail", "s sort", "r reverse", "/ filter", "q quit"]
            }
            Page::Tail(..) => &["Esc back", "↑ scroll", "/ filter", "q quit"],
        };
        let mut line = Line::default();
        if view.is_typing || !view.cursor.filter.is_empty() {
            let end = if view.is_typing { "▏" } else { "" };
            let filter = format!("filter: {}{end}  ", printable(view.cursor.filter.as_bytes()));
            line.push_span(Span::styled(filter, self.colour(Color::Yellow).bold()));
        }
        for (key, effect) in keys.iter().filter_map(|it| it.split_once(' ')) {
            line.push_span(Span::styled(key, self.colour(Color::Cyan).bold()));
            line.push_span(format!(" {effect}  "));
        }
        line
    }
}

struct Column {
    name: &'static str,
    title: String,
    texts: Vec<String>,
    is_number: bool,
    width: usize,
}

impl Column {
    fn cell(&self, text: &str) -> Line<'static> {
        let alignment = if self.is_number { Alignment::Right } else { Alignment::Left };
        let cut = if matches!(self.name, "topic" | "group") { without_middle } else { shortened };
        Line::from(cut(text, self.width)).alignment(alignment)
    }

    /// Numbers are never cut.
    fn least(&self) -> usize {
        if self.is_number { self.width } else { self.width.min(LEAST_NAME) }
    }
}

/// The columns that fit into `width`, and the width that is left for the sparklines.
fn fitted(sheet: &Sheet, width: usize) -> (Vec<Column>, usize) {
    let mut columns = Vec::from_iter(sheet.columns.iter().enumerate().map(|(at, name)| {
        let cells = || sheet.lines.iter().filter_map(move |line| line.cells.get(at));
        let mark = match sheet.order.filter(|order| order.column == at) {
            Some(order) if order.is_descending => "▼",
            Some(_) => "▲",
            None => "",
        };
        let (title, texts) = (name.to_uppercase() + mark, Vec::from_iter(cells().map(Cell::shown)));
        // Room for the usual values, so that the columns stand still while the figures change.
        let usual = match cells().next() {
            Some(Cell::Bytes(_)) => "999.9 MiB".len(),
            Some(Cell::Amount(_)) => "999.9M".len(),
            _ => 0,
        };
        let width = texts.iter().chain([&title]).map(|text| text.width()).fold(usual, usize::max);
        Column { name, title, texts, is_number: cells().any(Cell::is_number), width }
    }));
    let total = |columns: &[Column], of: fn(&Column) -> usize| {
        columns.iter().map(|it| of(it) + GAP).sum::<usize>().saturating_sub(GAP)
    };
    let trend = sheet.trend.map_or(0, |_| LEAST_TREND + GAP);
    let sorted = sheet.order.and_then(|order| sheet.columns.get(order.column));
    for name in sheet.wide.iter().filter(|name| sorted != Some(name)) {
        if total(&columns, Column::least) + trend > width {
            columns.retain(|column| column.name != *name);
        }
    }
    let has_room = total(&columns, Column::least) + trend <= width;
    let room = if has_room { width - trend } else { width };
    while total(&columns, |it| it.width) > room {
        let names = columns.iter_mut().filter(|it| !it.is_number && it.width > LEAST_NAME / 2);
        // Of equals, the first one gives way: the last column of a tail has the value.
        match names.rev().max_by_key(|it| it.width) {
            Some(widest) => widest.width = widest.width.min(room + 1) - 1,
            None => drop(columns.pop()),
        }
    }
    let left = width.saturating_sub(total(&columns, |it| it.width) + GAP);
    (columns, if left >= LEAST_TREND { left.min(HISTORY) } else { 0 })
}

/// Cuts a name that is too wide in its middle: long names often share their beginning.
fn without_middle(name: &str, width: usize) -> String {
    if name.width() <= width {
        return name.to_owned();
    }
    let ends = name.char_indices().rev().map(|(at, _)| &name[at..]);
    let end = ends.take_while(|end| end.width() <= width / 2).last().unwrap_or_default();
    shortened(name, width - end.width()) + end
}

/// Ends a text that is too wide with an ellipsis.
fn shortened(text: &str, width: usize) -> String {
    if text.width() <= width {
        return text.to_owned();
    }
    let mut used = 0;
    let fitting = text.chars().take_while(|letter| {
        used += letter.width().unwrap_or(0);
        used < width
    });
    fitting.chain(['…']).collect()
}
