//! `consume`, `produce` and `dump-segment` with schemas.

use harness::checkout;
use harness::server::refusing;
use harness::toolkit::screen::Screen;

use super::{ORDER, ORDERS, node};

#[test]
fn decoded_records_are_produced_again_byte_for_byte() {
    let node = node();
    node.write("key.avsc", r#"["null","string"]"#);
    node.write("pairs", format!("\"a\"|{}\nnull|\n", ORDERS.replacen('\n', "\n|", 1).trim_end()));
    let schemas = "--key-schema key.avsc --schema order.avsc";
    node.shell(&format!("klog produce orders {schemas} -K '|' --null-marker '' < pairs"));
    assert_eq!(node.shell("klog consume orders -e --decode -n 2"), ORDERS);
    assert_eq!(node.shell("klog dump-segment --records --decode -n 2 $DATA/orders-0"), ORDERS);
    let schemas = "--key-schema orders-key --schema orders-value:1";
    node.shell(&format!(
        "klog consume orders -e --decode --format json > decoded
         klog produce orders {schemas} --input json < decoded
         klog consume orders -e -o 3 --decode -K '|' | klog produce orders {schemas} -K '|' --null-marker ''"
    ));
    let raw = node.shell("klog consume orders -e --select 'del(.offset, .timestamp)'");
    let raw: Vec<&str> = raw.lines().collect();
    assert_eq!([&raw[3..6], &raw[6..]], [&raw[..3]; 2]);
    assert!(
        node.shell("cat decoded").contains(r#""key":null,"key_schema":1,"value":null,"headers""#)
    );
    node.refused("klog produce orders --input json < decoded", 1, &["line 1", "add --schema"]);
}

#[test]
fn schema_files_need_no_registry() {
    let node = node();
    node.write("money.proto", "syntax = \"proto3\"; message Money { int64 cents = 1; }");
    node.write(
        "shop.proto",
        r#"syntax = "proto3"; import "m.proto"; message A { message B { Money m = 1; } }"#,
    );
    let proto = "--schema shop.proto --message A.B --reference m.proto=money.proto";
    let printed = node.shell(&format!(
        r#"klog produce orders --schema order.avsc < orders.jsonl
        unset KLOG_REGISTRY_URL
        klog produce orders --schema order.avsc < orders.jsonl
        echo '{{"m":{{"cents":5}}}}' | klog produce nested {proto}
        klog consume orders -e --schema order.avsc; klog consume nested -e {proto}"#
    ));
    assert_eq!(printed, [ORDERS, ORDERS, "{\"m\":{\"cents\":5}}\n"].concat());
    node.refused("klog consume nested -e --schema shop.proto", 1, &["--reference m.proto="]);
    node.refused("KLOG_REGISTRY_URL= klog consume orders -e --decode", 2, &["--registry URL"]);
}

#[test]
fn strategies_name_the_subject() {
    let node = node();
    let subjects = node.shell(
        "for strategy in topic record topic-record; do
             klog produce orders --schema order.avsc --subject-strategy $strategy < orders.jsonl
         done
         klog schemas list --format plain | cut -f 1,3",
    );
    assert_eq!(subjects, "orders-shop.Order\t1\norders-value\t1\nshop.Order\t1\n");
}

#[test]
fn undecodable_records_are_reported_and_printed_raw() {
    let node = node();
    node.shell(
        r"klog produce orders --schema order.avsc < orders.jsonl
          printf '\0\0\0\0\1\2\10\n\0\0\0\0\11x\n\0\0\nplain\n' | klog produce orders
          klog produce orders --schema orders-value < orders.jsonl",
    );
    let causes = [
        "orders[0]@2: with schema 1: field .total: the data ends too early",
        "orders[0]@3: cannot get schema 9: the schema registry answered: Schema not found",
        "orders[0]@4: it does not begin with a schema id",
        "cannot decode 3 records",
    ];
    let all = [ORDERS, "\0\0\0\0\x01\x02\x08\n\0\0\0\0\tx\n\0\0\nplain\n", ORDERS].concat();
    for command in ["consume orders -e", "dump-segment --records $DATA/orders-0"] {
        assert_eq!(node.refused(&format!("klog {command} --decode"), 1, &causes), all.as_bytes());
    }
    node.write("other.avsc", r#""long""#);
    node.refused("klog consume orders -n 1 --schema other.avsc", 1, &["@0: the value ends after"]);
    let (address, _socket) = refusing();
    let down = format!("klog consume orders -e --decode --registry {address} --timeout 1s");
    let causes = ["@0: cannot get schema 1: no answer from", "@7: cannot get", "refused"];
    assert_eq!(node.refused(&down, 1, &causes), node.refused("klog consume orders -e", 0, &[]));
}

#[test]
fn invalid_input_names_the_line_and_the_field() {
    let node = node();
    node.write("bad", format!("{ORDERS}\n{{\"id\":3,\"total\":1.001}}\n"));
    let parts = ["line 4", "field .total", "2 after the point", "2 records written"];
    node.refused("klog produce orders --schema order.avsc < bad", 1, &parts);
    node.refused(
        "klog produce orders --schema ordres-value < bad",
        1,
        &["ordres-value", "schemas list"],
    );
}

#[test]
fn files_from_windows_read_like_clean_ones() {
    let node = node();
    let saved = |text: &str| format!("\u{feff}\r\n{}\r\n \r\n", text.replace('\n', "\r\n\r\n"));
    let utf16 = |text: String| text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>();
    node.write("bom.avsc", saved(ORDER));
    node.write("bom.jsonl", saved(ORDERS));
    node.write("wide.avsc", utf16(saved(ORDER)));
    node.write("wide.jsonl", utf16(saved(ORDERS)));
    let printed = node.shell(
        "for name in bom wide; do klog produce orders --schema $name.avsc < $name.jsonl; done
         klog consume orders -e --decode; klog schemas list orders-value --format plain | wc -l",
    );
    assert_eq!(printed, [ORDERS, ORDERS, "1\n"].concat());
}

#[test]
fn expressions_search_decoded_and_plain_json() {
    let node = node();
    node.shell(
        "klog produce orders --schema order.avsc < orders.jsonl; klog produce plain < orders.jsonl",
    );
    for source in ["orders --decode", "plain"] {
        let consume = |options: &str| node.shell(&format!("klog consume {source} -e {options}"));
        assert_eq!(
            consume("--where '.value.total > 100' --select '.value.id, .value.note'"),
            "9007199254740993\nrush\n"
        );
        assert_eq!(
            consume("--where '.value.note == null' -n 1"),
            ORDERS.split_inclusive('\n').nth(1).expect("two")
        );
        assert_eq!(consume("--select .value.note --format json"), "\"rush\"\nnull\n");
    }
    node.shell("echo text | klog produce plain");
    let printed = node.refused("klog consume plain -e --select .value.total", 1, &["plain[0]@2"]);
    assert_eq!(printed, b"120.50\n9.99\n");
    node.refused(
        "klog consume plain -e --where '.value ='",
        2,
        &["--where is not a jq expression"],
    );
}

#[test]
fn terminal_gets_one_hint_about_decode() {
    let node = node();
    node.write("text.avsc", r#""string""#);
    node.shell(r#"printf '"a"\n"b"\n' | klog produce notes --schema text.avsc"#);
    let mut klog = checkout::klog();
    klog.args(["consume", "notes", "--format", "table", "-e", "-b", node.broker.address()]);
    let mut screen = Screen::start(&klog, 120, 20);
    screen.until_line(&["x02b"]);
    assert_eq!(screen.lines().iter().filter(|line| line.contains("--decode")).count(), 1);
}

#[test]
fn copy_keeps_the_protobuf_message() {
    let node = node();
    node.write("doors.proto", "syntax = 'proto3'; message Opened {} message Closed {}");
    node.refused(
        "echo {} | klog produce doors --schema doors.proto --no-register",
        1,
        &["lacks this schema"],
    );
    let copied = node.shell(
        "for it in Opened Closed; do echo {} | klog produce doors --schema doors.proto --message $it; done
         klog consume doors -e --decode --format json > lines
         klog produce copy --input json --schema doors-value < lines
         klog consume copy -e --decode --where '.value_schema | IN(1, 2)' --select '[.offset, .value_message] | @csv, @tsv'");
    assert_eq!(copied, "0,\"Opened\"\n0\tOpened\n1,\"Closed\"\n1\tClosed\n");
    node.refused(
        "klog produce copy --input json --schema doors-value --message Opened < lines",
        1,
        &["message Closed"],
    );
    node.refused(r#"klog consume doors -e --select '"[" * 500000 | fromjson'"#, 1, &["not JSON"]);
}

#[test]
fn numeric_key_is_no_schema_id() {
    let node = node();
    node.write("long.avsc", r#""long""#);
    let keys = node.shell(
        r#"printf '{"key_base64":"%s","value":1}\n' AAABi8/laAE= AAAAAAGFhQE= | klog produce t --input json --schema long.avsc
         klog consume t -e --decode --select .key_schema
         klog consume t -e --decode --raw-keys --select .key_schema"#);
    assert_eq!(keys, "null\n1\nnull\nnull\n");
}

#[test]
fn copy_keeps_the_version_of_each_record() {
    let node = node();
    node.write("1.proto", "syntax = 'proto3'; message M { int32 price = 1; }");
    node.write("2.proto", "syntax = 'proto3'; message M { int32 old = 1; int32 price = 2; }");
    let printed = node.shell(
        r#"for n in 1 2; do echo '{"price":5}' | klog produce t --schema $n.proto; done
        for subject in t-value t-value:latest; do
            klog consume t -e --decode --format json | klog produce copy --input json --schema $subject
        done
        echo '{"price":7}' | KLOG_REGISTRY_URL= klog produce copy --schema 2.proto
        klog consume copy -e --schema t-value --select '[.value_schema, .value.price]'"#,
    );
    assert_eq!(printed, "[1,5]\n[2,5]\n[2,5]\n[2,5]\n[2,7]\n");
}

#[test]
fn rule_that_encrypts_stops_produce() {
    let node = node();
    let rules = serde_json::json!({ "defaultRuleSet": { "domainRules": [{ "name": "r", "type": "ENCRYPT", "mode": "WRITEREAD" }] } });
    harness::registry::request(&node.address, "PUT /config", &rules).expect("a response");
    for source in ["order.avsc", "orders-value"] {
        node.refused(
            &format!("klog produce orders --schema {source} < orders.jsonl"),
            1,
            &["--ignore-rules"],
        );
    }
    node.shell("klog produce orders --schema orders-value --ignore-rules < orders.jsonl");
    assert_eq!(node.shell("klog consume orders -e --decode"), ORDERS);

    // Only the version that the lines name has the rule.
    let without = serde_json::json!({ "ruleSet": {} });
    for (line, body) in [
        ("DELETE /config", serde_json::Value::Null),
        ("POST /subjects/orders-value/versions", without),
    ] {
        harness::registry::request(&node.address, line, &body).expect("a response");
    }
    node.shell("klog produce plain --schema orders-value < orders.jsonl");
    let copy = "klog consume orders -e --decode --format json | klog produce copy --input json --schema orders-value";
    node.refused(copy, 1, &["a rule that encrypts"]);
}
