//! The decisions of the active controller. The next one builds on them at once; their answers wait
//! until the quorum has committed them.

use std::collections::VecDeque;

use super::{Decided, Reply, not_active};
use crate::SubmitError;
use klog_base::Offset;
use klog_image::{Answer, Image};

pub(crate) struct Decisions {
    /// The image with all decisions.
    newest: Image,
    uncommitted: VecDeque<Decision>,
}

struct Decision {
    /// The end of its records.
    end: Offset,
    /// The image with this decision, if it changed anything.
    changed: Option<Image>,
    answer: Option<(Reply, Answer)>,
}

/// Decisions that are committed.
#[derive(Default)]
pub(crate) struct Committed {
    pub changed: Option<Image>,
    pub answers: Vec<(Reply, Answer)>,
}

impl Decisions {
    /// Begins with the committed image.
    pub(crate) fn new(image: Image) -> Decisions {
        Decisions { newest: image, uncommitted: VecDeque::new() }
    }

    pub(crate) fn newest(&self) -> &Image {
        &self.newest
    }

    pub(crate) fn add(
        &mut self,
        end: Offset,
        changed: Option<Image>,
        answer: Option<(Reply, Answer)>,
    ) {
        if let Some(image) = &changed {
            self.newest = image.clone();
        }
        self.uncommitted.push_back(Decision { end, changed, answer });
    }

    /// Takes the decisions before `end`.
    pub(crate) fn commit(&mut self, end: Offset) -> Committed {
        let mut committed = Committed::default();
        while let Some(decision) = self.uncommitted.pop_front_if(|it| it.end <= end) {
            committed.changed = decision.changed.or(committed.changed);
            committed.answers.extend(decision.answer);
        }
        committed
    }

    /// Another node leads the quorum. It may have the records of the uncommitted decisions, or not.
    pub(crate) fn abandon(self) {
        self.fail(&not_active());
    }

    pub(crate) fn fail(self, error: &SubmitError) {
        for (reply, _) in self.uncommitted.into_iter().filter_map(|decision| decision.answer) {
            let _ = reply.send(Decided::Here(Err(error.clone()))); // the caller may have gone
        }
    }
}
