//! The open page with its selection, order and filter. Pure: keys and news in, a sheet out.

use crossterm::event::KeyCode;

use super::List;
use super::details::{self, News, Owners, RecordRow};
use super::figures::Figures;
use super::sheet::{self, Line, Listed, Order, Sheet};
use klog_base::Order as _;

/// A tail keeps so many records.
const KEPT: usize = 1000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Page {
    List(List),
    Topic(String),
    Group(String),
    /// Of a topic, or of one partition.
    Tail(String, Option<i32>),
}

pub struct Cursor {
    pub page: Page,
    pub filter: String,
    /// `None` for the list's own.
    order: Option<Order>,
    /// The index of the selected row; in a tail, the number of records below the screen.
    index: usize,
    /// The key of the selected row. Once the user has moved, the selection follows its row.
    selected: Option<String>,
    is_pinned: bool,
    /// The index of the first visible row.
    top: usize,
}

impl Cursor {
    fn on(page: Page) -> Cursor {
        let (filter, order, selected) = (String::new(), None, None);
        Cursor { page, filter, order, index: 0, selected, is_pinned: false, top: 0 }
    }

    fn sheet<R: Listed>(&mut self, rows: &[R], height: usize) -> Sheet {
        let order = *self.order.get_or_insert(R::ORDER);
        let sorted = sheet::order(rows, order, &self.filter);
        if let Some(key) = self.selected.as_ref().filter(|_| self.is_pinned) {
            self.index = sorted.iter().position(|at| rows[*at].key() == *key).unwrap_or(self.index);
        }
        self.index = self.index.min(sorted.len().saturating_sub(1));
        self.selected = sorted.get(self.index).map(|at| rows[*at].key());
        let lowest = (self.index + 1).saturating_sub(height.max(1));
        self.top = self.top.min(sorted.len().saturating_sub(height)).clamp(lowest, self.index);
        let visible = sorted.iter().enumerate().skip(self.top).take(height);
        Sheet {
            columns: R::COLUMNS,
            wide: R::WIDE,
            trend: R::TREND,
            order: Some(order),
            lines: visible.map(|(nth, at)| Line::of(&rows[*at], nth == self.index)).collect(),
            position: (self.index, sorted.len()),
        }
    }

    /// The newest record is at the bottom.
    fn tail(&mut self, records: &[RecordRow], height: usize) -> Sheet {
        let filter = self.filter.to_lowercase();
        let passes =
            |it: &&RecordRow| filter.is_empty() || it.key().to_lowercase().contains(&filter);
        let passed = Vec::from_iter(records.iter().filter(passes));
        self.index = self.index.min(passed.len().saturating_sub(height));
        let end = passed.len() - self.index;
        let visible = &passed[end.saturating_sub(height)..end];
        Sheet {
            columns: RecordRow::COLUMNS,
            lines: visible.iter().map(|it| Line::of(*it, false)).collect(),
            position: (end.saturating_sub(1), passed.len()),
            ..Sheet::default()
        }
    }
}

pub struct View {
    /// The open page.
    pub cursor: Cursor,
    /// The pages that Esc returns to.
    behind: Vec<Cursor>,
    pub list: List,
    /// Whether keys go to the filter.
    pub is_typing: bool,
    /// The failure of the open page's own requests.
    pub failure: Option<String>,
    owners: Owners,
    records: Vec<RecordRow>,
    /// Of the last sheet: its height, and for each column whether it has numbers.
    height: usize,
    numbers: Vec<bool>,
}

impl View {
    pub fn new(list: List) -> View {
        View {
            cursor: Cursor::on(Page::List(list)),
            behind: Vec::new(),
            list,
            is_typing: false,
            failure: None,
            owners: Owners::new(),
            records: Vec::new(),
            height: 0,
            numbers: Vec::new(),
        }
    }

    /// The rows of the open page that fit into `height` lines.
    pub fn sheet(&mut self, figures: &Figures, height: usize) -> Sheet {
        let cursor = &mut self.cursor;
        let sheet = match &cursor.page.clone() {
            Page::List(List::Topics) => cursor.sheet(&figures.topics, height),
            Page::List(List::Groups) => cursor.sheet(&figures.groups, height),
            Page::List(List::Nodes) => cursor.sheet(&figures.nodes, height),
            Page::Topic(name) => cursor.sheet(&details::partitions(figures, name), height),
            Page::Group(id) => cursor.sheet(&details::offsets(figures, id, &self.owners), height),
            Page::Tail(..) => cursor.tail(&self.records, height),
        };
        let cells = sheet.lines.iter().take(1).flat_map(|line| &line.cells);
        (self.height, self.numbers) = (height, cells.map(sheet::Cell::is_number).collect());
        sheet
    }

    /// Whether the user has scrolled back in a tail, which then stands still.
    pub fn is_paused(&self) -> bool {
        matches!(self.cursor.page, Page::Tail(..)) && self.cursor.index > 0
    }

    pub fn on_news(&mut self, news: News) {
        match news {
            News::Failure(failure) => self.failure = Some(failure),
            News::Owners(owners) => (self.owners, self.failure) = (owners, None),
            News::Records(records) if records.is_empty() || self.is_paused() => {}
            News::Records(records) => {
                self.failure = None;
                self.records.extend(records);
                self.records.order_by_key(|it| (it.timestamp, it.partition, it.offset));
                self.records.dedup_by_key(|it| (it.partition, it.offset));
                self.records.drain(..self.records.len().saturating_sub(KEPT));
            }
        }
    }

    /// Returns false if the key ends the program.
    pub fn on_key(&mut self, key: KeyCode) -> bool {
        if self.is_typing {
            self.type_filter(key);
            return true;
        }
        let page = isize::try_from(self.height).unwrap_or(1);
        match key {
            KeyCode::Char('q') => return false,
            KeyCode::Char('1') => *self = View::new(List::Topics),
            KeyCode::Char('2') => *self = View::new(List::Groups),
            KeyCode::Char('3') => *self = View::new(List::Nodes),
            KeyCode::Tab => {
                *self = View::new(match self.list {
                    List::Topics => List::Groups,
                    List::Groups => List::Nodes,
                    List::Nodes => List::Topics,
                });
            }
            KeyCode::Down | KeyCode::Char('j') => self.move_by(1),
            KeyCode::Up | KeyCode::Char('k') => self.move_by(-1),
            KeyCode::PageDown => self.move_by(page),
            KeyCode::PageUp => self.move_by(-page),
            KeyCode::End | KeyCode::Char('G') => self.move_by(isize::MAX),
            KeyCode::Home | KeyCode::Char('g') => self.move_by(-isize::MAX),
            KeyCode::Char('/') => self.is_typing = true,
            KeyCode::Char('s') => self.sort_by_next(),
            KeyCode::Char('r') => {
                self.cursor.order.iter_mut().for_each(|it| it.is_descending ^= true)
            }
            KeyCode::Enter | KeyCode::Right => self.open(false),
            KeyCode::Char('t') => self.open(true),
            KeyCode::Esc if !self.cursor.filter.is_empty() => self.cursor.filter.clear(),
            KeyCode::Esc | KeyCode::Left | KeyCode::Backspace => {
                if let Some(cursor) = self.behind.pop() {
                    self.show(cursor);
                }
            }
            _ => {}
        }
        true
    }

    fn type_filter(&mut self, key: KeyCode) {
        match key {
            KeyCode::Char(letter) => self.cursor.filter.push(letter),
            KeyCode::Backspace => drop(self.cursor.filter.pop()),
            KeyCode::Esc => (self.cursor.filter, self.is_typing) = (String::new(), false),
            KeyCode::Enter | KeyCode::Down | KeyCode::Up => self.is_typing = false,
            _ => {}
        }
    }

    fn move_by(&mut self, rows: isize) {
        let cursor = &mut self.cursor;
        let rows = if matches!(cursor.page, Page::Tail(..)) { -rows } else { rows };
        cursor.index = cursor.index.saturating_add_signed(rows);
        (cursor.selected, cursor.is_pinned) = (None, true);
    }

    /// Numbers begin with the largest, names with A.
    fn sort_by_next(&mut self) {
        let Some(order) = &mut self.cursor.order else { return };
        let Some(column) = (order.column + 1).checked_rem(self.numbers.len()) else { return };
        *order = Order { column, is_descending: column > 0 && self.numbers[column] };
    }

    fn open(&mut self, wants_tail: bool) {
        let Some(key) = self.cursor.selected.clone() else { return };
        let page = match &self.cursor.page {
            Page::List(List::Topics) if wants_tail => Page::Tail(key, None),
            Page::List(List::Topics) => Page::Topic(key),
            Page::List(List::Groups) if !wants_tail => Page::Group(key),
            Page::Topic(topic) => Page::Tail(topic.clone(), key.parse().ok()),
            Page::Group(_) if let Some((topic, partition)) = key.split_once(':') => {
                Page::Tail(topic.to_owned(), partition.parse().ok())
            }
            Page::List(_) | Page::Group(_) | Page::Tail(..) => return,
        };
        self.cursor.is_pinned = true;
        let left = self.show(Cursor::on(page));
        self.behind.push(left);
    }

    /// Returns the cursor that was shown before.
    fn show(&mut self, cursor: Cursor) -> Cursor {
        (self.failure, self.owners, self.records) = (None, Owners::new(), Vec::new());
        std::mem::replace(&mut self.cursor, cursor)
    }
}
