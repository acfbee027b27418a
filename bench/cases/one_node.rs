//! One warmed-up broker under the loads that Kafka's authors and users quote.

use bytes::Bytes;
use klog::record::Codec;

use super::cluster::produce::write;
use super::codecs::{CODECS, size_of};
use super::small;
use super::warm_up::{SHORT_RETENTION, warm_up};
use crate::broker::{Broker, Subject};
use crate::clients::closed::{self, Load, Until};
use crate::clients::fetch::Uniform;
use crate::clients::load::{Work, json_events};
use crate::clients::own;
use crate::clients::raw::{batch, check_produced, create_served, produce_frame};
use crate::options::Options;
use crate::report::figure::{Figure, Of, at_least};
use crate::usage::{Used, measure};

const RECORD: usize = 100;
/// Records of 1 KiB in a batch that is flushed.
const FLUSHED_RECORDS: usize = 512;
const FLUSHED_PARTITIONS: i32 = 4;
/// Retention leaves a topic of this size alone.
const KEPT_MIB: u64 = 120;
const READS: u64 = 8;

pub fn run(options: &Options, subject: &Subject) -> anyhow::Result<Vec<Figure>> {
    let settings: Vec<_> = SHORT_RETENTION.iter().filter_map(|it| it.split_once('=')).collect();
    let mut broker = Broker::start_with(subject, &options.dir, &settings)?;
    for topic in ["in", "small", "events"] {
        create_served(&mut broker, topic, 1, &[])?;
    }
    create_served(&mut broker, "flushed", FLUSHED_PARTITIONS, &[("flush.messages", "1")])?;
    let stored = Uniform::create(&mut broker, "out", RECORD, KEPT_MIB)?;
    stored.write(broker.address(), 2)?;

    let (address, time) = (broker.address(), options.time() / 2);
    let (requests, batches) = (small::load("small", options.connections, 1)?, flushed_load()?);
    let events = json_events(100_000);
    let rate = |load| anyhow::Ok(closed::run(address, load, Until::Time(time))?.rate());
    let records_in = || Ok(write(address, "in", RECORD, time)? as f64);
    let records_out = || {
        (0..READS).try_for_each(|_| own::consume(address, "out", 1, stored.records()).map(drop))?;
        Ok((READS * stored.records()) as f64)
    };
    let (small, flushed) = (|| rate(&requests), || rate(&batches));
    let compressed = || {
        CODECS.iter().try_for_each(|codec| write_events(address, "events", &events, *codec))?;
        Ok(1.0)
    };
    let loads = [&records_in as _, &records_out as _, &small as _, &flushed as _, &compressed as _];
    let mut figures = vec![warm_up(&broker, &loads, subject, options)?];

    let per_second = |(records, used): (f64, Used)| records / used.seconds;
    let (small, used) = measure(&broker, small)?;
    let small_cpu = 1e6 * used.broker_seconds / (small * used.seconds);
    figures.extend([
        Figure::new("one record per request, requests/s", small),
        Figure::new("one record per request, CPU µs/request", small_cpu),
        Figure::new("100 B in, records/s", per_second(measure(&broker, records_in)?))
            .aim(at_least(200e3, Of::One)),
        Figure::new("100 B out, records/s", per_second(measure(&broker, records_out)?))
            .aim(at_least(400e3, Of::One)),
        Figure::new("each batch flushed, MB/s", flushed()? * (FLUSHED_RECORDS << 10) as f64 / 1e6)
            .aim(at_least(600.0, Of::One)),
    ]);
    figures.extend(codecs(&mut broker, &events)?);
    figures.push(Figure::new("peak RSS, MB", broker.peak_mb()?));
    Ok(figures)
}

/// Two connections for each partition, each with one batch in flight.
fn flushed_load() -> anyhow::Result<Load> {
    let batch = batch(FLUSHED_RECORDS, 1024)?;
    let partitions = (0..FLUSHED_PARTITIONS).chain(0..FLUSHED_PARTITIONS);
    let frames = partitions.map(|at| Ok(vec![produce_frame("flushed", at..at + 1, &batch)?]));
    Ok(Load { frames: frames.collect::<anyhow::Result<_>>()?, check: check_produced })
}

fn write_events(address: &str, topic: &str, values: &[Bytes], codec: Codec) -> anyhow::Result<()> {
    own::produce(address, &Work { topic, count: 3 * values.len() as u64, values, codec })
}

fn codecs(broker: &mut Broker, events: &[Bytes]) -> anyhow::Result<Vec<Figure>> {
    let mut stored = |codec: Codec| {
        let topic = format!("events-{codec}");
        create_served(broker, &topic, 1, &[])?;
        let ((), used) = measure(broker, || write_events(broker.address(), &topic, events, codec))?;
        anyhow::Ok((size_of(broker, &topic)? as f64, used.seconds))
    };
    let (plain, _) = stored(Codec::None)?;
    let mut figures = Vec::new();
    for codec in CODECS {
        let (bytes, seconds) = stored(codec)?;
        figures.extend([
            Figure::new(format!("JSON events, {codec}, times smaller"), plain / bytes),
            Figure::new(format!("JSON events, {codec}, MB/s"), plain / seconds / 1e6),
        ]);
    }
    Ok(figures)
}
