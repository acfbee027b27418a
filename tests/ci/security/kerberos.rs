//! Kerberos between klog's client and broker, with a real KDC. The campaign `kerberos` has the other
//! products, and tickets that expire.

use std::io::{Read, Write};
use std::net::TcpStream;

use harness::kerberos::{
    MODULE, Realm, assert_fails_with, jaas, listener_jaas, named_address, with_keytab,
};
use harness::process::run;
use harness::wait::PATIENCE;

const ACLS: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
const CACHE: &str = "sasl.mechanism=GSSAPI";

#[test]
fn every_form_of_client_file_logs_in_as_its_user() {
    let mut realm = Realm::start();
    let at = realm.start_broker(&format!(
        "{ACLS}\nsuper.users=User:ALICE\nsasl.kerberos.principal.to.local.rules=RULE:[1:$1]/U,DEFAULT"));
    realm.klog(&at, "produce t", "a\n").text();
    let consume = |properties: &str| realm.client(&at, properties, "consume t -e");
    let reads =
        |properties: &str| assert_eq!(run(&mut consume(properties), b"", PATIENCE).text(), "a\n");
    reads(
        "sasl.kerberos.keytab=alice.keytab\nsasl.kerberos.principal=alice\nsasl.kerberos.kinit.cmd=touch ran",
    );
    assert!(!realm.nodes.path("ran").exists() && !realm.nodes.path("cache").exists());

    realm.write("jaas.conf", &format!("KafkaClient {{\n{}\n}};", jaas("alice")));
    let options = "-Djava.security.auth.login.config=jaas.conf -Djava.security.krb5.conf=krb5.conf";
    run(consume("").env("KAFKA_OPTS", options).env_remove("KRB5_CONFIG"), b"", PATIENCE).text();

    realm.run("kinit", "-kt alice.keytab -c other alice");
    reads(&format!("sasl.jaas.config={MODULE} useTicketCache=true ticketCache=\"other\";"));
    realm.run("kinit", "-kt alice.keytab alice");
    reads(CACHE);
    assert_fails_with(&mut consume("sasl.kerberos.principal=bob"), "to alice@LAB, not to bob@LAB");
    assert_fails_with(&mut consume(&with_keytab("kafka/localhost")), "AUTHORIZATION_FAILED");
}

#[test]
fn failed_login_names_its_cause() {
    let mut realm = Realm::start();
    let at = realm.start_broker("sasl.kerberos.principal.to.local.rules=RULE:[1:$1]");
    realm.add("other/localhost", "");
    let alice = with_keytab("alice");
    let list = |properties: &str| realm.client(&at, properties, "topics list");
    for (properties, cause) in [
        (CACHE.to_owned(), "run kinit"),
        (with_keytab("bob"), "bob.keytab for bob@LAB: No such file"),
        (with_keytab("other/localhost"), "\"other/localhost@LAB\" no user name: no rule matches"),
        (format!("{alice}sasl.kerberos.service.name=other"), "for another host name or service"),
    ] {
        assert_fails_with(&mut list(&properties), cause);
    }
    let mut by_number = realm.client(&at.replace("localhost", "127.0.0.1"), &alice, "topics list");
    assert_fails_with(
        &mut by_number,
        "kafka/127.0.0.1@LAB not found in Kerberos database (the host name",
    );

    realm.write("libgssapi_krb5.so.2", "");
    for command in [&mut list(&alice), realm.serve(1).arg("--check")] {
        assert_fails_with(
            command.env("LD_LIBRARY_PATH", realm.path("")),
            "install libgssapi-krb5-2",
        );
    }

    let mut stranger = TcpStream::connect(&at).unwrap();
    stranger.write_all(b"\0\0\0\x03\x60\x01x").unwrap();
    assert_eq!(stranger.read(&mut [0]).unwrap(), 0);
    realm.replace_key("kafka/localhost");
    realm.klog(&at, "topics list", "").text();

    realm.kdc = None;
    assert_fails_with(&mut realm.client(&at, &alice, "topics list"), "Cannot contact any KDC");
}

#[test]
fn nodes_replicate_with_kerberos_on_all_listeners() {
    let mut realm = Realm::start();
    let [first, second, controller] = [(); 3].map(|()| named_address());
    let shared = format!(
        "controller.quorum.voters=1@{controller}\ncontroller.listener.names=C\n\
         listener.security.protocol.map=C:SASL_PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT\n\
         inter.broker.listener.name=SASL_PLAINTEXT\nmin.insync.replicas=2\n\
         {ACLS}\nsuper.users=User:kafka;User:alice\n"
    );
    let logins = listener_jaas("c") + &listener_jaas("sasl_plaintext");
    realm.configure(
        1,
        &format!("{first},C://{controller}"),
        &format!("{shared}{logins}process.roles=broker,controller"),
    );
    let without_nodes = ["--check", "--set", "super.users=User:alice"];
    assert_fails_with(realm.serve(1).args(without_nodes), "super.users lacks User:kafka");
    realm.nodes.spawn(1, &mut realm.serve(1));

    realm.configure(2, &second, &format!("{shared}process.roles=broker"));
    realm.write("jaas.conf", &format!("KafkaServer {{\n{}\n}};", jaas("kafka/localhost")));
    let options = "-Djava.security.auth.login.config=jaas.conf";
    realm.nodes.spawn(2, realm.serve(2).env("KAFKA_OPTS", options));
    (1..=2).for_each(|node| realm.nodes.until_listening(node));
    realm.klog(&second, "topics create t -p 1 -r 2", "").text();
    realm.klog(&second, "produce t", "a\n").text();
    for node in 1..=2 {
        assert_eq!(realm.nodes.stored(&realm.nodes.dir(node).join("t-0")), 1);
    }
}
