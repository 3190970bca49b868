"""librdkafka's clients, with the lines of apps_external.go. Arguments: brokers, user, password."""

import functools
import sys
import threading

from confluent_kafka import Consumer, KafkaError, Message, Producer

SETTINGS = {
    "bootstrap.servers": sys.argv[1],
    "security.protocol": "SASL_SSL",
    "ssl.ca.location": "secure/ca.pem",
    "sasl.mechanism": "SCRAM-SHA-256",
    "sasl.username": sys.argv[2],
    "sasl.password": sys.argv[3],
}
producer = Producer(SETTINGS | {"enable.idempotence": True})
closing = threading.Event()
output = threading.Lock()


def say(line: str) -> None:
    with output:
        print(line, flush=True)


def delivered(record: str, error: KafkaError | None, message: Message) -> None:
    offset = message.offset()
    say(f"failed {record} {error}" if error else f"sent {record} {-1 if offset is None else offset}")


def consume() -> None:
    group = {"group.id": "librdkafka", "auto.offset.reset": "earliest", "session.timeout.ms": 12000}
    # With the automatic store, close() commits a prefetched transaction marker, and so skips the records before it.
    consumer = Consumer(SETTINGS | group | {"enable.auto.offset.store": False})
    consumer.subscribe(["orders"])
    while not closing.is_set():
        producer.poll(0)
        message = consumer.poll(0.1)
        if message is None:
            continue
        if message.error():
            say(f"error {message.error()}")
            continue
        say(f"read {message.value().hex()}")
        consumer.store_offsets(message)
    consumer.close()


reader = threading.Thread(target=consume)
reader.start()
for line in sys.stdin:
    record, partition, key, value = line.split()
    callback = functools.partial(delivered, record)
    producer.produce("orders", bytes.fromhex(value), key, partition=int(partition), on_delivery=callback)
producer.flush()
closing.set()
reader.join()
