"""The records of the readers' tests, and the rows that a table must have for them.

Nothing here comes from Chronik's code: fastavro encodes Avro, Protobuf is encoded by hand, and rows are written down.
"""
import io
import json
import struct
from dataclasses import dataclass, field
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from uuid import UUID

import fastavro

UTC = timezone.utc
NAN, INF = float("nan"), float("inf")
BASE = {
    "kafka_partition": "int", "kafka_offset": "long", "kafka_timestamp": "timestamptz", "kafka_key": "string",
    "kafka_key_bytes": "binary", "kafka_value": "string", "kafka_value_bytes": "binary",
    "kafka_headers": [{"key": "string", "value": "binary"}], "kafka_schema_id": "int", "kafka_error": "string",
    "kafka_diverged": "long", "kafka_type": "string",
}
BATCHES = 6
PAGE = 140000  # bytes that end a Parquet page


@dataclass
class Map:
    """A map type. A struct type is a dict, and a list type a list of one."""
    key: str
    value: object


@dataclass
class As:
    """A value that is sent in one form and read in another."""
    sent: object
    read: object


@dataclass
class Error:
    """Stands for any kafka_error that contains the text."""
    text: str = ""


@dataclass
class Record:
    value: bytes | None
    row: dict  # columns that are left out are null
    key: bytes | None = None
    headers: list = field(default_factory=list)
    timestamp: int | None = None  # milliseconds, if not those of the batch


@dataclass
class Table:
    """Each batch becomes one data file. The last record comes days later, which lets the files merge."""
    topic: str
    columns: dict
    batches: list
    last: Record
    late: tuple = ()  # the columns that the last record adds
    widened: tuple = ()  # the float and decimal columns that are narrower in some files, until those are merged


def sent(v):
    return v.sent if isinstance(v, As) else v


def read(v):
    return v.read if isinstance(v, As) else v


def f32(x):
    return struct.unpack("f", struct.pack("f", x))[0]


def utc(*parts):
    return datetime(*parts, tzinfo=UTC)


def frame(schema_id, payload):
    return b"\0" + struct.pack(">i", schema_id) + payload


def bad(schema_id, payload, error=""):
    value = frame(schema_id, payload)
    return Record(value, {"kafka_schema_id": schema_id, "kafka_value_bytes": value, "kafka_error": Error(error)})


def with_raw(record, **row):
    """Says that the typed columns lack something of a record's value."""
    return Record(record.value, record.row | {"kafka_value_bytes": record.value} | row)


def deal(topic, columns, make, more):
    """Builds a table from (type, values) by column name. Neighbouring values share a file, and so set its bounds."""
    rows = [make({name: values[i % len(values)] for name, (_, values) in columns.items()}) for i in range(2 * BATCHES + 1)]
    batches = [rows[2 * i:2 * i + 2] for i in range(BATCHES)]
    for i, record in enumerate(more):
        batches[1 + i % (BATCHES - 1)].append(record)
    return Table(topic, {name: kind for name, (kind, _) in columns.items()}, batches, rows[-1])


INTS = [-2**31, -1, 0, 1, 255, 256, 2**31 - 2, 2**31 - 1]
LONGS = [-2**63, -2**53 - 1, -1, 0, 2**31, 2**32, 2**53 + 1, 2**63 - 1]
FLOATS = [f32(-3.4028234e38), f32(-0.1), NAN, f32(1e-45), NAN, NAN, f32(0.1), f32(3.4028234e38), -INF, INF, -0.0, 1.5]
DOUBLES = [-1.7976931348623157e308, -0.1, 5e-324, NAN, NAN, NAN, 0.1, 1.7976931348623157e308, -INF, INF, -1.5, 0.0]
# Bounds have 16 characters, so the 16th is the one that is rounded up.
STRINGS = ["", "a", "a" * 16, "a" * 17, "grüße, 世界 🌍" * 3, "b" * 15 + "\ud7ffz", "\uffff", "\U00010000",
           "c" * 15 + "\U0010ffffz", "c" * 70000, "it's \"x\"\\\n\0", "\U0010ffff" * 20]
BINARIES = [b"", b"\0", b"\x7f", b"\x80", b"\1" * 17, b"\1" * 15 + b"\xff\xff", b"\xfe" * 300, b"\xff" * 20]
DATES = [date(1, 1, 1), date(1582, 10, 10), date(1969, 12, 31), date(1970, 1, 1), date(2024, 2, 29), date(9999, 12, 31)]
MICROS = [utc(1, 1, 1), utc(1969, 12, 31, 23, 59, 59, 999999), utc(1970, 1, 1), utc(2024, 2, 29, 12, 0, 0, 1),
          utc(2262, 4, 12), utc(9999, 12, 31, 23, 59, 59, 999999)]
MILLIS = [t.replace(microsecond=t.microsecond // 1000 * 1000) for t in MICROS]


def since_1970(t, **unit):
    return (t - utc(1970, 1, 1)) // timedelta(**unit)


def decimals(precision, scale):
    most = 10**precision - 1
    return [Decimal(f"{n}e-{scale}") for n in (-most, -129, -128, -1, 0, 127, 128, most)]


# Avro

def record(name, /, **fields):
    return {"type": "record", "name": name,
            "fields": [{"name": n, **(t if isinstance(t, dict) and "aliases" in t else {"type": t})} for n, t in fields.items()]}


def array(items):
    return {"type": "array", "items": items}


def logical(base, name, **more):
    return {"type": base, "logicalType": name, **more}


def decimal(precision, scale):
    return logical("bytes", "decimal", precision=precision, scale=scale)


def avro(schema, value):
    out = io.BytesIO()
    fastavro.schemaless_writer(out, schema, value)
    return out.getvalue()


def avro_table(register):
    def times(values, zone, **unit):
        return [As(since_1970(t, **unit), t.replace(tzinfo=zone)) for t in values]

    def branch(name, value):
        return {"int": None, "string": None, "Point": None} | {name: value}

    uuid = "123e4567-e89b-12d3-a456-426614174000"
    point = {"x": "int", "label": "string"}
    huge = "9" * 48 + ".99"
    columns = {
        "flag": ("boolean", "boolean", [False, False, True, True, True, False]),
        "i": ("int", "int", INTS),
        "l": ("long", "long", LONGS),
        "f": ("float", "float", FLOATS),
        "d": ("double", "double", DOUBLES),
        "s": ("string", "string", STRINGS),
        "b": ("bytes", "binary", BINARIES),
        "hash": ({"type": "fixed", "name": "Hash", "size": 2}, "binary", [b"\0\0", b"\0\xff", b"\xff\xff"]),
        "suit": ({"type": "enum", "name": "Suit", "symbols": ["SPADES", "HEARTS"]}, "string", ["HEARTS", "SPADES", "SPADES"]),
        "uuid": (logical("string", "uuid"), "string", [uuid]),
        "uuid16": (logical("fixed", "uuid", size=16) | {"name": "Uuid"}, "string", [As(UUID(uuid).bytes, uuid)]),
        "dec9": (decimal(9, 2), "decimal(9, 2)", decimals(9, 2)),
        "dec18": (decimal(18, 0) | {"type": "fixed", "name": "Dec", "size": 9}, "decimal(18, 0)", decimals(18, 0)),
        "dec38": (decimal(38, 10), "decimal(38, 10)", decimals(38, 10)),
        "dec50": (decimal(50, 2), "string", [As(Decimal(huge), huge), As(Decimal("-0.01"), "-0.01")]),
        "day": (logical("int", "date"), "date", DATES),
        "time_ms": (logical("int", "time-millis"), "long", [0, 86399999]),
        "time_us": (logical("long", "time-micros"), "long", [0, 86399999999]),
        "at_ms": (logical("long", "timestamp-millis"), "timestamptz", times(MILLIS, UTC, milliseconds=1)),
        "at_us": (logical("long", "timestamp-micros"), "timestamptz", times(MICROS, UTC, microseconds=1)),
        "at_ns": (logical("long", "timestamp-nanos"), "long", [-2**63, 2**63 - 1]),
        "local_ms": (logical("long", "local-timestamp-millis"), "timestamp", times(MILLIS, None, milliseconds=1)),
        "local_us": (logical("long", "local-timestamp-micros"), "timestamp", times(MICROS, None, microseconds=1)),
        "debezium": ({"type": "long", "connect.name": "io.debezium.time.Timestamp"}, "timestamp", times(MILLIS, None, milliseconds=1)),
        "maybe": (["null", "long"], "long", [None, None, None, 7, 8, 9]),
        "never": (["string", "null"], "string", [None]),
        "point": (["null", record("Point", x=["null", "int"], label="string")], point,
                  [None, None, {"x": None, "label": ""}, {"x": -5, "label": "é"}, {"x": 5, "label": "z"}]),
        "either": (["null", "int", "string", "Point"], {"int": "int", "string": "string", "Point": point},
                   [None, As(3, branch("int", 3)), As("three", branch("string", "three")),
                    As({"x": 3, "label": "p"}, branch("Point", {"x": 3, "label": "p"}))]),
        "numbers": (["null", array(["null", "double"])], ["double"], [None, [], [None], [NAN, None, 1.0], [0.5] * (PAGE // 8)]),
        "matrix": (array(array("int")), [["int"]], [[], [[]], [[], [1], [2, 3], []]]),
        "points": (["null", array(["null", "Point"])], [point], [[], None, [None], [{"x": None, "label": "a"}, None]]),
        "tags": (["null", {"type": "map", "values": ["null", "string"]}], Map("string", "string"),
                 [None, {}, {"": None}, {"ü": "1", "a": "2"}]),
        "deep": ({"type": "map", "values": array({"type": "map", "values": "Point"})}, Map("string", [Map("string", point)]),
                 [{}, {"a": []}, {"a": [{}], "b": [{"c": {"x": 1, "label": "d"}}, {}]}]),
        "chain": (record("Link", n="int", next=["null", "Link"]), {"n": "int", "next": "string"},
                  [{"n": 1, "next": None},
                   As({"n": 1, "next": {"n": 2, "next": None}}, {"n": 1, "next": '{"n":2,"next":null}'})]),
    }
    schema = record("Everything", **{name: c[0] for name, c in columns.items()})
    schema_id = register("avro-value", "AVRO", json.dumps(schema))

    def payload(values):
        return avro(schema, {n: sent(v) for n, v in values.items()})

    def make(values):
        return Record(frame(schema_id, payload(values)),
                      {n: read(v) for n, v in values.items()} | {"kafka_schema_id": schema_id, "kafka_type": "Everything"})

    sample = {name: c[2][1 % len(c[2])] for name, c in columns.items()}  # the lowest values stay out of some files
    return deal("avro", {name: c[1:] for name, c in columns.items()}, make, [
        bad(999999, b"\2", "unknown schema id 999999"),
        bad(schema_id, payload(sample)[:-1]),
        with_raw(make(sample | {"at_ms": As(2**63 - 1, None)}), kafka_error=Error("column at_ms")),
        with_raw(make(sample | {"at_us": As(9223372036825200000, None)}), kafka_error=Error("out of range")),
        Record(None, {"kafka_key": "deleted"}, key=b"deleted"),
        Record(b"not Avro", {"kafka_value": "not Avro"}),
    ])


# Protobuf

def varint(n):
    n, out = n % 2**64, b""
    while n > 127:
        n, out = n >> 7, out + bytes([n & 127 | 128])
    return out + bytes([n])


def proto(number, kind, value):
    """Encodes a field. A kind that is no scalar type takes an encoded message."""
    fixed = {"float": "<f", "sfixed32": "<i", "fixed32": "<I", "double": "<d", "sfixed64": "<q", "fixed64": "<Q"}
    if kind in fixed:
        data = struct.pack(fixed[kind], value)
        return varint(number << 3 | (5 if len(data) == 4 else 1)) + data
    if isinstance(value, int):
        return varint(number << 3) + varint(value << 1 ^ value >> 63 if kind.startswith("sint") else value)
    data = value.encode() if isinstance(value, str) else value
    return varint(number << 3 | 2) + varint(len(data)) + data


def protobuf_table(register):
    def item(sku, count):
        return proto(1, "string", sku) + proto(2, "int32", count)

    def timestamp(t, nanos=0):
        seconds, micros = divmod(since_1970(t, microseconds=1), 10**6)
        return As(proto(1, "int64", seconds) + proto(2, "int32", micros * 1000 + nanos), t)

    def entry(key_kind, key, value_kind, value):
        return proto(1, key_kind, key) + proto(2, value_kind, value)

    unsigned = [As(n, Decimal(n)) for n in (0, 1, 2**63 - 1, 2**63, 2**64 - 2, 2**64 - 1)]
    item_type = {"sku": "string", "count": "int"}
    # None leaves a field out, and a list repeats it.
    columns = {
        "flag": ("bool", "boolean", [As(None, False), True, True]),
        "i32": ("int32", "int", INTS + [As(None, 0)]),
        "s32": ("sint32", "int", INTS),
        "sf32": ("sfixed32", "int", INTS),
        "u32": ("uint32", "long", [0, 2**31, 2**32 - 1]),
        "f32": ("fixed32", "long", [0, 2**31, 2**32 - 1]),
        "i64": ("int64", "long", LONGS),
        "s64": ("sint64", "long", LONGS),
        "sf64": ("sfixed64", "long", LONGS),
        "u64": ("uint64", "decimal(20, 0)", unsigned),
        "f64": ("fixed64", "decimal(20, 0)", unsigned),
        "f": ("float", "float", FLOATS),
        "d": ("double", "double", DOUBLES),
        "s": ("string", "string", [As(None, "")] + STRINGS[1:]),
        "b": ("bytes", "binary", BINARIES),
        "color": ("Color", "string", [As(None, "RED"), As(1, "GREEN"), As(7, "7")]),
        "maybe_zero": ("optional int32", "int", [None, 0, 1]),
        "at": ("google.protobuf.Timestamp", "timestamptz", [timestamp(t) for t in MICROS] + [None]),
        "wrapped": ("google.protobuf.Int64Value", "long", [None, As(b"", 0), As(proto(1, "int64", -4), -4)]),
        "item": ("Item", item_type, [None, As(b"", {"sku": "", "count": 0}), As(item("é", -2), {"sku": "é", "count": -2})]),
        "packed": ("repeated int32", ["int"], [[], As(varint(1) + varint(-1), [1, -1]), [5, 6]]),
        "items": ("repeated Item", [item_type],
                  [[], As([item("a", 1), b""], [{"sku": "a", "count": 1}, {"sku": "", "count": 0}])]),
        "by_name": ("map<string, Item>", Map("string", item_type),
                    [As(None, {}), As([entry("string", "k", "Item", item("a", 1))], {"k": {"sku": "a", "count": 1}})]),
        "by_number": ("map<uint64, bool>", Map("decimal(20, 0)", "boolean"),
                      [As([entry("uint64", 2**64 - 1, "bool", v) for v in (False, True)], {Decimal(2**64 - 1): True}), As(None, {})]),
        "tree": ("Tree", {"name": "string", "children": ["string"]},
                 [None, As(proto(1, "string", "a") + proto(2, "Tree", proto(1, "string", "b") + proto(2, "Tree", proto(1, "string", "c"))),
                           {"name": "a", "children": ['{"name":"b","children":[{"name":"c","children":[]}]}']})]),
        "choice": ("Choice", {"text": "string", "number": "int"},
                   [As(proto(1, "string", ""), {"text": "", "number": None}),
                    As(proto(1, "string", "replaced") + proto(2, "int32", 0), {"text": None, "number": 0})]),
        "free": ("google.protobuf.Struct", "string",
                 [None, As(proto(1, "", entry("string", "k", "Value", proto(4, "bool", True))), '{"k":true}')]),
        "any": ("google.protobuf.Any", "string",
                [As(proto(1, "string", "type.googleapis.com/Item") + proto(2, "bytes", item("a", 1)),
                    '{"@type":"type.googleapis.com/Item","sku":"a","count":1}'), None]),
    }
    numbers = {name: i + 1 for i, name in enumerate(columns)}
    schema_id = register("protobuf-value", "PROTOBUF", """syntax = "proto3";
        import "google/protobuf/any.proto"; import "google/protobuf/struct.proto";
        import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
        message Everything { %s }
        enum Color { RED = 0; GREEN = 1; }
        message Item { string sku = 1; int32 count = 2; }
        message Tree { string name = 1; repeated Tree children = 2; }
        message Choice { oneof kind { string text = 1; int32 number = 2; } }
        """ % " ".join(f"{c[0]} {name} = {numbers[name]};" for name, c in columns.items()))

    def make(values):
        payload = b"\0"  # the first message
        for name, v in values.items():
            for one in sent(v) if isinstance(sent(v), list) else [sent(v)]:
                payload += b"" if one is None else proto(numbers[name], columns[name][0].split()[-1], one)
        return Record(frame(schema_id, payload),
                      {n: read(v) for n, v in values.items()} | {"kafka_schema_id": schema_id, "kafka_type": "Everything"})

    sample = {name: c[2][1 % len(c[2])] for name, c in columns.items()}  # the lowest values stay out of some files
    undeclared = make(sample)
    undeclared.value += proto(500, "int32", 1)
    return deal("protobuf", {name: c[1:] for name, c in columns.items()}, make, [
        with_raw(undeclared),
        with_raw(make(sample | {"at": timestamp(MICROS[1], 999)})),
        bad(schema_id, b"\0" + proto(numbers["s"], "string", "cut off")[:-1]),
        with_raw(make(sample | {"at": As(proto(1, "int64", 2**62), None)}), kafka_error=Error("out of range")),
        bad(schema_id, b"\2\x7e"),  # no such message
    ])


# JSON Schema

ABSENT = As(..., None)


def json_table(register):
    def of(kind, **more):
        return {"type": kind, **more}

    columns = {
        "flag": (of("boolean"), "boolean", [True, False, ABSENT]),
        "n": (of("integer"), "long", LONGS + [As(1000.0, 1000)]),
        "x": (of("number"), "double", [-1.7976931348623157e308, 5e-324, As(3, 3.0), 0.1]),
        "s": (of("string"), "string", STRINGS),
        "maybe": (of(["string", "null"]), "string", [None, ABSENT, "here"]),
        "size": (of("string", enum=["S", "M"]), "string", ["S", "M", "M"]),
        "bare_enum": ({"enum": ["S", "M"]}, "string", ["S", "M", "M"]),
        "day": (of("string", format="date"), "date", [As(d.isoformat(), d) for d in DATES]),
        "at": (of("string", format="date-time"), "timestamptz", [As(t.isoformat(), t) for t in MICROS]),
        "address": (of("object", properties={"city": of("string"), "zip": of("integer")}), {"city": "string", "zip": "long"},
                    [ABSENT, As({}, {"city": None, "zip": None}), {"city": "Köln", "zip": 50667}]),
        "lists": (of("array", items=of(["array", "null"], items=of("integer"))), [["long"]], [ABSENT, [], [None, [], [1, 2]]]),
        "counts": (of("object", additionalProperties=of("integer")), Map("string", "long"), [{}, {"b": 1, "a": 2}, ABSENT]),
        "either": ({"oneOf": [of("integer"), of("string")]}, "string", [As(1, "1"), As("1", '"1"')]),
        "anything": ({}, "string", [As({"a": [1, None]}, '{"a":[1,null]}'), None]),
        "chain": ({"$ref": "#/definitions/link"}, {"next": "string"},
                  [As({}, {"next": None}), As({"next": {"next": {}}}, {"next": '{"next":{}}'})]),
        "unit_price": (of("number"), "double", [1.5]),
        "größe": (of("integer"), "long", [1, 2, 3]),
        "_2nd": (of("integer"), "long", [2]),
        "kafka_offset_2": (of("string"), "string", ["mine"]),
        "kafka_timestamp_day_2": (of("string"), "string", ["mine too"]),
    }
    properties = {"unit_price": "unit.price", "_2nd": "2nd", "kafka_offset_2": "kafka_offset",
                  "kafka_timestamp_day_2": "kafka_timestamp_day"}
    schema_id = register("json-value", "JSON", json.dumps(of(
        "object", properties={properties.get(name, name): c[0] for name, c in columns.items()},
        definitions={"link": of("object", properties={"next": {"$ref": "#/definitions/link"}})})))

    def make(values):
        document = {properties.get(n, n): sent(v) for n, v in values.items() if v is not ABSENT}
        return Record(frame(schema_id, json.dumps(document).encode()),
                      {n: read(v) for n, v in values.items()} | {"kafka_schema_id": schema_id})

    def plain(text, **row):
        return Record(text.encode(), row | {"kafka_schema_id": schema_id})

    return deal("json", {name: c[1:] for name, c in columns.items()}, make, [
        plain(' {"n": 5, "s": "plain ü"}', n=5, s="plain ü"),
        plain('{"n": 6, "more": 1}', n=6, kafka_value='{"n": 6, "more": 1}'),
        plain('{"n": "six"}', kafka_value='{"n": "six"}', kafka_error=Error()),
        plain('{"n": ', kafka_value='{"n": ', kafka_error=Error()),
        bad(schema_id, b'{"n": 9223372036854775808}', "range"),
        with_raw(make({"n": 7, "at": As("2026-03-01T12:00:00", None)}), kafka_error=Error("time zone")),
        with_raw(make({"at": As("2024-03-01T01:30:00+02:00", utc(2024, 2, 29, 23, 30))})),
    ])


def changing_table(register):
    """The first two files have the narrow types, and the next two one narrow and one wide, before they are merged."""
    def version(schema):
        schema_id = register("changing-value", "AVRO", json.dumps(schema))
        named = {"kafka_schema_id": schema_id, "kafka_type": None if schema == "string" else "V"}
        return lambda value, /, **row: Record(frame(schema_id, avro(schema, value)), row | named)

    def inner(**fields):
        return record("Inner", **fields)

    narrow = dict(n="int", x="float", price=decimal(5, 2), name="string", inner=inner(a="int"), list=array("int"),
                  scores={"type": "map", "values": "float"})
    wide = dict(n="long", x="double", price=decimal(25, 2), name="string", inner=inner(a="long", b="string"), list=array("long"),
                scores={"type": "map", "values": "double"})
    first, added = version(record("V", **narrow)), version(record("V", **narrow, note="string"))
    widened = version(record("V", **wide))
    renamed = version(record("V", title={"type": "string", "aliases": ["name"]}, n="int"))
    retyped = version(record("V", title={"type": "string", "aliases": ["name"]}, n="string", price=decimal(5, 3), inner=array("int")))
    colliding = version(record("V", Name="string", NAME="long", name="string", inner=inner(A="string", a="int")))
    scalar = version("string")

    def old(write, n, x, price, price_2=None, **more):
        values = dict(n=n, x=f32(x), price=Decimal(price), name=f"old {n}", list=[n], scores={"k": f32(x)}, **more)
        return write(values | {"inner": {"a": n}}, inner={"a": n, "b": None, "A_2": None}, price_2=price_2, **values)

    def new(n, x, price):
        values = dict(n=n, x=x, price=Decimal(price), name=f"new {n}", list=[n], scores={"k": x})
        return widened(values | {"inner": {"a": n, "b": "b"}}, inner={"a": n, "b": "b", "A_2": None}, **values)

    columns = {"n": "long", "x": "double", "price": "decimal(25, 2)", "name": "string",
               "inner": {"a": "long", "b": "string", "A_2": "string"}, "list": ["long"], "scores": Map("string", "double"),
               "note": "string", "n_2": "string", "price_2": "decimal(5, 3)", "inner_2": ["int"], "Name_2": "string",
               "NAME_3": "long", "value": "string"}
    return Table("changing", columns, [
        [old(first, -2**31, -0.1, "-999.99"), old(first, -7, 0.1, "-0.01")],
        [old(added, 1, 0.2, "0.00", note="added"), old(first, 2, 0.3, "1.28")],
        [old(first, 100, 1e30, "2.56"), old(added, 2**31 - 1, NAN, "999.99", note="")],
        [new(-2**63, 0.1, "-" + "9" * 23 + ".99"), new(2**63 - 1, 1e300, "9" * 23 + ".99")],
        # A file ends before a record that needs new columns or aliases, so only the first of a batch may.
        [retyped({"title": "retyped", "n": "seven", "price": Decimal("1.234"), "inner": [1]},
                 name="retyped", n_2="seven", price_2=Decimal("1.234"), inner_2=[1]),
         renamed({"title": "by alias", "n": 3}, name="by alias", n=3)],
        [colliding({"Name": "upper", "NAME": 9, "name": "lower", "inner": {"A": "upper", "a": 4}},
                   Name_2="upper", NAME_3=9, name="lower", inner={"a": 4, "b": None, "A_2": "upper"}),
         # Earlier versions still fill price, and price_2 gets a copy if it fits.
         old(first, 5, 0.5, "5.00", price_2=Decimal("5.000")), new(2**40, -1e-300, "1000.00")],
    ], scalar("no record", value="no record"), late=("value",), widened=("x", "price"))


def schemaless_table(register):
    key_schema = record("Key", id="long")
    key = frame(register("app.events.v1-key", "AVRO", json.dumps(key_schema)), avro(key_schema, {"id": 7}))

    def text(k, v, **more):
        return Record(v.encode(), {"kafka_key": k, "kafka_value": v}, key=k.encode(), **more)

    def binary(k, v):
        return Record(v, {"kafka_key_bytes": k, "kafka_value_bytes": v}, key=k)

    return Table("app.events.v1", {}, [
        [text("", ""), text("k", "grüße 🌍" * (PAGE // 10)), text("next page", "v")],
        [binary(b"\xff", b"\xc3\x28"), binary(b"\0\0\0\1", frame(999999, b"only looks like a schema id"))],
        [Record(None, {}), Record(None, {"kafka_key": "k"}, key=b"k")],
        [text("json", '{"no": "schema"}'), Record(b"v", {"kafka_key": '{"id":7}', "kafka_key_bytes": key, "kafka_value": "v"}, key=key)],
        [text("headers", "v", headers=[("a", b"1"), ("a", b"\xff\0"), ("empty", b""), ("null", None), ("ü", b"")]),
         text("z", "v"), text("year 10000", "v", timestamp=253402300800000)],
        [text("a", "v"), text("b", "v"), text("year 20000", "v", timestamp=569000000000000)],
    ], text("last", "v"))


def tables(register):
    """register(subject, format, schema) returns the schema's id."""
    return [build(register) for build in (avro_table, protobuf_table, json_table, changing_table, schemaless_table)]
