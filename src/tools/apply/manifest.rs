//! Reads the wanted state from files. Reports all problems at once, each with its file and line.

use std::collections::BTreeMap;

use klog_auth::{Acl, PatternType, Permission, WILDCARD};
use klog_base::TopicName;
use klog_client::ByteString;
use klog_config::nearest;
use klog_quota::{QuotaEntity, QuotaKey};
use regex::Regex;

use crate::acl_syntax::{operation, principal, target};
use crate::claims::{Claim, Claims, Section, topic_of};
use crate::yaml::{self, Entry, Place, Problem, Value};
use crate::{DEFAULT, UNMANAGED};

/// Values with the place that sets them.
pub(crate) type Placed<K, V> = BTreeMap<K, (V, Place)>;

/// The union of all files. A section that no file has is `None`: klog leaves it alone.
#[derive(Default)]
pub struct Manifest {
    pub(crate) configs: Option<Placed<String, String>>,
    pub(crate) topics: Placed<TopicName, Topic>,
    /// The cluster that the files are for.
    pub(crate) cluster_id: Option<(String, Place)>,
    pub(crate) claims: Claims,
    pub(crate) acls: Option<BTreeMap<Acl, Place>>,
    pub(crate) quotas: Option<BTreeMap<QuotaEntity, Placed<String, f64>>>,
}

pub(crate) struct Topic {
    /// `None`: the default for a new topic, and no change for an existing one.
    pub partitions: Option<(i32, Place)>,
    pub replication_factor: Option<(i16, Place)>,
    /// `None` if they are unmanaged.
    pub configs: Option<Placed<String, String>>,
}

/// Files spell these values as the caller's options do. An error explains the valid form.
#[derive(Clone, Copy)]
pub struct ValueParsers {
    /// The value of the config with this key, such as `7d`.
    pub config: fn(&str, &str) -> Result<String, String>,
    /// `1GiB`
    pub size: fn(&str) -> Result<u64, String>,
    /// A regular expression that has to match the whole name of a topic.
    pub whole_name: fn(&str) -> Result<Regex, String>,
}

impl Manifest {
    /// `sources` are the names and texts of the files.
    ///
    /// # Errors
    /// All problems of the files.
    pub fn read(
        sources: &[(String, String)],
        parsers: ValueParsers,
    ) -> Result<Manifest, Vec<Problem>> {
        let mut reader = Reader { parsers, manifest: Manifest::default(), problems: Vec::new() };
        let mut aliased = 0;
        for (file, text) in sources {
            let Some(mut documents) = reader.ok(yaml::parse(file, text, &mut aliased)) else {
                continue;
            };
            documents.retain(|document| !matches!(*document.value, Value::Null));
            // A failed export leaves an empty file, and the cluster would seem to match.
            if documents.is_empty() {
                let place = Place { file: file.as_str().into(), line: 1 };
                reader.problems.push(place.problem("the file is empty"));
            }
            for node in documents {
                reader.document(&Entry { key: "the file".into(), place: node.place.clone(), node });
            }
        }
        for (name, (_, place)) in &reader.manifest.topics {
            if !reader.manifest.claims.may_list(&place.file, name) {
                let text = format!(
                    "topic {name} is listed, but only_topics or except_topics leaves it out"
                );
                reader.problems.push(place.problem(text));
            }
        }
        if reader.problems.is_empty() { Ok(reader.manifest) } else { Err(reader.problems) }
    }

    /// Keeps the topics that match a pattern, and the ACLs on them, out of all plans.
    pub fn exclude(&mut self, patterns: Vec<Regex>) {
        let is_kept = |name: &str| !patterns.iter().any(|it| it.is_match(name));
        self.topics.retain(|name, _| is_kept(name));
        self.acls.iter_mut().for_each(|all| all.retain(|acl, _| topic_of(acl).is_none_or(is_kept)));
        self.claims.excluded = patterns;
    }
}

struct Reader {
    parsers: ValueParsers,
    manifest: Manifest,
    problems: Vec<Problem>,
}

type Fields<'a> = BTreeMap<&'a str, &'a Entry>;

impl Reader {
    fn ok<T>(&mut self, result: Result<T, Problem>) -> Option<T> {
        result.map_err(|problem| self.problems.push(problem)).ok()
    }

    fn entries<'a>(&mut self, entry: &'a Entry) -> &'a [Entry] {
        let problem = || entry.place.problem(format!("{} needs lines of `key: value`", entry.key));
        let entries = match &*entry.node.value {
            Value::Map(entries) => Ok(entries.as_slice()),
            Value::Null => Ok(&[][..]),
            Value::Text(_) | Value::List(_) => Err(problem()),
        };
        self.ok(entries).unwrap_or_default()
    }

    /// The items of a list, each as an entry with the name `item`.
    fn items(&mut self, entry: &Entry, item: &str) -> Vec<Entry> {
        let nodes = match &*entry.node.value {
            Value::List(nodes) => Ok(nodes.as_slice()),
            Value::Null => Ok(&[][..]),
            Value::Text(_) | Value::Map(_) => Err(entry
                .place
                .problem(format!("{} needs a list: begin each item with -", entry.key))),
        };
        let nodes = self.ok(nodes).unwrap_or_default().iter().cloned();
        nodes.map(|node| Entry { key: item.to_owned(), place: node.place.clone(), node }).collect()
    }

    /// The entries of a mapping with fixed keys.
    fn fields<'a>(&mut self, entry: &'a Entry, known: &[&str]) -> Fields<'a> {
        let mut fields = Fields::new();
        for field in self.entries(entry) {
            let key = field.key.as_str();
            // A place for anchors, as in the files of Docker Compose.
            if key.starts_with("x-") {
                continue;
            }
            if known.contains(&key) {
                fields.insert(key, field);
                continue;
            }
            self.problems.push(field.place.problem(match nearest(key, known.iter().copied()) {
                Some(near) => format!("unknown key {key}: did you mean {near}?"),
                None => format!("unknown key {key}: the keys here are {}", known.join(", ")),
            }));
        }
        fields
    }

    /// Parses the value of an entry. The items of a list are joined with commas, as in Kafka.
    fn value<T>(&mut self, entry: &Entry, parse: impl Fn(&str) -> Result<T, String>) -> Option<T> {
        let text = |value: &Value| match value {
            Value::Text(text) => Some(text.clone()),
            Value::Null | Value::List(_) | Value::Map(_) => None,
        };
        let text = match &*entry.node.value {
            Value::List(items) => {
                let items: Option<Vec<_>> = items.iter().map(|item| text(&item.value)).collect();
                items.map(|items| items.join(","))
            }
            other => text(other),
        };
        let key = &entry.key;
        let parsed = match text {
            Some(text) => parse(&text).map_err(|why| format!("{key} cannot be \"{text}\": {why}")),
            None => Err(format!("{key} needs a value")),
        };
        self.ok(parsed.map_err(|text| entry.place.problem(text)))
    }

    /// Adds a value that only one place may set.
    fn once<K: Ord, V>(&mut self, all: &mut Placed<K, V>, key: K, value: V, entry: &Entry) {
        if let Some((_, first)) = all.insert(key, (value, entry.place.clone())) {
            let text = format!("{} is already set in {first}", entry.key);
            self.problems.push(entry.place.problem(text));
        }
    }

    fn document(&mut self, document: &Entry) {
        let known =
            ["cluster_id", "configs", "only_topics", "except_topics", "topics", "acls", "quotas"];
        let fields = self.fields(document, &known);
        fields.get("cluster_id").into_iter().for_each(|entry| self.cluster_id(entry));
        let [only, except] = ["only_topics", "except_topics"]
            .map(|key| fields.get(key).and_then(|it| self.value(it, self.parsers.whole_name)));
        let sections = [
            ("configs", Section::Configs),
            ("topics", Section::Topics),
            ("acls", Section::Acls),
            ("quotas", Section::Quotas),
        ];
        // A file may be cut after the name of a section. Only `{}` and `[]` mean "none".
        let is_set = |key| fields.get(key).is_some_and(|it| !matches!(*it.node.value, Value::Null));
        let sections = sections.iter().filter(|(key, _)| is_set(key)).map(|it| it.1);
        let (file, sections) = (document.place.file.clone(), sections.collect());
        self.manifest.claims.documents.push(Claim { file, sections, only, except });
        if let Some(entry) = fields.get("configs") {
            let mut all = self.manifest.configs.take().unwrap_or_default();
            self.configs(entry, &mut all);
            self.manifest.configs = Some(all);
        }
        if let Some(entry) = fields.get("topics") {
            let mut all = std::mem::take(&mut self.manifest.topics);
            self.entries(entry).iter().for_each(|topic| self.topic(topic, &mut all));
            self.manifest.topics = all;
        }
        if let Some(entry) = fields.get("acls") {
            let mut all = self.manifest.acls.take().unwrap_or_default();
            for item in self.items(entry, "an ACL") {
                let acls = self.acls(&item).unwrap_or_default();
                all.extend(acls.into_iter().map(|acl| (acl, item.place.clone())));
            }
            self.manifest.acls = Some(all);
        }
        if let Some(entry) = fields.get("quotas") {
            let mut all = self.manifest.quotas.take().unwrap_or_default();
            self.items(entry, "a quota").iter().for_each(|item| self.quota(item, &mut all));
            self.manifest.quotas = Some(all);
        }
    }

    fn cluster_id(&mut self, entry: &Entry) {
        let Some(id) = self.value(entry, |text| Ok(text.trim().to_owned())) else { return };
        let (first, place) =
            self.manifest.cluster_id.get_or_insert((id.clone(), entry.place.clone()));
        if *first != id {
            self.problems
                .push(entry.place.problem(format!("{place} is for another cluster, {first}")));
        }
    }

    fn configs(&mut self, entry: &Entry, all: &mut Placed<String, String>) {
        let parsers = self.parsers;
        for config in self.entries(entry) {
            if let Some(value) =
                self.value(config, |text| (parsers.config)(&config.key, text.trim()))
            {
                self.once(all, config.key.clone(), value, config);
            }
        }
    }

    fn topic(&mut self, entry: &Entry, all: &mut Placed<TopicName, Topic>) {
        let fields = self.fields(entry, &["partitions", "replication_factor", "configs"]);
        let configs = match fields.get("configs") {
            Some(it) if matches!(&*it.node.value, Value::Text(text) if text == UNMANAGED) => None,
            listed => {
                let mut configs = Placed::new();
                listed.into_iter().for_each(|entry| self.configs(entry, &mut configs));
                Some(configs)
            }
        };
        let topic = Topic {
            partitions: self.number(fields.get("partitions")),
            replication_factor: self.number(fields.get("replication_factor")),
            configs,
        };
        let name = match TopicName::new(&entry.key) {
            Ok(name) if name.is_internal() => Err(format!("the brokers manage {name}")),
            name => name.map_err(|error| error.to_string()),
        };
        if let Some(name) = self.ok(name.map_err(|text| entry.place.problem(text))) {
            self.once(all, name, topic, entry);
        }
    }

    fn number<N: TryFrom<u32>>(&mut self, entry: Option<&&Entry>) -> Option<(N, Place)> {
        let parse = |text: &str| match text.trim().parse::<u32>() {
            Ok(number @ 1..) => N::try_from(number).map_err(|_| "it is too large".to_owned()),
            _ => Err("write a whole number from 1 on".to_owned()),
        };
        Some((self.value(entry?, parse)?, entry?.place.clone()))
    }

    fn acls(&mut self, item: &Entry) -> Option<Vec<Acl>> {
        let known = ["allow", "deny", "operations", "resource", "pattern", "host"];
        let before = self.problems.len();
        let fields = self.fields(item, &known);
        let permission = match (fields.get("allow"), fields.get("deny")) {
            (Some(who), None) => Some((Permission::Allow, who)),
            (None, Some(who)) => Some((Permission::Deny, who)),
            _ => None,
        };
        let (Some((permission, who)), Some(operations), Some(resource)) =
            (permission, fields.get("operations"), fields.get("resource"))
        else {
            // A misspelt key is reported already.
            if self.problems.len() == before {
                let text = "an ACL needs either allow or deny, and operations and resource";
                self.problems.push(item.place.problem(text));
            }
            return None;
        };
        let principal = self.value(who, |text| principal(text).map_err(|why| why.to_string()));
        let operations: Option<Vec<_>> = self.value(operations, |text| {
            text.split(',').map(|it| operation(it.trim()).map_err(|why| why.to_string())).collect()
        });
        let on = self.value(resource, |text| target(text).map_err(|why| why.to_string()));
        let host = fields.get("host").map(|it| self.value(it, |text| Ok(text.to_owned())));
        let pattern =
            |text: &str| PatternType::parse(text).ok_or("write literal or prefixed".into());
        let pattern = fields.get("pattern").and_then(|it| self.value(it, pattern));
        let (principal, mut on) = (principal?, on?);
        if let Some(pattern) = pattern {
            if (on.pattern, pattern) == (PatternType::Prefixed, PatternType::Literal) {
                on.name.push('*');
            }
            on.pattern = pattern;
        }
        let host = host.unwrap_or_else(|| Some(WILDCARD.to_owned()))?;
        let acl = |operation| Acl {
            resource: on.resource,
            pattern: on.pattern,
            name: on.name.as_str().into(),
            principal: principal.clone(),
            host: host.as_str().into(),
            operation,
            permission,
        };
        Some(operations?.into_iter().map(acl).collect())
    }

    fn quota(&mut self, item: &Entry, all: &mut BTreeMap<QuotaEntity, Placed<String, f64>>) {
        const PARTS: [&str; 3] = ["user", "client_id", "ip"];
        let before = self.problems.len();
        let fields = self.fields(item, &[&PARTS[..], &QuotaKey::ALL.map(QuotaKey::name)].concat());
        let mut parts: Vec<(ByteString, Option<ByteString>)> = Vec::new();
        for entry in PARTS.iter().filter_map(|part| fields.get(part)) {
            let name = self.value(entry, |text| Ok((text != DEFAULT).then(|| text.into())));
            parts.extend(name.map(|name| (entry.key.replace('_', "-").into(), name)));
        }
        // Without a misspelt part, the entity would be another one.
        if self.problems.len() > before {
            return;
        }
        let entity = QuotaEntity::parse(parts.iter().map(|(kind, name)| (kind, name.as_ref())));
        let entity = entity.map_err(|error| item.place.problem(error.to_string()));
        let Some(entity) = self.ok(entity) else { return };
        if fields.len() == parts.len() {
            self.problems.push(item.place.problem(format!("the entry for {entity} sets no quota")));
        }
        let parsers = self.parsers;
        for key in QuotaKey::ALL {
            let Some(entry) = fields.get(key.name()) else { continue };
            if let Some(value) = self.value(entry, |text| quota_value(key, &entity, text, parsers))
            {
                self.once(all.entry(entity.clone()).or_default(), entry.key.clone(), value, entry);
            }
        }
    }
}

fn quota_value(
    key: QuotaKey,
    entity: &QuotaEntity,
    text: &str,
    parsers: ValueParsers,
) -> Result<f64, String> {
    if !key.applies_to(entity) {
        return Err(format!("there is no such quota for {entity}"));
    }
    let is_bytes = matches!(key, QuotaKey::ProducerByteRate | QuotaKey::ConsumerByteRate);
    let value = match text.trim().parse() {
        Ok(number) => number,
        Err(_) if is_bytes => (parsers.size)(text.trim())? as f64,
        Err(_) => return Err("write a number".to_owned()),
    };
    key.check(value).map(|()| value)
}
