//! `klog acls delete`

use std::collections::BTreeSet;

use klog_auth::Acl;

use super::rule::{Listed, RuleArgs};
use crate::admin_args::{Common, Destroy, admin};
use crate::connect::explain;
use crate::exit::{advise, usage};
use crate::output::Outcome;

/// Delete ACLs
///
/// Deletes each ACL that has all the given values. An option that is missing selects any value.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog acls delete --allow User:alice --do read --on topic:orders
  klog acls delete --allow User:alice --dry-run")]
pub struct Args {
    #[command(flatten)]
    rule: RuleArgs,
    #[command(flatten)]
    destroy: Destroy,
    #[command(flatten)]
    common: Common,
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let filters = args.rule.filters();
    if filters.iter().any(|filter| *filter == Default::default()) {
        let error = usage("this would delete all ACLs");
        return Err(advise(error, "name a principal, an operation or a resource"));
    }
    let admin = admin(&args.common).await?;
    let mut found = BTreeSet::new();
    for filter in &filters {
        found.extend(admin.list_acls(filter).await.map_err(explain)?);
    }
    if found.is_empty() {
        return Err(advise(anyhow::anyhow!("no ACL matches"), "`klog acls list` shows all"));
    }
    let mut outcome = Outcome::new(args.destroy.change.dry_run, args.common.format);
    if args.destroy.change.dry_run {
        for acl in &found {
            outcome.done(Listed::from(acl), format!("delete: {acl}"), String::new())?;
        }
        return outcome.finish();
    }
    let all = found.iter().map(Acl::to_string).collect::<Vec<_>>().join("\n  ");
    args.destroy.confirm(&format!("delete\n  {all}\n{} ACLs", found.len())).await?;
    let mut deleted = BTreeSet::new();
    for result in admin.delete_acls(&filters).await.map_err(explain)? {
        match result {
            Ok(acls) => deleted.extend(acls),
            Err(error) => outcome.failed(explain(error).context("cannot delete ACLs")),
        }
    }
    for acl in &deleted {
        outcome.done(Listed::from(acl), String::new(), format!("deleted: {acl}"))?;
    }
    outcome.finish()
}
