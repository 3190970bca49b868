"""Reads Iceberg tables. Each line of the input is a JSON request, and each line of the output its result or error.

A request names a function below, and its arguments. A table has a "location" (its directory), or a "catalog" (the
properties of a REST catalog), and a "name". The argument of the script has PyIceberg's s3.* properties, as JSON.
"""

import functools
import json
import math
import os
import re
import subprocess
import sys
import traceback
from datetime import UTC, date, datetime, time
from decimal import Decimal
from importlib.resources import files
from pathlib import Path
from uuid import UUID

import duckdb
import pyarrow.parquet as pq
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.table import StaticTable

S3 = json.loads(sys.argv[1])


def canonical(value):
    """Returns a value in the form that the Go function of this name gives it. Null fields are left out."""
    match value:
        case dict():
            return {str(k): canonical(v) for k, v in value.items() if v is not None}
        case list():
            return [canonical(v) for v in value]
        case bytes() | bytearray():
            return "0x" + value.hex()
        case float() if math.isnan(value):
            return "NaN"
        case float() if value.is_integer():
            return int(value)
        case datetime() if value.tzinfo:
            return value.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%S.%f+00:00")
        case datetime() | time():
            return value.isoformat(timespec="microseconds")
        case date() | Decimal() | UUID():
            return str(value)
    return value


def load(table):
    if table["catalog"]:
        return RestCatalog("rest", **S3, **table["catalog"]).load_table(table["name"])
    return StaticTable.from_metadata(table["location"], S3)


def describe(table):
    loaded = load(table)
    return {"properties": loaded.properties, "summary": loaded.current_snapshot().summary.additional_properties}


def referenced(table):
    """Returns the data and delete files of all snapshots."""
    loaded = load(table)
    manifests = {m.manifest_path: m for s in loaded.snapshots() for m in s.manifests(loaded.io)}
    return [entry.data_file.file_path for m in manifests.values() for entry in m.fetch_manifest_entry(loaded.io)]


def read_pyiceberg(table, where):
    scan = load(table).scan(row_filter=re.sub(r"isnan\((\w+)\)", r"\1 is nan", where))
    return canonical(scan.to_arrow().to_pylist(maps_as_pydicts="strict"))


@functools.cache
def duck():
    db = duckdb.connect(config={"autoinstall_known_extensions": False, "autoload_known_extensions": False})
    for name in "httpfs", "avro", "iceberg":
        directory = files("duckdb_extension_" + name)
        db.load_extension(f"{directory}/extensions/v{duckdb.__version__}/{name}.duckdb_extension")
    db.execute(f"""CREATE SECRET (TYPE s3, KEY_ID '{S3["s3.access-key-id"]}', SECRET '{S3["s3.secret-access-key"]}',
        REGION '{S3["s3.region"]}', ENDPOINT '{S3["s3.endpoint"].removeprefix("http://")}', URL_STYLE 'path',
        USE_SSL false)""")
    return db


def read_duckdb(table, where):
    catalog = table["catalog"]
    if not catalog:
        source = f"iceberg_scan('{table['location']}')"
    elif "rest.sigv4-enabled" in catalog:  # DuckDB signs only for AWS's host names
        source = f"iceberg_scan('{load(table).metadata_location}')"
    else:
        duck().execute(f"""ATTACH IF NOT EXISTS '' AS rest
            (TYPE iceberg, ENDPOINT '{catalog["uri"]}', AUTHORIZATION_TYPE 'none')""")
        source = "rest." + table["name"]
    result = duck().execute(f"SELECT * FROM {source} WHERE {where}")
    names = [column[0] for column in result.description]
    return canonical([dict(zip(names, row)) for row in result.fetchall()])


def start_spark(warehouse):
    global spark
    settings = {
        "spark.master": "local[1]",
        "spark.driver.host": "127.0.0.1",
        "spark.driver.bindAddress": "127.0.0.1",
        "spark.driver.port": "26490",
        "spark.blockManager.port": "26491",
        "spark.log.level": "WARN",
        "spark.ui.enabled": "false",
        "spark.local.dir": os.getcwd(),
        "spark.sql.shuffle.partitions": "1",
        "spark.sql.codegen.wholeStage": "false",
        "spark.sql.parquet.outputTimestampType": "TIMESTAMP_MICROS",
        "spark.sql.extensions": "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions",
        "spark.sql.defaultCatalog": "lake",
        "spark.sql.catalog.lake": "org.apache.iceberg.spark.SparkCatalog",
        "spark.sql.catalog.lake.type": "hadoop",
        "spark.sql.catalog.lake.warehouse": warehouse,
        "spark.sql.catalog.lake.cache-enabled": "false",
    }
    command = ["java", "-Xmx1g", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dfile.encoding=UTF-8"]
    command.append("--sun-misc-unsafe-memory-access=allow")  # or Netty gives Arrow buffers of another class
    for package in "java.lang.invoke", "java.nio", "java.util", "sun.nio.ch", "sun.util.calendar":
        command.append(f"--add-opens=java.base/{package}=ALL-UNNAMED")
    command += [f"-D{name}={value}" for name, value in settings.items()]
    command += ["-cp", os.environ["PYTHONPATH"] + "/pyspark/jars/*", Path(__file__).with_name("SparkSql.java")]
    spark = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")


def spark_sql(statement):
    print(statement, file=spark.stdin, flush=True)
    if (error := spark.stdout.readline()) != "\n":
        raise RuntimeError(error or "Spark has ended")


def read_spark(table, where):
    spark_sql(f"SELECT * FROM {table['name']} WHERE {where}")
    return canonical(pq.read_table("result").to_pylist(maps_as_pydicts="strict"))


for line in sys.stdin:
    request = json.loads(line)
    try:
        response = {"result": globals()[request["function"]](*request["arguments"])}
    except Exception:
        response = {"error": traceback.format_exc(limit=-3)[:4000]}
    print(json.dumps(response), flush=True)
