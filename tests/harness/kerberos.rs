//! A realm with MIT's KDC on loopback, and brokers and clients that belong to it.

use std::fs;
use std::net::TcpStream;
use std::process::Command;

use crate::checkout;
use crate::nodes::Nodes;
use crate::ports::free_address;
use crate::process::{Finished, Running, run};
use crate::service_user;
use crate::wait::{PATIENCE, until};

pub const MODULE: &str = "com.sun.security.auth.module.Krb5LoginModule required";

/// The realm LAB, with the principals `kafka/localhost` and `alice`.
pub struct Realm {
    pub kdc: Option<Running>,
    /// Their folder also has the realm's files.
    pub nodes: Nodes,
}

impl Realm {
    pub fn start() -> Realm {
        let (mut realm, at) = (Realm { kdc: None, nodes: Nodes::new() }, free_address());
        let home = realm.path("");
        realm.write("krb5.conf", &format!(
            "[libdefaults]\ndefault_realm = LAB\ndns_lookup_kdc = false\ndns_lookup_realm = false\n\
             rdns = false\ndns_canonicalize_hostname = false\nqualify_shortname = \"\"\n\
             [realms]\nLAB = {{\nkdc = {at}\n}}\n"));
        realm.write("kdc.conf", &format!(
            "[realms]\nLAB = {{\nkdc_listen = {at}\nkdc_tcp_listen = {at}\nmax_renewable_life = 1d\n\
             database_name = {home}principals\nkey_stash_file = {home}stash\n}}\n\
             [logging]\ndefault = FILE:{home}kdc.log\n"));
        realm.run("/usr/sbin/kdb5_util", "create -s -P invented");
        realm.add("kafka/localhost", "");
        realm.add("alice", "+requires_preauth");
        realm.kdc = Some(Running::start(realm.command("/usr/sbin/krb5kdc").arg("-n"), b""));
        until("the KDC listens", || TcpStream::connect(&at).ok());
        realm
    }

    pub fn path(&self, name: &str) -> String {
        self.nodes.path(name).display().to_string()
    }

    pub fn write(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).unwrap();
    }

    /// Makes a command run in the realm's folder, and use no Kerberos file of this machine.
    pub fn within(&self, mut command: Command) -> Command {
        for (variable, file) in [
            ("KRB5_CONFIG", "krb5.conf"),
            ("KRB5_KDC_PROFILE", "kdc.conf"),
            ("KRB5CCNAME", "cache"),
            ("KRB5_KTNAME", "none"),
            ("KRB5_CLIENT_KTNAME", "none"),
            ("KRB5RCACHEDIR", ""),
        ] {
            command.env(variable, self.path(file));
        }
        command.env_remove("KAFKA_OPTS").current_dir(self.path(""));
        command
    }

    pub fn command(&self, program: &str) -> Command {
        self.within(Command::new(program))
    }

    pub fn run(&self, program: &str, arguments: &str) -> String {
        run(self.command(program).args(arguments.split_whitespace()), b"", PATIENCE).text()
    }

    /// Adds a principal with options of `addprinc`.
    pub fn add(&self, principal: &str, options: &str) {
        self.run("/usr/sbin/kadmin.local", &format!("addprinc -randkey {options} {principal}"));
        self.replace_key(principal);
    }

    /// Gives a principal a new key, and a keytab with only that key.
    pub fn replace_key(&self, principal: &str) {
        self.run("/usr/sbin/kadmin.local", &format!("ktadd -k new.keytab {principal}"));
        service_user::give(&self.nodes.path("new.keytab"));
        fs::rename(self.path("new.keytab"), self.path(&keytab(principal))).unwrap();
    }

    /// Writes `NODE.properties` for a broker with GSSAPI at `address`.
    pub fn configure(&self, node: usize, address: &str, more: &str) {
        self.write(
            &format!("{node}.properties"),
            &format!(
                "node.id={node}\nlog.dirs={}\nlisteners=SASL_PLAINTEXT://{address}\n\
             sasl.kerberos.service.name=kafka\n{more}\n",
                self.nodes.dir(node).display()
            ),
        );
    }

    /// `klog serve` with that file.
    pub fn serve(&self, node: usize) -> Command {
        let mut command = self.within(checkout::klog());
        command.args(["serve", "--config", &format!("{node}.properties")]);
        command
    }

    /// Starts klog as node 1, and returns its address.
    pub fn start_broker(&mut self, more: &str) -> String {
        let address = named_address();
        self.configure(1, &address, &(listener_jaas("sasl_plaintext") + more));
        self.nodes.spawn(1, &mut self.serve(1));
        self.nodes.until_listening(1);
        address
    }

    /// Writes a file for clients, and returns its name.
    pub fn client_file(&self, properties: &str) -> String {
        let (_, path) = tempfile::NamedTempFile::new_in(self.path("")).unwrap().keep().unwrap();
        fs::write(&path, format!("security.protocol=SASL_PLAINTEXT\n{properties}\n")).unwrap();
        path.display().to_string()
    }

    pub fn client(&self, address: &str, properties: &str, arguments: &str) -> Command {
        let mut command = self.within(checkout::klog());
        command.args(arguments.split_whitespace());
        command.args(["-b", address, "--command-config", &self.client_file(properties)]);
        command
    }

    /// Runs a command as alice.
    pub fn klog(&self, address: &str, arguments: &str, input: &str) -> Finished {
        run(&mut self.client(address, &with_keytab("alice"), arguments), input.as_bytes(), PATIENCE)
    }
}

/// A free address with the host name of the brokers' principal.
pub fn named_address() -> String {
    free_address().replace("127.0.0.1", "localhost")
}

fn keytab(principal: &str) -> String {
    principal.replace('/', "-") + ".keytab"
}

pub fn jaas(principal: &str) -> String {
    let keytab = keytab(principal);
    format!(
        "{MODULE} useKeyTab=true storeKey=true keyTab=\"{keytab}\" principal=\"{principal}@LAB\";"
    )
}

pub fn listener_jaas(listener: &str) -> String {
    format!("listener.name.{listener}.gssapi.sasl.jaas.config={}\n", jaas("kafka/localhost"))
}

/// The properties of a Java client.
pub fn with_keytab(principal: &str) -> String {
    format!("sasl.kerberos.service.name=kafka\nsasl.jaas.config={}\n", jaas(principal))
}

#[track_caller]
pub fn assert_fails_with(command: &mut Command, cause: &str) {
    let finished = run(command, b"", PATIENCE);
    println!("{}", finished.stderr);
    let said = finished.stderr.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(!finished.ok && said.contains(cause), "{cause:?} expected: {said}");
}
