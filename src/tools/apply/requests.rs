//! Sends the steps of a plan to the cluster: first for validation, then for good. Verifies the
//! result.

use std::collections::BTreeSet;
use std::time::Duration;

use klog_auth::{Acl, AclFilter, PatternFilter};
use klog_base::TopicName;
use klog_client::{Admin, ClientError};
use klog_config::nearest;
use klog_survey::settings::is_denied;
use tokio::time::Instant;

use crate::claims::Section;
use crate::error::ApplyError;
use crate::keys::{meant_for_topic, topic_keys};
use crate::manifest::Manifest;
use crate::plan::Plan;
use crate::state::State;
use crate::step::{Action, Step};
use crate::yaml::Problem;

/// All brokers know of a change by then.
const METADATA_LAG: Duration = Duration::from_secs(10);

/// Plans the steps that make the cluster match the files. With `prunes`, they also delete what the
/// files lack.
///
/// # Errors
/// If the cluster does not answer, or refuses for another reason than a missing right.
pub async fn compare(
    admin: &Admin,
    manifest: &Manifest,
    prunes: bool,
) -> Result<Plan, ClientError> {
    let state = State::read(admin, &|name| manifest.topics.contains_key(name)).await?;
    let mut plan = Plan::make(manifest, &state, prunes);
    if prunes && manifest.claims.has(Section::Topics, None) && !admin.sees_all_topics().await? {
        let hidden = "topics that this user may not describe; only_topics limits a file to its own";
        plan.skipped.push(hidden.to_owned());
    }
    Ok(plan)
}

/// Lets the cluster check the steps. A refused step becomes a problem; one that lacks a right is
/// skipped. The protocol cannot validate ACLs, moves and deletions.
///
/// # Errors
/// If the cluster does not answer.
pub async fn validate(admin: &Admin, plan: &mut Plan) -> Result<(), ApplyError> {
    let mut results = Vec::new();
    for alike in plan.steps.chunk_by(|a, b| a.action.goes_with(&b.action)) {
        results.extend(send(admin, alike, true).await);
    }
    for (step, result) in std::mem::take(&mut plan.steps).into_iter().zip(results) {
        match result {
            Ok(()) => plan.steps.push(step),
            Err(error) if is_denied(&error) => {
                plan.skipped.push(format!(
                    "the step to {}: this user lacks the permission",
                    step.summary()
                ));
            }
            Err(error) => match problems(&step, &error) {
                Some(problems) => plan.problems.extend(problems),
                None => {
                    return Err(ApplyError::NotValidated { step: step.summary(), source: error });
                }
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
    let known = Vec::from_iter(topic_keys());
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
        let near = || nearest(key, known.iter().copied()).map(|near| (near, ""));
        place.problem(match meant_for_topic(key).or_else(near) {
            Some((near, "")) => format!("unknown config {key}: did you mean {near}?"),
            Some((near, unit)) => {
                format!("unknown config {key}: write {near}, with the unit {unit} after the number")
            }
            None => format!("unknown config {key}: {message}"),
        })
    });
    Some(unknown.collect())
}

/// The way to take the steps of a batch.
pub enum Work<'a> {
    Send(Requests<'a>),
    /// A topic and its new number of replicas for each step. The caller moves the replicas, because
    /// each move has a plan and a progress of its own.
    Resize(Vec<(&'a TopicName, usize)>),
}

/// Steps of one kind that only need a request.
pub struct Requests<'a>(&'a [Step]);

impl Requests<'_> {
    /// Returns a result for each step.
    pub async fn send(self, admin: &Admin) -> Vec<Result<(), ClientError>> {
        send(admin, self.0, false).await
    }
}

/// The steps of a plan in batches of one kind, in the order of execution. No batch may follow a
/// failed one: later steps delete what earlier ones replace.
pub fn batches(plan: &Plan) -> Vec<(&[Step], Work<'_>)> {
    let batches = plan.steps.chunk_by(|a, b| a.action.goes_with(&b.action)).map(|alike| {
        let resizes = Vec::from_iter(alike.iter().filter_map(|step| match &step.action {
            Action::Resize(topic, replicas) => Some((topic, *replicas)),
            _ => None,
        }));
        (
            alike,
            if resizes.is_empty() { Work::Send(Requests(alike)) } else { Work::Resize(resizes) },
        )
    });
    batches.collect()
}

/// Waits until the brokers show the changes of a plan.
///
/// # Errors
/// If the cluster does not answer, or still lacks a change after ten seconds.
pub async fn until_visible(
    admin: &Admin,
    manifest: &Manifest,
    taken: &Plan,
) -> Result<(), ApplyError> {
    let begun = Instant::now();
    let steps = BTreeSet::from_iter(taken.steps.iter().map(Step::summary));
    loop {
        let plan = compare(admin, manifest, taken.prunes).await.map_err(ApplyError::NotVerified)?;
        let mut left = plan.steps.iter().map(Step::summary);
        let Some(step) = left.find(|step| steps.contains(step)) else { return Ok(()) };
        if begun.elapsed() > METADATA_LAG {
            return Err(ApplyError::NotVisible { step });
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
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
