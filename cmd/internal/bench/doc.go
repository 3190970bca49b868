// Package bench has troupe bench, which measures throughput and latency of any Kafka.
package bench
