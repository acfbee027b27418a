//! Some configs make the broker write, create or delete a topic. The client that sets one needs the
//! rights for that effect too.

use super::trash::{PURGE_KEY, RESTORE_KEY};
use crate::authorization::{Access, check_creation};
use crate::table::{COPY_DEAD_LETTERS, DELETE_ANY_TOPIC, DELETE_TOPIC, WRITE_DEAD_LETTERS};
use klog_base::{ErrorCode, shortened};
use klog_config::{DEAD_LETTER_COPIES, DEAD_LETTER_TOPIC};
use klog_image::{ConfigResource, effective_config};

/// Keys with their new values. The value of a key that the request unsets is empty.
pub(crate) type Changes<'a> = [(&'a str, &'a str)];

/// The error code, and a message that names the missing right.
type Refusal = (ErrorCode, String);

fn needs(effect: &str, right: &str, name: &str) -> impl FnOnce(ErrorCode) -> Refusal {
    move |code| (code, format!("{effect} needs permission to {right} {}", shortened(name, 300)))
}

pub(crate) fn check_topic(
    access: &Access,
    name: &str,
    changes: &Changes<'_>,
) -> Result<(), Refusal> {
    let has = |wanted: &str| changes.iter().any(|(key, _)| *key == wanted);
    if has(RESTORE_KEY) {
        check_creation(access, name).map_err(needs("undeleting", "create topic", name))?;
    }
    if has(PURGE_KEY) {
        let checked = access.check_either(DELETE_ANY_TOPIC, DELETE_TOPIC, name);
        checked.map_err(needs("purging", "delete topic", name))?;
    }
    Ok(())
}

/// Keeping dead letters as they are, or turning them off, needs no further right. The handler
/// refuses a key that is given twice.
pub(crate) fn check_group(
    access: &Access,
    group: &str,
    changes: &Changes<'_>,
) -> Result<(), Refusal> {
    let stored = access.image.configs(&ConfigResource::group(group));
    let before_and_after = |key: &str| {
        let before = stored.and_then(|all| all.get(key)).map_or("", |value| value.trim());
        [before, changes.iter().find(|it| it.0 == key).map_or(before, |it| it.1.trim())]
    };
    let [old_topic, topic] = before_and_after(DEAD_LETTER_TOPIC);
    let [copied, copies] =
        before_and_after(DEAD_LETTER_COPIES).map(|it| it.eq_ignore_ascii_case("true"));
    let (redirects, begins_copies) = (!topic.is_empty() && topic != old_topic, copies && !copied);
    if !redirects && !begins_copies {
        return Ok(());
    }
    if copies {
        let checked = access.check(COPY_DEAD_LETTERS, group);
        checked.map_err(needs("copying records into dead letters", "read group", group))?;
    }
    if topic.is_empty() {
        return Ok(());
    }
    let effect = "configuring dead letters";
    access.check(WRITE_DEAD_LETTERS, topic).map_err(needs(effect, "write topic", topic))?;
    let config = effective_config(&access.node.config, &access.image);
    if config.creates_dead_letter_topics && access.image.topic(topic).is_none() {
        check_creation(access, topic).map_err(needs(effect, "create topic", topic))?;
    }
    Ok(())
}
