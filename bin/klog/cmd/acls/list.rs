//! `klog acls list`

use klog_apply::acl_syntax::{Target, principal, target};
use klog_auth::{AclFilter, PatternFilter, Principal};
use klog_console::admin_args::{Common, admin};
use klog_console::connect::explain;
use klog_console::output::Rows;

use super::rule::Listed;

/// List ACLs
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog acls list
  klog acls list --for User:alice
  klog acls list --on topic:orders --format json")]
pub struct Args {
    /// Only ACLs of this principal, such as User:alice
    #[arg(long = "for", value_name = "PRINCIPAL", value_parser = principal)]
    of: Option<Principal>,
    /// Only ACLs that apply to this resource, also those for a prefix or for all
    #[arg(long, value_name = "RESOURCE", value_parser = target)]
    on: Option<Target>,
    #[command(flatten)]
    common: Common,
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    let filter = AclFilter {
        principal: args.of.as_ref().map(|principal| principal.to_string().into()),
        resource: args.on.as_ref().map(|on| on.resource),
        name: args.on.as_ref().map(|on| on.name.as_str().into()),
        pattern: if args.on.is_some() { PatternFilter::Match } else { PatternFilter::Any },
        ..AclFilter::default()
    };
    let acls = admin.list_acls(&filter).await.map_err(explain)?;
    let rows = Rows::of(args.common.format, acls.iter().map(Listed::from))?;
    rows.finish_or(|| match filter == AclFilter::default() {
        true => "no ACLs yet: `klog acls create` makes one".to_owned(),
        false => "no ACL matches: `klog acls list` shows all".to_owned(),
    })
}
