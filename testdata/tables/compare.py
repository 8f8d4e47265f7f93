"""Fills the tables of the fixture, and compares what one reader returns, before and after their files are merged.

Usage: compare.py SITE.json. The file is written by cmd/internal/e2e/tables.
"""
import json
import operator
import sys
import time
from datetime import date, datetime
from decimal import Decimal

from fill import DAY, MIDNIGHT, Lake
from fixture import BASE, UTC, Error, since_1970
from readers import POSITION, PyIceberg, connect, selected

COMPARISONS = {"=": operator.eq, "<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}
TIMESTAMP = ("kafka_timestamp",)
failures = []


def fail(*parts):
    failures.append(parts)
    print("FAIL", *(str(p)[:300] for p in parts), flush=True)


def same(got, want):
    """Unlike ==, this tells 1 from 1.0 and True, and 0.0 from -0.0, and takes NaN for NaN."""
    if isinstance(want, Error):
        return isinstance(got, str) and got != "" and want.text in got
    if type(got) is not type(want):
        return False
    if isinstance(want, dict):
        return got.keys() == want.keys() and all(same(got[k], want[k]) for k in want)
    if isinstance(want, list):
        return len(got) == len(want) and all(map(same, got, want))
    return str(got) == str(want) if isinstance(want, (float, Decimal)) else got == want


def position(row):
    return tuple(row[c] for c in POSITION)


def at(row, path):
    for name in path:
        row = None if row is None else row[name]
    return row


def is_nan(v):
    return v != v


def matches(value, conditions):
    def holds(op, operand):
        if op in COMPARISONS:
            return value is not None and COMPARISONS[op](value, operand)
        return {"IS NULL": value is None, "IS NOT NULL": value is not None, "IS NAN": is_nan(value)}[op]

    return all(holds(*c) for c in conditions)


def leaves(columns, path=()):
    """Yields the path and type of each scalar that is in no list or map."""
    for name, kind in columns.items():
        if isinstance(kind, dict):
            yield from leaves(kind, path + (name,))
        elif isinstance(kind, str):
            yield path + (name,), kind


def bounds(rows, path):
    values = [v for v in (at(row, path) for row in rows) if v is not None and not is_nan(v) and not isinstance(v, Error)]
    return [min(values), max(values)] if values else []


def filters_of(files, path, kind):
    """A wrong bound or count loses the rows at the edge of a file, so the filters are at those edges."""
    filters = [[("IS NULL", None)], [("IS NOT NULL", None)]]
    if kind in ("float", "double"):
        filters.append([("IS NAN", None)])
    for low, high in filter(None, (bounds(rows, path) for rows in files)):
        for f in [("=", low)], [("=", high)], [("<=", low)], [(">=", high)], [(">", low), ("<", high)]:
            if f not in filters:
                filters.append(f)
    return filters


def by_day(day):
    return [(">=", day), ("<", day + DAY)]


class Comparison:
    def __init__(self, reader, stride):
        self.reader, self.stride = reader, stride
        self.seen = self.queries = 0

    def rows(self, what, got, want, columns):
        got, want = sorted(got, key=position), sorted(want, key=position)
        if list(map(position, got)) != list(map(position, want)):
            return fail(what, "got rows", list(map(position, got)), "want", list(map(position, want)))
        for g, w in zip(got, want):
            if tuple(sorted(g)) != tuple(sorted(columns)):
                return fail(what, "got columns", list(g))
            for c in columns:
                if not same(g[c], w[c]) and not same(g[c], self.reader.expects(columns[c], w[c])):
                    fail(what, position(w), c, "got", repr(g[c]), "want", repr(w[c]))

    def filters(self, topic, columns, files, path, filters):
        rows = [row for rows in files for row in rows]
        kind = at(columns, path)
        self.queries += len(filters)
        try:
            results = self.reader.select(topic, path, kind, filters)
        except Exception as e:
            return fail(topic, path, repr(e))
        for f, got in zip(filters, results):
            want = [row for row in rows if matches(at(row, path), f)]
            if f[0][0] in (">", ">="):  # engines differ on whether NaN is above all numbers
                got = [row for row in got if not is_nan(at(row, path))]
            self.rows(f"{topic} where {'.'.join(path)} {str(f)[:120]}:", got, want, {c: columns[c] for c in selected(path)})

    def sample(self, filters):
        first = -self.seen % self.stride
        self.seen += len(filters)
        return filters[first::self.stride]

    def table(self, topic, columns, files, widened):
        self.rows(topic, self.reader.scan(topic), [row for rows in files for row in rows], columns)
        days = [by_day(MIDNIGHT)] + self.sample([by_day(MIDNIGHT + n * DAY) for n in (-2, -1, 1, 10)])
        self.filters(topic, columns, files, TIMESTAMP, days)
        for path, kind in leaves(columns):
            filters = [f for f in filters_of(files, path, kind)
                       if all(v is None or self.reader.can_filter(kind, v, path[0] in widened) for _, v in f)]
            if filters := self.sample(filters):
                self.filters(topic, columns, files, path, filters)


def stored(value):
    """Returns a value as manifests have it."""
    if isinstance(value, datetime):
        return since_1970(value.replace(tzinfo=UTC), microseconds=1)
    return (value - date(1970, 1, 1)).days if isinstance(value, date) else value


def check_statistics(reader, topic, columns, files):
    """Checks every bound and count, which costs far less than a query for each."""
    by_times = {tuple(map(stored, bounds(rows, TIMESTAMP))): rows for rows in files}
    for file in reader.planned(TIMESTAMP, []):
        rows = by_times[reader.statistics(file, TIMESTAMP)[:2]]
        days = {row["kafka_timestamp"] and row["kafka_timestamp"].date() for row in rows}
        if [file.partition[i] for i in range(len(file.partition))] != ([stored(*days)] if len(days) == 1 else []):
            fail(topic, "has a file of", days, "in the partition", file.partition)
        for path, _ in leaves(columns):
            low, high, nulls, nans = got = reader.statistics(file, path)
            values, want = [at(row, path) for row in rows], [stored(b) for b in bounds(rows, path)]
            if nulls is None and values.count(None) == len(values):
                continue  # the column is younger than the file
            if want and isinstance(want[0], (str, bytes)):  # shortened; the highest prefix cannot be rounded up
                right = low <= want[0] and (high is None or want[1] <= high)
            else:
                right = not want or [low, high] == want
            if not right or nulls != values.count(None) or nans != sum(map(is_nan, values)):
                fail(topic, path, "has the bounds, nulls and NaNs", got, "for", values)


def check_skipping(reader, topic, files):
    """Checks that exactly those files are read whose bounds allow a match."""
    def check(path, conditions, low, high):
        want = sorted(len(rows) for rows in files if (b := bounds(rows, path)) and b[0] <= high and low <= b[1])
        got = sorted(file.record_count for file in reader.planned(path, conditions))
        if got != want or len(want) == len(files):
            fail(topic, path, conditions, "reads files of", got, "rows; want", want, "among", len(files))

    check(TIMESTAMP, by_day(MIDNIGHT), MIDNIGHT, MIDNIGHT + DAY - DAY.resolution)
    for name in {"avro": ["l", "s"], "protobuf": ["u64"], "json": ["at"], "changing": ["price"]}.get(topic, []):
        lowest = bounds([row for rows in files for row in rows], (name,))[0]
        check((name,), [("=", lowest)], lowest, lowest)


def main(site):
    began = time.monotonic()
    lake = Lake(site)
    lake.fill()
    comparison = Comparison(connect(site), site["stride"])
    for stage in "before", "after":
        if stage == "after":
            lake.merge()
        print(f"{time.monotonic() - began:.1f} s: reading {stage} merges", flush=True)
        for t in lake.tables:
            columns = BASE | t.columns
            if stage == "before":
                columns = {c: kind for c, kind in columns.items() if c not in t.late}
            if lake.columns(t.topic) != columns:
                fail(t.topic, "has the columns", [c for c in lake.columns(t.topic).items() if c not in columns.items()])
            comparison.table(t.topic, columns, lake.files[t.topic], t.widened if stage == "before" else ())
            if isinstance(comparison.reader, PyIceberg):
                check_statistics(comparison.reader, t.topic, columns, lake.files[t.topic])
                check_skipping(comparison.reader, t.topic, lake.files[t.topic])
    print(f"{time.monotonic() - began:.1f} s: {comparison.queries} filters, {len(failures)} failures")
    sys.exit(bool(failures))


if __name__ == "__main__":
    with open(sys.argv[1]) as file:
        main(json.load(file))
