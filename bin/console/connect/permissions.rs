//! The least ACL that lets a refused command work.
//!
//! A broker's error only has the type of the resource. The operations follow from the command.

use std::collections::BTreeSet;

use klog_auth::ResourceType::{self, Cluster, Group, Topic, TransactionalId};
use klog_base::{ErrorCode, TopicName, quoted};
use klog_client::{ClientConfig, SaslMechanism};
use parking_lot::Mutex;

use self::When::{Always, Named, With};
use crate::hints;
use crate::invocation::{self, Invocation};

/// The logins of the command's connections.
static LOGINS: Mutex<BTreeSet<Login>> = Mutex::new(BTreeSet::new());

/// The command lines that a row of [`NEEDS`] applies to.
enum When {
    Always,
    /// One of these arguments is typed.
    With(&'static [&'static str]),
    /// This argument has the name of the refused resource.
    Named(&'static str),
}

const CHANGING_CONFIGS: When = With(&["config", "unset"]);

/// A command or a family of commands, and the operations that it needs on a type of resource. All
/// rows with a condition that holds count, or else the first without one. Without a row, a command that changes nothing needs `describe`.
#[rustfmt::skip]
const NEEDS: &[(&str, When, ResourceType, &str)] = &[
    ("consume", Always, Topic, "read"),
    ("consume", Always, Group, "read"),
    ("produce", Always, Topic, "write"),
    ("produce", Always, TransactionalId, "write"),
    ("perf-test consume", Always, Topic, "read"),
    ("perf-test produce", With(&["partitions"]), Topic, "create,write"),
    ("perf-test produce", Always, Topic, "write"),
    ("perf-test end-to-end", With(&["partitions"]), Topic, "create,read,write"),
    ("perf-test end-to-end", Always, Topic, "read,write"),
    ("perf-test compare", Always, Topic, "create,read,write,delete"),
    ("perf-test", Always, Group, "read"),
    ("perf-test", Always, TransactionalId, "write"),
    ("topics create", Always, Topic, "create"),
    ("topics clone", Named("to"), Topic, "create"),
    ("topics clone", Always, Topic, "describe-configs"),
    ("topics configs", Always, Topic, "describe-configs"),
    ("topics alter", With(&["partitions"]), Topic, "alter"),
    ("topics alter", CHANGING_CONFIGS, Topic, "alter-configs"),
    ("topics alter", Always, Topic, "describe"),
    ("topics delete", With(&["purge"]), Topic, "delete,alter-configs"),
    ("topics delete", Always, Cluster, "describe-configs"),
    ("topics delete", Always, Topic, "delete"),
    ("topics trim", Always, Topic, "delete"),
    ("topics undelete", Always, Topic, "create,alter-configs"),
    ("topics restore", Always, Topic, "create"),
    ("topics alter", Always, Cluster, "alter"),
    ("topics restore", Always, Cluster, "alter"),
    ("topics undelete", Always, Cluster, "describe-configs"),
    ("groups configs", CHANGING_CONFIGS, Group, "alter-configs"),
    ("groups configs", Always, Group, "describe-configs"),
    ("groups configs", Always, Cluster, "describe-configs"),
    ("groups delete", Always, Group, "delete"),
    ("groups delete-offsets", Always, Group, "delete"),
    ("groups delete-offsets", Always, Topic, "read"),
    ("groups reset", Always, Group, "read"),
    ("groups reset", Always, Topic, "read"),
    ("groups import", Always, Group, "read"),
    ("groups import", Always, Topic, "read"),
    ("transactions abort", Always, TransactionalId, "write"),
    ("transactions abort", Always, Cluster, "alter"),
    ("transactions abort", Always, Topic, "read"),
    ("transactions hanging", Always, Topic, "read"),
    ("users create", Always, Cluster, "alter"),
    ("users delete", Always, Cluster, "alter"),
    ("quotas list", Always, Cluster, "describe-configs"),
    ("quotas", Always, Cluster, "alter-configs"),
    ("cluster configs", CHANGING_CONFIGS, Cluster, "alter-configs"),
    ("cluster configs", Always, Cluster, "describe-configs"),
    ("cluster telemetry", CHANGING_CONFIGS, Cluster, "alter-configs"),
    ("cluster telemetry", Always, Cluster, "describe-configs"),
    ("cluster features", Always, Cluster, "alter"),
    ("cluster quorum", With(&["node"]), Cluster, "alter"),
    ("cluster quorum", Always, Cluster, "describe"),
    ("cluster elect", Always, Cluster, "alter"),
    ("cluster drain", Always, Cluster, "alter,alter-configs"),
    ("cluster remove", Always, Cluster, "alter,alter-configs"),
    ("cluster move", With(&["throttle"]), Cluster, "alter,alter-configs"),
    ("cluster move", Always, Cluster, "alter"),
    ("cluster rebalance", With(&["throttle"]), Cluster, "alter,alter-configs"),
    ("cluster rebalance", Always, Cluster, "alter"),
    ("cluster scrub", Always, Topic, "read"),
    ("cluster move", With(&["throttle"]), Topic, "alter-configs"),
    ("cluster", Always, Topic, "describe"),
];

/// A user of a cluster, as far as klog knows both.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Login {
    servers: Option<String>,
    user: Option<String>,
}

impl Login {
    pub fn of(config: &ClientConfig) -> Login {
        let security = &config.security;
        let user = match (&security.sasl, security.mechanism()) {
            (Some(login), _) if login.is_token || login.mechanism == SaslMechanism::OAuthBearer => {
                None
            }
            (Some(login), _) => Some(login.username.clone()),
            (None, None) if security.tls.is_none() => Some("ANONYMOUS".to_owned()),
            (None, _) => None,
        };
        Login { servers: Some(config.bootstrap.join(",")), user: user.filter(|user| user != "*") }
    }

    /// The login of the running command, if all its connections have the same one.
    pub fn current() -> Login {
        let logins = LOGINS.lock();
        logins.first().filter(|_| logins.len() == 1).cloned().unwrap_or_default()
    }

    /// The hint that gives this user a permission. It names the cluster by its servers, because the
    /// user's profile has a login that cannot create ACLs.
    pub fn grant(&self, operations: &str, resource: &str) -> String {
        let user = quoted(format!("User:{}", self.user.as_deref().unwrap_or("NAME")));
        let resource = quoted(resource);
        let cluster = self.servers.clone().map(hints::without_profile).unwrap_or_default();
        format!(
            "an administrator allows this with `klog acls create --allow {user} --do {operations} --on {resource}{cluster}`"
        )
    }
}

/// Remembers the login of a connection.
pub fn add_login(config: &ClientConfig) {
    LOGINS.lock().insert(Login::of(config));
}

/// The hint for an error code that refuses a permission; `None` for other codes.
///
/// `subject` is the text before the code in the client's error, such as `topic orders`.
/// `operations` overrides the table.
pub fn hint(
    code: ErrorCode,
    subject: &str,
    login: &Login,
    operations: Option<&str>,
) -> Option<String> {
    let invocation = invocation::current();
    let resource = match code {
        ErrorCode::TopicAuthorizationFailed => Topic,
        ErrorCode::GroupAuthorizationFailed => Group,
        ErrorCode::TransactionalIdAuthorizationFailed => TransactionalId,
        // A producer gets its id if it may write to any topic.
        ErrorCode::ClusterAuthorizationFailed if subject == "InitProducerId" => Topic,
        ErrorCode::ClusterAuthorizationFailed => Cluster,
        _ => return None,
    };
    // The permission to change ACLs includes all others.
    if ["acls create", "acls delete"].contains(&invocation.command.as_str()) {
        let hint =
            "an administrator must run this command; --profile or --command-config gives the login";
        return Some(hint.to_owned());
    }
    let name = name_of(resource, subject, invocation);
    let operations = operations.map(str::to_owned).or_else(|| needs(invocation, resource, name));
    let Some(mut operations) = operations else {
        return Some("the broker's log names the missing permission".to_owned());
    };
    // Metadata refuses a topic without `describe`, which the permissions for configs do not imply.
    let is_metadata = subject.starts_with("topic ");
    if is_metadata && operations.split(',').all(|it| it.ends_with("-configs")) {
        operations.insert_str(0, "describe,");
    }
    let target = match resource {
        Cluster => resource.to_string(),
        Topic => format!("{resource}:{}", name.unwrap_or("TOPIC")),
        Group => format!("{resource}:{}", name.unwrap_or("GROUP")),
        _ => format!("{resource}:{}", name.unwrap_or("ID")),
    };
    // Brokers give this answer for a hidden topic, and for one that the producer may not create.
    let may_be_missing = invocation.command == "produce" && is_metadata;
    let more = if may_be_missing { "; a new topic also needs create" } else { "" };
    Some(login.grant(&operations, &target) + more)
}

fn needs(invocation: &Invocation, resource: ResourceType, name: Option<&str>) -> Option<String> {
    let family = invocation.command.split(' ').next();
    let is_own = |command: &str| command == invocation.command || Some(command) == family;
    let rows = NEEDS.iter().filter(|(command, _, of, _)| is_own(command) && *of == resource);
    let mut usual = None;
    let mut special = Vec::new();
    for (_, when, _, operations) in rows {
        let holds = match when {
            Always => {
                usual.get_or_insert(*operations);
                false
            }
            With(arguments) => arguments.iter().any(|it| invocation.is_typed(it)),
            Named(argument) => invocation.values(argument).iter().any(|it| Some(&**it) == name),
        };
        special.extend(holds.then_some(*operations));
    }
    if !special.is_empty() {
        return Some(special.join(","));
    }
    usual.or((!invocation.takes("dry-run")).then_some("describe")).map(str::to_owned)
}

/// The name of the refused resource, from the error or else from the command line.
fn name_of<'a>(
    resource: ResourceType,
    subject: &'a str,
    invocation: &'a Invocation,
) -> Option<&'a str> {
    // The subject may be `group billing: orders[0]`.
    let partition = subject.strip_suffix(']').and_then(|it| it.rsplit_once('['));
    let subject = partition.map_or(subject, |(before, _)| before);
    let (in_error, arguments): (_, &[&str]) = match resource {
        Topic if partition.is_some() => (subject.rsplit(' ').next(), &[]),
        // An error about configs has the bare name.
        Topic if invocation.command.starts_with("topics ") => {
            (Some(subject.strip_prefix("topic ").unwrap_or(subject)), &[])
        }
        // A mirror writes a partition as `orders-0`.
        Topic if invocation.command == "mirror" => {
            let of_partition = subject.rsplit_once('-').filter(|it| it.1.parse::<i32>().is_ok());
            (subject.strip_prefix("topic ").or(of_partition.map(|it| it.0)), &[])
        }
        Topic => (subject.strip_prefix("topic "), &["topic", "topics"]),
        Group if invocation.command == "groups configs" => (Some(subject), &[]),
        Group => {
            let group = partition.and(subject.rsplit_once(": ")).map_or(subject, |(it, _)| it);
            (group.strip_prefix("group "), &["group", "groups"])
        }
        TransactionalId => (subject.strip_prefix("transactional id "), &["transactional-id", "id"]),
        _ => return None,
    };
    let typed = || {
        let mut values = arguments.iter().flat_map(|argument| invocation.values(argument));
        values.next().filter(|_| values.next().is_none()).map(String::as_str)
    };
    // A star would allow other resources too.
    let is_literal =
        |name: &&str| !name.ends_with('*') && (resource != Topic || TopicName::new(name).is_ok());
    in_error.or_else(typed).filter(is_literal)
}

#[cfg(test)]
mod tests {
    use klog_cli::find_command;

    use super::*;

    #[test]
    fn table_has_only_commands_and_arguments_that_exist() {
        for (words, when, ..) in NEEDS {
            let command = find_command(&[words.replace(' ', "-")]).unwrap();
            let arguments = match when {
                Always => &[],
                With(arguments) => *arguments,
                Named(argument) => std::slice::from_ref(argument),
            };
            for name in arguments {
                let mut known = command.get_arguments();
                let exists = known.any(|it| it.get_long().unwrap_or(it.get_id().as_str()) == *name);
                assert!(exists, "{words} has no {name}");
            }
        }
    }
}
