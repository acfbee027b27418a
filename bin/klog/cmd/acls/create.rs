//! `klog acls create`

use klog_apply::acl_syntax::check_wildcards;
use klog_console::admin_args::{Change, Common, admin};
use klog_console::connect::explain;
use klog_console::exit::{advise, usage};
use klog_console::omissions;
use klog_console::output::Outcome;

use super::rule::{Listed, RuleArgs};

/// Allow or deny a principal's access to resources
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog acls create --allow User:alice --do read --on topic:orders --on 'group:billing-*'
  klog acls create --allow 'User:*' --do describe --on 'topic:*'
  klog acls create --deny User:bob --do all --on topic:salaries --host 10.0.0.0/8")]
pub struct Args {
    #[command(flatten)]
    rule: RuleArgs,
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    common: Common,
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let acls = args.rule.acls();
    if acls.is_empty() {
        let error = usage("an ACL needs a principal, an operation and a resource");
        return Err(advise(error, "for example --allow User:alice --do read --on topic:orders"));
    }
    acls.iter().try_for_each(check_wildcards).map_err(|error| usage(error.to_string()))?;
    // Plug-ins of Apache Kafka make principals of other types.
    if let Some(mismatch) = acls[0].principal.mismatch() {
        tracing::warn!("{mismatch}");
    }
    let mut outcome = Outcome::new(args.change.dry_run, args.common.format);
    if args.change.dry_run {
        for acl in &acls {
            outcome.done(Listed::from(acl), acl.to_string(), String::new())?;
        }
        return Ok(());
    }
    let admin = admin(&args.common).await?;
    let created = admin.create_acls(&acls).await.map_err(explain)?;
    for (acl, created) in acls.iter().zip(created) {
        match created {
            Ok(()) => outcome.done(Listed::from(acl), String::new(), format!("created: {acl}"))?,
            Err(error) => omissions::add(explain(error).context("cannot create the ACL")),
        }
    }
    Ok(())
}
