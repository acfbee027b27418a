//! Sends the steps of a plan to the cluster: first for validation, then for good.

use klog_auth::{Acl, AclFilter, PatternFilter};
use klog_client::{Admin, ClientError};
use klog_config::{TOPIC_KEYS, UNUSED_TOPIC_KEYS, nearest};

use super::plan::Plan;
use super::step::{Action, Step};
use super::yaml::Problem;
use crate::admin_args::{Change, Common};
use crate::cmd::cluster::resize;
use crate::connect::explain;
use crate::survey::settings::is_denied;

/// Lets the cluster check the steps. A refused step becomes a problem; one that lacks a right is
/// skipped. The protocol cannot validate ACLs, moves and deletions.
///
/// # Errors
/// If the cluster does not answer.
pub async fn validate(admin: &Admin, plan: &mut Plan) -> anyhow::Result<()> {
    let mut results = Vec::new();
    for alike in plan.steps.chunk_by(|a, b| a.action.goes_with(&b.action)) {
        results.extend(send(admin, alike, true).await);
    }
    for (step, result) in std::mem::take(&mut plan.steps).into_iter().zip(results) {
        match result {
            Ok(()) => plan.steps.push(step),
            Err(error) if is_denied(&error) => {
                plan.skipped
                    .push(format!("the step to {}: this user lacks the right", step.summary()));
            }
            Err(error) => match problems(&step, &error) {
                Some(problems) => plan.problems.extend(problems),
                None => return Err(explain(error).context(format!("cannot {}", step.summary()))),
            },
        }
    }
    Ok(())
}

/// The lines that have caused a refusal; `None` if no line has.
fn problems(step: &Step, error: &ClientError) -> Option<Vec<Problem>> {
    let ClientError::Refused { code, message, .. } = error else { return None };
    let message = message.clone().unwrap_or_else(|| code.to_string());
    let is_of_topic = step.lines.iter().any(|line| line.kind == "topic");
    let known = TOPIC_KEYS.iter().chain(UNUSED_TOPIC_KEYS.iter().map(|it| &it.key));
    let known = Vec::from_iter(known.map(|key| key.name));
    // The longest: `retention.ms` is a part of `local.retention.ms`.
    let named = step.keys.iter().filter(|(key, _)| message.contains(key.as_str()));
    let named = named.max_by_key(|(key, _)| key.len());
    let is_unknown = |key: &str| is_of_topic && !known.contains(&key);
    if !named.is_some_and(|(key, _)| is_unknown(key)) {
        let place = named.map(|(_, place)| place).or(step.place.as_ref())?;
        return Some(vec![place.problem(format!("cannot {}: {message}", step.summary()))]);
    }
    // The broker only names the first one.
    let unknown = step.keys.iter().filter(|(key, _)| is_unknown(key)).map(|(key, place)| {
        place.problem(match nearest(key, known.iter().copied()) {
            Some(near) => format!("unknown config {key}: did you mean {near}?"),
            None => format!("unknown config {key}: {message}"),
        })
    });
    Some(unknown.collect())
}

/// Takes steps of one kind, and returns a result for each.
pub async fn take(
    admin: &Admin,
    alike: &[Step],
    options: (&Change, &Common),
) -> Vec<anyhow::Result<()>> {
    let mut moved = Vec::new();
    for step in alike {
        if let Action::Resize(topic, replicas) = &step.action {
            moved.push(resize(admin, topic, *replicas, options).await);
        }
    }
    if !moved.is_empty() {
        return moved;
    }
    send(admin, alike, false).await.into_iter().map(|result| result.map_err(explain)).collect()
}

type Results = Vec<Result<(), ClientError>>;

/// Sends steps of one kind, and returns a result for each.
async fn send(admin: &Admin, alike: &[Step], validate_only: bool) -> Results {
    let mut results = match send_batch(admin, alike, validate_only).await {
        Ok(results) => results,
        Err(error) => vec![Err(error); alike.len()],
    };
    // A step without an answer is found out when klog verifies the changes.
    results.resize(alike.len(), Ok(()));
    results
}

async fn send_batch(
    admin: &Admin,
    alike: &[Step],
    validate_only: bool,
) -> Result<Results, ClientError> {
    fn plain<K, T>(results: Vec<(K, Result<T, ClientError>)>) -> Results {
        results.into_iter().map(|(_, result)| result.map(drop)).collect()
    }
    let (mut configs, mut topics, mut totals) = (Vec::new(), Vec::new(), Vec::new());
    let (mut acls, mut old_topics, mut old_acls) = (Vec::new(), Vec::new(), Vec::new());
    let mut results = Results::new();
    for step in alike {
        match &step.action {
            Action::Configure(resource, changes) => {
                configs.push((resource.clone(), changes.clone()))
            }
            Action::CreateTopic(topic) => topics.push(topic.clone()),
            Action::AddPartitions(topic, total) => totals.push((topic.clone(), *total)),
            Action::AlterQuotas(entity, changes) => {
                results.push(admin.alter_quotas(entity, changes, validate_only).await);
            }
            Action::Resize(..) => results.push(Ok(())),
            _ if validate_only => results.push(Ok(())),
            Action::CreateAcl(acl) => acls.push(acl.clone()),
            Action::DeleteTopic(topic) => old_topics.push(topic.clone()),
            Action::DeleteAcl(acl) => old_acls.push(exactly(acl)),
        }
    }
    // Only one list has items, and these calls send nothing for an empty one.
    results.extend(plain(admin.alter_configs(&configs, validate_only).await?));
    results.extend(plain(admin.create_topics(&topics, validate_only).await?));
    results.extend(plain(admin.create_partitions(&totals, validate_only).await?));
    results.extend(plain(admin.delete_topics(&old_topics).await?));
    // In one request: the first ACL of a resource locks out all who lack theirs.
    if !acls.is_empty() {
        results.extend(admin.create_acls(&acls).await?);
    }
    if !old_acls.is_empty() {
        results.extend(admin.delete_acls(&old_acls).await?.into_iter().map(|it| it.map(drop)));
    }
    Ok(results)
}

/// The filter that selects only this ACL.
fn exactly(acl: &Acl) -> AclFilter {
    AclFilter {
        resource: Some(acl.resource),
        pattern: PatternFilter::Only(acl.pattern),
        name: Some(acl.name.clone()),
        principal: Some(acl.principal.to_string().into()),
        host: Some(acl.host.clone()),
        operation: Some(acl.operation),
        permission: Some(acl.permission),
    }
}
