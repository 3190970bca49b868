"""Compares what pyarrow, DuckDB and Java's Avro read with the JSON of the same records: DIRECTORY COUNT."""

import base64
import json
import struct
import sys
from decimal import Decimal
from pathlib import Path

import duckdb
import pyarrow as pa
import pyarrow.parquet as pq


def same(kind, got, want):
    if got is None or want is None:
        return got is want
    if pa.types.is_struct(kind):
        return all(same(f.type, got[f.name], want[f.name]) for f in kind)
    if pa.types.is_map(kind):
        return dict(got) == want
    if pa.types.is_list(kind):
        return len(got) == len(want) and all(same(kind.value_type, *pair) for pair in zip(got, want))
    if pa.types.is_binary(kind):
        return (got.encode("latin-1") if isinstance(got, str) else got) == base64.b64decode(want)
    if pa.types.is_floating(kind):
        form = "f" if kind == pa.float32() else "d"
        return len({repr(struct.unpack(form, struct.pack(form, float(v)))) for v in (got, want)}) == 1
    if pa.types.is_decimal(kind) and kind.precision > 38 and isinstance(got, float):  # DuckDB has no wider decimal
        return abs(Decimal(got) / want - 1) < 1e-14
    return got == want


def lines(path):
    return [json.loads(line, parse_float=Decimal) for line in path.read_bytes().splitlines()]


directory = Path(sys.argv[1])
files = sorted(directory.glob("*.json"))
assert len(files) == int(sys.argv[2])
db = duckdb.connect(config={"autoinstall_known_extensions": False})
faults = []
for path in files:
    parquet, wanted = str(path.with_suffix(".snappy.parquet")), lines(path)
    table = pq.read_table(parquet)
    for reader, rows in {
        "pyarrow": table.to_pylist(),
        "DuckDB": [dict(zip(table.column_names, row)) for row in db.read_parquet(parquet).fetchall()],
        "Java": lines(path.with_suffix(".avro.txt")),
    }.items():
        if not same(pa.list_(pa.struct(table.schema)), rows, wanted):
            faults.append(f"{path.stem}: {reader} reads {str(rows)[:200]}, not {str(wanted)[:200]}")

values = [row["val"] for row in lines(directory / "decimals.json")]
statistics = pq.ParquetFile(directory / "decimals.snappy.parquet").metadata.row_group(0).column(0).statistics
if (statistics.min, statistics.max) != (min(values), max(values)):
    faults.append(f"wrong statistics of decimals: {statistics}")
sys.exit("\n".join(faults) or None)
