//! klog reads server.properties like Kafka.

use std::fs;

use tempfile::TempDir;

use super::config_defs;
use harness::checkout;

/// The lines that every config file of a combined broker and controller needs.
const ROLES: &str = "process.roles=broker,controller\ncontroller.listener.names=CONTROLLER\n\
    listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093\n\
    controller.quorum.bootstrap.servers=localhost:9093\n";

/// Returns the config that the broker under test reads from a file, one `key value` per line; or
/// the reason why it refuses the file.
fn read(text: &str) -> Result<String, String> {
    let home = TempDir::new().expect("a temporary folder can be made");
    let file = home.path().join("server.properties");
    fs::write(&file, format!("{ROLES}{text}")).expect("it can be written");
    let mut command = match std::env::var("KLOG_TEST_BROKER").as_deref() {
        Ok("kafka") => config_defs::java(),
        _ => {
            let mut klog = checkout::klog();
            klog.args(["serve", "--print-config", "--config"]);
            klog
        }
    };
    let output = command.arg(&file).output().expect("it runs");
    match output.status.success() {
        true => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        false => Err(String::from_utf8_lossy(&output.stderr).into_owned()),
    }
}

fn value(printed: &str, key: &str) -> String {
    let mut lines = printed.lines().map(|line| line.split(['=', ' ']).filter(|it| !it.is_empty()));
    let mut line = lines.find(|line| line.clone().next() == Some(key)).expect("the key is printed");
    line.nth(1).expect("it has a value").to_owned()
}

#[test]
fn finest_time_unit_wins_in_any_order() {
    for (text, expected) in [
        (
            "node.id=1\nlog.retention.ms=-1\nlog.retention.hours=168\nlog.roll.ms=5000\nlog.roll.hours=2\n\
             log.dirs=/a,/b\nlog.dir=/c\n",
            [("log.retention.ms", "-1"), ("log.roll.ms", "5000"), ("log.dirs", "/a,/b")],
        ),
        (
            "broker.id=1\nlog.retention.hours=168\nlog.retention.minutes=3\nlog.roll.jitter.hours=2\nlog.dir=/c\n\
             log.flush.scheduler.interval.ms=7\nlog.flush.scheduler.interval.ms=77\n",
            [
                ("log.retention.ms", "180000"),
                ("log.roll.jitter.ms", "7200000"),
                ("log.flush.interval.ms", "77"),
            ],
        ),
    ] {
        let printed = read(text).expect("the file is accepted");
        for (key, wanted) in expected {
            assert_eq!(value(&printed, key), wanted, "{key} of {text}");
        }
    }
}

#[test]
fn harmless_security_settings_are_accepted() {
    let text = "node.id=1\nmetric.reporters=\nmetrics.num.samples=2\nmetrics.recording.level=INFO\n\
        security.inter.broker.protocol=PLAINTEXT\nauto.leader.rebalance.enable=true\n\
        controlled.shutdown.enable=true\nallow.everyone.if.no.acl.found=true\nauthorizer.class.name=\n\
        replication.quota.window.num=11\nssl.client.auth=none\nremote.log.storage.system.enable=false\n\
        principal.builder.class=org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder\n\
        inter.broker.protocol.version=3.6\nsome.plug.in=x\n";
    read(text).expect("the file is accepted");
}

#[test]
fn broker_under_other_controllers_is_configured_as_in_kafka() {
    let broker = "process.roles=broker\nnode.id=2\nlisteners=PLAINTEXT://localhost:9092\n";
    for accepted in [
        "",
        "controller.quorum.bootstrap.servers=\ncontroller.quorum.voters=1@localhost:9093\n",
        "controller.quorum.bootstrap.servers=PLAINTEXT://localhost:9093,[::1]:9093\n",
        "inter.broker.listener.name=plaintext\n",
        "security.inter.broker.protocol=PLAINTEXT\n",
        "listeners=IN://localhost:9092,OUT://localhost:9094\ninter.broker.listener.name=IN\n\
         listener.security.protocol.map=IN:PLAINTEXT,OUT:PLAINTEXT,CONTROLLER:PLAINTEXT\n",
        "replica.fetch.min.bytes=-1\nbroker.rack=a b\n",
    ] {
        read(&format!("{broker}{accepted}")).expect(accepted);
    }
    for refused in [
        "controller.quorum.bootstrap.servers=\n",
        "controller.quorum.bootstrap.servers=localhost\n",
        "controller.quorum.voters=2@localhost:9093\n",
        "controller.quorum.voters=localhost:9093\n",
        "listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093\n",
        "listeners=IN://localhost:9092\nlistener.security.protocol.map=IN:PLAINTEXT,CONTROLLER:PLAINTEXT\n",
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT\n",
        "replica.lag.time.max.ms=400\n",
        "process.roles=Broker\n",
    ] {
        read(&format!("{broker}{refused}")).expect_err(refused);
    }
}

#[test]
fn contradictions_are_refused() {
    for text in ["node.id=1\nbroker.id=2\n", "node.id=1\nprocess.roles=broker\n", "node.id=\"1\"\n"]
    {
        read(text).expect_err(text);
    }
}
