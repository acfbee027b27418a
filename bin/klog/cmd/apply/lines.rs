//! Prints the plan of `klog apply`.

use std::fmt::Write as _;

use clap::builder::styling::{AnsiColor, Style};
use klog_apply::{Line, Step, Verb};
use klog_base::printable;
use klog_console::output::{ListFormat, Row, Rows, Stdout};
use serde::Serialize;

#[derive(Serialize)]
struct LineRow<'a> {
    #[serde(flatten)]
    line: &'a Line,
    dry_run: bool,
}

impl Row for LineRow<'_> {
    const HEADER: &'static [&'static str] =
        &["change", "kind", "name", "key", "from", "to", "warning"];
}

/// # Errors
/// If stdout cannot be written.
pub fn print(steps: &[Step], dry_run: bool, format: ListFormat) -> anyhow::Result<()> {
    let lines = steps.iter().flat_map(|step| &step.lines);
    if format != ListFormat::Table {
        return Rows::of(format, lines.map(|line| LineRow { line, dry_run }))?.finish();
    }
    let is_coloured = Stdout::is_coloured();
    let paint = |colour: AnsiColor| if is_coloured { colour.on_default() } else { Style::new() };
    let mut text = String::new();
    for line in lines {
        let (sign, style) = match line.change {
            Verb::Create => ('+', paint(AnsiColor::Green)),
            Verb::Change => ('~', paint(AnsiColor::Yellow)),
            Verb::Delete => ('-', paint(AnsiColor::Red)),
        };
        writeln!(text, "{style}{sign}{style:#} {}", printable(line.text().as_bytes()))?;
        if let Some(warning) = &line.warning {
            let style =
                paint(if line.deletes_records { AnsiColor::Red } else { AnsiColor::Yellow });
            writeln!(text, "  {style}! {}{style:#}", printable(warning.as_bytes()))?;
        }
    }
    Stdout::new().print(text)
}
