//! `klog schemas`

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;

use harness::checkout;
use harness::process::run;
use harness::server::refusing;
use harness::wait::PATIENCE;

use super::{ORDER, node};

#[test]
fn subject_is_registered_checked_and_deleted() {
    let node = node();
    node.write(
        "next.avsc",
        ORDER.replace(r#""fields": ["#, r#""fields": [{"name":"new","type":"int"},"#),
    );
    let says =
        |script: &str, expected: &str| assert_eq!(node.shell(script), format!("{expected}\n"));
    node.refused("klog schemas check o order.avsc", 1, &["nothing was checked"]);
    node.refused("klog schemas config o --reset", 1, &["neither versions nor settings"]);
    says("klog schemas register o order.avsc --dry-run", "would register a new version of o");
    says("klog schemas register o order.avsc", "registered version 1 of o, with id 1");
    says(
        "klog schemas get o > got; klog schemas register o got",
        "the schema is already version 1 of o, with id 1",
    );
    let reasons = node.refused("klog schemas check o next.avsc", 1, &["not compatible with o"]);
    assert!(
        String::from_utf8_lossy(&reasons).contains("READER_FIELD_MISSING_DEFAULT_VALUE at new")
    );
    for options in ["", "--dry-run"] {
        node.refused(&format!("klog schemas register o next.avsc {options}"), 1, &["at new"]);
    }
    node.shell("klog schemas config o --compatibility forward");
    says(
        "klog schemas config o --format plain",
        "compatibility\tFORWARD\tsubject\nmode\tREADWRITE\tregistry",
    );
    says("klog schemas check o:1 next.avsc", "next.avsc is compatible with o:1");
    node.shell("klog schemas register o next.avsc; klog schemas config o --reset");
    says("klog schemas config o --format plain | cut -f 2", "BACKWARD\nREADWRITE");
    node.refused("klog schemas delete o:latest", 2, &["delete version 2 of subject o", "--yes"]);
    node.shell("klog schemas delete o --dry-run; klog schemas delete o:latest --yes");
    says(
        "klog schemas list --format json",
        r#"{"subject":"o","version":1,"id":1,"type":"AVRO","references":[]}"#,
    );
    says("klog schemas list o --deleted --format plain | cut -f 2", "1\n2");
    assert!(node.shell("klog schemas get --id 2").contains("\"name\": \"new\""));
    says("klog schemas delete o --permanent --yes", "deleted subject o permanently");
    node.refused("klog schemas get --id 2", 1, &["Schema not found"]);
}

#[test]
fn references_and_imported_ids_reach_the_records() {
    let node = node();
    node.write("line.json", r#"{"properties":{"count":{"type":"integer"}}}"#);
    node.write("cart.json", r#"{"items":{"$ref":"line.json"}}"#);
    node.refused("klog schemas register cart cart.json", 1, &["--reference line.json=SUBJECT"]);
    let printed = node.shell(
        r#"klog schemas register line line.json > log
        klog schemas config cart --mode import > log
        klog schemas register cart cart.json --reference line.json=line --id 70 --as-version 5
        echo '[ {"count": 1} ]' | klog produce carts --schema cart:5
        klog consume carts -e --decode --format json | grep -o '"value":.*70'"#,
    );
    assert_eq!(
        printed,
        "registered version 5 of cart, with id 70\n\"value\":[{\"count\":1}],\"value_schema\":70\n"
    );
    node.refused(
        r#"echo '[{"count":"1"}]' | klog produce carts --schema cart"#,
        1,
        &["field [0].count"],
    );
    node.refused("klog schemas delete line --yes", 1, &["is a reference of the schema with id 70"]);
}

/// Serves a registry without `/schemas` whose pages have one subject, and which fails every other
/// request. Returns its address.
fn unsteady_registry() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("an address").to_string();
    std::thread::spawn(move || {
        for (nth, stream) in listener.incoming().flatten().enumerate() {
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
            let path = head[0].split(' ').nth(1).expect("a path");
            let (status, body) = match path.strip_prefix("/sr/subjects") {
                _ if !head.iter().any(|line| line.ends_with("Bearer secret")) => {
                    (401, String::new())
                }
                _ if nth % 2 == 0 => (503, String::new()),
                None => (404, String::new()),
                Some(list) if list.contains("offset=0") => (200, r#"["a"]"#.to_owned()),
                Some(list) if list.contains("offset=1") => (200, r#"["b"]"#.to_owned()),
                Some(list) if list.starts_with('?') => (200, "[]".to_owned()),
                Some(one) => (
                    200,
                    format!(r#"{{"subject":"{}","version":1,"id":1,"schema":""}}"#, &one[1..2]),
                ),
            };
            let answer =
                format!("HTTP/1.1 {status} X\r\nContent-Length: {}\r\n\r\n{body}", body.len());
            (&stream).write_all(answer.as_bytes()).expect("the client waits");
        }
    });
    address
}

#[test]
fn client_retries_changes_addresses_and_reads_all_pages() {
    let ((down, _socket), unsteady) = (refusing(), unsteady_registry());
    let mut klog = checkout::klog();
    klog.args(["schemas", "list", "--format", "plain", "-X", "bearer.auth.token=secret", "-X"]);
    klog.arg(format!("schema.registry.url=http://{down},http://{unsteady}/sr/"));
    assert_eq!(run(&mut klog, b"", PATIENCE).text(), "a\t1\t1\tAvro\t-\nb\t1\t1\tAvro\t-\n");
}

#[test]
fn tree_of_protobuf_files_is_registered_in_a_context() {
    let node = node();
    node.shell("mkdir -p proto/geo");
    let write = |name, text| node.write(name, format!("syntax = \"proto3\"; {text}"));
    write("proto/geo/place.proto", "message Place { bytes photo = 1; }");
    node.shell("klog schemas register geo/place.proto proto/geo/place.proto");
    write("proto/geo/place.proto", "message Place { string town = 1; }");
    write("proto/leg.proto", r#"import "geo/place.proto"; import "google/protobuf/any.proto";"#);
    write(
        "trip.proto",
        r#"import "leg.proto"; import "geo/place.proto"; message T { Place to = 1; }"#,
    );
    let command = |verb| format!("klog schemas {verb} :.north:trips-value trip.proto -I proto");
    node.refused(&command("check"), 1, &["register it first"]);
    for (verb, says) in [
        ("register --dry-run", "would register"),
        ("register", "registered"),
        ("register", "already"),
    ] {
        assert_eq!(node.shell(&command(verb)).matches(says).count(), 3);
    }
    node.shell(&command("check"));
    node.shell(
        r#"echo '{"to":{"town":"Oslo"}}' | klog produce trips --schema :.north:trips-value"#,
    );
    assert_eq!(node.shell("klog consume trips -e --decode"), "{\"to\":{\"town\":\"Oslo\"}}\n");
    write("proto/leg.proto", r#"import "leg.proto";"#);
    node.refused(&command("register"), 1, &["imports itself"]);
    node.shell("ln -sf ../trip.proto proto/leg.proto");
    node.refused(&command("register"), 1, &["leads out of the directories"]);
}
