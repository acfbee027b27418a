use klog_base::Protection;

/// The byte ranges of a segment file that were on disk before this start and are not checked yet.
///
/// In ascending order, not empty, with gaps between them. Each begins at a batch or where an
/// earlier range ended.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct UncheckedRanges {
    stretches: Vec<(u64, u64)>,
}

impl UncheckedRanges {
    pub(crate) fn below(end: u64) -> UncheckedRanges {
        let is_checked = end == 0 || Protection::Checksums.is_off();
        let stretches = if is_checked { Vec::new() } else { vec![(0, end)] };
        UncheckedRanges { stretches }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.stretches.is_empty()
    }

    /// The first unchecked range that ends above `position`, without its part below `position`.
    pub(crate) fn from(&self, position: u64) -> Option<(u64, u64)> {
        let at = self.stretches.partition_point(|(_, end)| *end <= position);
        self.stretches.get(at).map(|(start, end)| (position.max(*start), *end))
    }

    /// Marks `start..end` as checked.
    pub(crate) fn remove(&mut self, start: u64, end: u64) {
        let mut left = Vec::with_capacity(self.stretches.len() + 1);
        for (first, last) in self.stretches.drain(..) {
            let parts = [(first, last.min(start)), (first.max(end), last)];
            left.extend(parts.into_iter().filter(|(first, last)| first < last));
        }
        left.shrink_to_fit();
        self.stretches = left;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn checked_ranges_are_removed_in_any_order() {
        let mut unchecked = UncheckedRanges::below(100);
        unchecked.remove(40, 60);
        assert_eq!(unchecked.from(0), Some((0, 40)));
        assert_eq!(unchecked.from(39), Some((39, 40)));
        assert_eq!(unchecked.from(40), Some((60, 100)));
        unchecked.remove(0, 30);
        unchecked.remove(90, 200);
        assert_eq!(unchecked.stretches, [(30, 40), (60, 90)]);
        unchecked.remove(0, 100);
        assert!(unchecked.is_empty());
        assert_eq!(unchecked.from(0), None);
        assert!(UncheckedRanges::below(0).is_empty());
    }
}
