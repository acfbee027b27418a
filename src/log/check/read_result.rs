//! The result of a read that may need a check first.

use super::SegmentCheck;
use crate::error::{ReadError, StorageError};

/// The result of a read.
#[derive(Debug)]
#[must_use]
pub enum Read<T> {
    Data(T),
    /// The read needs data that is not checked yet. Run the check, apply it, and read again.
    CheckFirst(Box<SegmentCheck>),
}

impl<T> Read<T> {
    /// The data; `None` if a check has to run first.
    pub fn data(self) -> Option<T> {
        match self {
            Read::Data(data) => Some(data),
            Read::CheckFirst(_) => None,
        }
    }

    /// Converts the data.
    pub fn map<U>(self, convert: impl FnOnce(T) -> U) -> Read<U> {
        match self {
            Read::Data(data) => Read::Data(convert(data)),
            Read::CheckFirst(check) => Read::CheckFirst(check),
        }
    }

    /// Continues with another read.
    ///
    /// # Errors
    /// The error of `next`.
    pub fn and_then<U>(
        self,
        next: impl FnOnce(T) -> Result<Read<U>, ReadError>,
    ) -> Result<Read<U>, ReadError> {
        match self {
            Read::Data(data) => next(data),
            Read::CheckFirst(check) => Ok(Read::CheckFirst(check)),
        }
    }

    /// Turns the result of an interrupted read into a value or an error.
    pub(crate) fn from_result(result: Result<T, Interrupt>) -> Result<Read<T>, ReadError> {
        match result {
            Ok(data) => Ok(Read::Data(data)),
            Err(Interrupt::Check(check)) => Ok(Read::CheckFirst(check)),
            Err(Interrupt::Error(error)) => Err(error),
        }
    }
}

/// Ends a read early, so that `?` works for checks and errors alike.
#[derive(Debug)]
pub(crate) enum Interrupt {
    Check(Box<SegmentCheck>),
    Error(ReadError),
}

impl From<SegmentCheck> for Interrupt {
    fn from(check: SegmentCheck) -> Interrupt {
        Interrupt::Check(check.into())
    }
}

impl From<ReadError> for Interrupt {
    fn from(error: ReadError) -> Interrupt {
        Interrupt::Error(error)
    }
}

impl From<StorageError> for Interrupt {
    fn from(error: StorageError) -> Interrupt {
        Interrupt::Error(error.into())
    }
}
