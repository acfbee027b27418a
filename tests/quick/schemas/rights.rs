//! No response of the registry shows what its user may not describe.

use rand::seq::IndexedRandom as _;
use serde_json::{Value, json};

use harness::seed::{chance, rounds};

use super::api::{Api, avro, with};

/// The methods and paths in the registry's table, so that a new route is covered at once.
fn routes() -> Vec<(&'static str, Vec<&'static str>)> {
    let route = |line: &'static str| {
        let (method, rest) = line.trim().strip_prefix('(')?.split_once(", [")?;
        let path = rest.split_once(']')?.0.split(", ").filter(|it| !it.is_empty());
        Some((method.split('"').nth(1).unwrap_or("_"), path.collect()))
    };
    include_str!("../../../src/schemas/registry/api/mod.rs").lines().filter_map(route).collect()
}

fn referring(schema: Value, name: &str, subject: &str) -> Value {
    with(avro(schema), "references", json!([{ "name": name, "subject": subject, "version": 1 }]))
}

fn symbols(symbol: &str) -> Value {
    json!({ "type": "enum", "name": "E", "symbols": [symbol] })
}

fn holder(of: Value) -> Value {
    json!({ "type": "record", "name": "R", "fields": [{ "name": "e", "type": of }] })
}

/// Registries that differ only in their hidden subjects.
fn registry(secret: &str, id: i32) -> Api {
    let mut it = Api::default();
    let named = format!("secret-{secret}");
    it.inherit("secret", with(avro(symbols(secret)), "id", 1));
    it.inherit("open", with(referring(holder(json!("E")), "E", "secret"), "id", 2));
    it.inherit(&format!("a-{named}"), with(avro("int"), "id", 3));
    it.inherit("shared", with(avro("int"), "id", 3));
    it.inherit(&named, with(referring(json!(["R"]), "R", "open"), "id", id));
    it.inherit(&format!(":.{secret}:secret"), with(avro("long"), "id", id + 2));
    it.inherit(":.east:open", with(avro("long"), "id", 9));
    it.inherit(&format!(":.{named}:new"), with(avro("int"), "id", 3));
    it.send("PUT /config/alias", json!({ "alias": "secret" }));
    it.send(&format!("PUT /config/{named}"), json!({ "alias": "open" }));
    it.send(&format!("PUT /mode/:.{secret}:"), json!({ "mode": "READWRITE" }));
    Api { is_restricted: true, ..it }
}

#[test]
fn responses_do_not_depend_on_hidden_subjects() {
    let (mut chance, routes) = (chance(), routes());
    assert!(routes.len() > 25, "the table has another form: {routes:?}");
    let start = [registry("ONE", 4), registry("TWO", 5)];
    let mut admin = Api { is_restricted: false, ..start[0].clone() };
    let guids = [1, 2, 3, 4, 6].map(|id| admin.get(&format!("/schemas/ids/{id}"))["guid"].clone());
    let guids = guids.each_ref().map(|it| it.as_str().expect("a GUID"));
    let subjects =
        ["open", "open", "shared", "new", "alias", "secret", "secret-ONE", ":.ONE:", ":.east:open"];
    let flags = [
        "",
        "deleted=true",
        "permanent=true",
        "subjectPrefix=:*:",
        "latestOnly=true",
        "defaultToGlobal=true",
        "format=serialized",
        "format=resolved",
        "aliases=true",
        "force=true",
        "normalize=true",
        "fetchMaxId=true",
    ];
    let bodies = [
        avro("int"),
        avro(symbols("ONE")),
        avro(holder(symbols("OTHER"))),
        referring(json!("E"), "E", "secret"),
        referring(json!(["R"]), "R", "open"),
        json!({ "metadata": { "properties": { "a": "b" } } }),
        json!({ "alias": "secret-ONE" }),
        json!({ "mode": "IMPORT" }),
    ];
    for _ in 0..rounds(50_000, 1000) {
        let mut both = start.clone();
        for _ in 0..10 {
            let (method, path) = routes.choose(&mut chance).expect("not empty");
            let body = bodies.choose(&mut chance).expect("not empty");
            let mut pick = |all: &[&str]| all.choose(&mut chance).expect("not empty").to_string();
            let mut line =
                if *method == "_" { pick(&["GET", "PUT", "DELETE"]) } else { method.to_string() };
            line += &pick(&[" ", " ", " ", " /contexts/.east", " /contexts/.ONE"]);
            for segment in path {
                let value = match segment.split(' ').next().unwrap_or_default() {
                    "subject" => pick(&subjects),
                    "guid" => pick(&guids),
                    "at" => pick(&["1", "2", "latest"]),
                    "id" => pick(&["1", "2", "3", "4", "5", "6", "7", "9", "10"]),
                    literal => literal.trim_matches('"').to_owned(),
                };
                let absent = if segment.ends_with("..") { "" } else { &value };
                line += &format!("/{}", pick(&[&value, &value, absent]));
            }
            line += &format!(
                "?verbose=true&{}&{}&subject={}",
                pick(&flags),
                pick(&flags),
                pick(&subjects)
            );
            let [one, two] = both.each_mut().map(|it| it.send(&line, body.clone()));
            assert_eq!(one, two, "{line} {body}");
        }
    }
}
