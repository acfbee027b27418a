//! The fate of a replica whose log is not open: whether it is opened again, begins anew, or waits.

/// The reason why a log is not open. `dir` is the index of its log directory.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Cause {
    DiskFull {
        dir: usize,
    },
    /// The log is damaged, lacks its first segments, or belongs to an earlier topic.
    Damaged {
        dir: usize,
    },
    /// The folder was removed, or the disk is a new one.
    Lost,
}

/// The controller's view of a replica.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Standing {
    /// Another replica leads, and this one cannot be elected before it has copied all records.
    pub is_expendable: bool,
    /// The controller knows that the replica has no usable log.
    pub is_marked_lost: bool,
    pub leads: bool,
    /// No replica has a log, and the topic allows unclean elections.
    pub is_given_up: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fate {
    /// The log is opened again, in its directory.
    Retries {
        dir: usize,
    },
    /// The replica begins at offset 0. The unusable log in this directory is kept as a stray.
    BeginsAnew {
        stray_in: Option<usize>,
    },
    Waits,
}

/// A replica whose log is not open.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Unopened {
    pub cause: Cause,
    was_marked_lost: bool,
}

impl Unopened {
    pub fn new(cause: Cause) -> Unopened {
        Unopened { cause, was_marked_lost: false }
    }

    /// Decides on the controller's newest view.
    pub fn fate(&mut self, standing: Standing) -> Fate {
        // Only an operator's unclean election takes the mark from a replica, and lets it lead.
        let is_chosen = self.was_marked_lost && !standing.is_marked_lost && standing.leads;
        self.was_marked_lost |= standing.is_marked_lost;
        match self.cause {
            Cause::DiskFull { dir } => Fate::Retries { dir },
            Cause::Damaged { dir } if standing.is_expendable || is_chosen => {
                Fate::BeginsAnew { stray_in: Some(dir) }
            }
            Cause::Lost if standing.is_expendable || is_chosen || standing.is_given_up => {
                Fate::BeginsAnew { stray_in: None }
            }
            Cause::Damaged { .. } | Cause::Lost => Fate::Waits,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LEADS: Standing =
        Standing { is_expendable: false, is_marked_lost: false, leads: true, is_given_up: false };
    const MARKED: Standing = Standing { is_marked_lost: true, leads: false, ..LEADS };

    #[test]
    fn leader_without_its_log_waits_for_an_unclean_election() {
        for (cause, stray_in) in [(Cause::Lost, None), (Cause::Damaged { dir: 1 }, Some(1))] {
            let mut replica = Unopened::new(cause);
            assert_eq!(replica.fate(LEADS), Fate::Waits, "the controller does not know yet");
            assert_eq!(replica.fate(MARKED), Fate::Waits);
            assert_eq!(replica.fate(LEADS), Fate::BeginsAnew { stray_in });
        }
    }

    #[test]
    fn follower_begins_anew_once_it_cannot_be_elected() {
        let mut replica = Unopened::new(Cause::Lost);
        assert_eq!(replica.fate(Standing { leads: false, ..LEADS }), Fate::Waits);
        let expendable = Standing { is_expendable: true, ..MARKED };
        assert_eq!(replica.fate(expendable), Fate::BeginsAnew { stray_in: None });
    }

    #[test]
    fn unclean_topic_gives_up_only_a_log_that_is_gone() {
        let fate = |cause| Unopened::new(cause).fate(Standing { is_given_up: true, ..MARKED });
        assert_eq!(fate(Cause::Lost), Fate::BeginsAnew { stray_in: None });
        assert_eq!(fate(Cause::Damaged { dir: 0 }), Fate::Waits);
        assert_eq!(fate(Cause::DiskFull { dir: 0 }), Fate::Retries { dir: 0 });
    }
}
