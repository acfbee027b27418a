"""Random schemas and values of all formats, with Confluent's serializers.

    random_records.py write URL SEED COUNT   registers COUNT versions of the subject random-value, and prints records
    random_records.py check URL SEED COUNT   reads those records as klog has decoded them, and as it has encoded them again

`check` takes two lines of `klog consume --format json` for each record.
"""

import base64
import datetime as dt
import itertools
import json
import random
import struct
import sys
import uuid
from decimal import Decimal

from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

Field, Features = descriptor_pb2.FieldDescriptorProto, descriptor_pb2.FeatureSet
CONTEXT = SerializationContext("random", MessageField.VALUE)
VALUES_PER_SCHEMA = 4
names = (f"N{number}" for number in itertools.count())


def some(make, least=0):
    return [make() for _ in range(random.randint(least, 4))]


def integer(bits, signed=True):
    low = -(2 ** (bits - 1)) if signed else 0
    return random.choice([0, low, low + 2**bits - 1, random.randrange(low, low + 2**bits) >> random.randrange(bits)])


def real(code):
    (number,) = struct.unpack(code, random.randbytes(struct.calcsize(code)))
    return number if 0 < abs(number) < float("inf") else 0.0


def text():
    return "".join(some(lambda: random.choice('a"\\/\0\n\x7f é\u2028😀')))


def flag():
    return random.random() < 0.5


def b64(raw):
    return base64.b64encode(raw).decode()


class Float:
    """Equals the numbers that parse to the same float."""

    def __init__(self, code, number):
        self.code, self.number = code, number

    def __eq__(self, other):
        return struct.pack(self.code, float(other)) == struct.pack(self.code, self.number)


def avro_type(depth, in_union=False):
    """A schema, a function that makes a value, and one that gives the JSON of a value."""
    kind = random.choice(["record", "array", "map"] + ["union"] * (not in_union) + ["scalar"] * 3 * depth)
    if kind == "record" or depth == 0:
        fields = dict(some(lambda: (next(names), avro_type(depth + 1)), 2))
        schema = {"type": "record", "name": next(names), "fields": [{"name": n, "type": f[0]} for n, f in fields.items()]}
        return schema, lambda: {n: f[1]() for n, f in fields.items()}, lambda v: {n: f[2](v[n]) for n, f in fields.items()}
    if kind != "scalar":
        of, make, show = avro_type(depth + 1, kind == "union")
        if kind == "array":
            return {"type": kind, "items": of}, lambda: some(make), lambda v: list(map(show, v))
        if kind == "map":
            return {"type": kind, "values": of}, lambda: {k: make() for k in some(text)}, lambda v: {k: show(v[k]) for k in v}
        return random.sample(["null", of], 2), lambda: make() if flag() else None, lambda v: None if v is None else show(v)
    scale, epoch = random.randrange(10), dt.datetime(1970, 1, 1, tzinfo=dt.timezone.utc)
    decimal = {"logicalType": "decimal", "precision": 25, "scale": scale}
    return random.choice([
        ("boolean", flag, bool),
        ("int", lambda: integer(32), int),
        ("long", lambda: integer(64), int),
        ("float", lambda: real("f"), lambda v: Float("f", v)),
        ("double", lambda: real("d"), lambda v: Float("d", v)),
        ("string", text, str),
        ("bytes", lambda: random.randbytes(scale), b64),
        ({"type": "fixed", "name": next(names), "size": 3}, lambda: random.randbytes(3), b64),
        ({"type": "enum", "name": next(names), "symbols": list("ABC")}, lambda: random.choice("ABC"), str),
        ({"type": "bytes", **decimal}, lambda: Decimal(integer(80)).scaleb(-scale), Decimal),
        ({"type": "string", "logicalType": "uuid"}, lambda: uuid.UUID(int=integer(128, False)), str),
        ({"type": "int", "logicalType": "date"}, lambda: epoch.date() + dt.timedelta(integer(20)), str),
        (
            {"type": "long", "logicalType": "timestamp-micros"},
            lambda: epoch + dt.timedelta(microseconds=integer(52)),
            lambda v: v.strftime("%Y-%m-%dT%H:%M:%S.%fZ"),
        ),
    ])


def avro(client):
    schema, make, show = avro_type(0)

    def agrees(value, line):
        return show(value) == json.loads(line, parse_float=Decimal)["value"]

    return AvroSerializer(client, json.dumps(schema)), AvroDeserializer(client), make, agrees


def json_type(depth, definitions):
    kind = random.choice(["object", "array", "choice", "reference"] + ["scalar"] * 3 * depth)
    if kind == "object" or depth == 0:
        fields = dict(some(lambda: (text(), json_type(depth + 1, definitions)), 2))
        schema = {"properties": {n: f[0] for n, f in fields.items()}, "required": list(fields), "additionalProperties": False}
        return schema, lambda: {n: f[1]() for n, f in fields.items()}
    if kind != "scalar":
        of, make = json_type(depth + 1, definitions)
        if kind == "array":
            return {"type": "array", "items": of, "maxItems": 4}, lambda: some(make)
        if kind == "choice":
            return {"anyOf": [{"type": "null"}, of]}, lambda: make() if flag() else None
        definitions[name := next(names)] = of
        return {"$ref": f"#/definitions/{name}"}, make
    return random.choice([
        ({"type": "boolean"}, flag),
        ({"type": "integer", "multipleOf": 3}, lambda: 3 * integer(62)),
        ({"type": "number"}, lambda: real("d")),
        ({"type": "string", "maxLength": 4}, text),
        ({"enum": [1, "a", None]}, lambda: random.choice([1, "a", None])),
    ])


def json_schema(client):
    schema, make = json_type(0, definitions := {})
    schema = json.dumps({"title": next(names), "definitions": definitions, **schema})
    reader = JSONDeserializer(None, schema_registry_client=client)
    return JSONSerializer(schema, client), reader, make, lambda value, line: value == json.loads(line)["value"]


KEYS = {
    Field.TYPE_BOOL: flag,
    Field.TYPE_STRING: text,
    **{
        getattr(Field, f"TYPE_{name}{bits}"): lambda bits=bits, name=name: integer(bits, name not in ("UINT", "FIXED"))
        for name in ("INT", "UINT", "SINT", "FIXED", "SFIXED")
        for bits in (32, 64)
    },
}
SCALARS = {
    **KEYS,
    Field.TYPE_FLOAT: lambda: real("f"),
    Field.TYPE_DOUBLE: lambda: real("d"),
    Field.TYPE_BYTES: lambda: random.randbytes(2),
    Field.TYPE_ENUM: lambda: random.choice([0, -1]),
}


def declare(file, message, path, paths):
    paths.append(path)
    for number in random.sample(range(1, 3000), random.randint(2, 6)):
        field = typed = message.field.add(name=f"f{number}", number=number, label=Field.LABEL_OPTIONAL)
        shape = random.choice(["single", "single", "repeated", "map", "oneof"])
        if shape in ("repeated", "map"):
            field.label = Field.LABEL_REPEATED
        if shape == "map":
            entry = message.nested_type.add(name=f"F{number}Entry", options={"map_entry": True})
            field.type, field.type_name = Field.TYPE_MESSAGE, f".{path}.{entry.name}"
            entry.field.add(name="key", number=1, label=Field.LABEL_OPTIONAL, type=random.choice(list(KEYS)))
            typed = entry.field.add(name="value", number=2, label=Field.LABEL_OPTIONAL)
        if shape == "oneof":
            field.oneof_index = len(message.oneof_decl)
            message.oneof_decl.add(name=f"o{number}")
        typed.type = random.choice([*SCALARS, Field.TYPE_ENUM] + [Field.TYPE_MESSAGE] * 8 * (path.count(".") < 3))
        if typed.type == Field.TYPE_ENUM:
            typed.type_name = f".{file.package}.E"
        if typed.type == Field.TYPE_MESSAGE:
            inner = message.nested_type.add(name=next(names))
            typed.type_name = f".{path}.{inner.name}"
            declare(file, inner, typed.type_name[1:], paths)
        if file.syntax != "editions" or shape == "map" or flag():
            continue
        if field.type == Field.TYPE_MESSAGE:
            field.options.features.message_encoding = random.choice([Features.DELIMITED, Features.LENGTH_PREFIXED])
        elif shape == "repeated":
            field.options.features.repeated_field_encoding = Features.EXPANDED
        elif shape == "single":
            field.options.features.field_presence = random.choice([Features.IMPLICIT, Features.LEGACY_REQUIRED])


def filled(descriptor):
    def one(field):
        return filled(field.message_type) if field.message_type else SCALARS[field.type]()

    def value(field):
        if field.message_type and field.message_type.GetOptions().map_entry:
            return dict(some(lambda: tuple(map(one, field.message_type.fields))))
        return some(lambda: one(field)) if field.is_repeated else one(field)

    fields = [field for field in descriptor.fields if field.is_required or flag() or flag()]
    return message_factory.GetMessageClass(descriptor)(**{field.name: value(field) for field in fields})


def protobuf(client, syntax):
    file = descriptor_pb2.FileDescriptorProto(name="random.proto", package=next(names), syntax=syntax)
    if syntax == "editions":
        file.edition = descriptor_pb2.EDITION_2023
        file.options.features.message_encoding = random.choice([Features.DELIMITED, Features.LENGTH_PREFIXED])
    file.enum_type.add(name="E", value=[{"name": "ZERO", "number": 0}, {"name": "LESS", "number": -1}])
    paths, pool = [], descriptor_pool.DescriptorPool()
    for name in "AB":
        declare(file, file.message_type.add(name=name), f"{file.package}.{name}", paths)
    pool.Add(file)
    descriptor = pool.FindMessageTypeByName(random.choice(paths))
    kind = message_factory.GetMessageClass(descriptor)

    def agrees(value, line):
        record = json.loads(line)
        return (record["value_message"], json_format.ParseDict(record["value"], kind())) == (descriptor.full_name, value)

    return ProtobufSerializer(kind, client), ProtobufDeserializer(kind, None, client), lambda: filled(descriptor), agrees


def main(command, url, seed, count):
    client = SchemaRegistryClient({"url": url})
    client.set_compatibility("random-value", "NONE")
    formats = [(avro,), (avro,), (json_schema,), (protobuf, "proto2"), (protobuf, "proto3"), (protobuf, "editions")]
    for number, (make_schema, *more) in zip(range(int(count)), itertools.cycle(formats)):
        random.seed(f"{seed}-{number}")
        write, read, make, agrees = make_schema(client, *more)
        for value in [make() for _ in range(VALUES_PER_SCHEMA)]:
            theirs = write(value, CONTEXT)
            if command == "write":
                print(json.dumps({"value_base64": b64(theirs)}))
                continue
            decoded, copy = input(), json.loads(input())
            ours = copy["value"].encode() if "value" in copy else base64.b64decode(copy["value_base64"])
            assert agrees(value, decoded), f"schema {number}: {value!r} is decoded as {decoded}"
            assert (ours[:5], read(ours, CONTEXT)) == (theirs[:5], value), f"schema {number}: {theirs} is copied as {ours}"


if __name__ == "__main__":
    main(*sys.argv[1:])
