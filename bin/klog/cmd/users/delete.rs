//! `klog users delete`

use klog_client::ScramUser;
use klog_console::admin_args::{Common, Destroy, admin};
use klog_console::connect::explain;
use klog_console::exit::advise;
use klog_console::omissions;
use klog_console::output::Outcome;

use super::UserChange;

/// Delete users; their open connections remain
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog users delete alice
  klog users delete alice bob --yes")]
pub struct Args {
    /// The users
    #[arg(required = true, value_name = "NAME")]
    names: Vec<String>,
    #[command(flatten)]
    destroy: Destroy,
    #[command(flatten)]
    common: Common,
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    let dry_run = args.destroy.change.dry_run;
    let mut outcome = Outcome::new(dry_run, args.common.format);
    let mut known = admin.list_users().await.map_err(explain)?;
    known.retain(|user| args.names.contains(&user.name));
    for name in &args.names {
        if !known.iter().any(|user| user.name == *name) {
            let error = anyhow::anyhow!("user {name} does not exist");
            omissions::add(advise(error, "`klog users list` shows all users"));
        }
    }
    if known.is_empty() {
        return Ok(());
    }
    if !dry_run {
        let mut names: Vec<&str> = known.iter().map(|user| user.name.as_str()).collect();
        names.dedup();
        args.destroy.confirm(&format!("delete {}", names.join(", "))).await?;
    }
    for ScramUser { name, mechanism, .. } in &known {
        if !dry_run && let Err(error) = admin.delete_password(name, *mechanism).await {
            omissions::add(explain(error).context(format!("cannot delete user {name}")));
            continue;
        }
        let change = UserChange { user: name, mechanism: mechanism.name(), change: "delete" };
        let user = format!("user {name} for {mechanism}");
        outcome.done(change, format!("delete {user}"), format!("deleted {user}"))?;
    }
    Ok(())
}
