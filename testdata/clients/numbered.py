"""Produces numbered records of 4 KB to a topic of one partition until STOP-FILE exists, and reads them, with librdkafka's
default settings.

cmd/internal/e2e/objectstore/transit_clients_test.go describes the output.
python3 -u numbered.py BROKERS TOPIC STOP-FILE plain|transactions
"""
import itertools
import os
import sys
import threading
import time

from confluent_kafka import Consumer, OFFSET_BEGINNING, Producer, TopicPartition

GROUP = 40


def report(line):
    sys.stdout.write(line + "\n")  # one write, so that librdkafka's log cannot split the line


def value(number):
    return b"%07d " % number * 512


def read(brokers, topic):
    consumer = Consumer({"bootstrap.servers": brokers, "group.id": topic})
    consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
    while True:
        message = consumer.poll()
        if message.error():
            report(f"failed {message.error()}")
            continue
        number = int(message.value()[:7])
        report(f"read {number}" if message.value() == value(number) else f"failed at offset {message.offset()}")


def write(brokers, topic, stop, transactions):
    producer = Producer({"bootstrap.servers": brokers} | ({"transactional.id": topic} if transactions else {}))

    def aborts(group):
        return transactions and group % 3 == 2

    def delivered(error, message):
        number = int(message.value()[:7])
        if error:
            report(f"failed {error}")
        elif not aborts(number // GROUP):
            report(f"sent {number}")

    if transactions:
        producer.init_transactions()
    for group in itertools.takewhile(lambda _: not os.path.exists(stop), itertools.count()):
        if transactions:
            producer.begin_transaction()
        for i in range(GROUP):
            producer.produce(topic, value(group * GROUP + i), on_delivery=delivered)
            producer.poll(0)
            time.sleep(0.01 if transactions else 0.05)
        if aborts(group):
            producer.flush()
            producer.abort_transaction()
        elif transactions:
            producer.commit_transaction()
    producer.flush()
    report("stopped")


def main(brokers, topic, stop, kind):
    sys.excepthook = lambda _, error, __: report(f"failed {error}")
    threading.Thread(target=read, args=(brokers, topic)).start()
    write(brokers, topic, stop, kind == "transactions")


main(*sys.argv[1:])
