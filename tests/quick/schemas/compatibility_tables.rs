//! Runs each row of the tables of compatibility in docs/schemas.md.

use klog::schema::{Format, Schema};

use harness::checkout;

/// Checks the rows under a heading: a change, the old and the new schema, and two verdicts.
fn check_table(heading: &str, format: Format, complete: fn(&str, &str) -> String) {
    let page = std::fs::read_to_string(checkout::root().join("docs/schemas.md")).expect("the page");
    let (_, section) = page.split_once(&format!("\n### {heading}\n")).expect("the heading");
    let lines = section.lines().take_while(|line| !line.starts_with('#'));
    let rows: Vec<&str> = lines.filter(|line| line.starts_with('|')).skip(2).collect();
    assert!(rows.len() > 15, "only {} rows were found", rows.len());
    for row in rows {
        let cells: Vec<&str> = row.split('|').map(|cell| cell.trim().trim_matches('`')).collect();
        let [old, new] = [cells[2], cells[3]].map(|part| {
            Schema::parse(format, &complete(part, row), &[])
                .unwrap_or_else(|error| panic!("{row}: {error}"))
        });
        let verdict = |reader: &Schema, writer| {
            if reader.incompatibilities(writer).is_empty() { "yes" } else { "no" }
        };
        assert_eq!([verdict(&new, &old), verdict(&old, &new)], cells[4..6], "{row}");
        assert_eq!([verdict(&old, &old), verdict(&new, &new)], ["yes"; 2], "{row}");
    }
}

#[test]
fn protobuf_changes_have_the_documented_verdicts() {
    check_table("Protobuf", Format::Protobuf, |part, row| {
        let syntax = if row.contains("proto2") { 2 } else { 3 };
        match part.starts_with("package") {
            true => format!("syntax = \"proto{syntax}\"; {part}"),
            false => format!(
                "syntax = \"proto{syntax}\"; message M {{ {part} }} message A {{}} message B {{}} enum E {{ NONE = 0; }}"
            ),
        }
    });
}

#[test]
fn json_schema_changes_have_the_documented_verdicts() {
    check_table("JSON Schema", Format::Json, |part, row| match row.contains("closed object") {
        true => format!(r#"{{"additionalProperties":false,{}"#, &part[1..]),
        false => part.to_owned(),
    });
}
