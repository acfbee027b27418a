//! docs/apis.md follows from the table of APIs, and from the KIPs that each handler names.
//! `KLOG_BLESS=1 tests/run api_page` updates it.

use std::collections::BTreeSet;
use std::fs;

use harness::checkout;
use klog::broker::{APIS, Listeners, Served};

const HEAD: &str = "# APIs

klog serves these APIs of Kafka's protocol. A forwarded request goes to the active controller, whichever broker receives it. A request needs
some of the listed [permissions](security.md#acls), depending on its content. klog advertises key 93 and refuses every such request, as Kafka does
without a plug-in.

| key | API | versions | listeners | permissions | KIPs |
|--:|---|---|---|---|---|
";

/// The keys of the APIs that check no ACL.
const OPEN: [i16; 7] = [17, 18, 36, 39, 40, 71, 72];

fn kips(api: &str) -> String {
    let snake = |letter: char| match letter.is_uppercase() {
        true => format!("_{}", letter.to_ascii_lowercase()),
        false => letter.to_string(),
    };
    let name = &api.chars().map(snake).collect::<String>()[1..];
    let files = [
        format!("common/wire/{name}"),
        format!("broker/handlers/apis/{name}"),
        format!("broker/handlers/apis/{name}/mod"),
        format!("broker/dispatch/{name}"),
        format!("broker/dispatch/{name}/mod"),
    ];
    let read = |file| fs::read_to_string(checkout::root().join(format!("src/{file}.rs")));
    let text = files.map(|file| read(file).unwrap_or_default()).concat();
    let number = |rest: &str| rest.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok();
    let mut numbers: BTreeSet<u32> = text.split("KIP-").skip(1).filter_map(number).collect();
    // KIP-932 defines all APIs of share groups.
    numbers.extend(api.contains("Share").then_some(932));
    numbers.iter().map(u32::to_string).collect::<Vec<_>>().join(", ")
}

fn row(Served { api, min, max, listeners, rights, .. }: &Served) -> String {
    let listeners = match listeners {
        Listeners::Brokers => "brokers",
        Listeners::Controllers => "controllers",
        Listeners::Both => "both",
        Listeners::Forwarded | Listeners::ForwardedOnly => "both, forwarded",
    };
    let rights = rights.iter().map(|right| format!("{:?} {:?}", right.operation, right.resource));
    let rights = Vec::from_iter(BTreeSet::from_iter(rights)).join(", ");
    let (key, name) = (api.key, api.name);
    assert_eq!(rights.is_empty(), OPEN.contains(&key), "the permissions of {name}");
    let rights = if rights.is_empty() { "none" } else { &rights };
    format!("| {key} | {name} | {min}–{max} | {listeners} | {rights} | {} |\n", kips(name))
}

#[test]
fn page_lists_every_api() {
    let page = checkout::root().join("docs/apis.md");
    let mut apis = Vec::from_iter(APIS);
    apis.sort_by_key(|served| served.api.key);
    let text = HEAD.to_owned() + &apis.into_iter().map(row).collect::<String>();
    if std::env::var_os("KLOG_BLESS").is_some() {
        fs::write(&page, &text).unwrap();
    }
    assert_eq!(fs::read_to_string(page).unwrap(), text, "KLOG_BLESS=1 tests/run api_page");
}
