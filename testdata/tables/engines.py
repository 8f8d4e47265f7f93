"""Prints a word for each row that an engine returns: engines.py SITE.json state|stream|clickhouse TABLE"""
import json
import os
import sys

import readers

with open(sys.argv[1]) as file:
    site = json.load(file)
command, table = sys.argv[2:]

if command == "state":
    engine = readers.connect(site)
    sql = readers.printed(site, "SQL").replace('"', engine.quote).replace("\n", " ")
    words = [f"{row['kafka_key'] or row['kafka_key_bytes'].hex()}={row['age']}" for row in engine.query(sql)]
elif command == "stream":
    words = [row["kafka_value"] for row in readers.connect(site).query(f"STREAM chronik.topics.{table}")]
elif command == "clickhouse":
    os.chdir("/")  # it reads only below its working directory
    from chdb.session import Session
    db = Session()
    db.query("SET allow_experimental_database_iceberg = 1")
    db.query(f"CREATE DATABASE chronik ENGINE = DataLakeCatalog('{site['catalog']}') "
             "SETTINGS catalog_type = 'rest', warehouse = 'chronik', vended_credentials = 0")
    words = str(db.query(f'SELECT kafka_value FROM chronik."{table}"', "TSV")).split()
else:
    sys.exit(f"unknown command {command}")
print("rows:", *sorted(words))
