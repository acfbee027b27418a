//! `klog produce` with files, CSV and JSON of other tools.

use std::fs;

use assert_cmd::assert::Assert;
use tempfile::TempDir;

use harness::server::{Server, fresh, stderr};

/// A broker, and a folder in which the commands run.
pub struct Desk {
    pub server: Server,
    folder: TempDir,
    _data: TempDir,
}

impl Desk {
    pub fn new() -> Desk {
        let (server, data) = fresh();
        Desk { server, folder: tempfile::tempdir().expect("a folder"), _data: data }
    }

    pub fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        fs::write(self.folder.path().join(name), content).expect("the file can be written");
    }

    /// Runs the words of `line` with this stdin.
    pub fn run(&self, line: &str, stdin: impl Into<Vec<u8>>) -> Assert {
        let mut command = self.server.klog(line.split(' '));
        command.current_dir(self.folder.path()).write_stdin(stdin).assert()
    }

    /// The records of a topic, as `key=value|`.
    pub fn records(&self, topic: &str) -> String {
        let line = format!("consume {topic} -e -K = -D | --null-marker ~");
        self.server.output_of(line.split(' '))
    }

    /// Asserts that the command fails with all `parts` in its message.
    #[track_caller]
    pub fn fails(&self, line: &str, stdin: impl Into<Vec<u8>>, parts: &[&str]) -> String {
        let said = stderr(&self.run(line, stdin).code(1));
        assert!(parts.iter().all(|part| said.contains(part)), "{parts:?}: {said}");
        said
    }
}

#[test]
fn files_and_stdin_are_read_in_order() {
    let desk = Desk::new();
    desk.write("a", "1\n2");
    desk.write("b", "\u{feff}4\r\n");
    desk.write("empty", "");
    desk.run("produce lines a - empty b", "3\n").success();
    assert_eq!(desk.records("lines"), "~=1|~=2|~=3|~=4|");
    desk.run("produce whole --input raw a empty -", "3\n").success();
    assert_eq!(desk.records("whole"), "~=1\n2|~=|~=3\n|");
}

#[test]
fn fault_in_a_later_file_prevents_all_writing() {
    let desk = Desk::new();
    desk.run("topics create t", "").success();
    desk.write("good", "k:1\n");
    desk.write("bad", "k:2\n\nno key\n");
    desk.write("large", format!("k:{}\n", "x".repeat(2000)));
    desk.fails("produce t good missing", "", &["cannot read missing"]);
    desk.fails("produce t good .", "", &["cannot read .", "directory"]);
    desk.fails("produce t -K : good bad", "", &["line 3 of bad", "nothing was written"]);
    let small = "-X max.request.size=1000 good large";
    desk.fails(&format!("produce t {small}"), "", &["line 1 of large is too large"]);
    desk.fails(&format!("produce t --input raw {small}"), "", &["klog: large is too large"]);
    assert_eq!(desk.records("t"), "");
}

#[test]
fn csv_of_spreadsheets_gives_the_clean_records() {
    let desk = Desk::new();
    let clean = "id,name,n\n007,\"Zo\u{eb},\nJr\",1.50\n8,,\n";
    let semicolons = "sep=;\r\nid;name;n;\r\n007;\"Zo\u{eb},\r\nJr\";1.50;\r\n;;;\r\n8;;;\r\n";
    let tabs = "\u{feff}id\tname\tn\r\n007\t\"Zo\u{eb},\nJr\"\t1.50\r\n8\t\t";
    desk.write("clean", clean);
    desk.write("mac", clean.replace('\n', "\r"));
    desk.write("german", format!("\u{feff}{semicolons}"));
    desk.write("wide", Vec::from_iter(tabs.encode_utf16().flat_map(u16::to_le_bytes)));
    let produce = "produce t --input csv --key-field id --json-columns n clean mac german wide";
    assert_eq!(stderr(&desk.run(produce, "").success()), "");
    let records = r#"007={"id":"007","name":"Zoë,\nJr","n":1.50}|8={"id":"8","name":"","n":null}|"#;
    assert_eq!(desk.records("t"), records.repeat(4));
}

#[test]
fn doubtful_csv_is_refused_with_its_line() {
    let desk = Desk::new();
    for (csv, parts) in [
        (&b"Sales\n\nid;name\n1;Ana\n"[..], ["line 3 of f", "title"]),
        (b"id,name\n1,Ana\n2,Zo\xeb\n", ["line 3 of f", "windows-1252"]),
        (b"id,name\n1,\"Ana\n2,Bo\n", ["line 2 of f", "never closed"]),
        (b"id,id\n1,2\n", ["line 1 of f", "twice"]),
    ] {
        desk.write("f", csv);
        desk.fails("produce t --input csv f", "", &parts);
    }
    desk.fails("produce t --input csv --key-field ID", "id,name\n", &["line 1", "only id, name"]);
    let said = stderr(&desk.run("produce t --input csv", "1,Ana\n2,Bo\n").success());
    assert!(said.contains("a number in its first row"), "{said}");
    let said = stderr(&desk.run("produce t --input csv --key-field a", "a,b\n,2\n").success());
    assert!(said.contains("line 2 is the first with an empty key"), "{said}");
}

#[test]
fn cr_alone_ends_the_lines_of_text() {
    let desk = Desk::new();
    let said = stderr(&desk.run("produce t -K ,", "1,Ana\r2,Bo\r").success());
    assert!(said.contains("has CR but no LF"), "{said}");
    desk.run("produce t --input json", "{\"value\":\"a\"}\r{\"value\":\"b\"}").success();
    desk.run(r"produce t -D \n", "c\rd").success();
    assert_eq!(desk.records("t"), "1=Ana|2=Bo|~=a|~=b|~=c\rd|");
}

#[test]
fn key_comes_from_a_field_or_is_null() {
    let desk = Desk::new();
    let lines = [r#"{"u":{"id":"a\"b"}}"#, r#"{"u":{"id":1.0}}"#, r#"{"u":{"id":null}}"#];
    desk.run("produce t --key-field u.id", lines.join("\r\n\n")).success();
    assert_eq!(desk.records("t"), format!("a\"b={}|1.0={}|~={}|", lines[0], lines[1], lines[2]));
    desk.fails("produce t --key-field id", "{\"id\":1}\n{}\n", &["line 2", "\"id\" is missing"]);
    desk.run("produce nulls -K : --null-key-marker NULL", "NULL:NULL\n:v\n").success();
    assert_eq!(desk.records("nulls"), "~=NULL|=v|");
}

#[test]
fn json_of_kcat_and_embedded_values_are_records() {
    let desk = Desk::new();
    let kcat = r#"{"topic":"s","partition":0,"offset":4,"tstype":"create","ts":17,"broker":1,"headers":["h","1"],"key":"k","payload":"v"}"#;
    let embedded = r#"{"timestamp":18,"key":7,"value":{"n":1.10},"headers":{"h":"2"}}"#;
    desk.run("produce t --input json", format!("{kcat}\n{embedded}\n")).success();
    let read = desk.server.output_of(["consume", "t", "-e", "--template", "%T %k %v %h|"]);
    assert_eq!(read, r#"17 k v h=1|18 7 {"n":1.10} h=2|"#);
}

#[test]
fn plain_document_is_not_taken_for_a_record_silently() {
    let desk = Desk::new();
    let reading = r#"{"sensor":"a","value":21.5}"#;
    desk.fails("produce t --input json", reading, &["line 1", "\"sensor\"", "--key-field"]);
    let state = r#"{"sensor":"a","value":"on"}"#;
    let said = stderr(&desk.run("produce t --input json", state).success());
    assert!(said.contains("\"sensor\" is no part of a record"), "{said}");
    let said = stderr(&desk.run("produce t", "{\n  \"a\": 1\n}\n").success());
    assert!(said.contains("JSON of several lines"), "{said}");
}
