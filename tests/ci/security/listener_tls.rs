//! Clients of all kinds over TLS against klog's listener.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use tempfile::TempDir;

use harness::broker::Broker;
use harness::certificates::{make_with_java_stores, run_lines};
use harness::kcat::kcat;
use harness::klog_only::{KlogOnly, klog_with};
use harness::peers::{fetched, kafka_tool};
use harness::process::run;
use harness::records::{Record, from_lines, to_lines};
use harness::wait::{PATIENCE, within};

const DEADLINE: Duration = harness::wait::PATIENCE;

/// A folder with the files of an administrator.
pub fn certificates() -> TempDir {
    let folder = TempDir::new().expect("a temporary folder can be made");
    make_with_java_stores(folder.path());
    run_lines(
        folder.path(),
        "cat server.pem server.key > both.pem; cat client.pem client.key > me.pem",
    );
    folder
}

/// Starts klog with TLS on its listener. In the values, `@` stands for the folder.
pub fn start(folder: &Path, settings: &[(&str, &str)]) -> Broker {
    let folder = format!("{}/", folder.display());
    let settings: Vec<(&str, String)> =
        settings.iter().map(|(key, value)| (*key, value.replace('@', &folder))).collect();
    let mut all = vec![("listener.security.protocol.map", "PLAINTEXT:SSL")];
    all.extend(settings.iter().map(|(key, value)| (*key, value.as_str())));
    klog_with(KlogOnly::Tls, &all)
}

/// Runs kcat with TLS.
pub fn kcat_with_tls(folder: &Path, broker: &Broker, arguments: &str, input: &[u8]) -> String {
    let authority = format!("ssl.ca.location={}/ca.pem", folder.display());
    let mut all = vec!["-X", "security.protocol=ssl", "-X", &authority];
    all.extend(arguments.split_whitespace());
    kcat(broker, &all, input)
}

/// Sends and reads records with each client, which has a certificate if the listener wants one.
fn exchange(folder: &Path, broker: &Broker, has_identity: bool) {
    let at = |name: &str| folder.join(name).display().to_string();
    let (authority, identity) = (at("ca.pem"), at("me.pem"));
    let mut java = format!(
        "security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location={authority}\n"
    );
    let mut librdkafka = String::new();
    if has_identity {
        java += &format!(
            "ssl.keystore.location={}\nssl.keystore.password=store-password\n",
            at("client.p12")
        );
        librdkafka =
            format!("-X ssl.certificate.location={identity} -X ssl.key.location={identity}");
    }
    fs::write(folder.join("client.properties"), java).expect("can be written");
    let properties = at("client.properties");
    let address = broker.address();
    let tool = |main: &str, arguments: &str, input: &[u8]| {
        let all = format!("--bootstrap-server {address} --command-config {properties} {arguments}");
        let words: Vec<&str> = all.split_whitespace().collect();
        kafka_tool(&format!("org.apache.kafka.tools.{main}"), &words, input).ok()
    };
    let peer = |mut command: Command, arguments: &[&str], input: &[u8]| {
        command.env("KLOG_PEER_CA", &authority).args(arguments);
        if has_identity {
            command.env("KLOG_PEER_IDENTITY", &identity);
        }
        run(&mut command, input, DEADLINE).output()
    };
    let python = || {
        let mut command = harness::peers::python("peer.py");
        command.arg("kafka-python");
        command
    };
    let franz_go = || {
        let mut command = Command::new(fetched("golang"));
        command.arg("franz-go");
        command
    };
    // Longer than any record of TLS.
    let long = "x".repeat(300_000);
    let record = |value: &str| to_lines(&[Record::new(None, Some(value.as_bytes()))]);
    tool("TopicCommand", "--create --topic t --partitions 1", b"");
    tool("ConsoleProducer", "--topic t", b"java\n");
    kcat_with_tls(
        folder,
        broker,
        &format!("{librdkafka} -P -t t"),
        format!("kcat\n{long}\n").as_bytes(),
    );
    peer(python(), &["produce", address, "t", "gzip"], &record("python"));
    peer(franz_go(), &["produce", address, "t", "none"], &record("go"));

    let wanted = ["java", "kcat", &long, "python", "go"];
    let lines = wanted.map(|value| format!("{value}\n")).concat();
    let read = tool("consumer.ConsoleConsumer", "--topic t --from-beginning --max-messages 5", b"");
    assert!(read.contains(&lines), "Java read {} bytes", read.len());
    let read = kcat_with_tls(folder, broker, &format!("{librdkafka} -C -t t -e -q"), b"");
    assert!(read == lines, "kcat read {} bytes", read.len());
    for command in [python(), franz_go()] {
        let read = from_lines(&peer(command, &["consume", address, "t", "5"], b""));
        let values: Vec<&[u8]> = read.iter().filter_map(|record| record.value.as_deref()).collect();
        assert!(values == wanted.map(str::as_bytes), "{} records", values.len());
    }
}

#[test]
fn clients_exchange_records_over_tls() {
    let folder = certificates();
    let keystore =
        [("ssl.keystore.location", "@server.p12"), ("ssl.keystore.password", "store-password")];
    let broker = start(folder.path(), &keystore);
    exchange(folder.path(), &broker, false);
}

#[test]
fn clients_with_certificates_pass_and_others_do_not() {
    let folder = certificates();
    let settings = [
        ("ssl.keystore.location", "@both.pem"),
        ("ssl.truststore.location", "@ca.jks"),
        ("ssl.client.auth", "required"),
    ];
    let broker = start(folder.path(), &settings);
    exchange(folder.path(), &broker, true);
    let mut command = Command::new("kcat");
    command.env_remove("LD_LIBRARY_PATH").args(["-b", broker.address(), "-L", "-m", "3"]);
    command.args(["-X", "security.protocol=ssl", "-X"]);
    command.arg(format!("ssl.ca.location={}/ca.pem", folder.path().display()));
    assert!(!run(&mut command, b"", DEADLINE).ok);
    let line = broker.log_lines("the client has no certificate").remove(0);
    assert!(line.contains("listener=\"PLAINTEXT\"") && line.contains("peer=127.0.0.1"), "{line}");
}

#[test]
fn renewed_certificate_is_used_without_a_restart() {
    let folder = certificates();
    let broker = start(folder.path(), &[("ssl.keystore.location", "@both.pem")]);
    let serial = || {
        let command = format!(
            "openssl s_client -connect {} </dev/null 2>/dev/null | openssl x509 -noout -serial",
            broker.address()
        );
        run(Command::new("sh").args(["-c", &command]), b"", DEADLINE).text()
    };
    let old = serial();
    let renew = "openssl x509 -req -in server.csr -CA ca.pem -CAkey ca.key -CAcreateserial -days 3 -extfile names -out new.pem
        cat new.pem server.key > next.pem
        mv next.pem both.pem";
    run_lines(folder.path(), renew);
    within(PATIENCE)
        .every(Duration::from_millis(500))
        .until("the new certificate is in use", || serial() != old);
    kcat_with_tls(folder.path(), &broker, "-L", b"");
    fs::write(folder.path().join("both.pem"), "damaged").expect("can be written");
    let line = broker.log_lines("continues with the certificates").remove(0);
    assert!(line.contains("both.pem") && line.contains("ERROR"), "{line}");
    kcat_with_tls(folder.path(), &broker, "-L", b"");
}
