//! Kerberos with Apache Kafka, Java's client and kcat, and with tickets that expire.

use std::process::Command;
use std::thread::sleep;
use std::time::Duration;

use klog_kerberos::LocalNameRules;
use rand::seq::IndexedRandom;

use harness::kerberos::{Realm, assert_fails_with, listener_jaas, named_address, with_keytab};
use harness::nodes::numbers;
use harness::process::{Running, run};
use harness::service_user::run_nodes_as_root;
use harness::wait::{PATIENCE, until};
use harness::{peers, seed};

const CACHE: &str = "sasl.mechanism=GSSAPI";
const SHORT_SESSIONS: &str = "connections.max.reauth.ms=3000\n";

fn java(realm: &Realm, arguments: &str) -> Command {
    let mut command = realm.within(peers::java());
    command.arg("-Djava.security.krb5.conf=krb5.conf").args(arguments.split_whitespace());
    command
}

#[test]
fn java_and_kcat_log_in_to_klog() {
    let mut realm = Realm::start();
    let at = realm.start_broker(SHORT_SESSIONS);
    let file = realm.client_file(&with_keytab("alice"));
    // Several sessions long.
    let produce = format!(
        "org.apache.kafka.tools.VerifiableProducer --bootstrap-server {at} --topic t \
         --max-messages 80 --throughput 10 --command-config {file}"
    );
    run(&mut java(&realm, &produce), b"", PATIENCE).text();
    realm.run("kinit", "-kt alice.keytab alice");
    let consume = format!(
        "-b {at} -C -t t -e -X security.protocol=SASL_PLAINTEXT -X sasl.kerberos.min.time.before.relogin=0"
    );
    assert_eq!(realm.run("kcat", &consume), numbers(0..80));
}

#[test]
fn mixed_cluster_replicates_and_is_taken_over() {
    run_nodes_as_root("klog shares the replay cache with Apache Kafka");
    let mut realm = Realm::start();
    let [brokers, controllers] = [(); 2].map(|()| [named_address(), named_address()]);
    // With two voters, no decision passes without both products.
    let shared = format!(
        "process.roles=broker,controller\ncontroller.quorum.voters=1@{},2@{}\n\
         controller.listener.names=C\ninter.broker.listener.name=SASL_PLAINTEXT\n\
         listener.security.protocol.map=C:SASL_PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT\n\
         authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
         super.users=User:kafka;User:alice\nmin.insync.replicas=2\n{SHORT_SESSIONS}{}{}",
        controllers[0],
        controllers[1],
        listener_jaas("c"),
        listener_jaas("sasl_plaintext")
    );
    for node in 1..=2 {
        realm.configure(
            node,
            &format!("{},C://{}", brokers[node - 1], controllers[node - 1]),
            &shared,
        );
        let file = realm.path(&format!("{node}.properties"));
        peers::storage_tool(peers::KAFKA, &["format", "-t", "MkU3OEVBNTcwNTJENDM2Qg", "-c", &file]);
    }
    realm.nodes.spawn(1, &mut java(&realm, "kafka.Kafka 1.properties"));
    realm.nodes.spawn(2, &mut realm.serve(2));
    realm.nodes.until_listening(2);
    let kafka = &brokers[0];
    until("Kafka creates a topic", || {
        realm.klog(kafka, "topics create t -p 2 -r 2", "").ok.then_some(())
    });
    let replicates = |realm: &Realm, from: usize| {
        realm.klog(kafka, "cluster --wait 100s", "").text();
        // Each node leads one partition.
        for partition in 0..2 {
            realm
                .klog(kafka, &format!("produce t -p {partition}"), &numbers(from..from + 50))
                .text();
            let read = realm.klog(kafka, &format!("consume t -e -p {partition}"), "").text();
            assert_eq!(read, numbers(0..from + 50));
            for node in 1..=2 {
                let folder = realm.nodes.dir(node).join(format!("t-{partition}"));
                assert_eq!(realm.nodes.stored(&folder), from + 50);
            }
        }
    };
    replicates(&realm, 0);
    realm.nodes.stop(1);
    realm.nodes.spawn(1, &mut realm.serve(1));
    realm.nodes.until_listening(1);
    replicates(&realm, 50);
}

#[test]
fn consumers_outlive_three_tickets_and_the_brokers_key() {
    const LIFE_S: usize = 12;
    const RECORDS: usize = 3 * LIFE_S + 5;
    let mut realm = Realm::start();
    let at = realm.start_broker(SHORT_SESSIONS);
    realm.klog(&at, "topics create t -p 1", "").text();
    for user in ["keyed", "cached"] {
        realm.add(user, &format!("-maxlife {LIFE_S}sec"));
    }
    realm.run("kinit", "-r 1h -kt cached.keytab cached");
    let consume = format!("consume t -n {RECORDS}");
    // This ticket lasts, but is for the broker's first key.
    realm.add("lasting", "");
    let consumers = [with_keytab("keyed"), CACHE.to_owned(), with_keytab("lasting")]
        .map(|properties| Running::start(&mut realm.client(&at, &properties, &consume), b""));
    for number in 0..RECORDS {
        realm.klog(&at, "produce t", &numbers(number..number + 1)).text();
        if number == 2 * LIFE_S {
            realm.replace_key("kafka/localhost");
        }
        sleep(Duration::from_secs(1));
    }
    for consumer in consumers {
        assert_eq!(consumer.finish(PATIENCE).text(), numbers(0..RECORDS));
    }
    let issued = std::fs::read_to_string(realm.path("kdc.log")).unwrap();
    for user in ["keyed", "cached"] {
        let tickets = issued.matches(&format!("{user}@LAB for kafka/")).count();
        assert!((4..20).contains(&tickets), "{user} got {tickets} tickets");
    }
    let requests = issued.matches("lasting@LAB for ").count();
    assert!((4..=6).contains(&requests), "{requests} requests: logins must share tickets");
    assert_fails_with(&mut realm.client(&at, CACHE, "topics list"), "has expired; run kinit");
}

#[test]
fn skewed_clock_is_named() {
    run_nodes_as_root("faketime shares memory with its children");
    let mut realm = Realm::start();
    let preload = realm.run("faketime", "-m now printenv LD_PRELOAD");
    let skewed =
        |shift| [("LD_PRELOAD", preload.trim()), ("FAKETIME", shift), ("DONT_FAKE_MONOTONIC", "1")];
    let (alice, cause) = (with_keytab("alice"), "the clocks of client, broker and KDC differ");
    for (node, shift) in [(2, "+1h"), (3, "-1h")] {
        let at = named_address();
        realm.configure(node, &at, &listener_jaas("sasl_plaintext"));
        realm.nodes.spawn(node, realm.serve(node).envs(skewed(shift)));
        realm.nodes.until_listening(node);
        assert_fails_with(&mut realm.client(&at, &alice, "topics list"), cause);
    }
    // By default a client adopts the KDC's time.
    let at = realm.start_broker("");
    let mut client = realm.client(&at, &alice, "topics list");
    run(client.envs(skewed("+1h")), b"", PATIENCE).text();
    realm.write("own-clock.conf", "[libdefaults]\nkdc_timesync = 0\n");
    assert_fails_with(client.env("KRB5_CONFIG", "own-clock.conf:krb5.conf"), cause);
}

#[test]
fn rules_agree_with_kafka_on_random_names() {
    let mut chance = seed::chance();
    // A case takes a word from each list; `~` is the empty word.
    let mut draw = |lists: &[&str]| -> String {
        let words =
            lists.iter().map(|it| *Vec::from_iter(it.split(' ')).choose(&mut chance).unwrap());
        words.collect::<String>().replace('~', "")
    };
    let mut cases = Vec::new();
    for _ in 0..5_000 {
        let rules = [(); 2].map(|()| {
            let substitution = draw(&[
                r"s/",
                r"@.* @.* .* a a* ~ ^ $ (.)(.) (a|b)+ \. \W \d+ [^\w.] (?i)A ^(.*?)@(.*)$ (x)?b \Q.\E",
                "/",
                r"~ ~ x $0 $1 $2$1 $10 $1_ \$ $ @",
                "/ /g",
            ]);
            draw(&[
                "RULE:[1: RULE:[2:",
                "$1] $1] $1@$0] $1@$0] $1.$2] $2-$1@$0] x] $01] $] ]",
                r"~ ~ ~ (.*) (.*@LAB) (.*@AD\.X) (a.*|b) (\w+) ([a-z]+\d?) (^a.*$) ()",
                &format!("~ {substitution} {substitution}"),
                "~ ~ ~ ~ ~ ~ / /L /L /U L U //L",
            ])
        });
        let rules = draw(&["~ ~ ~ ~ DEFAULT,", &rules.join(","), "~ ,DEFAULT"]);
        let letters = "a a b A B 1 . - _ $ ö ß ~";
        let name = ["a b A", letters, letters, "~ ~ ~ /b /a.X /h1 /a/b", "@LAB @LAB @AD.X @lab"];
        cases.push((rules, draw(&name)));
    }
    let input: String = cases.iter().map(|(rules, name)| format!("{rules} {name}\n")).collect();
    let program = peers::source("ShortNames.java");
    let answers = run(peers::java().arg(program), input.as_bytes(), PATIENCE).text();
    assert_eq!(answers.lines().count(), cases.len());
    assert!(answers.lines().filter(|it| !["", "!"].contains(it)).count() > cases.len() / 5);
    for ((rules, name), of_kafka) in cases.iter().zip(answers.lines()) {
        let own = LocalNameRules::parse(rules).map(|it| it.apply(name, "LAB").unwrap_or_default());
        assert_eq!(own.as_deref().unwrap_or("!"), of_kafka, "{rules} for {name}");
    }
}
