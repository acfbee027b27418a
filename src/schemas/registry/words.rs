//! A Bloom filter over the words of a text. The search for an equal schema in all subjects parses
//! only the schemas that may contain its name.

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Words([u128; 8]);

impl Words {
    pub(crate) fn of(text: &str) -> Words {
        let mut words = Words::default();
        for word in
            text.as_bytes().split(|it| !it.is_ascii_alphanumeric()).filter(|it| !it.is_empty())
        {
            let bit = word.iter().fold(0, |sum, byte| (sum * 31 + usize::from(*byte)) % 1021);
            words.0[bit / 128] |= 1 << (bit % 128);
        }
        words
    }

    pub(crate) fn may_contain(&self, other: &Words) -> bool {
        self.0.iter().zip(other.0).all(|(own, other)| own & other == other)
    }
}
