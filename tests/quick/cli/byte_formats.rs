//! `--key-format` and `--value-format` in `produce`, `consume` and `dump-segment`, and readable
//! times and internal topics.

use harness::server::{Server, fresh, refusing, stderr};

fn output(server: &Server, line: &str) -> String {
    server.output_of(line.split(' '))
}

fn produce(server: &Server, line: &str, input: &str) {
    server.klog(line.split(' ')).write_stdin(input).assert().success();
}

#[test]
fn numbers_have_the_bytes_of_kafka_streams() {
    let (server, data) = fresh();
    let formats = "--key-format long --value-format double";
    produce(&server, &format!("produce t -K : {formats}"), "258:1.5\n:NaN\n");
    let hex = output(&server, "consume t -e -K : --key-format hex --value-format hex");
    assert_eq!(hex, "0000000000000102:3ff8000000000000\n:7ff8000000000000\n");
    assert_eq!(output(&server, &format!("consume t -e -K : {formats}")), "258:1.5\n:NaN\n");
    let dump = format!("dump-segment --records {formats} {}/t-0", data.path().display());
    assert_eq!(output(&server, &dump), "1.5\nNaN\n");
}

#[test]
fn json_names_its_formats_and_restores_the_bytes() {
    let (server, _data) = fresh();
    produce(&server, "produce t -K : --key-format int --value-format base64", "-1:EjQ=\n");
    let json = output(&server, "consume t -e --format json --key-format int --value-format hex");
    let content = r#""key":-1,"key_format":"int","value":"1234","value_format":"hex""#;
    assert!(json.contains(content), "{json}");
    produce(&server, "produce t --input json", &json);
    let hex = output(&server, "consume t -e -K : --key-format hex --value-format hex");
    assert_eq!(hex, "ffffffff:1234\n".repeat(2));
}

#[test]
fn misfit_is_reported_with_its_place() {
    let (server, _data) = fresh();
    let mut refused = server.klog(["produce", "t", "--value-format", "int"]);
    let said = stderr(&refused.write_stdin("1\n1.5\n").assert().code(1));
    assert!(said.contains("line 2") && said.contains("--value-format int"), "{said}");
    let read = server.klog(["consume", "t", "-e", "--value-format", "long"]).assert().code(1);
    let said = stderr(&read);
    assert!(said.contains("t[0]@0") && said.contains("expected 8 bytes, found 4"), "{said}");
}

#[test]
fn template_prints_a_local_time() {
    let (server, _data) = fresh();
    produce(&server, "produce t --timestamp 2024-05-06T07:08:09.010Z", "v\n");
    let mut consume = server.klog(["consume", "t", "-e", "--template", "%d"]);
    consume.env("TZ", "XXX-2").assert().success().stdout("2024-05-06T09:08:09.010+02:00");
}

#[test]
fn internal_topic_is_decoded_as_by_dump_segment() {
    let (server, data) = fresh();
    produce(&server, "produce t --transactional-id nightly", "v\n");
    let (registry, _held) = refusing();
    let consume = format!("consume __transaction_state -e --decode --registry {registry} -n 1");
    let line = output(&server, &format!(r"{consume} -K \t"));
    assert!(line.contains("nightly"), "{line}");
    let dump = "dump-segment --records --decode --topic __transaction_state -n 1";
    assert_eq!(output(&server, &format!("{dump} {}", data.path().display())), line);
    let json = output(&server, &format!("{consume} --format json"));
    let copied = server.klog(["produce", "t", "--input", "json"]).write_stdin(json).assert();
    assert!(stderr(&copied.code(1)).contains("were decoded"));
}
