//! The cost of a schema grows with its size, and ends with its budget.

use klog::schema::{Format, InvalidSchema, Schema, StepBudget};

use crate::memory::{allocated, peak_of};

/// A text, and the item that is repeated in place of its `%`. `@` is the number of an item.
#[rustfmt::skip]
const SHAPES: &[(Format, &str, &str)] = &[
    (Format::Avro, r#"{"type":"record","name":"R","fields":[%]}"#, r#"{"name":"f@","type":["null","int"],"default":null}"#),
    (Format::Avro, "[%]", r#"{"type":"record","name":"n@.R","fields":[{"name":"f@","type":"int"}]}"#),
    (Format::Avro, r#"{"type":"enum","name":"E","symbols":[%]}"#, r#""S@""#),
    (Format::Json, r#"{"properties":{%}}"#, r#""f@":{"type":"string","pattern":"a@"}"#),
    (Format::Json, r#"{"oneOf":[%]}"#, r#"{"const":@}"#),
    (Format::Json, r#"{"allOf":[%]}"#, r#"{"required":["f@"]}"#),
    (Format::Json, r#"{"properties":{%}}"#, r##""a@":{"$id":"#i@","type":"null"},"b@":{"$ref":"#i@"}"##),
    (Format::Protobuf, "syntax = 'proto3'; message M { % }", "map<int32, M> f@ = @;"),
    (Format::Protobuf, "syntax = 'proto3'; message M { oneof o { % } }", "int32 f@ = @ [(own) = 1];"),
    (Format::Protobuf, "edition = '2023'; %", "message M@ { M@ f = 1 [features.message_encoding = DELIMITED]; }"),
    (Format::Protobuf, "message M {} service S { % }", "rpc R@(M) returns (M);"),
    (Format::Protobuf, "enum E { % }", "V@ = @;"),
];

fn repeated(format: Format, text: &str, item: &str, count: usize) -> String {
    let items = Vec::from_iter((1000..1000 + count).map(|at| item.replace('@', &at.to_string())));
    text.replace('%', &items.join(if format == Format::Protobuf { " " } else { "," }))
}

/// Allocations, their bytes, and steps.
fn cost(format: Format, text: &str) -> [usize; 3] {
    let budget = StepBudget::new(usize::MAX);
    let (calls, bytes) = allocated(|| {
        let schema = Schema::parse(format, text, &[]).unwrap();
        schema.check_defaults().unwrap();
        drop((schema.canonical(true), schema.serialized(), schema.field_names()));
        assert_eq!(schema.incompatibilities_within(&schema, &budget), []);
    });
    [calls, bytes, usize::MAX - budget.left()]
}

#[test]
fn ten_times_the_size_costs_at_most_15_times_as_much() {
    for &(format, text, item) in SHAPES {
        // The first parse fills caches. Both sizes fill their vectors and maps alike.
        let [_, small, large] =
            [1, 160, 1600].map(|count| cost(format, &repeated(format, text, item, count)));
        assert!(large[0] > 1600, "{item}: the work was not counted");
        assert!((0..3).all(|at| large[at] <= 15 * small[at]), "{item}: {small:?}, then {large:?}");
    }
}

#[test]
fn comparison_ends_with_its_budget() {
    for &(format, text, item) in [0, 4, 7].map(|at| &SHAPES[at]) {
        let schema = Schema::parse(format, &repeated(format, text, item, 100), &[]).unwrap();
        assert_eq!(
            schema.incompatibilities_within(&schema, &StepBudget::new(50))[0].kind,
            "TOO_COMPLEX"
        );
    }
}

#[test]
fn schemas_that_multiply_their_parts_are_refused_cheaply() {
    let reserving = format!("message M {{ {} % }}", "reserved 1 to 9999;".repeat(900));
    let long =
        format!(r#"{{"$ref":"none","properties":{{"{}":{{"allOf":[%]}}}}}}"#, "n".repeat(300_000));
    for (format, text, item) in
        [(Format::Protobuf, reserving, "optional int32 f@ = @;"), (Format::Json, long, "{}")]
    {
        let text = repeated(format, &text, item, 1000);
        let (error, peak) = peak_of(|| Schema::parse(format, &text, &[]).err());
        assert!(
            matches!(error, Some(InvalidSchema::TooMany { .. })) && peak < 10 << 20,
            "{error:?}, {peak}"
        );
    }
}
