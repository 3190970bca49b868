// Package parquet writes and reads Connect structs as Parquet files, for the S3 connectors and Iceberg tables.
package parquet
