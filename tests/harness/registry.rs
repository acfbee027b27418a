//! A node with a schema registry, a shell for its users, and plain HTTP for any registry.

use std::io::{self, Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;

use serde_json::Value;
use tempfile::TempDir;

use crate::broker::Broker;
use crate::checkout;
use crate::ports::free_address;
use crate::process::run;
use crate::wait::PATIENCE;

pub const LISTENER_KEY: &str = "klog.schema.registry.listener";

pub struct RegistryNode {
    pub broker: Broker,
    /// The `host:port` of the registry.
    pub address: String,
    /// The folder of [`RegistryNode::shell`].
    pub folder: TempDir,
}

impl RegistryNode {
    pub fn start() -> RegistryNode {
        RegistryNode::with(TempDir::new().expect("a folder"), &[])
    }

    pub fn with(folder: TempDir, settings: &[(&str, &str)]) -> RegistryNode {
        let address = free_address();
        let broker = Broker::klog(None, &[settings, &[(LISTENER_KEY, &address)]].concat());
        RegistryNode { broker, address, folder }
    }

    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    pub fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        std::fs::write(self.folder.path().join(name), content).expect("it can be written");
    }

    /// Runs a script in which `klog` knows this node and its registry. Returns stdout, and fails if
    /// a command does.
    #[track_caller]
    pub fn shell(&self, script: &str) -> String {
        run(&mut self.bash(script), b"", PATIENCE).text()
    }

    /// Runs a script whose last command must exit with `code`, and say all `parts` on stderr.
    /// Returns stdout.
    #[track_caller]
    pub fn refused(&self, script: &str, code: i32, parts: &[&str]) -> Vec<u8> {
        let checked = format!("code=0; {script} || code=$?; test $code = {code}");
        let finished = run(&mut self.bash(&checked), b"", PATIENCE);
        let says_all = parts.iter().all(|part| finished.stderr.contains(part));
        assert!(
            finished.ok && says_all,
            "{script}: not {code} with {parts:?}\n{}",
            finished.stderr
        );
        finished.stdout
    }

    fn bash(&self, script: &str) -> Command {
        let programs = Path::new(checkout::binary()).parent().expect("a folder").display();
        let mut bash = Command::new("bash");
        bash.args(["-eo", "pipefail", "-c", script])
            .current_dir(&self.folder)
            .env("XDG_CONFIG_HOME", checkout::no_profiles())
            .env_remove("KLOG_PROFILE");
        bash.env("PATH", format!("{programs}:{}", std::env::var("PATH").expect("it is set")));
        bash.env("KLOG_BOOTSTRAP_SERVERS", self.broker.address())
            .env("KLOG_REGISTRY_URL", self.url());
        bash.env("DATA", self.broker.data_dir());
        bash
    }
}

/// Sends one request, and returns the status and the JSON. `line` is the method and the path.
///
/// # Errors
/// The registry is down, or went down meanwhile.
pub fn request(address: &str, line: &str, body: &Value) -> io::Result<(u16, Value)> {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    let mut stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(PATIENCE))?;
    let head = "Host: registry\r\nConnection: close\r\nContent-Type: application/json";
    let length = body.len();
    stream.write_all(
        format!("{line} HTTP/1.1\r\n{head}\r\nContent-Length: {length}\r\n\r\n{body}").as_bytes(),
    )?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    let (head, body) = answer.split_once("\r\n\r\n").ok_or(io::ErrorKind::UnexpectedEof)?;
    let status = head.split(' ').nth(1).and_then(|it| it.parse().ok()).expect("a status");
    Ok((status, serde_json::from_str(body)?))
}
