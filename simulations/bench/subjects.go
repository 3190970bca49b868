package main

import "fmt"

// Addresses of the subjects, below the kernel's range for outgoing connections.
const (
	troupeAddr = "127.0.0.1:21092"
	troupeHTTP = "127.0.0.1:21644"
	secureAddr = "127.0.0.1:21094" // of whichever subject speaks TLS
	kafkaAddr  = "127.0.0.1:21192"
	kafkaVotes = "127.0.0.1:21193"

	// First ports of clusters.
	troupePorts   = 21300
	baselinePorts = 21400
	kafkaPorts    = 21350
)

// kafkaJVM are the options Apache Kafka's own scripts give the JVM, as far as they bear on speed.
var kafkaJVM = []string{"-Xms1g", "-Xmx1g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20"}

func loopback(port int) string { return fmt.Sprint("127.0.0.1:", port) }

// replicas is the number of nodes in a cluster, and of replicas of each partition.
const replicas = 3

const segmentBytes, keepSegments = 64 << 20, 2

// rolling keeps the logs of a load small: retention removes segments promptly, from the start.
var rolling = map[string]string{
	"log.segment.bytes": fmt.Sprint(segmentBytes), "log.retention.bytes": fmt.Sprint(keepSegments * segmentBytes),
	"log.retention.check.interval.ms": "500", "log.segment.delete.delay.ms": "0", "log.initial.task.delay.ms": "500",
}

// atOnce lets a group form without waiting for more members.
var atOnce = map[string]string{"group.initial.rebalance.delay.ms": "0"}
