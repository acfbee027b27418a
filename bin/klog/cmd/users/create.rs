//! `klog users create`

use std::path::{Path, PathBuf};

use anyhow::Context as _;
use klog_auth::{
    DEFAULT_ITERATIONS, SALT_BYTES, ScramCredential, scram_salt, scram_salted_password,
};
use klog_base::{Order as _, Secret};
use klog_client::{SaslMechanism, ScramUser};
use klog_console::admin_args::{Change, Common, admin};
use klog_console::connect::explain;
use klog_console::exit::advise;
use klog_console::output::Outcome;
use klog_image::scram_record;
use klog_os::Os;
use klog_quorum::{FirstUsersError, add_first_users};

use super::{MECHANISMS, UserChange, mechanism, password};

/// The data directory of `klog serve` without options.
const DATA: &str = "./klog-data";

/// Create a user that logs in with SCRAM, or set a new password
///
/// klog asks for the password on a terminal. Otherwise the password is the first line of stdin, or of the
/// file that --password-file names.
#[derive(clap::Args, Debug)]
#[command(
    after_long_help = "A broker whose only listener requires a login needs a first user. --offline writes this user
into the data directory before the first start.

Examples:
  klog users create alice
  klog users create admin --offline --data-dir /var/lib/klog --password-file secret.txt"
)]
pub struct Args {
    /// The user
    #[arg(value_name = "NAME", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    name: String,
    /// Read the password from the first line of this file
    #[arg(long, value_name = "FILE")]
    password_file: Option<PathBuf>,
    /// SCRAM-SHA-256 or SCRAM-SHA-512; may be given twice [default: both]
    #[arg(long, value_name = "MECHANISM", value_parser = mechanism)]
    mechanism: Vec<SaslMechanism>,
    /// Rounds of hashing, 4096 to 16384: more make guessing and each login slower
    #[arg(long, value_name = "N", default_value_t = DEFAULT_ITERATIONS, value_parser = clap::value_parser!(i32).range(4096..=16384))]
    iterations: i32,
    /// Set a new password if the user exists
    #[arg(long)]
    replace: bool,
    /// Write the user into a data directory that no broker has used yet
    #[arg(long)]
    offline: bool,
    /// The data directory for --offline [default: ./klog-data]
    #[arg(long, value_name = "DIR", requires = "offline")]
    data_dir: Option<PathBuf>,
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    common: Common,
}

pub async fn run(mut args: Args) -> anyhow::Result<()> {
    if args.mechanism.is_empty() {
        args.mechanism = MECHANISMS.to_vec();
    }
    args.mechanism.order();
    args.mechanism.dedup();
    let mut outcome = Outcome::new(args.change.dry_run, args.common.format);
    let name = &args.name;
    let changed = |mechanism: SaslMechanism, change| {
        let mechanism = mechanism.name();
        (UserChange { user: name, mechanism, change }, format!("{name} for {mechanism}"))
    };
    if args.offline {
        let folder = args.data_dir.clone().unwrap_or_else(|| DATA.into());
        if !args.change.dry_run {
            let password = password::read(name, args.password_file.as_deref()).await?;
            write_offline(&args, &folder, &password)?;
        }
        for mechanism in &args.mechanism {
            let (change, user) = changed(*mechanism, "create");
            let folder = folder.display();
            let would = format!("write user {user} into {folder}");
            outcome.done(change, would, format!("wrote user {user} into {folder}"))?;
        }
        return Ok(());
    }
    let admin = admin(&args.common).await?;
    let known = admin.list_users().await.map_err(explain)?;
    let exists = |mechanism| known.iter().any(|it| it.name == *name && it.mechanism == mechanism);
    if !args.replace && args.mechanism.iter().any(|mechanism| exists(*mechanism)) {
        let error = anyhow::anyhow!("user {name} exists");
        return Err(advise(error, "--replace sets a new password"));
    }
    let password = match args.change.dry_run {
        true => Secret::default(),
        false => password::read(name, args.password_file.as_deref()).await?,
    };
    for mechanism in args.mechanism.iter().copied() {
        let user = ScramUser { name: name.clone(), mechanism, iterations: args.iterations };
        if !args.change.dry_run {
            let set = admin.set_password(&user, &password).await;
            set.map_err(explain).with_context(|| format!("cannot create user {name}"))?;
        }
        if exists(mechanism) {
            let (change, user) = changed(mechanism, "replace");
            let would = format!("set a new password of user {user}");
            outcome.done(change, would, format!("set a new password of user {user}"))?;
        } else {
            let (change, user) = changed(mechanism, "create");
            let would = format!("create user {user}");
            outcome.done(change, would, format!("created user {user}"))?;
        }
    }
    Ok(())
}

fn write_offline(args: &Args, folder: &Path, password: &Secret) -> anyhow::Result<()> {
    let os = Os::real();
    let record = |mechanism: &SaslMechanism| {
        let mut random = [0; SALT_BYTES];
        os.entropy.fill(&mut random);
        let (salt, iterations) = (scram_salt(random), args.iterations);
        let salted = scram_salted_password(*mechanism, password, &salt, iterations)?;
        let keys = ScramCredential::from_salted(*mechanism, &salted, salt.into(), iterations)?;
        scram_record(&args.name, *mechanism, keys)
    };
    let records = args.mechanism.iter().filter_map(record).collect();
    add_first_users(&os, folder, records).map_err(|error| match error {
        FirstUsersError::Started(_) => advise(
            error,
            "start the node with a listener on 127.0.0.1, and run `klog users create` without --offline",
        ),
        error => error.into(),
    })
}
