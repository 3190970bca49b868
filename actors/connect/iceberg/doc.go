// Package iceberg writes topics to Apache Iceberg tables, exactly once. It is the Connect sink iceberg-sink, and what a
// broker runs for a topic with iceberg.enable=true. docs/iceberg.md describes its settings and tables.
//
//	connector.class=iceberg-sink
//	topics=orders
//	iceberg.storage.url=s3://lake/warehouse
//	iceberg.schema.registry.url=http://registry:8081
//
// A record passes through these parts:
//
//   - values.go decodes it, and internal/columns converts it to a row, after binding.go has extended the schema.
//     JSON goes through json.go, and keys through keys.go.
//   - buffer.go collects the rows of each table partition, and writes Parquet files.
//   - memory.go keeps the batches and caches of all tables within one budget.
//   - upsert.go finds the rows that it replaces, and deadletters.go takes it if it does not fit.
//   - copy.go follows the marks of a database table's connector, and copy_sweep.go deletes what a refresh lacks.
//   - writer.go follows the offsets, and commit.go commits them with the files through internal/table.
//
// erasure.go rewrites files with deleted rows. rebuild.go fills a draft that replaces the table in one commit, and
// verify.go compares a copy with its database.
//
// internal/rules has the invariants. The table format is written here, in internal/format, because apache/iceberg-go
// would add a third to the binary and double a broker's idle memory.
package iceberg
