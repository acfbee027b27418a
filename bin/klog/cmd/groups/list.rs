//! `klog groups list`

use std::collections::BTreeMap;

use klog_client::{
    Admin, ClientError, ErrorCode, GroupDescription, GroupListing, GroupState, GroupType, Withheld,
};
use klog_console::admin_args::{Common, admin};
use klog_console::connect::explain;
use klog_console::output::{Row, Rows};
use klog_console::values;
use klog_survey::lag::total_lags;
use regex::Regex;
use serde::Serialize;

/// List groups
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog groups list --lag
  klog groups list 'billing-.*' --state Empty --format json")]
pub struct Args {
    /// Only groups whose whole name matches this regular expression
    #[arg(value_name = "PATTERN", value_parser = values::whole_name)]
    pattern: Option<Regex>,
    /// Only groups in these states, separated by commas
    ///
    /// Classic groups: PreparingRebalance, CompletingRebalance. Consumer groups: Assigning,
    /// Reconciling. Streams groups: also NotReady. All: Empty, Stable, Dead.
    #[arg(long, value_name = "S[,…]", value_delimiter = ',', value_parser = state)]
    state: Vec<GroupState>,
    /// Only groups of these types, separated by commas
    #[arg(long = "type", value_name = "T[,…]", value_delimiter = ',', ignore_case = true, value_parser = ["classic", "consumer", "share", "streams"])]
    types: Vec<String>,
    /// Also show how many records each group has yet to read
    #[arg(long)]
    lag: bool,
    #[command(flatten)]
    common: Common,
}

fn state(text: &str) -> Result<GroupState, String> {
    text.parse()
}

#[derive(Serialize)]
struct ListedGroup {
    group: String,
    r#type: Option<String>,
    state: Option<String>,
    protocol_type: Option<String>,
    protocol: Option<String>,
    members: Option<usize>,
}

impl Row for ListedGroup {
    const HEADER: &'static [&'static str] =
        &["group", "type", "state", "protocol_type", "protocol", "members"];
    const NUMBERS: &'static [&'static str] = &["members"];
    const WIDE_ONLY: &'static [&'static str] = &["protocol_type", "protocol", "type"];
}

/// The row with `--lag`.
#[derive(Serialize)]
struct GroupWithLag {
    #[serde(flatten)]
    group: ListedGroup,
    /// `None` if the group has no committed offsets, or its lag in a partition is unknown.
    lag: Option<i64>,
}

impl Row for GroupWithLag {
    const HEADER: &'static [&'static str] =
        &["group", "type", "state", "protocol_type", "protocol", "members", "lag"];
    const NUMBERS: &'static [&'static str] = &["members", "lag"];
    const WIDE_ONLY: &'static [&'static str] = ListedGroup::WIDE_ONLY;
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    let mut listed = match admin.list_groups(&args.state, &[]).await {
        Err(error) if error.withheld() == Some(Withheld::Absent) => {
            in_states(&admin, &args.state).await
        }
        listed => listed,
    }
    .map_err(explain)?;
    listed.retain(|it| args.pattern.as_ref().is_none_or(|pattern| pattern.is_match(&it.group)));
    listed.retain(|group| {
        // Brokers that name no type have only classic groups.
        let kind = group.kind.as_ref().unwrap_or(&GroupType::Classic).as_str();
        args.types.is_empty() || args.types.iter().any(|it| it.eq_ignore_ascii_case(kind))
    });
    let kinds = listed.iter().map(|group| (group.group.as_str(), group.kind.as_ref()));
    let known = Vec::from_iter(kinds.filter(|(_, kind)| kind.is_none_or(is_described)));
    let names = Vec::from_iter(known.iter().map(|(name, _)| (*name).to_owned()));
    let described: BTreeMap<String, _> = admin.describe_groups(&names).await.into_iter().collect();
    if let Some(reason) = described.values().find_map(|it| it.as_ref().err()?.withheld()) {
        klog_console::cluster::note_withheld("the members of all groups", reason);
    }
    let lags = match args.lag {
        true => Some(total_lags(&admin, &known).await.map_err(explain)?),
        false => None,
    };
    let answer = if !listed.is_empty() || !args.types.is_empty() || args.pattern.is_some() {
        "no such group: `klog groups list` shows all"
    } else if args.state.is_empty() || klog_console::cluster::is_restricted(&admin).await {
        super::none_seen(&admin).await
    } else {
        "no group is in this state: `klog groups list` shows all"
    };
    let groups = listed.into_iter().map(|group| {
        // A group of another type, or a deleted one, has no description.
        let described = described.get(&group.group).and_then(|described| described.as_ref().ok());
        listed_group(group, described)
    });
    let answer = || answer.to_owned();
    if let Some(lags) = lags {
        let mut rows = Rows::new(args.common.format);
        for group in groups {
            let lag = lags.get(&group.group).copied();
            rows.push(GroupWithLag { group, lag })?;
        }
        return rows.finish_or(answer);
    }
    Rows::of(args.common.format, groups)?.finish_or(answer)
}

/// Brokers before 2.6 tell a group's state only in its description.
async fn in_states(admin: &Admin, states: &[GroupState]) -> Result<Vec<GroupListing>, ClientError> {
    let (listed, mut found) = (admin.list_groups(&[], &[]).await?, Vec::new());
    let names = Vec::from_iter(listed.iter().map(|it| it.group.clone()));
    for (group, (_, described)) in listed.into_iter().zip(admin.describe_groups(&names).await) {
        let state = match described {
            Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => GroupState::Dead,
            described => described?.state,
        };
        if states.contains(&state) {
            found.push(GroupListing { state: Some(state), ..group });
        }
    }
    Ok(found)
}

fn is_described(kind: &GroupType) -> bool {
    matches!(kind, GroupType::Classic | GroupType::Consumer | GroupType::Share | GroupType::Streams)
}

/// Shows the listed state, because `--state` filters by it. The description may be newer.
fn listed_group(listed: GroupListing, described: Option<&GroupDescription>) -> ListedGroup {
    let state = listed.state.as_ref().or(described.map(|group| &group.state));
    let kind = listed.kind.as_ref().or(described.map(|group| &group.kind));
    ListedGroup {
        r#type: kind.map(ToString::to_string),
        state: state.map(ToString::to_string),
        protocol_type: Some(listed.protocol_type).filter(|text| !text.is_empty()),
        protocol: described.and_then(|group| group.protocol.clone()),
        members: described.map(|group| group.members.len()),
        group: listed.group,
    }
}
