//! The batches of kcat, as Kafka's dump tool reads them.

use harness::broker::Broker;
use harness::clients::librdkafka::Admin;
use harness::dump::dump;
use harness::kcat::kcat;

#[test]
fn kcat_reads_its_own_records_with_each_codec() {
    let mut broker = Broker::start();
    for codec in ["none", "gzip", "snappy", "lz4", "zstd"] {
        Admin::new(broker.address()).create(codec, 1, &[]);
        let lines: String = (0..1000).map(|i| format!("key {i}:value {i}\n")).collect();
        let codec_option = format!("compression.codec={codec}");
        let produce =
            ["-P", "-t", codec, "-p", "0", "-K:", "-X", &codec_option, "-X", "linger.ms=100"];
        kcat(&broker, &produce, lines.as_bytes());
        let read = kcat(&broker, &["-C", "-q", "-t", codec, "-e", "-K:"], b"");
        assert!(read == lines, "{codec}: what was read differs: {}", &read[..read.len().min(200)]);
    }
    broker.stop();
    for codec in ["none", "gzip", "snappy", "lz4", "zstd"] {
        let dumped = dump(&broker, &format!("{codec}-0"));
        assert!(dumped.contains(&format!("compresscodec: {codec}")), "{codec}\n{dumped}");
    }
}
