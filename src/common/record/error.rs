//! Errors in the frame of a batch: length, format, checksum. Records have their own errors.

use klog_base::ErrorCode;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BatchError {
    /// The bytes end before the batch does. This is normal at the end of a fetch response.
    #[error("incomplete batch: {left} of {wanted} bytes")]
    Short {
        /// Size of the header or of the whole batch.
        wanted: usize,
        /// Number of remaining bytes.
        left: usize,
    },
    /// More bytes than one batch.
    #[error("{extra} bytes follow the batch")]
    Trailing { extra: usize },
    /// A length that is impossible for this format.
    #[error("invalid batch length {length}")]
    Length {
        /// The value in the header: the number of bytes after the field.
        length: i32,
    },
    /// Not message format 2.
    #[error("message format {magic}, expected 2")]
    Magic { magic: i8 },
    #[error("stored CRC {stored:08x}, computed {computed:08x}")]
    Crc {
        /// The CRC in the batch.
        stored: u32,
        /// The CRC of the bytes.
        computed: u32,
    },
    /// An unknown codec.
    #[error("unknown compression codec {id}")]
    Codec {
        /// The number in the attributes, 5 to 7.
        id: u8,
    },
}

impl BatchError {
    /// The error code that the broker returns to a producer.
    pub fn code(&self) -> ErrorCode {
        match self {
            Self::Short { .. } | Self::Length { .. } | Self::Crc { .. } => {
                ErrorCode::CorruptMessage
            }
            Self::Trailing { .. } | Self::Magic { .. } => ErrorCode::InvalidRecord,
            Self::Codec { .. } => ErrorCode::UnsupportedCompressionType,
        }
    }
}
