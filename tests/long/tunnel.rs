//! The commands through `ssh -D`, on three nodes with TLS whose names only the bastion resolves.
//! Needs root: the nodes and sshd get their own `/etc/hosts`.

use std::net::TcpStream;
use std::process::Command;

use harness::checkout::binary;
use harness::ports::free_address;
use harness::process::Running;
use harness::toolkit::finish;
use harness::wait::{PATIENCE, until};

const COMMANDS: &str = "cluster; cluster disks; cluster quorum; cluster features; cluster configs; \
    cluster scrub; cluster rebalance --dry-run; top --once; export; topics list; topics describe t; \
    topics offsets t; topics alter t -c retention.ms=86400000; topics configs t; groups list --lag; \
    groups describe g; groups export g; transactions list; transactions hanging; users list; \
    quotas list; perf-test produce --topic t --rate 100 --duration 1s; topics delete t --yes";

#[test]
fn commands_work_through_ssh() {
    let folder = tempfile::tempdir().unwrap();
    let at = folder.path().display();
    // No name server is asked: both sides know only the names in their file of hosts.
    let on = |side: &str, line: &str| {
        let mounts =
            format!("mount --bind {side} /etc/hosts; mount --bind names /etc/nsswitch.conf");
        let script = format!("{mounts}; mount -t tmpfs none /run; {line}");
        let mut command = Command::new("unshare");
        command.args(["--mount", "sh", "-ec", &script, binary()]).current_dir(folder.path());
        command
    };
    let [ssh, socks] = [(); 2].map(|()| free_address());
    harness::certificates::run_lines(folder.path(), "
        echo 127.0.0.1 localhost >outside; echo 127.0.0.1 localhost n1.test n2.test n3.test >inside
        printf 'hosts: files\\npasswd: files\\ngroup: files\\n' >names
        printf 'root:x:0:0::/:/bin/sh\\nsshd:x:99:99::/run/sshd:/bin/false\\n' >users
        ssh-keygen -qt ed25519 -N '' -f key
        openssl req -x509 -newkey rsa:2048 -nodes -keyout tls.key -out ca.pem -subj /CN=nodes -days 2 \
            -addext subjectAltName=DNS:n1.test,DNS:n2.test,DNS:n3.test -addext basicConstraints=CA:FALSE
        cat tls.key ca.pem >node.pem");
    let nodes = [1, 2, 3].map(|id| (id, free_address(), free_address()));
    let name = |id: i32, address: &str| address.replace("127.0.0.1", &format!("n{id}.test"));
    let voters = nodes.each_ref().map(|(id, _, controller)| format!("{id}@{controller}")).join(",");
    let running = nodes.each_ref().map(|(id, address, controller)| {
        let settings = format!(
            "node.id={id}\nprocess.roles=broker,controller\nlog.dirs={at}/{id}\ncontroller.quorum.voters={voters}\n\
             listeners=SSL://{address},CONTROLLER://{controller}\nadvertised.listeners=SSL://{}\n\
             listener.security.protocol.map=SSL:SSL,CONTROLLER:PLAINTEXT\ncontroller.listener.names=CONTROLLER\n\
             inter.broker.listener.name=SSL\nssl.keystore.location={at}/node.pem\nssl.truststore.location={at}/ca.pem\n",
            name(*id, address)
        );
        std::fs::write(format!("{at}/{id}.properties"), settings).unwrap();
        Running::start(&mut on("inside", &format!("exec \"$0\" serve --config {id}.properties 2>{id}.log")), b"")
    });
    let sshd = format!(
        "mkdir /run/sshd; mount --bind users /etc/passwd; exec $(PATH=$PATH:/usr/sbin command -v sshd) -De -f /dev/null \
         -h {at}/key -o ListenAddress={ssh} -o AuthorizedKeysFile={at}/key.pub -o StrictModes=no"
    );
    let _sshd = Running::start(&mut on("inside", &sshd), b"");
    until("sshd listens", || TcpStream::connect(&ssh).ok());
    let options = "-F /dev/null -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o IdentitiesOnly=yes";
    let _ssh = Running::start(
        &mut on("outside", &format!("exec ssh {options} -i key -ND {socks} ssh://root@{ssh}")),
        b"",
    );
    until("the tunnel is open", || TcpStream::connect(&socks).ok());
    running.iter().for_each(|node| node.wait_for_lines(1, PATIENCE));

    let first = name(1, &nodes[0].1);
    let file = format!(
        "bootstrap.servers={first}\nsecurity.protocol=SSL\nssl.ca.location=ca.pem\nklog.proxy=socks5h://{socks}\n"
    );
    std::fs::write(format!("{at}/client"), file).unwrap();
    let klog = |line: &str| finish(on("outside", &format!("exec \"$0\" {line}")), b"a\nb\nc\n");
    let run = |line: &str| klog(&format!("{line} --command-config client"));
    run("topics list -X klog.proxy= --timeout 2s").has(1, &["has no address"]);
    run("cluster --wait 2m").has(0, &["n1.test", "n2.test", "n3.test"]);
    run("topics create t -p 3").ok();
    run("produce t -X partitioner=round-robin -X transactional.id=x").ok();
    assert_eq!(run("consume t -g g --reset earliest -n 3").ok().lines().count(), 3);
    klog(&format!("mirror t --from {first} --from-config client --to ./copy")).ok();
    run("doctor --timeout 60s --bundle bundle.json").ok();
    assert!(std::fs::read_to_string(format!("{at}/bundle.json")).unwrap().contains("CN=nodes"));
    COMMANDS.split("; ").for_each(|line| drop(run(line).ok()));
}
