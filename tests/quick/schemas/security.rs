//! The registry with TLS, logins and ACLs.

use tempfile::TempDir;

use harness::issuer::{accept_tokens, issuer};
use harness::registry::RegistryNode;
use harness::{certificates, checkout};

use super::ORDER;

/// A node whose listener has this protocol. `more` returns further settings, and `admin` has the
/// client properties of a super user.
fn secured(protocol: &str, admin: &str, more: impl FnOnce(&TempDir) -> String) -> RegistryNode {
    let folder = TempDir::new().expect("a folder");
    certificates::make(folder.path());
    let (files, more) = (folder.path().display(), more(&folder));
    let text = format!(
        "listener.security.protocol.map=PLAINTEXT:{protocol}
         ssl.keystore.location={files}/server.p12
         ssl.keystore.password=store-password
         ssl.truststore.location={files}/ca.pem
         ssl.truststore.type=PEM
         authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
         super.users=User:admin;User:CN=server\n{more}"
    );
    let settings: Vec<_> = text.lines().filter_map(|line| line.trim().split_once('=')).collect();
    let node = RegistryNode::with(folder, &settings);
    node.write("order.avsc", ORDER);
    node.write("admin", format!("security.protocol={protocol}\nssl.ca.location=ca.pem\n{admin}"));
    let url = format!("schema.registry.url=https://{}", node.address);
    node.write("tls", format!("{url}\nschema.registry.ssl.ca.location=ca.pem\n"));
    node
}

#[test]
fn passwords_and_tokens_log_in_and_acls_apply() {
    let admin = "sasl.mechanism=PLAIN\nsasl.username=admin\nsasl.password=root";
    let node = secured("SASL_SSL", admin, |folder| {
        let authority = folder.path().join("issuer.pem");
        std::fs::write(&authority, &issuer().authority).expect("it can be written");
        let plain = r#"org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="root" user_eve="plain:1";"#;
        let tokens = accept_tokens("listener.name.plaintext", &authority);
        format!(
            "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,OAUTHBEARER\nlistener.name.plaintext.plain.sasl.jaas.config={plain}\n{tokens}"
        )
    });
    node.shell(
        "echo first > password; klog users create alice --password-file password --command-config admin
         klog acls create --command-config admin --allow User:alice --do write --on topic:orders",
    );
    let klog =
        |login: &str, line: &str| format!("klog schemas {line} --command-config tls -X {login}");
    let (alice, eve) = ("basic.auth.user.info=alice:first", "basic.auth.user.info=eve:plain:1");
    node.shell(&klog(alice, "register orders-value order.avsc"));
    node.refused(&klog(alice, "register other-value order.avsc"), 1, &["on topic other", "40301"]);
    node.refused(&klog(alice, "delete orders-value --yes"), 1, &["Delete on topic orders"]);
    assert_eq!(node.shell(&klog(eve, "list")), "");
    node.refused(&klog(eve, "get --id 1"), 1, &["40403"]);
    let token = format!("bearer.auth.token={}", issuer().token("alice", ""));
    assert!(node.shell(&klog(&token, "list")).contains("orders-value"));
    node.shell("echo second > password; klog users create alice --replace --password-file password --command-config admin");
    for wrong in [alice, "basic.auth.user.info=bob:first", "bearer.auth.token=a.b.c", "client.id=x"]
    {
        node.refused(&klog(wrong, "list"), 1, &["error 401"]);
    }
    let inherited = "basic.auth.credentials.source=SASL_INHERIT -X security.protocol=SASL_SSL \
                     -X sasl.mechanism=SCRAM-SHA-256 -X sasl.username=alice -X sasl.password=second";
    assert!(node.shell(&klog(inherited, "list")).contains("orders-value"));
    let untrusted = format!("klog schemas list --registry https://{}", node.address);
    node.refused(&untrusted, 1, &["schema.registry.ssl.ca.location"]);
}

#[test]
fn certificate_names_the_client() {
    let admin = "ssl.keystore.location=server.p12\nssl.keystore.password=store-password";
    let node = secured("SSL", admin, |_| "ssl.client.auth=required".to_owned());
    let register = "klog schemas register orders-value order.avsc --command-config tls";
    node.refused(register, 1, &["no answer from the schema registry"]);
    let register = format!(
        "{register} -X schema.registry.ssl.keystore.location=client.p12 -X schema.registry.ssl.keystore.password=store-password"
    );
    node.refused(&register, 1, &["40301"]);
    node.shell(&format!("klog acls create --command-config admin --allow User:CN=client --do write --on topic:orders; {register}"));
}

#[test]
fn registry_for_other_machines_needs_a_login() {
    let check = |more: &[&str]| {
        let mut klog = assert_cmd::Command::from_std(checkout::klog());
        klog.args(["serve", "--check", "--registry", "0.0.0.0:8081"]).args(more).assert()
    };
    assert!(harness::server::stderr(&check(&[]).failure()).contains("without authentication"));
    check(&["--set", "klog.allow.anonymous.listeners=true"]).success();
    let jaas = r#"org.apache.kafka.common.security.plain.PlainLoginModule required user_a="b";"#;
    let with_logins = [
        "listeners=PLAINTEXT://127.0.0.1:9092,LOGINS://127.0.0.1:9093",
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,LOGINS:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms=PLAIN",
        &format!("listener.name.logins.plain.sasl.jaas.config={jaas}"),
        "klog.schema.registry.security.listener=logins",
    ];
    let refused = check(with_logins.map(|setting| ["--set", setting]).as_flattened()).failure();
    assert!(harness::server::stderr(&refused).contains("passwords in clear text"));
}
