"""Runs each line of the input as a DuckDB query, and prints a line of JSON with its rows or its error.

The arguments are the address and the two keys of the object store.
"""

import json
import sys
from importlib.resources import files

import duckdb

db = duckdb.connect(config={"autoinstall_known_extensions": False, "autoload_known_extensions": False, "threads": 1})
for name in "httpfs", "avro", "iceberg":
    directory = files("duckdb_extension_" + name)
    db.load_extension(f"{directory}/extensions/v{duckdb.__version__}/{name}.duckdb_extension")
db.execute("SET enable_progress_bar = false")  # a slow query would print it among the results
db.execute("SET enable_external_file_cache = false")
db.execute(f"""CREATE SECRET (TYPE s3, ENDPOINT '{sys.argv[1]}', KEY_ID '{sys.argv[2]}', SECRET '{sys.argv[3]}',
    REGION 'us-east-1', URL_STYLE 'path', USE_SSL false)""")

for query in sys.stdin:
    try:
        result = {"rows": db.execute(query).fetchall()}
    except duckdb.Error as error:
        result = {"error": str(error)}
    print(json.dumps(result), flush=True)
