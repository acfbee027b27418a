//! Groups partitions by topic, as most requests and responses of the protocol list them.

/// Groups values by topic. Values of the same topic must be adjacent, as they are in sorted input.
///
/// `T` identifies a topic: by name, by id or both.
pub fn group_by_topic<T: PartialEq, V>(
    values: impl IntoIterator<Item = (T, V)>,
) -> Vec<(T, Vec<V>)> {
    let mut groups: Vec<(T, Vec<V>)> = Vec::new();
    for (topic, value) in values {
        match groups.last_mut().filter(|(last, _)| *last == topic) {
            Some((_, values)) => values.push(value),
            None => groups.push((topic, vec![value])),
        }
    }
    groups
}

#[cfg(test)]
mod tests {
    use super::group_by_topic;

    #[test]
    fn adjacent_partitions_of_a_topic_form_one_group() {
        let groups = group_by_topic([("a", 0), ("a", 2), ("b", 0), ("c", 1)]);
        assert_eq!(groups, [("a", vec![0, 2]), ("b", vec![0]), ("c", vec![1])]);
    }
}
