//! The folder of a cluster: for each node a configuration file, such as `1.properties`, and a data
//! directory, such as `1`.

use std::fmt::Write as _;
use std::fs::Permissions;
use std::io::Write as _;
use std::net::{TcpListener, TcpStream};
use std::os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use klog_base::BrokerId;
use klog_config::{Listener, parse_properties};
use klog_log::file_names::META_PROPERTIES;
use klog_os::Os;
use klog_quorum::{NewNode, format};

use super::error::LayoutError;
use super::shared::{BROKERS, SharedSettings};
use crate::joining::addresses::{HOST, PORT, controller_address, loopback_listeners};

/// The name of the listener for controllers.
pub(crate) const CONTROLLER: &str = "CONTROLLER";
/// The client properties of an administrator.
const ADMIN: &str = "admin.properties";
/// More voters only make decisions slower.
const MAX_VOTERS: u16 = 5;
/// The nodes of one machine answer soon, and a new cluster should not wait for its first election.
const ELECTION_MS: u16 = 150;

/// The configuration of a node in the folder of its cluster.
pub fn config_file(data: &Path, id: u16) -> PathBuf {
    data.join(format!("{id}.properties"))
}

/// The data directory of a node in the folder of its cluster.
pub fn log_dir(data: &Path, id: u16) -> PathBuf {
    data.join(id.to_string())
}

/// Refuses the folder of a cluster for a single node.
///
/// # Errors
/// `data` is such a folder.
pub fn refuse_cluster(data: &Path) -> Result<(), LayoutError> {
    let nodes = count(data);
    if nodes == 0 || data.join(META_PROPERTIES).exists() {
        return Ok(());
    }
    Err(LayoutError::HoldsCluster { folder: data.to_owned(), nodes })
}

/// The number of nodes with a configuration file.
fn count(data: &Path) -> u16 {
    (1..).take_while(|id| config_file(data, *id).exists()).count() as u16
}

/// Prepares a new cluster, or checks the one that is there. With `shared`, its files are written again.
/// Returns the addresses of all nodes.
///
/// # Errors
/// The folder holds a single node or another cluster, or cannot be written.
pub fn prepare(
    data: &Path,
    nodes: u16,
    base_port: Option<u16>,
    shared: Option<&SharedSettings>,
) -> Result<Vec<Addresses>, LayoutError> {
    let known = count(data);
    if data.join(META_PROPERTIES).exists() {
        return Err(LayoutError::HoldsSingleNode { folder: data.to_owned() });
    }
    // Port 0 has selected free ones.
    let is_other = |port: u16| {
        let first = read_addresses(&config_file(data, 1), base_port);
        port > 0 && first.is_ok_and(|first| first.clients != format!("{HOST}:{port}"))
    };
    if known > 0 && base_port.is_some_and(is_other) {
        return Err(LayoutError::OtherPorts { folder: data.to_owned() });
    }
    if known > 0 && known != nodes {
        return Err(LayoutError::OtherSize { folder: data.to_owned(), nodes: known });
    }
    if known == 0 {
        let base_port = base_port.unwrap_or(shared.map_or(PORT, SharedSettings::port));
        return create(data, nodes, base_port, shared).map_err(|error| LayoutError::Create {
            folder: data.to_owned(),
            source: error.into(),
        });
    }
    let addresses = (1..=nodes).map(|id| read_addresses(&config_file(data, id), base_port));
    let addresses = addresses.collect::<Result<Vec<_>, _>>()?;
    if shared.is_some() {
        write(data, &addresses, shared)?;
    }
    Ok(addresses)
}

/// The addresses of a node, all on this machine.
#[derive(Clone, Debug)]
pub struct Addresses {
    pub clients: String,
    pub controllers: String,
    /// For the other brokers, if clients have a listener that needs a login.
    pub brokers: String,
}

impl Addresses {
    fn after(clients: String) -> Result<Addresses, LayoutError> {
        let controllers = controller_address(&clients)?;
        Ok(Addresses { clients, brokers: controller_address(&controllers)?, controllers })
    }
}

/// The port of one of the [`Addresses`].
pub(crate) fn port_of(address: &str) -> u16 {
    Listener::parse(address).map_or(0, |listener| listener.port)
}

/// The addresses in a node's configuration. One without logins has no listener for brokers yet.
fn read_addresses(file: &Path, base_port: Option<u16>) -> Result<Addresses, LayoutError> {
    let text = std::fs::read_to_string(file)
        .map_err(|source| LayoutError::Read { file: file.to_owned(), source })?;
    let entries = parse_properties(&text);
    let listeners = entries.iter().rev().find(|entry| entry.key == "listeners");
    let listeners = listeners.and_then(|entry| Listener::parse_all(&entry.value).ok());
    let listeners = listeners.unwrap_or_default();
    let named = |name: &str| listeners.iter().find(|it| it.name == name).map(Listener::address);
    let (Some(clients), Some(controllers)) = (listeners.first(), named(CONTROLLER)) else {
        return Err(LayoutError::NoControllerListener { file: file.to_owned() });
    };
    let brokers = match (named(BROKERS), base_port) {
        (Some(brokers), _) => brokers,
        (None, Some(0)) => reserve_port()?,
        (None, _) => controller_address(&controllers)?,
    };
    Ok(Addresses { clients: format!("{HOST}:{}", clients.port), controllers, brokers })
}

/// An even number of voters tolerates no more failures than the odd one below.
fn voters(nodes: u16) -> u16 {
    let voters = nodes.min(MAX_VOTERS);
    voters - u16::from(voters.is_multiple_of(2))
}

/// The configuration files come last: without them, the next attempt begins again.
fn create(
    data: &Path,
    nodes: u16,
    base_port: u16,
    shared: Option<&SharedSettings>,
) -> Result<Vec<Addresses>, LayoutError> {
    let addresses = addresses(nodes, base_port)?;
    let is_voter = |id: u16| id <= voters(nodes);
    let listener = |address: &str| (CONTROLLER.to_owned(), HOST.to_owned(), port_of(address));
    let new = (1..).zip(&addresses).map(|(id, own)| NewNode {
        id: BrokerId::new(i32::from(id)),
        folder: log_dir(data, id),
        voter: is_voter(id).then(|| vec![listener(&own.controllers)]),
    });
    format(&Os::real(), &new.collect::<Vec<_>>())?;
    write(data, &addresses, shared)?;
    Ok(addresses)
}

/// Writes the configuration of each node. The last value of a key counts.
fn write(
    data: &Path,
    addresses: &[Addresses],
    shared: Option<&SharedSettings>,
) -> Result<(), LayoutError> {
    let nodes = addresses.len() as u16;
    let controllers = addresses.iter().take(voters(nodes).into()).map(|own| &*own.controllers);
    let controllers = controllers.collect::<Vec<_>>().join(",");
    for (id, own) in (1..).zip(addresses) {
        let mut text =
            format!("# Node {id} of {nodes}. `klog serve --cluster {nodes}` starts all of them.\n");
        let mut settings = vec![
            ("default.replication.factor", nodes.min(3).to_string()),
            ("min.insync.replicas", nodes.min(2).to_string()),
        ];
        settings.extend(shared.into_iter().flat_map(SharedSettings::settings));
        settings.extend(match shared {
            Some(shared) => shared.listeners(own),
            None => loopback_listeners(port_of(&own.clients), &own.controllers),
        });
        settings.extend([
            ("process.roles", "broker,controller".into()),
            ("node.id", id.to_string()),
            ("controller.quorum.bootstrap.servers", controllers.clone()),
            ("controller.quorum.election.timeout.ms", ELECTION_MS.to_string()),
            ("broker.rack", char::from(b'a' + ((id - 1) % 3) as u8).to_string()),
        ]);
        for (key, value) in settings {
            let _ = writeln!(text, "{key}={}", escape(&value)); // a String takes everything
        }
        write_private(&config_file(data, id), &text)?;
    }
    match shared {
        Some(shared) => write_private(&data.join(ADMIN), &shared.admin_properties(addresses)),
        None => Ok(()),
    }
}

/// A value as it stands in a properties file.
fn escape(value: &str) -> String {
    let value = value.replace('\\', "\\\\").replace('\n', "\\n").replace('\r', "\\r");
    if value.starts_with(char::is_whitespace) { format!("\\{value}") } else { value }
}

/// Writes a file with passwords.
fn write_private(path: &Path, text: &str) -> Result<(), LayoutError> {
    let file = klog_os::own_file().truncate(true).mode(0o600).open(path);
    let written = file.and_then(|mut file| {
        file.set_permissions(Permissions::from_mode(0o600))?;
        file.write_all(text.as_bytes())
    });
    written.map_err(|source| LayoutError::Write { file: path.to_owned(), source })
}

/// The addresses of each node. Base port 0 selects free ports.
fn addresses(nodes: u16, base_port: u16) -> Result<Vec<Addresses>, LayoutError> {
    if base_port > 0 {
        let address = |at: u16| {
            let port = base_port.checked_add(at).ok_or(LayoutError::PortsExhausted)?;
            Addresses::after(format!("{HOST}:{port}"))
        };
        return (0..nodes).map(address).collect();
    }
    let free = |_| {
        let (clients, controllers) = (reserve_port()?, reserve_port()?);
        Ok(Addresses { clients, controllers, brokers: reserve_port()? })
    };
    (0..nodes).map(free).collect()
}

/// Returns an address with a free port. The side that closes a connection first keeps its port in
/// TIME_WAIT. For that minute, the system selects it for nobody else, but a node can bind it.
fn reserve_port() -> Result<String, LayoutError> {
    let reserve = || {
        let listener = TcpListener::bind((HOST, 0))?;
        let address = listener.local_addr()?;
        let _client = TcpStream::connect(address)?;
        drop(listener.accept()?);
        Ok(address.to_string())
    };
    reserve().map_err(LayoutError::Bind)
}
