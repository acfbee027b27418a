"""share.py BOOTSTRAP GROUP TOPIC COUNT: prints and accepts at least COUNT values in a share group."""

import sys

from confluent_kafka import ShareConsumer


def main() -> None:
    bootstrap, group, topic, count = sys.argv[1:]
    left = int(count)
    with ShareConsumer({"bootstrap.servers": bootstrap, "group.id": group}) as consumer:
        consumer.subscribe([topic])
        while left > 0:
            for message in consumer.poll(0.5):
                assert message.error() is None, message.error()
                print((message.value() or b"").decode())
                left -= 1
        assert not any(consumer.commit_sync().values())


if __name__ == "__main__":
    main()
