"""pauses.py BOOTSTRAP TOPIC [KEY=VALUE...]: sends one record after the other to three partitions.

For each line on stdin, waits until all partitions acknowledge again, and prints the longest time
between two acknowledgements of a partition since the line before, in ms.
"""

import select
import sys
import time

from confluent_kafka import KafkaError, Message, Producer

PARTITIONS = range(3)


def main() -> None:
    bootstrap, topic, *settings = sys.argv[1:]
    own = dict(setting.split("=", 1) for setting in settings)
    producer = Producer({"bootstrap.servers": bootstrap, "log_level": 2, **own})
    acked_at = [time.monotonic() for _ in PARTITIONS]
    waiting: set[int] = set()
    longest, asked_at = 0.0, None

    def acked(error: KafkaError | None, message: Message) -> None:
        nonlocal longest
        assert error is None, error
        partition, now = message.partition() or 0, time.monotonic()
        longest, acked_at[partition] = max(longest, now - acked_at[partition]), now
        waiting.remove(partition)

    while True:
        for partition in set(PARTITIONS) - waiting:
            waiting.add(partition)
            producer.produce(topic, b"x", partition=partition, on_delivery=acked)
        producer.poll(0.01)
        if select.select([sys.stdin], [], [], 0)[0]:
            if not sys.stdin.readline():
                return
            asked_at = time.monotonic()
        if asked_at is not None and min(acked_at) > asked_at:
            print(round(longest * 1000), flush=True)
            longest, asked_at = 0.0, None


if __name__ == "__main__":
    main()
