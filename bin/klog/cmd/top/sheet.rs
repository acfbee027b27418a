//! Lists of any kind as cells that can be sorted, filtered and shown.

use std::cmp::Ordering;

use klog_base::{Order as _, printable};
use klog_console::output::size;

/// A value of a row; `None` if it is unknown.
#[derive(Clone, Debug, PartialEq)]
pub enum Cell {
    Text(String),
    /// An id or an offset, always with all its digits.
    Exact(Option<i64>),
    /// A count or a rate, which a screen shortens.
    Amount(Option<f64>),
    Bytes(Option<f64>),
    /// Infinite for "never".
    Seconds(Option<f64>),
}

impl Cell {
    pub fn is_number(&self) -> bool {
        !matches!(self, Cell::Text(_))
    }

    fn number(&self) -> Option<f64> {
        match self {
            Cell::Text(_) => None,
            Cell::Exact(number) => number.map(|number| number as f64),
            Cell::Amount(number) | Cell::Bytes(number) | Cell::Seconds(number) => *number,
        }
    }

    /// Unknown values are the smallest.
    fn compare(&self, other: &Cell) -> Ordering {
        match (self, other) {
            (Cell::Text(one), Cell::Text(other)) => one.cmp(other),
            _ => self.number().partial_cmp(&other.number()).unwrap_or(Ordering::Equal),
        }
    }

    /// For people, and safe on a terminal.
    pub fn shown(&self) -> String {
        match *self {
            Cell::Text(ref text) => printable(text.as_bytes()),
            Cell::Exact(Some(number)) => number.to_string(),
            Cell::Amount(Some(number)) => match number {
                ..99_999.5 if number > 0.0 && number < 0.95 => format!("{number:.1}"),
                ..99_999.5 => format!("{number:.0}"),
                ..999_500.0 => format!("{:.0}k", number / 1e3),
                ..999_950_000.0 => format!("{:.1}M", number / 1e6),
                _ => format!("{:.1}G", number / 1e9),
            },
            Cell::Bytes(Some(bytes)) => size(bytes as u64),
            Cell::Seconds(Some(seconds)) if seconds.is_infinite() => "never".to_owned(),
            Cell::Seconds(Some(seconds)) => match seconds.ceil() as u64 {
                s @ ..60 => format!("{s}s"),
                s @ ..3600 => format!("{}m {}s", s / 60, s % 60),
                s @ ..86_400 => format!("{}h {}m", s / 3600, s % 3600 / 60),
                s => format!("{}d", s / 86_400),
            },
            _ => "-".to_owned(),
        }
    }

    /// For programs.
    pub fn raw(&self) -> String {
        match (self, self.number()) {
            (Cell::Text(text), _) => text.clone(),
            (Cell::Exact(Some(number)), _) => number.to_string(),
            (_, Some(number)) if number.is_finite() => format!("{number:.0}"),
            _ => self.shown(),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Order {
    pub column: usize,
    pub is_descending: bool,
}

/// A row of a list on the screen.
pub trait Listed {
    const COLUMNS: &'static [&'static str];
    /// Columns that a narrow screen does without; the first of them goes first.
    const WIDE: &'static [&'static str] = &[];
    /// The title of the sparklines, if the rows have a history.
    const TREND: Option<&'static str> = None;
    const ORDER: Order = Order { column: 0, is_descending: false };

    /// One per column.
    fn values(&self) -> Vec<Cell>;

    /// Identifies the row from one sample to the next; the filter looks at it.
    fn key(&self) -> String;

    /// The oldest value first.
    fn history(&self) -> &[f32] {
        &[]
    }

    fn is_wrong(&self) -> bool {
        false
    }
}

/// The indexes of the rows that pass the filter, sorted. Equal rows keep their order.
pub fn order<R: Listed>(rows: &[R], order: Order, filter: &str) -> Vec<usize> {
    let filter = filter.to_lowercase();
    let passes = |row: &R| filter.is_empty() || row.key().to_lowercase().contains(&filter);
    let passed = rows.iter().enumerate().filter(|(_, row)| passes(row));
    let cell = |row: &R| row.values().into_iter().nth(order.column).unwrap_or(Cell::Exact(None));
    let mut sorted = Vec::from_iter(passed.map(|(at, row)| (cell(row), at)));
    sorted.order_by(|(a, _), (b, _)| if order.is_descending { b.compare(a) } else { a.compare(b) });
    sorted.into_iter().map(|(_, at)| at).collect()
}

/// The visible part of a list.
#[derive(Default)]
pub struct Sheet {
    pub columns: &'static [&'static str],
    pub wide: &'static [&'static str],
    pub trend: Option<&'static str>,
    pub order: Option<Order>,
    pub lines: Vec<Line>,
    /// The index of the selected row among all that pass the filter, and their number.
    pub position: (usize, usize),
}

pub struct Line {
    pub cells: Vec<Cell>,
    pub history: Vec<f32>,
    pub is_wrong: bool,
    pub is_selected: bool,
}

impl Line {
    pub fn of(row: &impl Listed, is_selected: bool) -> Line {
        let (cells, history) = (row.values(), row.history().to_vec());
        Line { cells, history, is_wrong: row.is_wrong(), is_selected }
    }
}

/// The last `width` values as bars, the newest on the right, scaled from zero to their maximum.
pub fn sparkline(history: &[f32], width: usize) -> String {
    const BARS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
    let shown = &history[history.len().saturating_sub(width)..];
    let most = shown.iter().copied().fold(0.0, f32::max);
    let bar = |value: &f32| match *value > 0.0 {
        true => BARS[((value / most * 7.0).round() as usize).min(7)],
        false => ' ',
    };
    std::iter::repeat_n(' ', width - shown.len()).chain(shown.iter().map(bar)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_and_times_stay_short() {
        let amounts = [0.0, 0.4, 99_999.0, 123_456.0, 999_999.0, 4.2e9];
        let shown = amounts.map(|it| Cell::Amount(Some(it)).shown());
        assert_eq!(shown, ["0", "0.4", "99999", "123k", "1.0M", "4.2G"]);
        let shown = [0.0, 61.0, 7500.0, f64::INFINITY].map(|it| Cell::Seconds(Some(it)).shown());
        assert_eq!(shown, ["0s", "1m 1s", "2h 5m", "never"]);
    }

    #[test]
    fn sparkline_ends_with_the_newest_value() {
        assert_eq!(sparkline(&[99.0, 0.0, 0.1, 8.0], 3), " ▁█");
        assert_eq!(sparkline(&[1.0], 3), "  █");
    }
}
