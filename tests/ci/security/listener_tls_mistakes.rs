//! Common mistakes with TLS: klog says what is wrong, or does what is meant.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use crate::security::listener_tls::{certificates, kcat_with_tls, start};
use harness::broker::Broker;
use harness::certificates::run_lines;
use harness::checkout;
use harness::klog_only::{KlogOnly, klog_with};
use harness::ports::free_address;
use harness::process::{Finished, run};

const DEADLINE: Duration = harness::wait::PATIENCE;

/// Checks a configuration for a listener with TLS. In the text, `@` stands for the folder.
fn check(folder: &Path, properties: &str) -> Finished {
    let file = folder.join("server.properties");
    let text = format!("listeners=SSL://127.0.0.1:9093\n{properties}\n");
    fs::write(&file, text.replace('@', &format!("{}/", folder.display()))).expect("can be written");
    let mut command = checkout::klog();
    run(command.args(["serve", "--check", "--config"]).arg(&file), b"", DEADLINE)
}

#[test]
fn client_without_tls_is_closed_without_an_answer() {
    let folder = certificates();
    let broker = start(folder.path(), &[("ssl.keystore.location", "@both.pem")]);
    let mut client = TcpStream::connect(broker.address()).expect("it listens");
    // ApiVersions, as Java's client sends it.
    let request = b"\0\0\0\x0e\0\x12\0\0\0\0\0\0\0\x04test";
    client.write_all(request).expect("can be sent");
    let mut answer = Vec::new();
    let _ = client.read_to_end(&mut answer);
    assert_eq!(answer, b"", "Java's client would read an alert as a length");
    let line = broker.log_lines("Kafka's protocol without TLS").remove(0);
    let peer = client.local_addr().expect("it has one").to_string();
    assert!(line.contains(&peer) && line.contains("PLAINTEXT"), "{line}");

    let mut command = checkout::klog();
    command.args(["topics", "list", "--timeout", "3s", "-b", broker.address()]);
    let refused = run(&mut command, b"", DEADLINE);
    assert!(refused.stderr.contains("security.protocol=SSL"), "{}", refused.stderr);
}

#[test]
fn client_with_tls_on_a_plaintext_listener_is_reported() {
    let broker: Broker = klog_with(KlogOnly::LogText, &[]);
    let mut command = Command::new("kcat");
    command.env_remove("LD_LIBRARY_PATH");
    command.args(["-b", broker.address(), "-L", "-m", "2", "-X", "security.protocol=ssl"]);
    assert!(!run(&mut command, b"", DEADLINE).ok);
    let line = broker.log_lines("TLS, but this listener is plaintext").remove(0);
    assert!(line.contains("listener=\"PLAINTEXT\""), "{line}");
}

#[test]
fn files_of_every_kind_are_read_whatever_their_type_says() {
    let folder = certificates();
    let at = folder.path();
    let one_line = |name: &str| {
        let text = fs::read_to_string(at.join(name)).expect("can be read");
        text.trim().replace('\n', " ")
    };
    run_lines(
        at,
        "openssl pkcs12 -export -nokeys -in ca.pem -passout pass:store-password -out ca.p12",
    );
    let (key, certificate) = (one_line("server.key"), one_line("server.pem"));
    let escaped = certificate
        .replace(' ', "\\\\n")
        .replace("BEGIN\\\\n", "BEGIN ")
        .replace("END\\\\n", "END ");
    for properties in [
        "ssl.keystore.location=@both.pem\nssl.keystore.type=JKS",
        "ssl.keystore.location=@server.p12\nssl.keystore.type=JKS\nssl.keystore.password=store-password",
        &format!(
            "ssl.keystore.type=PEM\nssl.keystore.key={key}\nssl.keystore.certificate.chain={certificate}"
        ),
        &format!("ssl.keystore.key={key}\nssl.keystore.certificate.chain={escaped}"),
        "ssl.keystore.location=@both.pem\nssl.client.auth=required\nssl.truststore.location=@ca.p12\n\
         ssl.truststore.password=store-password",
        "ssl.keystore.location=@both.pem\nssl.client.auth=required\nssl.truststore.location=@ca.pem\n\
         ssl.truststore.type=JKS",
    ] {
        let text = check(at, properties).text();
        let parts = [
            "listener SSL: the certificate of CN=server is for 127.0.0.1, issued by CN=Test CA",
            ": 1 days left",
        ];
        assert!(parts.iter().all(|part| text.contains(part)), "{properties}: {text}");
    }
}

#[test]
fn unusable_certificates_are_refused_before_the_start() {
    let folder = certificates();
    let at = folder.path();
    run_lines(
        at,
        "openssl x509 -req -in server.csr -signkey server.key -days 0 -extfile names -out old.pem
         cat server.key >> old.pem
         cat client.key server.pem > mixed.pem",
    );
    for (properties, part) in [
        ("", "needs a certificate"),
        ("ssl.keystore.location=@missing.pem", "No such file"),
        (
            "ssl.keystore.location=@server.p12\nssl.keystore.password=hunter2",
            "its password is wrong",
        ),
        ("ssl.keystore.location=@old.pem", "the certificate of CN=server expired at 20"),
        ("ssl.keystore.location=@mixed.pem", "belongs to none of the certificates"),
        (
            "ssl.keystore.location=@both.pem\nssl.enabled.protocols=TLSv1.1,TLSv1.2",
            "klog has no TLSv1.1",
        ),
        (
            "ssl.keystore.location=@both.pem\nssl.principal.mapping.rules=RULE:a",
            "must look like RULE:",
        ),
    ] {
        let refused = check(at, properties);
        assert!(!refused.ok && refused.stderr.contains(part), "{properties}: {}", refused.stderr);
        assert!(!refused.stderr.contains("hunter2"), "{}", refused.stderr);
    }
}

#[test]
fn certificate_without_the_advertised_name_causes_a_warning() {
    let folder = certificates();
    let settings = [
        ("ssl.keystore.location", "@both.pem"),
        ("advertised.listeners", "PLAINTEXT://localhost:9092"),
    ];
    let broker = start(folder.path(), &settings);
    let line = broker.log_lines("clients connect to localhost").remove(0);
    assert!(line.contains("the certificate is for 127.0.0.1"), "{line}");
}

/// `openssl x509 -req` without extensions makes certificates of version 1, and `openssl req -x509` marks its
/// certificates as those of CAs.
#[test]
fn certificates_that_openssl_makes_by_default_work() {
    let folder = certificates();
    run_lines(
        folder.path(),
        "openssl x509 -req -in server.csr -CA ca.pem -CAkey ca.key -CAcreateserial -days 2 -out v1.pem
         cat server.key >> v1.pem",
    );
    let broker = start(folder.path(), &[("ssl.keystore.location", "@v1.pem")]);
    let any_name = "-X ssl.endpoint.identification.algorithm=none -L";
    let listed = kcat_with_tls(folder.path(), &broker, any_name, b"");
    assert!(listed.contains("1 brokers"), "{listed}");
    drop(broker);
    run_lines(
        folder.path(),
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout self.key -out ca.pem \
            -subj /CN=self -addext subjectAltName=IP:127.0.0.1 -days 2
         cat ca.pem self.key > self.pem",
    );
    let broker = start(folder.path(), &[("ssl.keystore.location", "@self.pem")]);
    let listed = kcat_with_tls(folder.path(), &broker, "-L", b"");
    assert!(listed.contains("1 brokers"), "{listed}");
}

#[test]
fn certificate_that_expires_soon_is_reported() {
    let folder = certificates();
    let metrics = free_address();
    let settings =
        [("ssl.keystore.location", "@both.pem"), ("klog.metrics.listener", metrics.as_str())];
    let broker = start(folder.path(), &settings);
    let line = broker.log_lines("the certificate of CN=server expires in 2 days").remove(0);
    assert!(line.contains(" WARN "), "{line}");
    let mut socket = TcpStream::connect(&metrics).expect("it listens");
    let request = b"GET /metrics HTTP/1.1\r\nHost: klog\r\nConnection: close\r\n\r\n";
    socket.write_all(request).expect("can be sent");
    let mut answer = String::new();
    socket.read_to_string(&mut answer).expect("text");
    let name = "klog_certificate_days_left{listener=\"PLAINTEXT\"} ";
    let days = answer.lines().find_map(|line| line.strip_prefix(name)).expect("the metric");
    let days: f64 = days.parse().expect("a number");
    assert!((1.9..2.1).contains(&days), "{days}");
}

#[test]
fn client_certificate_of_version_1_needs_a_trusted_issuer() {
    let folder = certificates();
    // Without extensions, OpenSSL before 3.2 writes version 1.
    run_lines(
        folder.path(),
        "openssl x509 -req -in client.csr -CA ca.pem -CAkey ca.key -days 2 -out old.pem
        openssl req -x509 -key server.key -subj '/CN=Test CA' -days 2 -out impostor.pem
        openssl x509 -req -in client.csr -CA impostor.pem -CAkey server.key -days 2 -out forged.pem",
    );
    let settings = [
        ("ssl.keystore.location", "@both.pem"),
        ("ssl.truststore.location", "@ca.pem"),
        ("ssl.client.auth", "required"),
    ];
    let broker = start(folder.path(), &settings);
    let connects = |certificate: &str, version: &str| {
        let mut command = checkout::klog();
        command.current_dir(folder.path()).args([
            "topics",
            "list",
            "--timeout",
            "20s",
            "-b",
            broker.address(),
        ]);
        command.args([
            "-Xsecurity.protocol=SSL",
            "-Xssl.ca.location=ca.pem",
            "-Xssl.key.location=client.key",
        ]);
        command
            .arg(format!("-Xssl.certificate.location={certificate}"))
            .arg(format!("-Xssl.enabled.protocols={version}"));
        run(&mut command, b"", DEADLINE).ok
    };
    for version in ["TLSv1.2", "TLSv1.3"] {
        assert!(connects("old.pem", version) && !connects("forged.pem", version), "{version}");
    }
}

#[test]
fn check_finds_a_certificate_that_nodes_would_refuse() {
    let folder = certificates();
    run_lines(
        folder.path(),
        "printf 'subjectAltName=IP:127.0.0.1\\nextendedKeyUsage=serverAuth' > names
        openssl x509 -req -in server.csr -CA ca.pem -CAkey ca.key -days 2 -extfile names | cat - server.key > half.pem",
    );
    let node = "listeners=SSL://127.0.0.1:9093,CONTROLLER://127.0.0.1:9094\ncontroller.listener.names=CONTROLLER
        listener.security.protocol.map=SSL:SSL,CONTROLLER:SSL\ninter.broker.listener.name=SSL
        ssl.truststore.location=@ca.pem\nssl.client.auth=required\nssl.keystore.location=@";
    check(folder.path(), &format!("{node}both.pem")).output();
    let refused = check(folder.path(), &format!("{node}half.pem"));
    assert!(!refused.ok && refused.stderr.contains("clients need clientAuth"), "{refused:?}");
}
