"""Produces the fixture, and keeps track of the rows that each data file must have."""
import time
from datetime import timedelta

import requests
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

import fixture
from fixture import BASE, BATCHES, since_1970, utc

PARTITIONS = 3
DAY, INSTANT = timedelta(days=1), timedelta(milliseconds=1)
MIDNIGHT = utc(2024, 3, 1)
# The first and last timestamp of each batch: two files for each of two days, and two that span the midnight between.
SPANS = [(MIDNIGHT - DAY, MIDNIGHT - DAY / 2), (MIDNIGHT - DAY / 4, MIDNIGHT - INSTANT),
         (MIDNIGHT, MIDNIGHT + DAY / 4), (MIDNIGHT + DAY / 2, MIDNIGHT + DAY - INSTANT),
         (MIDNIGHT - INSTANT, MIDNIGHT), (MIDNIGHT - DAY / 2, MIDNIGHT + DAY / 2)]
LATER = MIDNIGHT + 10 * DAY


def eventually(what, condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(0.03)


class Lake:
    def __init__(self, site):
        self.site, self.http = site, requests.Session()
        self.http.auth = tuple(site["admin"]) if site["admin"] else None
        self.tables = fixture.tables(self.register)
        self.files = {t.topic: [] for t in self.tables}  # the rows of each file
        self.producer = Producer(site["kafka"] | {"log_level": 4, "linger.ms": 10000, "enable.idempotence": True})
        admin = AdminClient(site["kafka"] | {"log_level": 4})
        configs = {"iceberg.enable": "true", "iceberg.commit.interval.ms": "100", "retention.ms": "-1",
                   "message.timestamp.after.max.ms": str(2**63 - 1)}
        for created in admin.create_topics([NewTopic(t.topic, PARTITIONS, config=configs) for t in self.tables]).values():
            created.result()
        for t in self.tables:  # so that no batch is sent in parts
            eventually("leaders", lambda: sum(
                p.leader > 0 for p in self.producer.list_topics(t.topic).topics[t.topic].partitions.values()) == PARTITIONS)

    def register(self, subject, kind, schema):
        def call(method, path, body):
            r = self.http.request(method, self.site["registry"] + path, json=body)
            assert r.ok, r.text
            return r.json()

        call("PUT", f"/config/{subject}", {"compatibility": "NONE"})
        return call("POST", f"/subjects/{subject}/versions", {"schemaType": kind, "schema": schema})["id"]

    def metadata(self, topic):
        r = self.http.get(f"{self.site['catalog']}/v1/namespaces/topics/tables/{topic}")
        return r.json()["metadata"] if r.ok else {}

    def holds(self, topic):
        """Reports whether the current snapshot has as many rows and files as it should."""
        m, files = self.metadata(topic), self.files[topic]
        totals = [(int(s["summary"]["total-records"]), int(s["summary"]["total-data-files"]))
                  for s in m.get("snapshots", []) if s["snapshot-id"] == m["current-snapshot-id"]]
        return totals == [(sum(map(len, files)), len(files))]

    def send(self, table, partition, records, first, last):
        offset = sum(row["kafka_partition"] == partition for rows in self.files[table.topic] for row in rows)
        rows = []
        for i, r in enumerate(records):
            at = last if i else first
            self.producer.produce(table.topic, r.value, r.key, partition, headers=r.headers,
                                  timestamp=r.timestamp or since_1970(at, milliseconds=1))
            assert r.row.keys() <= (BASE | table.columns).keys(), r.row
            rows.append(dict.fromkeys(BASE | table.columns) | r.row | {
                "kafka_partition": partition, "kafka_offset": offset + i, "kafka_timestamp": None if r.timestamp else at,
                "kafka_diverged": 0, "kafka_headers": [{"key": k, "value": v} for k, v in r.headers]})
        self.files[table.topic].append(rows)

    def commit(self):
        assert self.producer.flush(120) == 0
        for topic, files in self.files.items():
            eventually(f"{topic} to have files of {[len(f) for f in files]} rows", lambda: self.holds(topic))

    def fill(self):
        for i in range(BATCHES):
            for t in self.tables:
                self.send(t, i % PARTITIONS, t.batches[i], *SPANS[i])
            self.commit()

    def merge(self):
        """A record of a later day ends the earlier days, and the two files of each become one."""
        for t in self.tables:
            files = self.files[t.topic]
            self.files[t.topic] = []
            for a, b in zip(files[::2], files[1::2]):
                has_day = all(row["kafka_timestamp"] for row in a + b)
                self.files[t.topic] += [a + b] if has_day else [a, b]
            self.send(t, 0, [t.last], LATER, LATER)
        self.commit()

    def columns(self, topic):
        """Returns the table's current types, in the fixture's notation."""
        def convert(t):
            if isinstance(t, str):
                return t.replace(", ", ",").replace(",", ", ")
            if t["type"] == "struct":
                return {f["name"]: convert(f["type"]) for f in t["fields"]}
            return [convert(t["element"])] if t["type"] == "list" else fixture.Map(convert(t["key"]), convert(t["value"]))

        m = self.metadata(topic)
        return convert(next(s for s in m["schemas"] if s["schema-id"] == m["current-schema-id"]))
