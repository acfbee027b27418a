//! Proxies and mapped addresses, for names that the client cannot resolve.

use harness::local_cluster::{LocalCluster, NODES};
use harness::managed::bastion::{self, LOGIN};
use harness::managed::cloud::Cloud;
use harness::managed::gateway::Gateway;
use harness::managed::unresolvable;
use harness::nodes::Nodes;
use harness::ports::free_address;
use harness::server::{Server, refusing};
use harness::toolkit::{User, field};

fn hidden(address: &str) -> String {
    address.replace("127.0.0.1", &unresolvable("host"))
}

#[test]
fn broker_and_registry_are_reached_in_each_way() {
    let (data, address, registry) = (tempfile::tempdir().unwrap(), free_address(), free_address());
    let (name, proxy) = (hidden(&address), bastion::start());
    let _server = Server::start_at_with(
        data.path(),
        &address,
        &["--advertise", &name, "--registry", &registry],
    );
    let findings = User::at(&address).findings();
    assert!(field(&findings, "unreachable", "cause").contains("klog.proxy"), "{findings:?}");
    let mut written = String::new();
    for way in [
        format!("klog.proxy=socks5h://{LOGIN}@{proxy}"),
        format!("klog.proxy=http://{LOGIN}@{proxy}"),
        format!("klog.address.map={name}={address},{}={registry}", hidden(&registry)),
    ] {
        let user = User::at(&name).with(&format!("-X {way}"));
        user.feed("produce t", "a\n").ok();
        written += "a\n";
        assert_eq!(user.run("consume t -e").ok(), written);
        user.until_found(&[]);
        User { options: Vec::new() }
            .run(&format!("schemas list --registry http://{} -X {way}", hidden(&registry)))
            .ok();
    }
}

#[test]
fn advertised_address_of_another_cluster_gets_no_request() {
    let ((local, _data), data) = (harness::server::fresh(), tempfile::tempdir().unwrap());
    let remote = Server::start_with(data.path(), &["--advertise", &local.address]);
    local.produce("t", "local\n");
    let map = format!("klog.address.map={}={}", local.address, remote.address);
    remote.klog(["produce", "t", "-X", &map]).write_stdin("remote\n").assert().success();
    let limits = ["-X", "delivery.timeout.ms=3000", "-X", "request.timeout.ms=2000"];
    remote.klog(["produce", "t"]).args(limits).write_stdin("astray\n").assert().failure();
    remote.klog(["topics", "delete", "t", "--yes", "--timeout", "2s"]).output().unwrap();
    assert_eq!(local.output_of(["consume", "t", "-e"]), "local\n");
}

#[test]
fn two_brokers_at_one_mapped_address_are_refused() {
    let cluster = LocalCluster::start(&[]);
    let [first, second, ..] = &cluster.addresses[..] else { panic!("several nodes") };
    let map = format!("klog.address.map={second}={first}");
    harness::wait::until("the first broker knows the others", || {
        let request = klog::wire::metadata::MetadataRequest::default();
        (harness::raw::Raw::connect(first).call(12, &request).brokers.len() == NODES).then_some(())
    });
    let mut list = harness::checkout::klog();
    let output =
        list.args(["groups", "list", "--timeout", "3s", "-b", first, "-X", &map]).output().unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && errors.contains("leads several brokers"), "{errors}");
}

#[test]
fn issuer_is_reached_through_the_proxy() {
    let (cloud, gateway, proxy) = (Cloud::start(Vec::new()), Gateway::start(), bastion::start());
    let (broker, issuer) = (&gateway.address, hidden(&cloud.address));
    let user = User::at(broker).with(&format!(
        "-X klog.proxy=socks5h://{LOGIN}@{proxy} -X klog.address.map={broker}={broker} \
         -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=OAUTHBEARER \
         -X sasl.oauthbearer.token.endpoint.url=http://{issuer}/token \
         -X sasl.oauthbearer.client.id=me -X sasl.oauthbearer.client.secret=planted-secret"
    ));
    user.run("topics list").ok();
}

#[test]
fn faults_of_a_proxy_are_named_without_its_password() {
    let (user, proxy) = (User::at(&hidden(&free_address())), bastion::start());
    for (url, code, cause) in [
        ("socks5h://", 1, "needs a user and a password"),
        ("http://", 1, "needs a user and a password"),
        ("socks5h://me:planted@", 1, "refused the user or the password"),
        ("http://me:planted@", 1, "refused the user or the password"),
        ("me:planted@", 2, "must be socks5h://"),
    ] {
        for command in ["topics list", "doctor --timeout 60s"] {
            let said = user.run(&format!("{command} -vv -X klog.proxy={url}{proxy}"));
            said.has(code, &[cause]);
            assert!(!format!("{said:?}").contains("planted"), "{said:?}");
        }
    }
}

#[test]
fn closed_tunnel_is_not_blamed_on_the_broker() {
    let (closed, _socket) = refusing();
    let name = hidden(&closed);
    for (way, hint) in [
        (format!("klog.proxy=socks5h://{closed}"), "hint: start the proxy"),
        (format!("klog.address.map={name}={closed}"), "hint: open the tunnel"),
    ] {
        User::at(&name).run(&format!("topics list --timeout 1s -X {way}")).has(1, &[hint]);
    }
}

#[test]
fn recovery_looks_for_controllers_through_the_tunnel() {
    let mut nodes = Nodes::of_voters();
    (1..=3).for_each(|node| nodes.kill(node));
    let recover = |way: &str| {
        let words = format!("cluster recover --dry-run --data-dir {}", nodes.dir(1).display());
        User { options: Vec::new() }.with(way).run(&words)
    };
    let ((closed, _socket), open) = (refusing(), bastion::start());
    recover("").has(0, &["would make node 1 the only voter"]);
    recover(&format!("-X klog.proxy=socks5h://{closed}")).has(1, &["cannot determine"]);
    recover(&format!("-X klog.address.map={}={open}", nodes.controller_at(2)))
        .has(1, &["controller 2 still answers"]);
}
