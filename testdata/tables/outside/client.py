"""Another user of a catalog: client.py SITE.json read|add-column NAMESPACE TABLE"""
import json
import sys

from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.types import StringType

site, command, *name = sys.argv[1:]
with open(site) as file:
    catalog = RestCatalog("catalog", uri=json.load(file)["catalog"])
name = tuple(name)

if command == "read":  # a word for each row: its raw value, or its typed columns
    rows = sorted(catalog.load_table(name).scan().to_arrow().to_pylist(), key=lambda row: row["kafka_offset"])
    print("rows:", *(row["kafka_value"] or ",".join(f"{column}={value}" for column, value in row.items()
                                                    if value is not None and not column.startswith("kafka_")) for row in rows))
elif command == "add-column":
    with catalog.load_table(name).update_schema() as update:
        update.add_column("foreign", StringType())
else:
    sys.exit(f"unknown command {command}")
