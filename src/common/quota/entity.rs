//! The clients that a quota is for.

use std::fmt;

use bytestring::ByteString;

/// The parts of an entity, by Kafka's names.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum EntityType {
    User,
    ClientId,
    Ip,
}

impl EntityType {
    pub const ALL: [EntityType; 3] = [EntityType::User, EntityType::ClientId, EntityType::Ip];

    pub fn name(self) -> &'static str {
        match self {
            EntityType::User => "user",
            EntityType::ClientId => "client-id",
            EntityType::Ip => "ip",
        }
    }

    pub fn parse(name: &str) -> Option<EntityType> {
        EntityType::ALL.into_iter().find(|one| one.name() == name)
    }
}

/// The part of an entity for a user, a client id or an address.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Part {
    /// The quota does not depend on it.
    Any,
    /// Each name without a quota of its own.
    Default,
    Named(ByteString),
}

/// The clients that a quota is for.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum QuotaEntity {
    /// At most one part is [`Part::Any`].
    Client { user: Part, client_id: Part },
    /// An address, or the default for each address.
    Ip(Option<ByteString>),
}

/// The reason why there can be no quota for an entity.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum InvalidEntity {
    #[error("the entity is empty: name a user, a client-id or an ip")]
    Empty,
    #[error("unknown entity type {0}: the types are user, client-id and ip")]
    Type(ByteString),
    #[error("the entity names its {} twice", .0.name())]
    Twice(EntityType),
    #[error("the {} has an empty name", .0.name())]
    Unnamed(EntityType),
    #[error("a quota for an ip cannot depend on the user or the client-id")]
    Mixed,
}

impl QuotaEntity {
    /// Reads pairs of a type and a name. No name means the default.
    ///
    /// # Errors
    /// There can be no quota for the entity.
    pub fn parse<'a>(
        pairs: impl IntoIterator<Item = (&'a ByteString, Option<&'a ByteString>)>,
    ) -> Result<QuotaEntity, InvalidEntity> {
        let mut parts = [Part::Any, Part::Any, Part::Any];
        for (name_of_type, name) in pairs {
            let kind = EntityType::parse(name_of_type)
                .ok_or_else(|| InvalidEntity::Type(name_of_type.clone()))?;
            let part = match name {
                None => Part::Default,
                Some(name) if name.is_empty() => return Err(InvalidEntity::Unnamed(kind)),
                Some(name) => Part::Named(name.clone()),
            };
            if std::mem::replace(&mut parts[kind as usize], part) != Part::Any {
                return Err(InvalidEntity::Twice(kind));
            }
        }
        match parts {
            [Part::Any, Part::Any, Part::Any] => Err(InvalidEntity::Empty),
            [user, client_id, Part::Any] => Ok(QuotaEntity::Client { user, client_id }),
            [Part::Any, Part::Any, Part::Default] => Ok(QuotaEntity::Ip(None)),
            [Part::Any, Part::Any, Part::Named(ip)] => Ok(QuotaEntity::Ip(Some(ip))),
            _ => Err(InvalidEntity::Mixed),
        }
    }
}

impl QuotaEntity {
    /// The types of the entity with their names, as [`Self::parse`] reads them.
    pub fn pairs(&self) -> Vec<(EntityType, Option<&ByteString>)> {
        let pair = |kind, part| match part {
            &Part::Any => None,
            &Part::Default => Some((kind, None)),
            Part::Named(name) => Some((kind, Some(name))),
        };
        match self {
            QuotaEntity::Client { user, client_id } => {
                let pairs = [pair(EntityType::User, user), pair(EntityType::ClientId, client_id)];
                pairs.into_iter().flatten().collect()
            }
            QuotaEntity::Ip(address) => vec![(EntityType::Ip, address.as_ref())],
        }
    }
}

/// For example `user alice and each client-id`.
impl fmt::Display for QuotaEntity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (at, (kind, name)) in self.pairs().into_iter().enumerate() {
            f.write_str(if at > 0 { " and " } else { "" })?;
            match name {
                Some(name) => write!(f, "{} {name}", kind.name())?,
                None => write!(f, "each {}", kind.name())?,
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entity_is_a_client_or_an_address() {
        let parse = |pairs: &[(&'static str, Option<&'static str>)]| {
            let pairs: Vec<(ByteString, Option<ByteString>)> =
                pairs.iter().map(|(kind, name)| ((*kind).into(), name.map(Into::into))).collect();
            QuotaEntity::parse(pairs.iter().map(|(kind, name)| (kind, name.as_ref())))
        };
        let alice =
            QuotaEntity::Client { user: Part::Named("alice".into()), client_id: Part::Default };
        assert_eq!(alice.to_string(), "user alice and each client-id");
        assert_eq!(parse(&[("client-id", None), ("user", Some("alice"))]), Ok(alice));
        assert_eq!(parse(&[("ip", None)]), Ok(QuotaEntity::Ip(None)));
        assert_eq!(parse(&[]), Err(InvalidEntity::Empty));
        assert_eq!(parse(&[("ip", None), ("user", None)]), Err(InvalidEntity::Mixed));
        assert_eq!(parse(&[("group", None)]), Err(InvalidEntity::Type("group".into())));
        assert_eq!(
            parse(&[("user", None), ("user", Some("alice"))]),
            Err(InvalidEntity::Twice(EntityType::User))
        );
        assert_eq!(
            parse(&[("client-id", Some(""))]),
            Err(InvalidEntity::Unnamed(EntityType::ClientId))
        );
    }
}
