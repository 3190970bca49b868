// Package tiered tests tiered storage on whole nodes, with a Kafka client and a store in a directory.
package tiered
