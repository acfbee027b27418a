//! Validation allocates nothing per record, and a decompression bomb costs little more than the
//! limit.

use klog::base::Millis;
use klog::record::{
    Batch, BatchBuilder, BatchOptions, Codec, InvalidBatch, Limits, Scratch, validate_produced,
};

use crate::memory::allocated;
use crate::parity::batches::sample::{build, sample};

fn limits() -> Limits {
    Limits { now: Millis(1_700_000_000_000), max_message_bytes: 64 << 20, ..Limits::default() }
}

#[test]
fn validation_allocates_nothing_once_the_buffer_has_grown() {
    let records = sample(1500, 0);
    for codec in Codec::ALL {
        let batch = build(BatchOptions { codec, ..BatchOptions::default() }, &records);
        let mut scratch = Scratch::new();
        let mut validate = || {
            validate_produced(&batch, &limits(), &mut scratch).expect("sound");
        };
        validate();
        assert_eq!(allocated(validate), (0, 0), "{codec}");
    }
}

#[test]
fn bomb_allocates_at_most_twice_the_limit() {
    const CAP: usize = 1 << 20;
    for codec in [Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd] {
        let mut builder = BatchBuilder::new(BatchOptions { codec, ..BatchOptions::default() });
        builder.append(0, None, Some(&vec![0; 64 << 20]), []).expect("fits");
        let bomb = Batch::new(builder.build().expect("builds")).expect("a batch");
        let limits = Limits { max_decompressed_bytes: CAP, ..limits() };
        let (_, bytes) = allocated(|| {
            let refused = validate_produced(&bomb, &limits, &mut Scratch::new());
            assert!(matches!(refused, Err(InvalidBatch::Decompress(_))), "{codec}: {refused:?}");
        });
        // Doubling the buffer allocates the sum of a geometric series.
        assert!(bytes <= 2 * CAP + (128 << 10), "{codec} took {bytes} bytes");
    }
}
