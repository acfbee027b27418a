//! `klog acls delete`

use std::collections::BTreeSet;

use klog_auth::{Acl, AclFilter, PatternFilter};
use klog_console::admin_args::{Common, Destroy, admin};
use klog_console::connect::explain;
use klog_console::exit::{advise, usage};
use klog_console::omissions;
use klog_console::output::Outcome;

use super::rule::{Listed, RuleArgs};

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
        let matching = admin.list_acls(filter).await.map_err(explain)?;
        if matching.is_empty() {
            let error = anyhow::anyhow!("no ACL matches{}", options_of(filter));
            omissions::add(advise(error, "`klog acls list` shows all"));
        }
        found.extend(matching);
    }
    if found.is_empty() {
        return Ok(());
    }
    let mut outcome = Outcome::new(args.destroy.change.dry_run, args.common.format);
    if args.destroy.change.dry_run {
        for acl in &found {
            outcome.done(Listed::from(acl), format!("delete: {acl}"), String::new())?;
        }
        return Ok(());
    }
    let all = found.iter().map(Acl::to_string).collect::<Vec<_>>().join("\n  ");
    args.destroy.confirm(&format!("delete\n  {all}\n{} ACLs", found.len())).await?;
    let mut deleted = BTreeSet::new();
    for result in admin.delete_acls(&filters).await.map_err(explain)? {
        match result {
            Ok(acls) => deleted.extend(acls),
            Err(error) => omissions::add(explain(error).context("cannot delete ACLs")),
        }
    }
    for acl in &deleted {
        outcome.done(Listed::from(acl), String::new(), format!("deleted: {acl}"))?;
    }
    Ok(())
}

/// The options in which the filters of one command differ.
fn options_of(filter: &AclFilter) -> String {
    let mut text = filter.operation.map_or(String::new(), |it| format!(" --do {}", it.word()));
    if let (Some(resource), PatternFilter::Only(pattern), Some(name)) =
        (filter.resource, filter.pattern, &filter.name)
    {
        text += &format!(" --on {}", klog_auth::target(resource, pattern, name));
    }
    text
}
