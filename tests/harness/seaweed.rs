//! SeaweedFS on loopback: a real server with the API of S3.

use std::fs;
use std::process::Command;

use klog::config::{BucketUrl, RemoteConfig};
use klog::remote::RemoteFolder;
use tempfile::TempDir;

use crate::node_process::NodeProcess;
use crate::peers::fetched;
use crate::ports::free_address;
use crate::wait::until;

pub const URL: &str = "s3://records/klog";
const IDENTITIES: &str = r#"{"identities":[{"name":"test","actions":["Admin","Read","Write","List"],
    "credentials":[{"accessKey":"test","secretKey":"testsecret"}]}]}"#;

/// Killed when dropped.
pub struct Seaweed {
    process: NodeProcess,
    _home: TempDir,
    /// `host:port` of the API of S3.
    pub address: String,
}

/// The settings of klog for a server at this address.
pub fn settings(address: &str) -> Vec<(String, String)> {
    let endpoint = format!("http://{address}");
    let settings =
        [("endpoint", &*endpoint), ("access.key.id", "test"), ("secret.access.key", "testsecret")];
    settings.map(|(key, value)| (format!("klog.remote.{key}"), value.to_owned())).into()
}

/// The same as options of a command.
pub fn options(address: &str) -> String {
    settings(address).iter().map(|(key, value)| format!(" --set {key}={value}")).collect()
}

/// The folder at [`URL`].
pub fn folder(address: &str) -> RemoteFolder {
    let config = RemoteConfig::of(&settings(address)).expect("valid settings");
    RemoteFolder::open(&BucketUrl::parse(URL).expect("an address"), &config).expect("it has keys")
}

impl Seaweed {
    /// Lets all other processes go first.
    pub fn yield_processors(&self) {
        for thread in
            fs::read_dir(format!("/proc/{}/task", self.process.pid())).expect("it runs").flatten()
        {
            let id = thread
                .file_name()
                .to_string_lossy()
                .parse()
                .ok()
                .and_then(rustix::process::Pid::from_raw);
            let _ = id.map(|id| rustix::process::setpriority_process(Some(id), 19)); // it may have ended
        }
    }

    /// Waits until the bucket takes objects. An administrator's first write creates it.
    pub fn start() -> Seaweed {
        let (home, address) = (TempDir::new().expect("a folder"), free_address());
        fs::write(home.path().join("s3.json"), IDENTITIES).expect("a file");
        let port = |address: &str| address.rsplit(':').next().unwrap_or_default().to_owned();
        let mut command = Command::new(fetched("weed"));
        command.current_dir(home.path()).args([
            "server",
            "-dir=.",
            "-ip=127.0.0.1",
            "-ip.bind=127.0.0.1",
        ]);
        command.args([
            "-master.telemetry=false",
            "-master.volumeSizeLimitMB=256",
            "-volume.max=100",
        ]);
        command.args(["-volume.minFreeSpace=0", "-s3", "-s3.config=s3.json", "-s3.port.iceberg=0"]);
        command.arg(format!("-s3.port={}", port(&address)));
        command.arg(format!("-s3.port.grpc={}", port(&free_address())));
        for part in ["master", "volume", "filer"] {
            command.arg(format!("-{part}.port={}", port(&free_address())));
            command.arg(format!("-{part}.port.grpc={}", port(&free_address())));
        }
        let process = NodeProcess::logging(&mut command, &home.path().join("log"));
        let mut server = Seaweed { process, _home: home, address };
        let runtime = tokio::runtime::Runtime::new().expect("a runtime");
        let folder = folder(&server.address);
        until("SeaweedFS takes objects", || {
            assert_eq!(server.process.ended(), None, "SeaweedFS has ended");
            runtime.block_on(folder.check_conditions("ready.json")).ok()
        });
        server
    }
}
