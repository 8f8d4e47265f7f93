"""Transactions with confluent-kafka-python (librdkafka): writes them into both partitions of a topic, every third aborted, and
beside that copies another topic exactly once. Each is printed as a line of a history (cmd/internal/history), with HIST before it.
usage: transactions.py BOOTSTRAP SECONDS NUMBER TOPIC FROM TO"""
import json
import os
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaException, OFFSET_BEGINNING, Producer, TopicPartition

bootstrap, seconds, number, topic, source, target = sys.argv[1], float(sys.argv[2]), int(sys.argv[3]), *sys.argv[4:7]
lock = threading.Lock()


def say(*words):
    with lock:
        print(*words, flush=True)


def opened(what):
    while True:
        p = Producer({"bootstrap.servers": bootstrap, "transactional.id": "librdkafka-" + what, "transaction.timeout.ms": 10000,
                      "socket.timeout.ms": 3000, "message.timeout.ms": 10000, "linger.ms": 0, "log_level": 0})
        try:
            p.init_transactions(15)
            return p
        except KafkaException as e:
            say("begins anew:", e)


class Txn:
    def __init__(self):
        self.began, self.ending, self.ops, self.polled = time.time_ns(), 0, [], {}

    def send(self, p, to, partition, value, *copied):
        op = ["s", f"{to}-{partition}", value, -1, *copied]
        self.ops.append(op)

        def acked(err, m):
            if err is None:
                op[3] = m.offset()
        p.produce(to, partition=partition, value=str(value), on_delivery=acked)

    def show(self, process, how):
        ops = ([["p", self.polled]] if self.polled else []) + self.ops
        say("HIST", json.dumps({"t0": self.began, "t": time.time_ns(), "p": process, "type": how, "f": "txn", "rc": True,
                                "te": self.ending, "ops": ops}))

    def commit(self, p):
        if p.flush(15) > 0 or any(o[3] < 0 for o in self.ops):
            raise KafkaException("some were not acknowledged")
        self.ending = time.time_ns()
        retried(p.commit_transaction)


def retried(call):
    for _ in range(20):
        try:
            return call(5)
        except KafkaException as e:
            if not getattr(e.args[0], "retriable", lambda: False)():
                raise
            time.sleep(0.1)
    raise KafkaException("it is still not over")


def patient(call):
    """Gives up a call that does not come back: send_offsets_to_transaction heeds no timeout when the group's coordinator died
    just then (librdkafka issue 5456, open in 2.14), and its thread never returns."""
    outcome = []

    def attempt():
        try:
            call()
            outcome.append(None)
        except KafkaException as e:
            outcome.append(e)
    thread = threading.Thread(target=attempt, daemon=True)
    thread.start()
    thread.join(8)
    if not outcome:
        raise KafkaException("it does not come back")
    if outcome[0]:
        raise outcome[0]


def write(p):
    process, value, i = number, number * 1_000_000, 0
    while time.time() < until:
        t, commit = Txn(), i % 3 != 2
        i += 1
        try:
            p.begin_transaction()
            for _ in range(2):
                for partition in (0, 1):
                    value += 1
                    t.send(p, topic, partition, value)
            if commit:
                t.commit(p)
            else:
                p.flush(15)
                retried(p.abort_transaction)
            t.show(process, "ok" if commit else "fail")
            time.sleep(0.005)
        except KafkaException as e:
            say("transaction", i, e)
            t.show(process, "info" if t.ending else "fail")
            process += 1
            p = opened("write")


def copy():
    process, value, i = number + 1000, number * 1_000_000 + 500_000, 0
    c = Consumer({"bootstrap.servers": bootstrap, "group.id": "copy-" + source, "isolation.level": "read_committed", "log_level": 0,
                  "enable.auto.commit": False, "auto.offset.reset": "earliest"})
    p, stuck = opened("copy"), None
    c.subscribe([source])
    while time.time() < until:
        rs = [r for r in c.consume(20, 0.2) if not r.error()]
        if not rs:
            continue
        i += 1
        t = Txn()
        try:
            p.begin_transaction()
            after = {}
            for r in rs:
                key = f"{r.topic()}-{r.partition()}"
                t.polled.setdefault(key, []).append([r.offset(), int(r.value())])
                value += 1
                t.send(p, target, r.partition(), value, key, r.offset())
                after[r.partition()] = r.offset() + 1
            where = [TopicPartition(source, k, o) for k, o in after.items()], c.consumer_group_metadata()
            try:
                patient(lambda: retried(lambda s: p.send_offsets_to_transaction(*where, s)))
            except KafkaException:
                stuck = p
                raise
            if i % 4 == 3:
                raise KafkaException("changes its mind")
            t.commit(p)
            t.show(process, "ok")
        except KafkaException as e:
            say("copy", i, e)
            t.show(process, "info" if t.ending else "fail")
            process += 1
            try:
                if t.ending or p is stuck:
                    raise
                retried(p.abort_transaction)
            except KafkaException:
                p = opened("copy")
            while not back(c):
                pass
    c.close()


def back(c):
    try:
        for o in c.committed(c.assignment(), 10):
            c.seek(TopicPartition(source, o.partition, o.offset if o.offset >= 0 else OFFSET_BEGINNING))
        return True
    except KafkaException as e:
        say("where it is:", e)
        return False


first = opened("write")
say("ready")
until = time.time() + seconds
copies = threading.Thread(target=copy)
copies.start()
write(first)
copies.join()
say("done")
os._exit(0)  # a call that does not come back would keep it
