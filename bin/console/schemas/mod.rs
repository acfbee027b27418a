//! The commands with schemas share these: the options for a registry, schemas from files and
//! subjects, and the decoding of records.

mod decode;
mod source;
mod tree;

use std::path::PathBuf;
use std::time::Duration;

use klog_registry::client::{RegistryClient, RegistryError};

pub use self::decode::{DecodeArgs, Decoder, is_framed};
pub use self::source::{FileOrSubject, NamedSource, SchemaFile, SubjectVersion};
pub use self::tree::ProtoTree;

use crate::client_args::ClientArgs;
use crate::connect::Properties;
use crate::exit::{advise, usage};
use crate::values;

/// The address of a schema registry.
#[derive(clap::Args, Clone, Debug)]
#[command(next_help_heading = "Connection")]
pub struct RegistryArgs {
    /// The address of the schema registry
    ///
    /// For example http://127.0.0.1:8081; several are separated by commas. The default is the
    /// client property schema.registry.url, or else KLOG_REGISTRY_URL. The properties
    /// basic.auth.user.info and bearer.auth.token log in, and schema.registry.ssl.* set up TLS.
    #[arg(long, value_name = "URL", display_order = 800)]
    pub registry: Option<String>,
}

impl RegistryArgs {
    /// `None` if nothing names a registry.
    ///
    /// # Errors
    /// If a property is refused.
    pub fn client(
        &self,
        client: &ClientArgs,
        properties: &Properties,
    ) -> anyhow::Result<Option<RegistryClient>> {
        // As with `klog serve --registry`, an address may lack the scheme.
        let with_scheme =
            |url: &str| if url.contains("://") { url.to_owned() } else { format!("http://{url}") };
        let typed = self
            .registry
            .as_ref()
            .map(|urls| Vec::from_iter(urls.split(',').map(with_scheme)).join(","));
        let settings = properties.registry(typed, std::env::var("KLOG_REGISTRY_URL").ok())?;
        Ok(settings.map(|settings| RegistryClient::new(settings, client.timeout())))
    }
}

/// The options for a registry in commands that need no broker.
#[derive(clap::Args, Clone, Debug)]
#[command(next_help_heading = "Connection")]
pub struct RegistryOnlyArgs {
    #[command(flatten)]
    address: RegistryArgs,

    /// Set a client property, such as basic.auth.user.info
    #[arg(short = 'X', long = "property", value_name = "KEY=VALUE", value_parser = values::key_value, allow_hyphen_values = true, display_order = 801)]
    properties: Vec<(String, String)>,

    /// Read client properties from a Java properties file
    #[arg(long, value_name = "FILE", display_order = 802)]
    command_config: Option<PathBuf>,

    /// Read client properties from a file in your config directory
    ///
    /// ~/.config/klog/profiles/NAME.properties. KLOG_PROFILE sets a default.
    #[arg(long, env = "KLOG_PROFILE", hide_env = true, value_name = "NAME", value_parser = values::file_stem, display_order = 802)]
    profile: Option<String>,

    /// Time limit for a request to the registry [default: 30s]
    #[arg(long, value_name = "DURATION", value_parser = values::duration, display_order = 803)]
    timeout: Option<Duration>,
}

impl RegistryOnlyArgs {
    /// `None` if nothing names a registry.
    ///
    /// # Errors
    /// If a property is refused.
    pub fn client(&self) -> anyhow::Result<Option<RegistryClient>> {
        let RegistryOnlyArgs { address, properties, command_config, profile, timeout } =
            self.clone();
        let client = ClientArgs {
            bootstrap_server: Vec::new(),
            properties,
            command_config,
            profile,
            timeout,
        };
        let properties = Properties::gather(&client, klog_client::Role::Admin)?;
        properties.check_typed()?;
        address.client(&client, &properties)
    }
}

/// The error of a command that needs a registry for `purpose`, and has no address.
pub fn no_registry(purpose: &str) -> anyhow::Error {
    let hint =
        "name one with --registry URL, or with the property schema.registry.url in a profile";
    advise(usage(format!("{purpose} needs a schema registry")), hint)
}

/// Adds a hint to an error of a registry.
pub fn explain(error: RegistryError) -> anyhow::Error {
    let hint = match &error {
        RegistryError::Unreachable { cause: klog_http_client::HttpError::Insecure(_), .. } => {
            "-X schema.registry.ssl.ca.location=FILE trusts the registry's CA"
        }
        RegistryError::Unreachable { .. } | RegistryError::Foreign { .. } => {
            "check the address, and whether it needs https://; `klog serve --registry HOST:PORT` starts a registry"
        }
        RegistryError::Refused { status: 401, .. } => {
            "log in with -X basic.auth.user.info=USER:PASSWORD or -X bearer.auth.token=TOKEN"
        }
        RegistryError::Refused { code: 40401, .. } => "`klog schemas list` shows all subjects",
        RegistryError::Refused { code: 40402, .. } => {
            "`klog schemas list SUBJECT` shows its versions"
        }
        RegistryError::Refused { status: 409, .. } => {
            "`klog schemas config SUBJECT` shows the level"
        }
        RegistryError::Refused { .. } | RegistryError::Invalid(_) => return error.into(),
    };
    advise(error, hint)
}
