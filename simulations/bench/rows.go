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
	{"realistic", published, (*run).realisticRow, "three nodes, TLS and SCRAM, 50 producers, three groups"},
	{"scaling", published, (*run).scalingRow, "CPU with ten times the partitions, connections or stored bytes"},
	{"life", published, (*run).lifeRow, "start and idle RSS"},
	{"failover", published, (*run).failOverRow, "how long clients wait after kill -9 of the controller"},
	{"tls", 0, (*run).tlsRow, "256 KiB batches produced and fetched with TLS and in plaintext"},
	{"client", 0, (*run).clientRow, "the producers of franz-go, librdkafka and Apache Kafka"},
	{"transactions", 0, (*run).transactionsRow, "transactions of 100 records; offset commits, 256 in flight"},
	{"memory", 0, (*run).memoryRow, "10,000 active partitions with a memory limit of 1 GiB: peak RSS"},
}

// selectRows interprets -rows.
func selectRows(list string) ([]row, error) {
	names := strings.Split(list, ",")
	wanted := func(r row) bool { return slices.Contains(names, r.name) }
	switch list {
	case "":
		wanted = func(r row) bool { return r.traits&published != 0 }
	case "all":
		return rows, nil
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
