// Package pipelines tests that Connect delivers the right data or says that it cannot, with real servers: PostgreSQL
// from the system and version 18, MariaDB, MySQL 8.4, PgBouncer and SeaweedFS. pyarrow, DuckDB and Avro for Java read
// the files. .ci/install installs them.
//
// PIPELINE_SEEDS sets the number of random runs for each database, and VALUE_SEED the seed of the random values.
package pipelines
