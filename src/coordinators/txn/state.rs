//! The states of a transaction.

/// With Kafka's numbers and names.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum TxnState {
    /// The producer has an epoch, but no transaction.
    Empty,
    /// The transaction is open.
    Ongoing,
    /// The commit is decided, and markers are being written.
    PrepareCommit,
    /// The abort is decided, and markers are being written.
    PrepareAbort,
    CompleteCommit,
    CompleteAbort,
}

impl TxnState {
    const ALL: [TxnState; 6] = [
        TxnState::Empty,
        TxnState::Ongoing,
        TxnState::PrepareCommit,
        TxnState::PrepareAbort,
        TxnState::CompleteCommit,
        TxnState::CompleteAbort,
    ];

    pub fn to_wire(self) -> i8 {
        self as i8
    }

    /// `None` for states that Kafka does not store.
    pub fn from_wire(raw: i8) -> Option<TxnState> {
        Self::ALL.into_iter().find(|state| state.to_wire() == raw)
    }

    pub fn name(self) -> &'static str {
        match self {
            TxnState::Empty => "Empty",
            TxnState::Ongoing => "Ongoing",
            TxnState::PrepareCommit => "PrepareCommit",
            TxnState::PrepareAbort => "PrepareAbort",
            TxnState::CompleteCommit => "CompleteCommit",
            TxnState::CompleteAbort => "CompleteAbort",
        }
    }

    /// Whether Kafka has a state of this name, including `Dead` and `PrepareEpochFence`, which klog
    /// never reports.
    pub fn is_name(name: &str) -> bool {
        name == "Dead"
            || name == "PrepareEpochFence"
            || Self::ALL.iter().any(|state| state.name() == name)
    }

    /// Whether the outcome is decided but markers are still missing.
    pub fn is_ending(self) -> bool {
        matches!(self, TxnState::PrepareCommit | TxnState::PrepareAbort)
    }

    /// Whether the outcome is a commit.
    pub fn commits(self) -> bool {
        matches!(self, TxnState::PrepareCommit | TxnState::CompleteCommit)
    }
}
