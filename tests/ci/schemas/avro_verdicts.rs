//! Compares klog's verdicts on random pairs of Avro schemas with those of Apache Avro for Java.

use std::collections::BTreeMap;
use std::process::Command;

use klog::schema::{Format, Schema};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};

use harness::peers::{fetched, source};
use harness::process::run;
use harness::seed::{chance, rounds};
use harness::wait::PATIENCE;

const PRIMITIVES: [&str; 8] =
    ["null", "boolean", "int", "long", "float", "double", "bytes", "string"];

/// Makes schemas. Two with the same `shape` differ only where `noise` changes a choice.
struct Maker<'a> {
    noise: &'a mut StdRng,
    /// The full names that are defined.
    names: Vec<String>,
}

impl Maker<'_> {
    fn pick(&mut self, shape: &mut StdRng, choices: usize) -> usize {
        let usual = shape.random::<u32>() as usize % choices;
        if self.noise.random_ratio(1, 14) { self.noise.random_range(0..choices) } else { usual }
    }

    fn named(&mut self, shape: &mut StdRng, kind: &str) -> Value {
        let (number, space) = (shape.random::<u16>(), ["a", "b.c"][self.pick(shape, 2)]);
        let name = format!("{}{number}", ["N", "M"][self.pick(shape, 2)]);
        self.names.push(format!("{space}.{name}"));
        let aliases = [vec![], vec![format!("N{number}")], vec![format!("a.M{number}")]];
        json!({ "type": kind, "name": name, "namespace": space, "aliases": aliases[self.pick(shape, 3)] })
    }

    fn schema(&mut self, seed: u64, depth: usize) -> Value {
        let shape = &mut StdRng::seed_from_u64(seed);
        let inner: [u64; 4] = shape.random();
        match self.pick(shape, if depth == 0 { 6 } else { 13 }) {
            0 | 1 => json!(PRIMITIVES[self.pick(shape, 8)]),
            2 => match self.pick(shape, 4) {
                0 => json!({ "type": "int", "logicalType": "date" }),
                1 => json!({ "type": "long", "logicalType": "timestamp-millis" }),
                2 => json!({ "type": "string", "logicalType": "uuid" }),
                _ => {
                    json!({ "type": "bytes", "logicalType": "decimal", "precision": 4 + self.pick(shape, 2), "scale": self.pick(shape, 2) })
                }
            },
            3 if !self.names.is_empty() => {
                let at = self.pick(shape, self.names.len());
                json!(self.names[at])
            }
            3 | 4 => {
                let mut schema = self.named(shape, "enum");
                schema["symbols"] = json!(["A", "B", "C"][..=self.pick(shape, 3)]);
                if self.pick(shape, 3) == 0 {
                    schema["default"] = json!("A");
                }
                schema
            }
            5 => {
                let mut schema = self.named(shape, "fixed");
                schema["size"] = json!(1 + self.pick(shape, 2));
                schema
            }
            6 => json!({ "type": "array", "items": self.schema(inner[0], depth - 1) }),
            7 => json!({ "type": "map", "values": self.schema(inner[0], depth - 1) }),
            8 | 9 => {
                let count = 1 + self.pick(shape, 3);
                inner[..count].iter().map(|seed| self.schema(*seed, depth - 1)).collect()
            }
            _ => {
                let (mut schema, count) = (self.named(shape, "record"), self.pick(shape, 5));
                let fields = inner[..count].iter().enumerate();
                schema["fields"] =
                    fields.map(|(at, seed)| self.field(at, *seed, depth - 1)).collect();
                schema
            }
        }
    }

    fn field(&mut self, at: usize, seed: u64, depth: usize) -> Value {
        let shape = &mut StdRng::seed_from_u64(seed);
        let name = format!("{}{at}", ["f", "g"][self.pick(shape, 2)]);
        let mut field = json!({ "name": name, "type": self.schema(shape.random(), depth) });
        match self.pick(shape, 12) {
            0..3 => {
                let other = if name.starts_with('f') { 'g' } else { 'f' };
                field["aliases"] = json!([format!("{other}{at}")]);
            }
            3 => field["aliases"] = json!(["g0"]),
            4..9 => field["default"] = Value::Null,
            _ => {}
        }
        field
    }
}

fn verdict(pair: &[String; 2]) -> &'static str {
    match pair.each_ref().map(|text| Schema::parse(Format::Avro, text, &[])) {
        [Ok(reader), Ok(writer)] if reader.incompatibilities(&writer).is_empty() => "COMPATIBLE",
        [Ok(_), Ok(_)] => "INCOMPATIBLE",
        _ => "INVALID",
    }
}

#[test]
fn verdicts_agree_with_apache_avro() {
    let mut noise = chance();
    let mut pair = || {
        let seed = noise.random();
        [(); 2].map(|()| Maker { noise: &mut noise, names: Vec::new() }.schema(seed, 3).to_string())
    };
    let pairs: Vec<_> = (0..rounds(40_000, 6000)).map(|_| pair()).collect();
    let input: String = pairs.iter().map(|pair| pair.join("\t") + "\n").collect();
    let mut java = Command::new("java");
    java.args(["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp"])
        .arg(fetched("schemas/avro").join("*"));
    let printed =
        run(java.arg(source("schemas/AvroVerdicts.java")), input.as_bytes(), PATIENCE).text();
    assert_eq!(printed.lines().count(), pairs.len());
    let mut counts = BTreeMap::new();
    for (pair, theirs) in pairs.iter().zip(printed.lines()) {
        assert_eq!(verdict(pair), theirs, "reader {}\nwriter {}", pair[0], pair[1]);
        *counts.entry((theirs, pair[0] != pair[1])).or_insert(0) += 1;
    }
    println!("by verdict, and whether the schemas differ: {counts:?}");
    assert!(counts[&("COMPATIBLE", true)] > 400 && counts[&("INCOMPATIBLE", true)] > 400);
}
