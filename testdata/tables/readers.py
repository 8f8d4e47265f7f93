"""Query engines behind one interface. Each connects with the text that `table list` prints for it.

A path is a tuple of names, from a column down through structs. A filter is a list of (operator, value), all of which
must hold. scan(topic) returns all rows as dicts. select(topic, path, kind, filters) returns the rows of each filter,
with the position and the path's top-level column.
"""
import contextlib
import io
import json
import os
import re
import subprocess
import sys
from datetime import date, datetime
from decimal import Decimal
from importlib.resources import files

from fixture import INF, Map

POSITION = ("kafka_partition", "kafka_offset")


def selected(path):
    return tuple(dict.fromkeys(POSITION + path[:1]))


def from_arrow(table):
    return table.to_pylist(maps_as_pydicts="strict")


class Reader:
    """Subclasses override these for the known faults of their engines."""

    def expects(self, kind, value):
        return value

    def can_filter(self, kind, operand, widened):
        """widened says that some files have the column in a narrower type."""
        return True


class PyIceberg(Reader):
    def expects(self, kind, value):
        """It drops the null mask of lists and maps of structs."""
        if value is None and isinstance(kind, list) and isinstance(kind[0], dict):
            return []
        if value is None and isinstance(kind, Map) and isinstance(kind.value, dict):
            return {}
        return value

    def can_filter(self, kind, operand, widened):
        """It converts the operand to each file's type, and takes infinity to be outside the range of a float."""
        if widened:
            return operand != 0.1 if kind == "double" else abs(operand) < 1000
        return kind != "float" or operand not in (INF, -INF)

    def __init__(self, text):
        # Without a region, pyarrow would ask AWS for that of the bucket.
        assert "s3.endpoint" not in text or "client.region" in text, text
        names = {}
        with contextlib.redirect_stdout(io.StringIO()):
            exec(text, names)
        self.catalog = names["catalog"]

    def scan(self, topic):
        self.table = self.catalog.load_table(("topics", topic))
        return from_arrow(self.table.scan().to_arrow())

    def filtered(self, path, conditions):
        from pyiceberg import expressions as e
        unary = {"IS NULL": e.IsNull, "IS NOT NULL": e.NotNull, "IS NAN": e.IsNaN}
        binary = {"=": e.EqualTo, "<": e.LessThan, "<=": e.LessThanOrEqual, ">": e.GreaterThan, ">=": e.GreaterThanOrEqual}
        scan = self.table.scan(selected_fields=selected(path))
        for op, value in conditions:
            scan = scan.filter(unary[op](".".join(path)) if op in unary else binary[op](".".join(path), value))
        return scan

    def select(self, topic, path, kind, filters):
        return [from_arrow(self.filtered(path, f).to_arrow()) for f in filters]

    def planned(self, path, conditions):
        return [task.file for task in self.filtered(path, conditions).plan_files()]

    def statistics(self, file, path):
        """Returns a column's bounds, its number of nulls and that of NaNs, as the manifest has them."""
        from pyiceberg.conversions import from_bytes
        field = self.table.schema().find_field(".".join(path))
        low, high = (b.get(field.field_id) for b in (file.lower_bounds, file.upper_bounds))
        return (*(b if b is None else from_bytes(field.field_type, b) for b in (low, high)),
                file.null_value_counts.get(field.field_id), file.nan_value_counts.get(field.field_id, 0))


class SQL(Reader):
    """Subclasses have quote, types, literals and query."""

    def name(self, *path):
        return ".".join(self.quote + part + self.quote for part in path)

    def scan(self, topic):
        return self.query(f"SELECT * FROM chronik.topics.{self.name(topic)}")

    def condition(self, path, kind, op, value):
        if op == "IS NAN":
            return f"isnan({self.name(*path)})"
        if value is None:
            return f"{self.name(*path)} {op}"
        if isinstance(value, (str, bytes)):
            literal = self.literals[kind] % (value.encode() if kind == "string" else value).hex()
        else:
            text = format(value, "f") if isinstance(value, Decimal) else str(value)
            literal = f"CAST('{text}' AS {self.types.get(kind, kind)})"
        return f"{self.name(*path)} {op} {literal}"

    def statement(self, topic, path, kind, number, conditions):
        return (f"SELECT {number} AS filter, {', '.join(map(self.name, selected(path)))} FROM chronik.topics.{self.name(topic)} "
                f"WHERE {' AND '.join(self.condition(path, kind, *c) for c in conditions)}")

    def select(self, topic, path, kind, filters):
        results = [[] for _ in filters]
        for row in self.query(" UNION ALL ".join(self.statement(topic, path, kind, i, f) for i, f in enumerate(filters))):
            results[row.pop("filter")].append(row)
        return results


class DuckDB(SQL):
    quote, types = '"', {"long": "bigint"}
    literals = {"string": "decode(from_hex('%s'))", "binary": "from_hex('%s')"}

    def __init__(self, text):
        import duckdb
        # DuckDB loads only extensions that its makers have signed, wherever the files come from.
        self.db = duckdb.connect(config={"autoinstall_known_extensions": False, "autoload_known_extensions": False,
                                         "extension_directory": os.getcwd(), "threads": 2})
        for name in ("avro", "httpfs", "aws", "iceberg"):
            self.db.execute(f"LOAD '{files('duckdb_extension_' + name)}/extensions/v{duckdb.__version__}/{name}.duckdb_extension'")
        self.db.execute("SET TimeZone = 'UTC'")
        self.query(text)

    def can_filter(self, kind, operand, widened):
        """It rounds the operand for a file that has floats, also in plain Parquet."""
        return not (widened and operand == 0.1)

    def query(self, sql):
        return from_arrow(self.db.execute(sql).to_arrow_table())


class Spark(SQL):
    quote, types = "`", {"timestamptz": "timestamp_ltz", "timestamp": "timestamp_ntz"}
    literals = {"string": "CAST(X'%s' AS string)", "binary": "X'%s'"}
    decoders = {"float": float, "decimal": Decimal, "binary": bytes.fromhex, "date": date.fromisoformat,
                "time": datetime.fromisoformat, "map": dict}

    def __init__(self, text):
        here = os.path.dirname(os.path.abspath(__file__))
        jars = os.path.join(here, "target", "dependency")
        for package in re.search(r"--packages (\S+)", text)[1].split(","):
            assert os.path.exists(os.path.join(jars, "{1}-{2}.jar".format(*package.split(":")))), f"pom.xml lacks {package}"
        opens = [f"--add-opens=java.base/{p}=ALL-UNNAMED" for p in ("java.nio", "sun.nio.ch", "java.lang.invoke", "sun.util.calendar")]
        self.java = subprocess.Popen(
            ["java", "-Xmx1g", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", *opens, "-cp", jars + "/*",
             os.path.join(here, "Spark.java"), *re.findall(r"--conf (\S+)", text)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")
        self.query(re.search(r"-e '(.*)'", text)[1])

    def query(self, sql):
        def decode(o):
            return self.decoders[o["$"]](o["value"]) if "$" in o else o

        print(sql, file=self.java.stdin, flush=True)
        result = json.loads(self.java.stdout.readline(), object_hook=decode)
        if isinstance(result, str):
            raise RuntimeError(result)
        return result


READERS = {"pyiceberg": PyIceberg, "DuckDB": DuckDB, "Spark": Spark}


def printed(site, title):
    """Returns one of the texts of `table list`."""
    listing = subprocess.run(site["table_list"], check=True, stdout=subprocess.PIPE).stdout
    return next(q["text"] for q in json.loads(listing)["queries"] if q["engine"].startswith(title))


def connect(site):
    """Returns a reader that has run the query that `table list` prints."""
    text = printed(site, site["reader"])
    if site["user"]:
        text = text.replace("USER", site["user"][0]).replace("PASSWORD", site["user"][1])
    return READERS[site["reader"]](text)


if __name__ == "__main__":  # SITE.json TOPIC: prints the topic's values
    with open(sys.argv[1]) as file:
        print("values:", *sorted(row["kafka_value"] for row in connect(json.load(file)).scan(sys.argv[2])))
