//! `klog acls explain`

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use klog_apply::acl_syntax::{Target, operation, principal, target};
use klog_auth::{
    AclFilter, AclIndex, Client, Operation, PatternFilter, PatternType, Permission, Principal,
    Verdict,
};
use klog_client::{Admin, ConfigResource};
use klog_console::admin_args::{Common, admin};
use klog_console::connect::explain;
use klog_console::exit::{advise, usage};
use klog_console::omissions;
use klog_console::output::{Row, Rows};
use klog_survey::settings;
use serde::Serialize;

const SUPER_USERS: &str = "super.users";
const ALLOW_WITHOUT_ACLS: &str = "allow.everyone.if.no.acl.found";

/// Explain whether a principal may do something, and which rule decides
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog acls explain User:alice read topic:orders
  klog acls explain User:alice read topic:orders --host 10.0.0.7 --format json")]
pub struct Args {
    /// For example User:alice
    #[arg(value_parser = principal)]
    principal: Principal,
    /// For example read or describe-configs
    #[arg(value_parser = operation)]
    operation: Operation,
    /// For example topic:orders, group:billing or cluster
    #[arg(value_parser = target)]
    resource: Target,
    /// The client's IP address; without it, only ACLs for all addresses count
    #[arg(long, value_name = "ADDRESS")]
    host: Option<IpAddr>,
    #[command(flatten)]
    common: Common,
}

#[derive(Serialize)]
struct Explained {
    principal: String,
    operation: &'static str,
    resource: String,
    allowed: bool,
    rule: String,
}

impl Row for Explained {
    const HEADER: &'static [&'static str] = &["answer", "rule"];
    const TEXT: &'static [&'static str] = &["rule"];

    fn cells(&self) -> Vec<String> {
        vec![if self.allowed { "allowed" } else { "denied" }.into(), self.rule.clone()]
    }
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let Target { resource, pattern, name } = &args.resource;
    if *pattern == PatternType::Prefixed || name == "*" {
        let error = usage("a rule decides about one resource");
        return Err(advise(error, format!("name it in full, as in {resource}:orders")));
    }
    let admin = admin(&args.common).await?;
    let filter = AclFilter {
        resource: Some(*resource),
        name: Some(name.as_str().into()),
        pattern: PatternFilter::Match,
        ..AclFilter::default()
    };
    let mut index = AclIndex::default();
    for acl in admin.list_acls(&filter).await.map_err(explain)? {
        index.insert(Arc::new(acl));
    }
    // No ACL is for this address.
    let address = args.host.unwrap_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED));
    let client = Client { principal: &args.principal, address };
    let keys = broker_keys(&admin).await?;
    let is_super =
        keys.super_users.split(';').any(|user| user.trim() == args.principal.to_string());
    let (allowed, rule) = match index.decide(client, args.operation, *resource, name) {
        _ if is_super => (true, "super.users names the principal".to_owned()),
        Verdict::Rule(acl) => (acl.permission == Permission::Allow, acl.to_string()),
        Verdict::NoRule => (false, "other ACLs name the resource, and none allows this".into()),
        Verdict::NoAcl if keys.allow_without_acls => {
            (true, "no ACL names the resource, and allow.everyone.if.no.acl.found is true".into())
        }
        Verdict::NoAcl => (false, "no ACL names the resource".into()),
    };
    if !allowed && keys.are_hidden {
        omissions::add(anyhow::anyhow!(
            "cannot check {SUPER_USERS} and {ALLOW_WITHOUT_ACLS}, which may allow this: the broker does not show them to this user"
        ));
    }
    let mut rows = Rows::new(args.common.format);
    rows.push(Explained {
        principal: args.principal.to_string(),
        operation: args.operation.word(),
        resource: klog_auth::target(*resource, *pattern, name),
        allowed,
        rule,
    })?;
    rows.finish()
}

/// The broker's keys that decide beside the ACLs.
#[derive(Default)]
struct Keys {
    super_users: String,
    allow_without_acls: bool,
    /// The user may not read the keys, or the broker hides their values.
    are_hidden: bool,
}

async fn broker_keys(admin: &Admin) -> anyhow::Result<Keys> {
    let brokers = admin.describe_cluster().await.map_err(explain)?.brokers;
    let broker = brokers.first().map(|broker| ConfigResource::Broker(Some(broker.id)));
    let Some(Ok(configs)) = settings::configs(admin, broker.into_iter()).await.into_values().next()
    else {
        return Ok(Keys { are_hidden: true, ..Keys::default() });
    };
    let is_decisive = |name: &str| name == SUPER_USERS || name == ALLOW_WITHOUT_ACLS;
    Ok(Keys {
        super_users: settings::value(&configs, SUPER_USERS).unwrap_or_default().to_owned(),
        allow_without_acls: settings::value(&configs, ALLOW_WITHOUT_ACLS) == Some("true"),
        are_hidden: configs.iter().any(|it| it.sensitive && is_decisive(&it.name)),
    })
}
