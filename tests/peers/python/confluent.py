"""librdkafka, from the wheel of confluent-kafka, for the quick tier of klog's tests.

confluent.py VERB TOPIC [PROPERTY=VALUE]...

produce    sends the numbers from 0 on until SIGTERM, idempotently; prints "NUMBER PARTITION OFFSET" for each acknowledgement
consume    prints the same for each record, up to the end of every partition
member     prints the same as a member of a group, after each commit, until SIGTERM; "assigned PARTITION..." after each change
transact   runs a transaction for each line of stdin: "commit NUMBER..." or "abort NUMBER..."
"""

import signal
import sys
import threading
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Message, Producer, TopicPartition

WAIT_S = 100
# The most records that wait for their acknowledgement.
WINDOW = 50

Properties = dict[str, Any]
stopped = threading.Event()


def show(error: KafkaError | None, record: Message) -> None:
    if error:
        raise KafkaException(error)
    print(record.value().decode(), record.partition(), record.offset(), flush=True)


def end_if_refused(error: KafkaError) -> None:
    if error.code() == KafkaError._AUTHENTICATION:
        sys.exit(error.str())


def produce(topic: str, properties: Properties) -> None:
    producer = Producer({"enable.idempotence": True, "reconnect.backoff.max.ms": 200, **properties})
    number = 0
    while not stopped.is_set():
        if len(producer) < WINDOW:
            producer.produce(topic, str(number), key=str(number), on_delivery=show)
            number += 1
        producer.poll(0.002)
    if producer.flush(WAIT_S):
        sys.exit("records were not delivered")


def consume(topic: str, properties: Properties) -> None:
    consumer = Consumer({"group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True, **properties})
    unread = set(consumer.list_topics(topic, WAIT_S).topics[topic].partitions)
    consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in unread])
    while unread:
        record = consumer.poll()
        if record.error() and record.error().code() == KafkaError._PARTITION_EOF:
            unread.discard(record.partition())
        else:
            show(record.error(), record)
    consumer.close()


def member(topic: str, properties: Properties) -> None:
    consumer = Consumer({"auto.offset.reset": "earliest", "enable.auto.commit": False, **properties})
    consumer.subscribe([topic])
    assigned: list[int] = []
    while not stopped.is_set():
        if records := consumer.consume(1000, 0.05):
            # A commit at the end could meet a rebalance, and be refused.
            consumer.commit(asynchronous=False)
            for record in records:
                show(record.error(), record)
        if (now := sorted(it.partition for it in consumer.assignment())) != assigned:
            assigned = now
            print("assigned", *assigned, flush=True)
    consumer.close()


def transact(topic: str, properties: Properties) -> None:
    producer = Producer({"transactional.id": "transactor", **properties})
    producer.init_transactions(WAIT_S)
    for outcome, *numbers in map(str.split, sys.stdin):
        producer.begin_transaction()
        for number in numbers:
            producer.produce(topic, number, key=number)
        producer.flush(WAIT_S)
        {"commit": producer.commit_transaction, "abort": producer.abort_transaction}[outcome](WAIT_S)


signal.signal(signal.SIGTERM, lambda *_: stopped.set())
verbs = {verb.__name__: verb for verb in (produce, consume, member, transact)}
given: Properties = dict(word.split("=", 1) for word in sys.argv[3:])
verbs[sys.argv[1]](sys.argv[2], {"error_cb": end_if_refused, **given})
