"""Confluent's registry client and serializers, unmodified.

    python_client.py write URL BOOTSTRAP   writes one record to each topic of `cases`
    python_client.py read URL BOOTSTRAP    checks that each topic has that record twice
    python_client.py manage URL            calls the client's other methods, and checks the answers
    python_client.py time URL BOOTSTRAP TOPIC COUNT   prints the seconds for decoding COUNT Avro records
"""

import datetime as dt
import json
import sys
import time
import uuid
from decimal import Decimal

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import (
    Schema,
    SchemaReference,
    SchemaRegistryClient,
    SchemaRegistryError,
    header_schema_id_serializer,
    record_subject_name_strategy,
    topic_record_subject_name_strategy,
)
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, text_format, timestamp_pb2  # noqa: F401


def record(name, **fields):
    return {"type": "record", "name": name, "namespace": "shop", "fields": [{"name": n, "type": t} for n, t in fields.items()]}


def logical(base, name, **more):
    return {"type": base, "logicalType": name, **more}


CUSTOMER = record("Customer", id="long")
ORDER = record(
    "Order",
    nothing="null", flag="boolean", small="int", large="long", single="float", double="double", raw="bytes", text="string",
    state={"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]},
    hash={"type": "fixed", "name": "Hash", "size": 2},
    sizes={"type": "array", "items": "int"},
    tags={"type": "map", "values": ["null", "string"]},
    price=logical("bytes", "decimal", precision=25, scale=2),
    tax={"type": "fixed", "name": "Tax", "size": 4, "logicalType": "decimal", "precision": 6, "scale": 3},
    key=logical("string", "uuid"), day=logical("int", "date"), clock=logical("int", "time-millis"),
    exact=logical("long", "time-micros"), at=["null", logical("long", "timestamp-millis")],
    seen=logical("long", "timestamp-micros"), local=logical("long", "local-timestamp-millis"),
    customer="shop.Customer",
)
NOW = dt.datetime(2026, 1, 31, 18, 30, 0, 123000, dt.timezone.utc)
AVRO_ORDER = dict(
    nothing=None, flag=True, small=-1, large=2**63 - 1, single=1.5, double=0.1, raw=b"\xff\x00", text="é", state="PAID",
    hash=b"ab", sizes=[1, 2], tags={"a": None, "b": "c"}, price=Decimal("12345678901234567890.10"), tax=Decimal("-0.190"),
    key=uuid.UUID(int=1), day=NOW.date(), clock=NOW.time(), exact=NOW.time(), at=NOW, seen=NOW,
    local=NOW.replace(tzinfo=None), customer={"id": 7},
)

PROTO_FILES = [
    """name: "shop/money.proto" package: "shop" syntax: "proto3"
    message_type { name: "Money" field { name: "cents" number: 1 type: TYPE_SINT64 } }""",
    """name: "shop/order.proto" package: "shop" syntax: "proto3"
    dependency: ["shop/money.proto", "google/protobuf/timestamp.proto"]
    enum_type { name: "State" value { name: "NEW" number: 0 } value { name: "PAID" number: 1 } }
    message_type { name: "First" }
    message_type {
      name: "Order"
      field { name: "order_id" number: 1 type: TYPE_UINT64 }
      field { name: "tags" number: 2 label: LABEL_REPEATED type: TYPE_MESSAGE type_name: ".shop.Order.TagsEntry" }
      field { name: "lines" number: 3 label: LABEL_REPEATED type: TYPE_MESSAGE type_name: ".shop.Order.Line" }
      field { name: "at" number: 4 type: TYPE_MESSAGE type_name: ".google.protobuf.Timestamp" }
      field { name: "state" number: 5 type: TYPE_ENUM type_name: ".shop.State" oneof_index: 0 }
      field { name: "raw" number: 6 type: TYPE_BYTES oneof_index: 1 proto3_optional: true }
      field { name: "weights" number: 7 label: LABEL_REPEATED type: TYPE_DOUBLE }
      oneof_decl { name: "outcome" } oneof_decl { name: "_raw" }
      nested_type {
        name: "TagsEntry" options { map_entry: true }
        field { name: "key" number: 1 type: TYPE_STRING } field { name: "value" number: 2 type: TYPE_BOOL }
      }
      nested_type { name: "Line" field { name: "price" number: 1 type: TYPE_MESSAGE type_name: ".shop.Money" } }
    }""",
]

JSON_LINE = {"type": "object", "properties": {"count": {"type": "integer"}}}
JSON_ORDER = {"title": "Order", "type": "object", "properties": {"lines": {"type": "array", "items": {"$ref": "line.json"}}}}


def cases(client):
    """For each topic: the value, its serializer and its deserializer."""
    pool = descriptor_pool.Default()
    for text in PROTO_FILES:
        pool.AddSerializedFile(text_format.Parse(text, descriptor_pb2.FileDescriptorProto()).SerializeToString())
    Order, Line = (message_factory.GetMessageClass(pool.FindMessageTypeByName(n)) for n in ["shop.Order", "shop.Order.Line"])
    line = Line(price={"cents": -5})
    order = Order(order_id=2**64 - 1, tags={"gift": True}, lines=[line], at=NOW, state="PAID", raw=b"", weights=[0.1])

    client.register_schema("customer", Schema(json.dumps(CUSTOMER), "AVRO"))
    client.register_schema("line", Schema(json.dumps(JSON_LINE), "JSON"))
    avro = Schema(json.dumps(ORDER), "AVRO", [SchemaReference("shop.Customer", "customer", 1)])
    json_schema = Schema(json.dumps(JSON_ORDER), "JSON", [SchemaReference("line.json", "line", 1)])
    in_header = {"schema.id.serializer": header_schema_id_serializer}
    by_record = {"subject.name.strategy": record_subject_name_strategy}
    by_both = {"subject.name.strategy": topic_record_subject_name_strategy}
    customer = json.dumps(CUSTOMER)
    return {
        "avro": (AVRO_ORDER, AvroSerializer(client, avro), AvroDeserializer(client)),
        # The deserializer refuses fewer than 6 bytes, even with the id in a header.
        "avro-header": ({"id": 2**50}, AvroSerializer(client, customer, conf=in_header | by_record), AvroDeserializer(client)),
        "protobuf": (order, ProtobufSerializer(Order, client), ProtobufDeserializer(Order, {}, client)),
        "nested": (line, ProtobufSerializer(Line, client, in_header | by_both), ProtobufDeserializer(Line, {}, client)),
        "json": ({"lines": [{"count": 2}]}, JSONSerializer(json_schema, client), JSONDeserializer(json_schema, None, client)),
    }


def write(client, bootstrap):
    producer = Producer({"bootstrap.servers": bootstrap})
    keys = AvroSerializer(client, '"string"')
    for topic, (value, serializer, _) in cases(client).items():
        context = SerializationContext(topic, MessageField.VALUE, [])
        key = keys("k", SerializationContext(topic, MessageField.KEY))
        producer.produce(topic, serializer(value, context), key, headers=context.headers)
    assert producer.flush(100) == 0


def messages(bootstrap, topic, count):
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "unused", "enable.auto.commit": False, "fetch.wait.max.ms": 10})
    consumer.assign([TopicPartition(topic, 0, 0)])
    while count > 0:
        batch = consumer.consume(min(count, 10_000), 100)
        assert batch and not batch[-1].error(), topic
        count -= len(batch)
        yield from batch
    consumer.close()


def read(client, bootstrap):
    keys = AvroDeserializer(client)
    for topic, (value, _, deserializer) in cases(client).items():
        for message in messages(bootstrap, topic, 2):
            assert keys(message.key(), SerializationContext(topic, MessageField.KEY, message.headers())) == "k"
            found = deserializer(message.value(), SerializationContext(topic, MessageField.VALUE, message.headers()))
            assert found == value, (topic, found)
    # A reader with an evolved schema reads both, and the registry accepts that schema.
    evolved = record("Customer", id="double")
    evolved["fields"].append({"name": "city", "type": "string", "default": "Oslo"})
    client.register_schema("shop.Customer", Schema(json.dumps(evolved), "AVRO"))
    for message in messages(bootstrap, "avro-header", 2):
        context = SerializationContext("avro-header", MessageField.VALUE, message.headers())
        assert AvroDeserializer(client, json.dumps(evolved))(message.value(), context) == {"id": 2.0**50, "city": "Oslo"}


def refusal(call, *arguments):
    try:
        call(*arguments)
    except SchemaRegistryError as error:
        return error.http_status_code, error.error_code


def manage(client):
    first, second, other = (Schema(f'"{name}"', "AVRO") for name in ["int", "long", "string"])
    subject = "a/b c"
    ids = [client.register_schema(subject, schema) for schema in [first, second]]
    client.clear_caches()
    assert subject in client.get_subjects() and client.get_versions(subject) == [1, 2]
    assert client.get_latest_version(subject).schema_id == ids[1]
    found = client.lookup_schema(subject, first)
    assert (found.version, found.schema_id) == (1, ids[0])
    client.clear_caches()
    assert client.get_schema_by_guid(found.guid).schema_str == '"int"'
    assert client.get_subjects_by_schema_id(ids[0]) == [subject]
    assert [it.version for it in client.get_schema_versions(ids[1])] == [2]
    assert client.get_referenced_by("customer", 1) and "PROTOBUF" in client.get_schema_types()
    assert not client.test_compatibility(subject, other) and not client.test_compatibility_all_versions(subject, other)
    assert refusal(client.register_schema, subject, other) == (409, 40901)
    client.set_compatibility(subject, "NONE")
    assert (client.get_compatibility(subject), client.get_compatibility()) == ("NONE", "BACKWARD")
    assert client.test_compatibility(subject, other)
    assert client.update_mode(subject, "READONLY") == client.get_mode(subject) == "READONLY"
    assert refusal(client.delete_subject, subject) == (422, 42205)
    client.delete_mode(subject)
    assert client.delete_version(subject, 2) == 2 and client.delete_subject(subject) == [1]
    assert client.delete_subject(subject, permanent=True) == [1, 2]
    client.clear_caches()
    assert refusal(client.get_schema, ids[0]) == (404, 40403)


def time_decoding(client, bootstrap, topic, count):
    deserializer, context = AvroDeserializer(client), SerializationContext(topic, MessageField.VALUE)
    start = time.monotonic()
    for message in messages(bootstrap, topic, int(count)):
        deserializer(message.value(), context)
    print(time.monotonic() - start)


command, url, *rest = sys.argv[1:]
{"write": write, "read": read, "manage": manage, "time": time_decoding}[command](SchemaRegistryClient({"url": url}), *rest)
