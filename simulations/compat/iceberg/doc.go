// Package iceberg tests that PyIceberg, DuckDB and Spark read in a topic's Iceberg table what a read_committed consumer
// reads in the topic, after faults of brokers, workers and the object store. .ci/install installs the readers.
//
// The expected columns of a value are those from which the test encoded it, so no decoder of the writer takes part.
package iceberg
