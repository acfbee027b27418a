//! The keys of quotas.

use super::QuotaEntity;

/// The largest whole number in a quota of bytes: Java's `Long.MAX_VALUE` as a double.
const LONG: f64 = i64::MAX as f64;
const INT: f64 = i32::MAX as f64;

/// The thing that a quota limits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum QuotaKey {
    /// Bytes of Produce requests per second.
    ProducerByteRate,
    /// Bytes of Fetch responses per second.
    ConsumerByteRate,
    /// Time that the broker spends on requests; 100 is one thread.
    RequestPercentage,
    /// Partitions created or deleted per second.
    ControllerMutationRate,
    /// New connections per second from an address.
    ConnectionCreationRate,
}

impl QuotaKey {
    pub const ALL: [QuotaKey; 5] = [
        QuotaKey::ProducerByteRate,
        QuotaKey::ConsumerByteRate,
        QuotaKey::RequestPercentage,
        QuotaKey::ControllerMutationRate,
        QuotaKey::ConnectionCreationRate,
    ];

    /// Kafka's name of the key.
    pub fn name(self) -> &'static str {
        match self {
            QuotaKey::ProducerByteRate => "producer_byte_rate",
            QuotaKey::ConsumerByteRate => "consumer_byte_rate",
            QuotaKey::RequestPercentage => "request_percentage",
            QuotaKey::ControllerMutationRate => "controller_mutation_rate",
            QuotaKey::ConnectionCreationRate => "connection_creation_rate",
        }
    }

    pub fn parse(name: &str) -> Option<QuotaKey> {
        QuotaKey::ALL.into_iter().find(|key| key.name() == name)
    }

    /// Whether an entity can have this quota.
    pub fn applies_to(self, entity: &QuotaEntity) -> bool {
        matches!(entity, QuotaEntity::Ip(_)) == (self == QuotaKey::ConnectionCreationRate)
    }

    /// # Errors
    /// A description of the valid values.
    pub fn check(self, value: f64) -> Result<(), String> {
        let name = self.name();
        let most = match self {
            QuotaKey::ProducerByteRate | QuotaKey::ConsumerByteRate => Some(LONG),
            QuotaKey::ConnectionCreationRate => Some(INT),
            QuotaKey::RequestPercentage | QuotaKey::ControllerMutationRate => None,
        };
        if !(value.is_finite() && value > 0.0) {
            return Err(format!("{name} must be greater than 0"));
        }
        match most {
            Some(most) if value > most => Err(format!("{name} must be at most {most}")),
            Some(_) if value.fract() > 1e-6 => Err(format!("{name} must be a whole number")),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn byte_rates_are_whole_numbers_above_zero() {
        for key in [QuotaKey::ProducerByteRate, QuotaKey::ConnectionCreationRate] {
            assert_eq!(key.check(1024.0), Ok(()));
            for refused in [0.0, -1.0, 0.5, f64::NAN, f64::INFINITY, 1e30] {
                assert!(key.check(refused).is_err(), "{refused}");
            }
        }
        assert_eq!(QuotaKey::RequestPercentage.check(0.5), Ok(()));
        assert!(QuotaKey::ControllerMutationRate.check(f64::NAN).is_err());
    }
}
