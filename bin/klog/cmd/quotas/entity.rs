//! The options that select the clients of a quota.

use std::net::IpAddr;

use clap::builder::NonEmptyStringValueParser;
use klog_console::exit::{advise, usage};
use klog_quota::{Part, QuotaEntity};

/// The clients that a quota is for. The names are those of Kafka's `kafka-configs`.
#[derive(clap::Args, Debug)]
pub struct EntityArgs {
    /// This user
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    user: Option<String>,
    /// Each user without a quota of its own
    #[arg(long, conflicts_with = "user")]
    user_defaults: bool,
    /// Clients with this client.id
    #[arg(long, alias = "client", value_name = "ID", value_parser = NonEmptyStringValueParser::new())]
    client_id: Option<String>,
    /// Each client.id without a quota of its own
    #[arg(long, conflicts_with = "client_id")]
    client_defaults: bool,
    /// Clients at this address
    #[arg(long, value_name = "ADDRESS", conflicts_with_all = ["user", "user_defaults", "client_id", "client_defaults"])]
    ip: Option<IpAddr>,
    /// Each address without a quota of its own
    #[arg(long, conflicts_with_all = ["ip", "user", "user_defaults", "client_id", "client_defaults"])]
    ip_defaults: bool,
}

impl EntityArgs {
    /// # Errors
    /// No option was given.
    pub fn required(&self) -> anyhow::Result<QuotaEntity> {
        self.entity().ok_or_else(|| {
            let error = usage("a quota is for some clients: name them");
            advise(error, "for example --user alice, or --user-defaults for each user")
        })
    }

    /// `None` without options.
    pub fn entity(&self) -> Option<QuotaEntity> {
        let part = |name: &Option<String>, default: bool| match (name, default) {
            (Some(name), _) => Part::Named(name.as_str().into()),
            (None, true) => Part::Default,
            (None, false) => Part::Any,
        };
        if self.ip.is_some() || self.ip_defaults {
            return Some(QuotaEntity::Ip(self.ip.map(|ip| ip.to_string().into())));
        }
        match (part(&self.user, self.user_defaults), part(&self.client_id, self.client_defaults)) {
            (Part::Any, Part::Any) => None,
            (user, client_id) => Some(QuotaEntity::Client { user, client_id }),
        }
    }
}
