//! The replicas of a topic whose replication is throttled (KIP-73).

use std::fmt::{self, Display, Formatter};

use super::value::{InvalidValue, list};
use klog_base::Order as _;

/// The value of `leader.replication.throttled.replicas` and `follower.replication.throttled.replicas`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ThrottledReplicas {
    /// `*`: all replicas of the topic.
    All,
    /// Partitions with the broker of the replica, sorted.
    Listed(Vec<(i32, i32)>),
}

impl ThrottledReplicas {
    /// No replica.
    pub const NONE: ThrottledReplicas = ThrottledReplicas::Listed(Vec::new());

    /// Parses `*`, or a list of `partition:broker`.
    ///
    /// # Errors
    /// A description of the valid values.
    pub fn parse(value: &str) -> Result<ThrottledReplicas, InvalidValue> {
        let items = list(value);
        if items == ["*"] {
            return Ok(ThrottledReplicas::All);
        }
        let number = |text: &str| match text.bytes().all(|byte| byte.is_ascii_digit()) {
            true => text.parse::<i32>().ok(),
            false => None,
        };
        let pair = |item: &String| {
            let (partition, broker) = item.split_once(':')?;
            Some((number(partition)?, number(broker)?))
        };
        let listed: Option<Vec<(i32, i32)>> = items.iter().map(pair).collect();
        let mut listed = listed.ok_or("must be `*` or a list of PARTITION:BROKER")?;
        listed.order();
        Ok(ThrottledReplicas::Listed(listed))
    }

    /// Whether the replica of a partition on this broker is throttled.
    pub fn contains(&self, partition: i32, broker: i32) -> bool {
        match self {
            ThrottledReplicas::All => true,
            ThrottledReplicas::Listed(listed) => listed.binary_search(&(partition, broker)).is_ok(),
        }
    }
}

impl Display for ThrottledReplicas {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            ThrottledReplicas::All => f.write_str("*"),
            ThrottledReplicas::Listed(listed) => {
                for (at, (partition, broker)) in listed.iter().enumerate() {
                    let comma = if at == 0 { "" } else { "," };
                    write!(f, "{comma}{partition}:{broker}")?;
                }
                Ok(())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn throttled_replicas_name_partition_and_broker() {
        let some = ThrottledReplicas::parse("10:1, 2:3").unwrap();
        assert!(some.contains(10, 1) && some.contains(2, 3));
        assert!(!some.contains(10, 3) && !some.contains(1, 10));
        assert_eq!(some.to_string(), "2:3,10:1");
        assert!(ThrottledReplicas::parse("*").unwrap().contains(7, 7));
        assert_eq!(ThrottledReplicas::parse(""), Ok(ThrottledReplicas::NONE));
        for wrong in ["*,0:1", "1", "1:", ":1", "+1:1", "1:2:3", "-1:1", "99999999999:1"] {
            assert!(ThrottledReplicas::parse(wrong).is_err(), "{wrong}");
        }
    }
}
