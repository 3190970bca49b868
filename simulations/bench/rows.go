package main

import (
	"fmt"
	"slices"
	"strings"
)

// row is what -rows selects: one or more workloads.
type row struct {
	name    string
	traits  trait
	measure func(*run) error
	about   string
}

type trait int

const (
	published   trait = 1 << iota // in docs/side-by-side, and run by default
	sharesArena                   // leaves its brokers running for the next row
	usesFio
	shorthand // repeats workloads of other rows, so "all" omits it
	tiering   // selected by "tiered", and not by "all"
	backups   // selected by "backup", and not by "all"
	tables    // selected by "iceberg", and not by "all"
)

// rows run in this order. Those that share single nodes are adjacent, so that Kafka starts once for them.
var rows = []row{
	{"produce", published | sharesArena | usesFio, comparing(largeBatches), "256 KiB batches, 8 partitions"},
	{"deep", published | sharesArena | usesFio, comparing(deepPipeline), "the same with 64 MiB in flight"},
	{"small", published | sharesArena | usesFio, comparing(smallBatches), "4 KiB batches, 8 partitions"},
	{"latency", published | sharesArena, comparing(lowRate, highRate), "end to end, 20,000 and 100,000 records/s"},
	{"fetch", published | sharesArena, (*run).fetchRow, "256 KiB batches from the page cache"},
	{"lagging", published | sharesArena, (*run).laggingRow, "three tailing consumers, and one that lags by 4 GB"},
	{"dirty", published | sharesArena, (*run).dirtyRow, "one run of twice the kernel's dirty limit"},
	{"overload", published | sharesArena, (*run).overloadRow, "a light producer beside 50 that saturate the disk"},
	{"many", published | sharesArena | usesFio, comparing(manyPartitions), "16 KiB batches, 1,000 partitions"},
	{"replicated", published | sharesArena, comparing(replicatedBatches), "16 KiB batches, three replicas"},
	{"replicated-latency", sharesArena, comparing(replicatedRate), "end to end, three replicas, 5,000 records/s"},
	{"durable", sharesArena | usesFio | shorthand, comparing(
		largeBatches, smallBatches, manyPartitions, lowRate, mediumRate, highRate, replicatedBatches, replicatedRate,
	), "all produce and end-to-end workloads, for use with -loads"},
	{"realistic", published, (*run).realisticRow, "three nodes, TLS and SCRAM, 50 producers, three groups"},
	{"scaling", published, (*run).scalingRow, "CPU with ten times the partitions, connections or stored bytes"},
	{"life", published, (*run).lifeRow, "start and idle RSS"},
	{"failover", published, (*run).failOverRow, "how long clients wait after kill -9 of the controller"},
	{"tls", 0, (*run).tlsRow, "256 KiB batches produced and fetched with TLS and in plaintext"},
	{"authorizer", 0, (*run).authorizerRow, "4 KiB batches with 10,000 ACLs and 100 groups, and without an authorizer"},
	{"client", 0, (*run).clientRow, "the producers of franz-go, librdkafka and Apache Kafka"},
	{"transactions", 0, (*run).transactionsRow, "transactions of 100 records; offset commits, 256 in flight"},
	{"console-search", 0, (*run).consoleSearchRow, "one record in 10,000,000: the console, and consume with grep"},
	{"console-tails", 0, (*run).consoleTailsRow, "256 KiB batches with and without ten live tails"},
	{"partitions", 0, (*run).partitionsRow, "10,000 partitions: creation, idle, recovery"},
	{"memory", 0, (*run).memoryRow, "10,000 active partitions with a memory limit of 1 GiB: peak RSS"},
	{"tiered-produce", tiering, (*run).tieredProduceRow, "throughput, and p99 at half of it, with tiering on and off"},
	{"tiered-history", tiering, (*run).tieredHistoryRow, "one consumer of remote records, and a plain download"},
	{"tiered-tail", tiering, (*run).tieredTailRow, "a live tail with and without four readers of remote records"},
	{"tiered-fair", tiering, (*run).tieredFairRow, "a new reader of remote records beside 20 slow ones"},
	{"tiered-rebuild", tiering, (*run).tieredRebuildRow, "a new replica with tiering on and off"},
	{"tiered-objects", tiering, (*run).tieredObjectsRow, "start, fetch and lookup with 1,000 and 1,000,000 objects"},
	{"tiered-requests", tiering, (*run).tieredRequestsRow, "store requests of 1,000 partitions at 1 KB/s each"},
	{"backup-produce", backups, (*run).backupProduceRow, "throughput, and p99 at half of it, with backups on and off"},
	{"backup-restore", backups, (*run).backupRestoreRow, "troupe restore until records are served, 2 GB and 20 GB"},
	{"iceberg-backfill", tables, (*run).icebergBackfillRow, "a topic into a table: the broker, troupe connect, Java"},
	{"iceberg-json", tables, (*run).icebergJSONRow, "plain JSON into typed columns"},
	{"iceberg-memory", tables, (*run).icebergMemoryRow, "peak RSS during the backfill of 100 partitions"},
	{"iceberg-delay", tables, (*run).icebergDelayRow, "from produce to the table, with the default commit interval"},
	{"iceberg-100", tables, (*run).icebergTables100Row, "added RSS for 100 tables with a backlog"},
	{"iceberg-1000", tables, (*run).icebergTables1000Row, "added RSS for 1,000 tables with a backlog"},
	{"iceberg-objects", tables, (*run).icebergObjectsRow, "objects written for 1,000 upserts over 30 days of history"},
	{"iceberg-metadata", tables, (*run).icebergMetadataRow, "metadata per commit with 48 partitions, 400 snapshots"},
}

// selectRows interprets -rows.
func selectRows(list string) ([]row, error) {
	names := strings.Split(list, ",")
	wanted := func(r row) bool { return slices.Contains(names, r.name) }
	switch list {
	case "":
		wanted = func(r row) bool { return r.traits&published != 0 }
	case "all":
		wanted = func(r row) bool { return r.traits&(shorthand|tiering|backups|tables) == 0 }
	case "tiered":
		wanted = func(r row) bool { return r.traits&tiering != 0 }
	case "backup":
		wanted = func(r row) bool { return r.traits&backups != 0 }
	case "iceberg":
		wanted = func(r row) bool { return r.traits&tables != 0 }
	default:
		for _, name := range names {
			if !slices.ContainsFunc(rows, func(r row) bool { return r.name == name }) {
				return nil, fmt.Errorf("there is no row %q; -help lists the rows", name)
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return !wanted(r) }), nil
}

func describeRows() (text string) {
	for _, r := range rows {
		mark := " "
		if r.traits&published != 0 {
			mark = "*"
		}
		text += fmt.Sprintf("\n%s %-19s %s", mark, r.name, r.about)
	}
	return text
}
