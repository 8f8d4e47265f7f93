"""Produces numbers to a topic and consumes it in a group with librdkafka, until SIGTERM.

cmd/internal/e2e/links/application_test.go describes the output.
python3 -u moving_application.py BROKERS TOPIC PARTITIONS GROUP FIRST-VALUE
"""
import signal
import sys

from confluent_kafka import Consumer, Producer


def delivered(error, message):
    value = int(message.value())
    if error:
        report(f"failed {value} {error}")
    else:
        # A batch has no offset if librdkafka infers its success from that of a later one.
        offset = -1 if message.offset() is None else message.offset()
        report(f"sent {message.partition()} {offset} {value} {int(message.latency() * 1000)}")


def report(line):
    sys.stdout.write(line + "\n")  # one write, so that librdkafka's log cannot split the line


def main(brokers, topic, partitions, group, first):
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
    # If a request fails and the next one is out of order, librdkafka raises its epoch and may send a stored batch
    # again, with any broker. One request at a time avoids that.
    producer = Producer({"bootstrap.servers": brokers, "enable.idempotence": True, "compression.type": "lz4",
                         "max.in.flight": 1, "debug": "eos"})
    consumer = Consumer({"bootstrap.servers": brokers, "group.id": group, "auto.offset.reset": "earliest",
                         "session.timeout.ms": 120000, "check.crcs": True})
    consumer.subscribe([topic])
    value = int(first)
    while signal.SIGTERM not in signal.sigpending():
        producer.produce(topic, str(value), partition=value % int(partitions), on_delivery=delivered)
        producer.poll(0)
        value += 1
        for message in consumer.consume(10000, 0.05):
            if message.error():
                report(f"failed {message.error()}")
            else:
                report(f"read {message.partition()} {message.offset()} {int(message.value())}")
    producer.flush()
    consumer.close()  # commits
    report("stopped")


main(*sys.argv[1:])
