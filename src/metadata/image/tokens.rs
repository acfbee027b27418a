//! Delegation tokens (KIP-48). The metadata has no secret of a token: the nodes compute its HMAC from the
//! id.

use bytestring::ByteString;

use super::cluster_command::ClusterAnswer;
use super::command::{Refused, refuse};
use super::records::security::{DelegationTokenRecord, RemoveDelegationTokenRecord};
use super::{Image, MetadataRecord};
use klog_auth::Principal;
use klog_base::{ErrorCode, Millis};

/// The first metadata.version with tokens (3.6-IV2).
const OLDEST_VERSION: i16 = 14;
/// The most bytes of the principals that may renew a token. Every client that has logged in can make tokens.
const MAX_RENEWER_BYTES: usize = 64 << 10;
/// The most tokens that one principal has made, because making one needs no right.
const MAX_OF_REQUESTER: usize = 10_000;
/// The most tokens that one change deletes because they have expired.
const MAX_DELETED: usize = 1000;

/// The settings of the deciding node.
#[derive(Clone, Copy, Debug)]
pub struct TokenRules {
    /// Whether the node has `delegation.token.secret.key`.
    pub is_enabled: bool,
    /// `delegation.token.max.lifetime.ms`.
    pub max_lifetime_ms: i64,
    /// `delegation.token.expiry.time.ms`.
    pub lifetime_ms: i64,
}

/// A token to make.
#[derive(Clone, Debug)]
pub struct NewToken {
    pub id: ByteString,
    pub owner: Principal,
    /// The client that asks for the token.
    pub requester: Principal,
    pub renewers: Vec<Principal>,
    /// The longest life of the token; 0 or less for the longest that is allowed.
    pub max_lifetime_ms: i64,
}

/// A change of tokens at the time `now`. A token that nobody has is `None`.
#[derive(Clone, Debug)]
pub enum TokenChange {
    Create(NewToken),
    /// The token expires after `period_ms`, or after the usual time if that is 0 or less.
    Renew {
        id: Option<ByteString>,
        by: Principal,
        period_ms: i64,
    },
    /// The token expires after `period_ms`. With less than 0, it is deleted.
    Expire {
        id: Option<ByteString>,
        by: Principal,
        period_ms: i64,
    },
    DeleteExpired,
}

/// Whether a token is of no use any more.
pub fn is_expired(token: &DelegationTokenRecord, now: Millis) -> bool {
    token.max_timestamp < now.0 || token.expiration_timestamp < now.0
}

impl Image {
    pub fn token(&self, id: &str) -> Option<&DelegationTokenRecord> {
        self.stored.token(id)
    }

    /// All tokens, ordered by id.
    pub fn tokens(&self) -> impl Iterator<Item = &DelegationTokenRecord> {
        self.stored.tokens()
    }
}

pub(super) fn change(
    image: &Image,
    change: &TokenChange,
    rules: &TokenRules,
    now: Millis,
) -> Result<(ClusterAnswer, Vec<MetadataRecord>), Refused> {
    let written = |token: DelegationTokenRecord| {
        (ClusterAnswer::Token(Box::new(token.clone())), vec![token.into()])
    };
    match change {
        TokenChange::Create(new) => create(image, new, rules, now).map(written),
        TokenChange::Renew { id, by, period_ms } => {
            let token = find(image, id.as_ref(), rules)?;
            refuse_expired(token, now)?;
            refuse_stranger(token, by)?;
            let period = limited(rules.lifetime_ms, *period_ms);
            Ok(written(expiring(token, now, period)))
        }
        TokenChange::Expire { id, by, period_ms } => {
            let token = find(image, id.as_ref(), rules)?;
            refuse_stranger(token, by)?;
            if *period_ms < 0 {
                let deleted =
                    DelegationTokenRecord { expiration_timestamp: now.0, ..token.clone() };
                return Ok((ClusterAnswer::Token(Box::new(deleted)), vec![removal(token)]));
            }
            refuse_expired(token, now)?;
            Ok(written(expiring(token, now, *period_ms)))
        }
        TokenChange::DeleteExpired => {
            let expired = image.tokens().filter(|token| is_expired(token, now));
            Ok((ClusterAnswer::Done, expired.take(MAX_DELETED).map(removal).collect()))
        }
    }
}

fn create(
    image: &Image,
    new: &NewToken,
    rules: &TokenRules,
    now: Millis,
) -> Result<DelegationTokenRecord, Refused> {
    if new.renewers.iter().any(|renewer| renewer.kind != "User") {
        return refuse(ErrorCode::InvalidPrincipalType, "only a User can renew a token");
    }
    refuse_disabled(image, rules)?;
    let renewers: Vec<ByteString> =
        new.renewers.iter().map(|renewer| renewer.to_string().into()).collect();
    if renewers.iter().map(|renewer| renewer.len()).sum::<usize>() > MAX_RENEWER_BYTES {
        return refuse(ErrorCode::InvalidRequest, "the names of the renewers are too long");
    }
    let requester = new.requester.to_string();
    if image.tokens().filter(|token| *token.requester == *requester).count() >= MAX_OF_REQUESTER {
        let message = format!("{requester} has {MAX_OF_REQUESTER} tokens: expire some first");
        return refuse(ErrorCode::PolicyViolation, message);
    }
    let max_timestamp = now.0.saturating_add(limited(rules.max_lifetime_ms, new.max_lifetime_ms));
    Ok(DelegationTokenRecord {
        owner: new.owner.to_string().into(),
        requester: requester.into(),
        renewers,
        issue_timestamp: now.0,
        max_timestamp,
        expiration_timestamp: max_timestamp.min(now.0.saturating_add(rules.lifetime_ms)),
        token_id: new.id.clone(),
        ..Default::default()
    })
}

/// The time that a client asks for, up to the limit.
fn limited(limit: i64, asked: i64) -> i64 {
    if asked > 0 { asked.min(limit) } else { limit }
}

fn expiring(token: &DelegationTokenRecord, now: Millis, period_ms: i64) -> DelegationTokenRecord {
    let expiration_timestamp = token.max_timestamp.min(now.0.saturating_add(period_ms));
    DelegationTokenRecord { expiration_timestamp, ..token.clone() }
}

fn removal(token: &DelegationTokenRecord) -> MetadataRecord {
    let token_id = token.token_id.clone();
    RemoveDelegationTokenRecord { token_id, ..Default::default() }.into()
}

fn find<'a>(
    image: &'a Image,
    id: Option<&ByteString>,
    rules: &TokenRules,
) -> Result<&'a DelegationTokenRecord, Refused> {
    refuse_disabled(image, rules)?;
    match id.and_then(|id| image.token(id)) {
        Some(token) => Ok(token),
        None => refuse(ErrorCode::DelegationTokenNotFound, "the token does not exist"),
    }
}

fn refuse_disabled(image: &Image, rules: &TokenRules) -> Result<(), Refused> {
    if !rules.is_enabled {
        let message = "delegation.token.secret.key is not set";
        return refuse(ErrorCode::DelegationTokenAuthDisabled, message);
    }
    if image.metadata_version() < OLDEST_VERSION {
        return refuse(ErrorCode::UnsupportedVersion, "metadata.version is too old for tokens");
    }
    Ok(())
}

fn refuse_expired(token: &DelegationTokenRecord, now: Millis) -> Result<(), Refused> {
    match is_expired(token, now) {
        true => refuse(ErrorCode::DelegationTokenExpired, "the token has expired"),
        false => Ok(()),
    }
}

/// As in Kafka, the client that asked for a token of another owner cannot change it afterwards.
fn refuse_stranger(token: &DelegationTokenRecord, by: &Principal) -> Result<(), Refused> {
    let by = by.to_string();
    match *token.owner == *by || token.renewers.iter().any(|renewer| **renewer == *by) {
        true => Ok(()),
        false => refuse(
            ErrorCode::DelegationTokenOwnerMismatch,
            "only the owner and the renewers of a token can change it",
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: i64 = 86_400_000;
    const RULES: TokenRules =
        TokenRules { is_enabled: true, max_lifetime_ms: 7 * DAY, lifetime_ms: DAY };

    fn apply(
        image: &mut Image,
        wanted: &TokenChange,
        now: i64,
    ) -> Result<DelegationTokenRecord, ErrorCode> {
        let decided = change(image, wanted, &RULES, Millis(now)).map_err(|refused| refused.code)?;
        decided.1.iter().for_each(|record| image.replay(record).unwrap());
        let ClusterAnswer::Token(token) = decided.0 else { panic!("{decided:?}") };
        Ok(*token)
    }

    fn new(id: &str, max_lifetime_ms: i64) -> NewToken {
        NewToken {
            id: id.into(),
            owner: Principal::user("alice"),
            requester: Principal::user("admin"),
            renewers: vec![Principal::user("bob")],
            max_lifetime_ms,
        }
    }

    fn renew(id: &str, by: &str, period_ms: i64) -> TokenChange {
        TokenChange::Renew { id: Some(id.into()), by: Principal::user(by), period_ms }
    }

    fn expire(id: &str, by: &str, period_ms: i64) -> TokenChange {
        TokenChange::Expire { id: Some(id.into()), by: Principal::user(by), period_ms }
    }

    #[test]
    fn token_lives_as_long_as_asked_up_to_the_limits() {
        let mut image = Image::default();
        for (asked, max, expires) in
            [(-1, 7 * DAY, DAY), (0, 7 * DAY, DAY), (5, 5, 5), (9 * DAY, 7 * DAY, DAY)]
        {
            let token = apply(&mut image, &TokenChange::Create(new("t", asked)), 100).unwrap();
            let times = (token.issue_timestamp, token.max_timestamp, token.expiration_timestamp);
            assert_eq!(times, (100, 100 + max, 100 + expires), "{asked}");
            assert_eq!(image.token("t"), Some(&token));
        }
        let mut renewed = |by: &str, period, now| {
            apply(&mut image, &renew("t", by, period), now).map(|token| token.expiration_timestamp)
        };
        assert_eq!(renewed("alice", -1, 200), Ok(200 + DAY));
        assert_eq!(renewed("bob", 7, 300), Ok(307));
        assert_eq!(renewed("bob", 9 * DAY, 301), Ok(301 + DAY));
        // Not beyond the end of its life.
        for day in 1..7 {
            renewed("bob", -1, day * DAY).unwrap();
        }
        assert_eq!(renewed("bob", -1, 7 * DAY), Ok(100 + 7 * DAY));
        assert_eq!(renewed("bob", -1, 7 * DAY + 101), Err(ErrorCode::DelegationTokenExpired));
    }

    #[test]
    fn only_owner_and_renewers_change_a_token() {
        let mut image = Image::default();
        apply(&mut image, &TokenChange::Create(new("t", -1)), 0).unwrap();
        for stranger in ["admin", "carol"] {
            let mismatch = Err(ErrorCode::DelegationTokenOwnerMismatch);
            assert_eq!(apply(&mut image, &renew("t", stranger, 1), 0), mismatch);
            assert_eq!(apply(&mut image, &expire("t", stranger, -1), 0), mismatch);
        }
        let missing = Err(ErrorCode::DelegationTokenNotFound);
        assert_eq!(apply(&mut image, &renew("other", "alice", 1), 0), missing);
        assert_eq!(apply(&mut image, &expire("t", "bob", 10), 5).unwrap().expiration_timestamp, 15);
        // An expired token can still be deleted.
        assert_eq!(
            apply(&mut image, &expire("t", "bob", 10), 16),
            Err(ErrorCode::DelegationTokenExpired)
        );
        assert_eq!(
            apply(&mut image, &expire("t", "bob", -1), 16).unwrap().expiration_timestamp,
            16
        );
        assert_eq!(apply(&mut image, &expire("t", "alice", -1), 16), missing);
    }

    #[test]
    fn token_needs_the_secret_key_and_renewers_that_are_users() {
        let image = Image::default();
        let code = |wanted: &TokenChange, rules: &TokenRules| {
            change(&image, wanted, rules, Millis(0)).unwrap_err().code
        };
        let disabled = TokenRules { is_enabled: false, ..RULES };
        for wanted in [TokenChange::Create(new("t", -1)), renew("t", "a", 1), expire("t", "a", 1)] {
            assert_eq!(code(&wanted, &disabled), ErrorCode::DelegationTokenAuthDisabled);
        }
        let mut group = new("t", -1);
        group.renewers.push(Principal::parse("Group:x").unwrap());
        let group = TokenChange::Create(group);
        assert_eq!(code(&group, &RULES), ErrorCode::InvalidPrincipalType);
        // Kafka's brokers check this before the controller knows of the request.
        assert_eq!(code(&group, &disabled), ErrorCode::InvalidPrincipalType);
        let mut long = new("t", -1);
        long.renewers = vec![Principal::user("x".repeat(1000)); 70];
        assert_eq!(code(&TokenChange::Create(long), &RULES), ErrorCode::InvalidRequest);
    }

    #[test]
    fn expired_tokens_are_deleted() {
        let mut image = Image::default();
        for (id, lifetime) in [("a", 5), ("b", 50), ("c", 5)] {
            apply(&mut image, &TokenChange::Create(new(id, lifetime)), 0).unwrap();
        }
        let deleted = |now| change(&image, &TokenChange::DeleteExpired, &RULES, Millis(now));
        assert_eq!(deleted(5).unwrap().1, []);
        let (_, records) = deleted(6).unwrap();
        records.iter().for_each(|record| image.replay(record).unwrap());
        assert_eq!(image.tokens().map(|token| &*token.token_id).collect::<Vec<_>>(), ["b"]);
    }
}
