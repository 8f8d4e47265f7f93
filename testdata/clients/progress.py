"""Produces to three partitions, or consumes them in a group, and prints when each record is acknowledged or received.

cmd/internal/e2e/bench/bench_failover_clients_test.go describes the output.
python3 -u progress.py producer|consumer TOPIC KEY=VALUE...
"""
import sys
import time

from confluent_kafka import Consumer, Producer


def report(error, message):
    line = f"failed {error}" if error else f"progress {message.partition()} {time.time_ns() // 1_000_000}"
    sys.stdout.write(line + "\n")  # one write, so that librdkafka's log cannot split the line


def produce(topic, settings):
    producer = Producer(settings)
    while True:
        for partition in range(3):
            producer.produce(topic, b"x", partition=partition, on_delivery=report)
        due = time.monotonic() + 0.1
        while (left := due - time.monotonic()) > 0:
            producer.poll(max(left, 0.001))


def consume(topic, settings):
    consumer = Consumer(settings)
    consumer.subscribe([topic])
    while True:
        message = consumer.poll()
        report(message.error(), message)


def main(role, topic, *settings):
    run = produce if role == "producer" else consume
    run(topic, dict(setting.split("=", 1) for setting in settings))


main(*sys.argv[1:])
